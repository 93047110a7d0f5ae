//! Hides secrets in the texts of a run.

use serde_json::Value;

use super::{CheckResult, Event, Fact, Run, Source};
use labrun_lab::expr;
use labrun_lab::model::Text;
use labrun_lab::secrets::{EXAMPLES, is_secret, masked};
use labrun_lab::steps::{MASK, percent_encoded};
use labrun_topology::secrets::PrivateWords;
pub use labrun_topology::secrets::SHORTEST;

/// The most secrets that are taken from one request or response.
const MOST: usize = 1_000;

/// The keys of a topology below which a value can be anything.
const FREE: [&str; 7] = ["environment", "command", "exec", "text", "password", "patroni", "parameters"];

/// Removes the secrets from a text.
pub type Mask<'a> = &'a dyn Fn(&mut String);

/// The secrets of the nodes, and those that the steps of a run have sent or received.
#[derive(Debug, Clone, Default)]
pub struct Secrets {
    /// Each in the forms that it has in URLs and in JSON, too. The longest come first, because one can contain another.
    forms: Vec<String>,
    /// Values of files that Git ignores. One can be the name of a table, so they stay in what servers have answered.
    words: PrivateWords,
    /// The text of the lab, whose words are no secrets of a project.
    lab_text: String,
}

impl Secrets {
    /// Adds secrets. A template whose value is not known yet is none.
    pub fn add(&mut self, secrets: impl IntoIterator<Item = String>) {
        let is_secret = |text: &String| {
            text.chars().count() >= SHORTEST && !expr::is_template(text) && !MASK.contains(text.as_str())
        };
        for secret in secrets.into_iter().filter(is_secret).take(MOST) {
            let quoted = Value::from(secret.as_str()).to_string();
            for form in [percent_encoded(&secret), quoted[1..quoted.len() - 1].to_owned(), secret] {
                if !self.forms.contains(&form) {
                    self.forms.push(form);
                }
            }
        }
        self.forms.sort_by_key(|form| std::cmp::Reverse(form.len()));
    }

    /// Exempts the words of the lab from [`Secrets::add_words`].
    pub fn set_lab_text(&mut self, text: &str) {
        text.clone_into(&mut self.lab_text);
    }

    /// Adds words that a step `container` has read.
    pub fn add_words(&mut self, mut words: PrivateWords) {
        words.forget(&self.lab_text);
        self.words.add(words);
    }

    /// Masks them in a text.
    pub fn mask(&self, text: &mut String) {
        for form in &self.forms {
            if text.contains(form.as_str()) {
                *text = text.replace(form.as_str(), MASK);
            }
        }
    }

    /// Masks them in an event.
    pub fn mask_event(&self, event: &mut Event) {
        let mask: Mask<'_> = &|text| self.mask_with_words(text);
        match event {
            Event::Observed { fact } if is_of_container(fact) => mask_fact(fact, mask),
            Event::Observed { fact } => mask_fact(fact, &|text| self.mask(text)),
            Event::CheckStarted { title: text, .. }
            | Event::StepStarted { title: text, .. }
            | Event::Progress { text, .. }
            | Event::Waiting { not_yet: text, .. } => mask_text(text, mask),
            Event::StepFinished { reason, .. }
            | Event::CheckFinished { reason, .. }
            | Event::PartFinished { reason, .. } => {
                reason.iter_mut().for_each(|reason| mask_text(reason, mask));
            }
            _ => {}
        }
    }

    /// Masks them in the results of a run, and in the values and definitions from which they came.
    pub fn mask_run(&self, run: &mut Run) {
        mask_lab_by_keys(run);
        if !self.words.is_empty() {
            let mask: Mask<'_> = &|text| self.words.mask(text);
            run.facts.iter_mut().filter(|fact| is_of_container(fact)).for_each(|fact| mask_fact(fact, mask));
            mask_conclusions(run, mask);
        }
        if self.forms.is_empty() {
            return;
        }
        let mask: Mask<'_> = &|text| self.mask(text);
        mask_results(run, mask);
        if let Ok(mut topology) = serde_json::to_value(&run.lab.topology) {
            self.mask_settings(&mut topology, false);
            if let Ok(topology) = serde_json::from_value(topology) {
                run.lab.topology = topology;
            }
        }
        let used = run.lab.parts.iter_mut().flat_map(|part| &mut part.checks).flat_map(|used| used.with.values_mut());
        let checks = run.parts.iter_mut().flat_map(|part| &mut part.checks).flat_map(|check| {
            let definitions = check.steps.iter_mut().flat_map(|step| &mut step.definition);
            definitions.chain(check.params.values_mut()).chain(check.captures.values_mut())
        });
        for value in run.lab.vars.values_mut().chain(used).chain(checks) {
            self.mask_settings(value, true);
        }
    }

