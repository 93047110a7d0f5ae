//! Sentences about faults and workloads, for checks that have no text of their own. They are plain text in the current language.

use serde_json::Value;

use super::evidence::Evidence;
use super::{commands, format};
use labrun_lab::results::StartedWorkload;
use labrun_lab::{locale, localized};
use labrun_record::outage::words;
use labrun_record::run::Outage;
use labrun_record::{CheckResult, Fact, PartResult, Run, Source, StepResult, Verdict};

/// A longer conclusion would only repeat its part.
const MOST_IN_CONCLUSION: usize = 8;

/// A message that begins with a word of labrun, as a sentence.
pub fn sentence(message: &str) -> String {
    let message = message.trim().trim_end_matches('.');
    if message.starts_with("labrun") {
        return format!("{message}.");
    }
    let mut letters = message.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).chain(['.']).collect()
}

/// `a, b and c`.
pub fn listed(items: &[String]) -> String {
    match items.split_last() {
        None => localized!("нет", "none"),
        Some((only, [])) => only.clone(),
        Some((last, others)) => localized!("{} и {last}", "{} and {last}", others.join(", ")),
    }
}

/// What a fault did.
pub fn fault(step: &StepResult, fact: &Fact, evidence: &Evidence) -> Option<String> {
    let Source::Fault { fault, .. } = &fact.source else { return None };
    let with_role = |node: &str| match fact.role.as_deref().filter(|role| *role != "down") {
        Some(role) if fact.node.as_deref() == Some(node) => format!("{node} ({})", evidence.words().role(role)),
        _ => node.to_owned(),
    };
    let all = Vec::from_iter(fact.nodes().iter().map(|node| with_role(node)));
    let (nodes, to) = (listed(&all), listed(&fact.fault().unwrap_or_default().to));
    let traffic = match step.definition.as_ref().is_some_and(|it| it["fault"]["one_way"] == true) {
        true => localized!("трафик от {nodes} к {to}", "the traffic from {nodes} to {to}"),
        false => localized!("трафик от {nodes} к {to} и обратно", "the traffic from {nodes} to {to} and back"),
    };
    let done = match fault.as_str() {
        "stop" => localized!("остановил {nodes}", "stopped {nodes}"),
        "kill" => localized!("завершил все процессы на {nodes} сигналом SIGKILL", "killed {nodes} with SIGKILL"),
        "start" if fact.fault().is_some_and(|result| result.was_running) => {
            localized!("застал {nodes} уже в работе", "found {nodes} already running")
        }
        "start" => localized!("запустил {nodes}", "started {nodes}"),
        "restart" => localized!("перезапустил {nodes}", "restarted {nodes}"),
        "recreate" => localized!("пересоздал {nodes}", "recreated {nodes}"),
        "crash" => localized!("завершил postmaster на {nodes} сигналом SIGKILL", "killed the postmaster on {nodes}"),
        "hang" => localized!("приостановил PostgreSQL на {nodes}", "suspended PostgreSQL on {nodes}"),
        "freeze" => localized!("приостановил агента на {nodes}", "suspended the agent on {nodes}"),
        "pause" => localized!("приостановил все процессы на {nodes}", "suspended all processes of {nodes}"),
        "isolate" => localized!("отрезал {nodes} от остальных узлов", "cut {nodes} off from the other nodes"),
        "cut" => localized!("заблокировал {traffic}", "blocked {traffic}"),
        "slow" => localized!("замедлил {traffic}", "slowed {traffic}"),
        "heal" if all.len() == evidence.run().nodes.len() => {
            localized!("отменил все оставшиеся сбои", "undid any remaining faults")
        }
        "heal" => localized!("отменил сбои на {nodes}", "undid the faults of {nodes}"),
        _ => return None,
    };
    Some(format!("labrun {done}."))
}

/// Where the clients of a workload began to work.
pub fn start(fact: &Fact, evidence: &Evidence) -> Option<String> {
    let StartedWorkload { name, paths } = fact.started_workload()?;
    let path = |path: &String| match evidence.words().path(path) {
        _ if path == "http" => localized!("по HTTP", "over HTTP"),
        node if node == *path => localized!("с {node}", "on {node}"),
        words => words,
    };
    let paths = listed(&Vec::from_iter(paths.iter().map(path)));
    Some(localized!(
        "Клиенты нагрузки «{name}» начали работать {paths}.",
        "The clients of the workload “{name}” began to work {paths}."
    ))
}

/// The outages in the history of a workload.
pub fn outages<'e>(fact: &Fact, evidence: &'e Evidence) -> Vec<&'e Outage> {
    evidence.run().outages.iter().filter(|outage| outage.fact == fact.id).collect()
}

