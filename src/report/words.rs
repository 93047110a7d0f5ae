//! The labels of a language: verdicts, roles, headings, texts in pictures. They are in `templates/report/words.LANG.yaml`.

use std::collections::BTreeMap;

use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

use labrun_lab::model::Lang;
use labrun_record::texts::with_local_times;
use labrun_record::{Run, Verdict};

/// All texts of a language that are not part of a template.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Words {
    /// Verdicts, by their names in files.
    pub verdicts: BTreeMap<String, String>,
    /// Roles, by their names in facts.
    pub roles: BTreeMap<String, String>,
    /// Kinds of service.
    pub services: BTreeMap<String, String>,
    /// Phases of an outage, by the event at their end.
    pub phases: BTreeMap<String, String>,
    /// Paths of a workload.
    pub paths: BTreeMap<String, String>,
    /// Faults.
    pub faults: BTreeMap<String, String>,
    /// Headings and short texts of the page.
    pub page: BTreeMap<String, String>,
    /// What replaces a role, a service or a text of the page with the same name if PostgreSQL has no agents.
    pub without_agents: BTreeMap<String, String>,
    /// Translations of the terms in the derivation of a deadline, which is recorded in English.
    pub terms: IndexMap<String, String>,
    /// What replaces a text of the page with the same name, or `whole_cluster`, if the lab has no PostgreSQL.
    pub without_postgres: BTreeMap<String, String>,
    /// Texts in pictures; `{}` is replaced by a value.
    pub picture: PictureWords,
}

/// Texts in pictures, named by their use.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PictureWords {
    pub topology: String,
    pub client: String,
    pub sessions: String,
    pub health_check: String,
    pub replication: String,
    pub dcs: String,
    pub needs: String,
    pub member: String,
    pub lanes: String,
    pub outage: String,
    pub gap: String,
    pub budget: String,
    pub bound_ttl: String,
    pub bound_proxy: String,
    pub more_lines: String,
    pub terminal: String,
    pub whole_cluster: String,
    pub workload: String,
    pub rate: String,
    pub peak: String,
}

impl Words {
    /// A heading or short text of the page.
    pub fn label(&self, name: &str) -> &str {
        self.page.get(name).map_or("", String::as_str)
    }

    /// The texts for a run, which mention a cluster and its agents only if it has them.
    pub fn for_nodes(mut self, run: &Run) -> Words {
        if run.drill.is_some() {
            self.page.insert("lab_file".to_owned(), self.label("drill_file").to_owned());
        }
        if !run.has_postgres() {
            self.page.extend(self.without_postgres.clone());
            self.picture.whole_cluster = self.label("whole_cluster").to_owned();
        }
        if let Some(agent) = agent_name(run) {
            self.page.insert("agent".to_owned(), agent.to_owned());
            let service = self.services.get("named_agent").map(|words| fill(words, &[agent]));
            self.services.extend(service.map(|words| ("postgres".to_owned(), words)));
        }
        for labels in [&mut self.roles, &mut self.services, &mut self.page].into_iter().filter(|_| run.is_plain()) {
            for (name, label) in labels {
                if let Some(other) = self.without_agents.get(name) {
                    label.clone_from(other);
                }
            }
        }
        if !run.lab.topology.roles.is_empty() {
            // The lab's roles keep their names: its `primary` has nothing to do with a leader key.
            self.roles.retain(|role, _| run.lab.topology.group_with(role).is_none());
            self.roles.insert("down".to_owned(), self.label("service_down").to_owned());
            let note = format!("{} {}", self.label("roles_note"), self.label("service_roles_note"));
            self.page.insert("roles_note".to_owned(), note);
        }
        self
    }

    /// The label of a verdict.
    pub fn verdict(&self, verdict: Verdict) -> &str {
        or_itself(&self.verdicts, verdict.word())
    }

    /// The label of a role, or the role itself if it is unknown.
    pub fn role<'a>(&'a self, role: &'a str) -> &'a str {
        or_itself(&self.roles, role)
    }

    /// The label of a path.
    pub fn path(&self, path: &str) -> String {
        match path.split_once(':') {
            Some((kind @ ("proxy" | "pooler"), name)) => format!("{} ({name})", or_itself(&self.paths, kind)),
            Some(("entry", name)) => fill(or_itself(&self.paths, "entry"), &[name]),
            _ => or_itself(&self.paths, path).to_owned(),
        }
    }