    fn mask_with_words(&self, text: &mut String) {
        self.mask(text);
        self.words.mask(text);
    }

    /// Masks them in a value. Unless it is `free`, only below keys whose values can be anything: names must stay valid.
    fn mask_settings(&self, value: &mut Value, is_free: bool) {
        match value {
            Value::Object(map) => map
                .iter_mut()
                .for_each(|(key, value)| self.mask_settings(value, is_free || FREE.contains(&key.as_str()))),
            Value::Array(items) => items.iter_mut().for_each(|item| self.mask_settings(item, is_free)),
            Value::String(text) if is_free => self.mask(text),
            // YAML reads a password of digits as a number.
            Value::Number(number) if is_free && self.forms.contains(&number.to_string()) => *value = MASK.into(),
            _ => {}
        }
    }
}

/// Masks what follows the key of a secret in what was observed, such as a short password, or one that no file of the run has.
pub fn mask_by_keys(fact: &mut Fact) {
    let of_transcript = fact.transcript.iter_mut().map(|transcript| &mut transcript.output);
    for output in of_transcript.chain([&mut fact.output]) {
        *output = masked("", output, MASK, &EXAMPLES);
    }
    // A result keeps its types, so only its texts are masked.
    mask_value(&mut fact.value, &|text| *text = masked("", text, MASK, &EXAMPLES));
    mask_fields(&mut fact.value);
}

fn mask_fields(value: &mut Value) {
    match value {
        Value::Object(map) => {
            for (key, value) in map {
                if value.as_str().is_some_and(|text| is_secret(key, text) && !EXAMPLES.contains(&text)) {
                    *value = MASK.into();
                }
                mask_fields(value);
            }
        }
        Value::Array(items) => items.iter_mut().for_each(mask_fields),
        _ => {}
    }
}

/// The same in the run's copy of the topology and of `vars`.
fn mask_lab_by_keys(run: &mut Run) {
    let public = labrun_topology::secrets::public(run.backend == "attached");
    for (name, value) in &mut run.lab.vars {
        mask_setting_by_key(name, value, true, public);
    }
    let Ok(original) = serde_json::to_value(&run.lab.topology) else { return };
    let mut topology = original.clone();
    mask_setting_by_key("", &mut topology, false, public);
    if topology != original
        && let Ok(topology) = serde_json::from_value(topology)
    {
        run.lab.topology = topology;
    }
}

fn mask_setting_by_key(key: &str, value: &mut Value, is_free: bool, public: &[&str]) {
    let is_free = is_free || FREE.contains(&key);
    match value {
        Value::Object(map) => map.iter_mut().for_each(|(key, value)| mask_setting_by_key(key, value, is_free, public)),
        Value::Array(items) => items.iter_mut().for_each(|item| mask_setting_by_key("", item, is_free, public)),
        Value::String(text) if is_free && is_secret(key, text) && !public.contains(&text.as_str()) => {
            *value = MASK.into();
        }
        // Patroni has logins as `user:password`.
        Value::String(text) if is_free && ["auth", "digest", "sasl"].contains(&key) && text.contains(':') => {
            *value = MASK.into()
        }
        Value::String(text) => *text = masked("", text, MASK, public),
        Value::Number(number) if is_free && is_secret(key, &number.to_string()) => *value = MASK.into(),
        _ => {}
    }
}

/// Masks the facts, reasons and notes of a run.
pub fn mask_results(run: &mut Run, mask: Mask<'_>) {
    run.facts.iter_mut().for_each(|fact| mask_fact(fact, mask));
    mask_conclusions(run, mask);
}