/// How long the clients of a workload could not write, and what became of their writes.
pub fn result(fact: &Fact, evidence: &Evidence) -> Vec<String> {
    let lang = locale::lang();
    let gaps = outages(fact, evidence).into_iter().filter_map(|it| Some(sentence(words::lines(it, lang).first()?)));
    let writes = fact.stopped_workload().and_then(|history| history.writes().cloned());
    let counts =
        writes.map(|it| (format::number(it.acked, lang), it.lost_count.map(|lost| format::number(lost, lang))));
    let lost = counts.map(|(acked, lost)| match lost {
        Some(lost) => {
            localized!(
                "Потеряно подтверждённых записей: {lost} из {acked}.",
                "Acknowledged writes lost: {lost} of {acked}."
            )
        }
        None => localized!(
            "Сохранились ли подтверждённые записи ({acked}), неизвестно.",
            "It is unknown whether the acknowledged writes ({acked}) were kept."
        ),
    });
    gaps.chain(lost).collect()
}

/// The observed cause of an outage.
pub fn cause(outage: &Outage, evidence: &Evidence) -> Option<String> {
    let (lang, seen) = (locale::lang(), evidence.outage_seen(outage).value);
    let advice = outage.advice.as_ref().filter(|_| !seen["advice"].is_null() && seen["is_outage"] == true);
    let advice = advice.map(|advice| localized!("самая долгая фаза: {advice}", "during the longest phase: {advice}"));
    words::why_no_election(outage, lang).filter(|_| !outage.closed).or(advice).map(|text| sentence(&text))
}

/// Why a part did not pass. If clients were still unable to write then, this adds why no node had taken over.
pub fn reason(part: &PartResult, run: &Run) -> Option<String> {
    let reason = part.reason.as_ref()?.to_string().trim().to_owned();
    let failed = part.checks.iter().find(|check| check.verdict == Verdict::Fail && check.reason == part.reason);
    let Some(prefix) = failed.map(|check| format!("{}/{}/", part.id, check.id)) else { return Some(reason) };
    let collected = run.facts.iter().filter(|it| it.scope.starts_with(&prefix) && commands::step_of(it, run).is_none());
    let mut open = collected.flat_map(|fact| run.outages.iter().filter(move |it| it.fact == fact.id && !it.closed));
    let cause = open.find_map(|outage| words::why_no_election(outage, locale::lang()));
    Some(cause.map(|cause| format!("{}. {}", reason.trim_end_matches('.'), sentence(&cause))).unwrap_or(reason))
}

/// What a check proves. If a passed one does not say so, this is what it did and measured.
pub fn conclusion(check: &CheckResult, evidence: &Evidence) -> String {
    if !check.proves.is_empty() || check.verdict != Verdict::Pass {
        return check.proves.to_string().trim().to_owned();
    }
    let facts = check.steps.iter().filter_map(|step| Some((step, evidence.fact(step.facts.last()?)?)));
    let all = facts.flat_map(|(step, fact)| fault(step, fact, evidence).into_iter().chain(result(fact, evidence)));
    match Vec::from_iter(all) {
        all if (1..=MOST_IN_CONCLUSION).contains(&all.len()) => all.join(" "),
        _ => localized!("Все шаги пройдены.", "All steps have passed."),
    }
}

/// The title of a step. If its author gave it neither a title nor a name, this says what it does.
pub fn title(step: &StepResult, evidence: &Evidence) -> String {
    let own = step.title.to_string().trim().to_owned();
    let number = step.id.strip_prefix(&format!("{}-", step.action)).and_then(|number| number.parse::<u32>().ok());
    let Some(number) = number.filter(|_| own.is_empty()) else { return own };
    let options = step.definition.as_ref().map_or(&Value::Null, |definition| &definition[&step.action]);
    let what = match (step.action.as_str(), options["do"].as_str()) {
        (_, Some(what)) => evidence.words().fault(what).to_owned(),
        ("wait", _) => localized!("ожидание", "waiting"),
        ("workload", _) if options["stop"].is_string() => localized!("итог нагрузки", "the result of the workload"),
        ("workload", _) => localized!("нагрузка", "a workload"),
        ("sql", _) => localized!("запрос SQL", "an SQL statement"),
        ("http", _) => localized!("запрос HTTP", "an HTTP request"),
        ("exec", _) => localized!("команда", "a command"),
        ("logs", _) => localized!("журнал", "the log"),
        ("cluster", _) => localized!("состояние кластера", "the state of the cluster"),
        (other, _) => other.to_owned(),
    };
    let nodes = step.facts.last().and_then(|id| evidence.fact(id)).map(Fact::nodes).unwrap_or_default();
    let place = if nodes.is_empty() { String::new() } else { format!(" ({})", nodes.join(", ")) };
    localized!("шаг {number}, {what}{place}", "step {number}, {what}{place}")
}

#[cfg(test)]
mod tests {
    use super::sentence;

    #[test]
    fn a_sentence_begins_with_a_capital_unless_it_begins_with_the_programs_name() {
        assert_eq!(["the node has ended.", "labrun saw it"].map(sentence), ["The node has ended.", "labrun saw it."]);
    }
}