    /// The label of a phase of an outage.
    pub fn phase<'a>(&'a self, phase: &'a str) -> &'a str {
        or_itself(&self.phases, phase)
    }

    /// The derivation of a deadline, with its terms translated.
    pub fn derivation(&self, text: &str, lang: Lang) -> String {
        self.terms.iter().fold(with_local_times(text, lang), |text, (from, to)| replace_words(&text, from, to))
    }

    /// The label of a fault.
    pub fn fault<'a>(&'a self, fault: &'a str) -> &'a str {
        or_itself(&self.faults, fault)
    }
}

fn or_itself<'a>(words: &'a BTreeMap<String, String>, key: &'a str) -> &'a str {
    words.get(key).map_or(key, String::as_str)
}

/// Replaces `from` where it is a separate word.
fn replace_words(text: &str, from: &str, to: &str) -> String {
    let inner = |c: char| c.is_alphanumeric() || c == '_';
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(found) = rest.find(from) {
        let (before, after) = (&rest[..found], &rest[found + from.len()..]);
        let apart = !before.ends_with(inner) && !after.starts_with(inner);
        out.push_str(before);
        out.push_str(if apart { to } else { from });
        rest = after;
    }
    out + rest
}

/// The sign of a verdict, the same in every language.
pub fn sign(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Pass => "✓",
        Verdict::Fail => "✗",
        Verdict::Inconclusive => "?",
        Verdict::Skipped => "–",
        Verdict::InfraError => "!",
    }
}

/// Replaces each `{}` by a value, in order.
pub fn fill(text: &str, values: &[&str]) -> String {
    let mut pieces = text.split("{}");
    let mut out = pieces.next().unwrap_or_default().to_owned();
    let mut values = values.iter();
    for piece in pieces {
        out.push_str(values.next().unwrap_or(&""));
        out.push_str(piece);
    }
    out
}

/// The agent of all nodes, if labrun has started it, or if the files of the project install it.
fn agent_name(run: &Run) -> Option<&'static str> {
    let mentions = |word: &str| run.project.iter().any(|file| file.content.to_lowercase().contains(word));
    match Vec::from_iter(super::names::agents(run))[..] {
        [only] => Some(only),
        [] if !run.is_plain() && mentions("patroni") && !mentions("labrun-agent") => Some("Patroni"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Templates;

    #[test]
    fn both_languages_have_the_same_labels() {
        let keys = |lang: Lang| {
            let words = Templates::builtin().words(lang).expect("the words are well-formed");
            let keys = |map: &BTreeMap<String, String>| map.keys().cloned().collect::<Vec<_>>();
            let Words { verdicts, roles, services, phases, paths, faults, page, without_agents, .. } = &words;
            [verdicts, roles, services, phases, paths, faults, page, without_agents].map(keys)
        };
        assert_eq!(keys(Lang::Ru), keys(Lang::En));
    }

    #[test]
    fn every_verdict_and_role_has_a_label() {
        for lang in [Lang::Ru, Lang::En] {
            let words = Templates::builtin().words(lang).expect("the words are well-formed");
            for verdict in [Verdict::Pass, Verdict::Fail, Verdict::Inconclusive, Verdict::Skipped, Verdict::InfraError]
            {
                assert!(words.verdicts.contains_key(verdict.word()), "{verdict:?}");
            }
            for role in ["leader", "sync_standby", "replica", "down", "unknown"] {
                assert!(words.roles.contains_key(role), "{role}");
            }
        }
    }

    #[test]
    fn derivations_are_translated() {
        let words = Templates::builtin().words(Lang::Ru).expect("the words are well-formed");
        let translated = words.derivation("start 30 s + copy or rewind 0.5 s + 2 × loop_wait 10 s = 50.5 s", Lang::Ru);
        assert_eq!(translated, "запуск 30 с + копия или pg_rewind 0,5 с + 2 × loop_wait 10 с = 50,5 с");
    }

    #[test]
    fn placeholders_are_replaced_in_order() {
        assert_eq!(fill("{} of {}", &["1", "2"]), "1 of 2");
        assert_eq!(fill("{} and {}", &["1"]), "1 and ");
        assert_eq!(fill("none", &["1"]), "none");
    }
}