fn is_of_container(fact: &Fact) -> bool {
    matches!(&fact.source, Source::Step { action, .. } if action == "container")
}

fn mask_conclusions(run: &mut Run, mask: Mask<'_>) {
    run.notes.iter_mut().for_each(|note| note.mask(mask));
    run.warnings.iter_mut().for_each(|warning| mask_text(&mut warning.message, mask));
    for mistake in &mut run.mistakes {
        mistake.help.iter_mut().chain([&mut mistake.message]).for_each(|text| mask_text(text, mask));
    }
    for part in &mut run.parts {
        part.reason.iter_mut().for_each(|reason| mask_text(reason, mask));
        part.checks.iter_mut().for_each(|check| mask_check(check, mask));
    }
    run.start.services.iter_mut().for_each(|list| mask(&mut list.output));
    run.start.store_log.iter_mut().flat_map(|log| &mut log.lines).for_each(mask);
    for tried in &mut run.tried {
        let steps = tried.steps.iter_mut().flat_map(|step| &mut step.reason);
        steps.chain(&mut tried.reason).for_each(|text| mask_text(text, mask));
    }
}

fn mask_fact(fact: &mut Fact, mask: Mask<'_>) {
    mask(&mut fact.output);
    if let Some(transcript) = &mut fact.transcript {
        transcript.argv.iter_mut().chain([&mut transcript.output]).for_each(mask);
    }
    mask_value(&mut fact.value, mask);
    match &mut fact.source {
        Source::Sql { statement: text, .. }
        | Source::Fault { command: text, .. }
        | Source::Tried { command: text }
        | Source::Operation { body: text, .. } => mask(text),
        Source::Http { url, curl, .. } => curl.iter_mut().chain([url]).for_each(mask),
        Source::Step { command, .. } => command.iter_mut().for_each(mask),
        Source::Exec { argv } => argv.iter_mut().for_each(mask),
        Source::Dcs { .. } | Source::Haproxy { .. } | Source::Logs { .. } => {}
        Source::Cluster | Source::Deletion { .. } | Source::Edit { .. } | Source::Workload { .. } => {}
    }
}

fn mask_check(check: &mut CheckResult, mask: Mask<'_>) {
    let steps = check.steps.iter_mut().flat_map(|step| {
        let earlier = step.earlier.iter_mut().flat_map(|earlier| &mut earlier.reason);
        earlier.chain([&mut step.title]).chain(&mut step.reason).chain(&mut step.hint).chain(&mut step.condition)
    });
    steps.chain(&mut check.reason).chain([&mut check.title, &mut check.proves]).for_each(|text| mask_text(text, mask));
    check.notes.iter_mut().flatten().for_each(|note| note.mask(mask));
    check.diagnosis.iter_mut().for_each(|diagnosis| diagnosis.mask(mask));
    check.params.values_mut().chain(check.captures.values_mut()).for_each(|value| mask_value(value, mask));
}

/// Masks a text in all of its languages.
pub fn mask_text(text: &mut Text, mask: Mask<'_>) {
    match text {
        Text::Same(text) => mask(text),
        Text::Each { ru, en } => [ru, en].into_iter().for_each(mask),
    }
}

/// Masks all texts in a value.
pub fn mask_value(value: &mut Value, mask: Mask<'_>) {
    match value {
        Value::String(text) => mask(text),
        Value::Array(items) => items.iter_mut().for_each(|item| mask_value(item, mask)),
        Value::Object(map) => map.values_mut().for_each(|value| mask_value(value, mask)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_masked_in_urls_and_in_json_but_a_short_word_is_not() {
        let mut secrets = Secrets::default();
        secrets.add(["a \"b\" c", "admin", "{{ token }}"].map(str::to_owned));
        let mut text = r#"admin: a "b" c, ?p=a%20%22b%22%20c, "a \"b\" c", {{ token }}"#.to_owned();
        secrets.mask(&mut text);
        assert_eq!(text, r#"admin: ********, ?p=********, "********", {{ token }}"#);
    }
}
