//! Describes a step in the user's language before it runs: its action, its target, the expected results and its time limit.

use crate::control::{Explained, ExplainedTarget, Limit};
use labrun_lab::model::Lang;
use labrun_record::texts::{exact_seconds, with_local_times};

/// The description for the terminal.
pub fn show(step: &Explained, lang: Lang) -> String {
    let (at, of) = step.place;
    let title = Some(step.title.get(lang)).filter(|title| !title.is_empty()).unwrap_or(&step.scope);
    let mut text = format!("{}  [{at}/{of}]\n{title}\n", step.scope);
    let mut row = |[ru, en]: [&str; 2], value: &str| {
        let (name, width) = if lang == Lang::Ru { (ru, 13) } else { (en, 10) };
        for (number, line) in value.trim_end().lines().enumerate() {
            let name = if number == 0 { name } else { "" };
            text += &format!("  {name:<width$}  {line}\n");
        }
    };
    row(["что делает", "action"], step.summary.get(lang));
    step.targets.iter().for_each(|target| row(["цель", "target"], &describe_target(target, lang)));
    step.code.iter().for_each(|code| row([""; 2], code));
    row(["требуется", "requires"], &step.require.join("\n"));
    row(["ожидается", "expects"], &step.expect.join("\n"));
    row(["никогда", "never"], &step.never.join("\n"));
    step.known.iter().for_each(|(name, value)| row(["известно", "known"], &format!("{name} = {value}")));
    row(["предел", "limit"], &limit(step.limit.as_ref(), lang));
    step.stable_for.iter().for_each(|time| row(["непрерывно", "stable for"], &with_local_times(time, lang)));
    row(["активные сбои", "faults"], &step.faults.join("\n"));
    row(["нагрузки", "workloads"], &step.workloads.join(", "));
    if at == 1 {
        row(["докажет", "proves"], step.proves.get(lang));
    }
    text
}

fn describe_target(target: &ExplainedTarget, lang: Lang) -> String {
    let ExplainedTarget { selector, node, role, why } = target;
    match (node, lang) {
        (Some(node), _) if node == selector => match role {
            Some(role) => format!("{node} ({role})"),
            None => node.clone(),
        },
        (Some(node), Lang::Ru) => format!("{selector}: сейчас это {node}"),
        (Some(node), Lang::En) => format!("{selector}: currently {node}"),
        (None, _) => {
            let nobody =
                if lang == Lang::Ru { "сейчас такого узла нет" } else { "currently no such node" };
            let why = why.as_ref().map(|why| format!(" ({})", why.get(lang))).unwrap_or_default();
            format!("{selector}: {nobody}{why}")
        }
    }
}

fn limit(limit: Option<&Limit>, lang: Lang) -> String {
    let Some(Limit { during, ms, derivation }) = limit else {
        return if lang == Lang::Ru { "без ожидания" } else { "no waiting" }.to_owned();
    };
    let plain = exact_seconds(*ms);
    let derived = if *derivation == plain { String::new() } else { format!(": {derivation}") };
    let (plain, derived) = (with_local_times(&plain, lang), with_local_times(&derived, lang));
    match (lang, during) {
        (Lang::Ru, true) => format!("наблюдение {plain}{derived}"),
        (Lang::Ru, false) => format!("не дольше {plain}{derived}"),
        (Lang::En, true) => format!("observes for {plain}{derived}"),
        (Lang::En, false) => format!("at most {plain}{derived}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_lab::Text;
    use labrun_lab::model::{Preview, StepAction};
    use labrun_lab::text;
    use serde_json::{Value, json};

    fn preview(action: Value) -> Preview {
        serde_json::from_value::<StepAction>(action).unwrap().preview(&str::to_owned)
    }

    fn fault() -> Explained {
        let Preview { summary, data, code } = preview(json!({"fault": {"do": "stop", "on": "leader"}}));
        Explained {
            scope: "failover/failover/stop".into(),
            place: (5, 13),
            check: text!("Лидер остановлен под нагрузкой", "The leader is stopped under load"),
            proves: text!("Кластер переживает остановку", "The cluster survives the stop"),
            title: text!("Лидер остановлен", "The leader is stopped"),
            kind: "fault".into(),
            action: data,
            summary,
            code,
            targets: vec![ExplainedTarget::at("leader", "pg-master", Some("leader".into()))],
            known: vec![],
            require: vec!["role == 'leader'".into()],
            expect: vec![],
            never: vec![],
            limit: None,
            stable_for: None,
            workloads: vec!["writers".into()],
            faults: vec![],
        }
    }

    fn sql() -> Explained {
        let run = "CREATE TABLE t (id int);\nINSERT INTO t VALUES (1)";
        let Preview { summary, data, code } = preview(json!({"sql": {"on": "leader", "run": run}}));
        Explained {
            scope: "replication/replication/sql-2".into(),
            place: (1, 4),
            title: text!("", ""),
            kind: "sql".into(),
            action: data,
            summary,
            code,
            targets: vec![ExplainedTarget::missing("leader", Text::of("no node holds the leader key"))],
            known: vec![("rows_before".into(), "3".into())],
            require: vec![],
            expect: vec!["count == 1".into(), "rows_before == 3".into()],
            limit: Some(Limit {
                during: false,
                ms: 60_000,
                derivation: "ttl 30 s + loop_wait 10 s + 2 × retry_timeout 10 s = 60 s".into(),
            }),
            workloads: vec![],
            faults: vec!["slow pg-master <-> pg-slave".into()],
            ..fault()
        }
    }

    #[test]
    fn a_step_is_described_in_both_languages() {
        let shown = [fault(), sql()].map(|step| [Lang::Ru, Lang::En].map(|lang| show(&step, lang)).join("\n"));
        insta::assert_snapshot!(shown.join("\n"));
    }

    #[test]
    fn each_action_is_described_in_both_languages() {
        let actions = [
            json!({"sql": {"on": "leader", "run": "SELECT 1", "sessions": 5}}),
            json!({"http": {"on": "leader", "path": "/primary"}}),
            json!({"dcs": {"get": "leader"}}),
            json!({"haproxy": {}}),
            json!({"cluster": {}}),
            json!({"exec": {"on": "leader", "argv": ["ls", "-l"]}}),
            json!({"logs": {"on": "leader", "matches": "promot"}}),
            json!({"fault": {"do": "slow", "on": "leader", "one_way": true, "delay": "200ms", "loss": 5}}),
            json!({"operate": {"do": "configure", "on": "leader", "set": {"ttl": 20}}}),
            json!({"chaos": {"mix": {"stop": 2, "pause": 1}, "duration": "90s"}}),
            json!({"wait": {"until": {"there is no leader yet": {"holds": "true", "ru": "лидера ещё нет"}}}}),
            json!({"workload": {"start": {"name": "writers", "table": "t", "paths": ["proxy", "direct"], "readers": 2}}}),
            json!({"workload": {"stop": "writers"}}),
        ];
        let texts = actions.into_iter().map(preview).map(|Preview { summary, code, .. }| {
            let code = code.map(|code| format!("\n  {code}")).unwrap_or_default();
            format!("{}\n{}{code}", summary.get(Lang::Ru), summary.get(Lang::En))
        });
        insta::assert_snapshot!(texts.collect::<Vec<_>>().join("\n"));
    }

    #[test]
    fn a_step_that_observes_for_a_time_shows_this() {
        let looks = Limit { during: true, ms: 10_000, derivation: "10 s".into() };
        assert_eq!(limit(Some(&looks), Lang::En), "observes for 10 s");
        assert_eq!(limit(Some(&looks), Lang::Ru), "наблюдение 10 с");
    }
}
