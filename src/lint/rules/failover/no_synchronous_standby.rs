use labrun_lab::design::SyncMode;
use labrun_lab::design::rules::standbys;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::{sync_mode, tags};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "no-synchronous-standby",
    code: Code::NobodyMayLead,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "In synchronous mode, only a synchronous standby can take over as leader. A node with the tag `nosync` \
             never becomes a synchronous standby. If all nodes have this tag, no failover is possible.",
        ru: "В синхронном режиме заменить лидера может только синхронная реплика. Узел с тегом `nosync` никогда не \
             становится синхронной репликой. Если этот тег есть у всех узлов, переключение невозможно.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "nosync: true",
        right: "nosync: false",
        setup: &[
            ("patroni.yml", "nofailover: false", "nosync: false"),
            ("patroni.yml", "ttl: 20", "synchronous_mode: true"),
        ],
    },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let nodes =
        context.all_nodes().filter(|nodes| nodes.iter().all(|member| tags(member).is_some_and(|tags| tags.nosync)))?;
    let member = nodes.iter().find(|member| sync_mode(member).is_some_and(SyncMode::is_on))?;
    let message = text!(
        "ни один узел не может быть синхронной репликой, поэтому отказавшего лидера никто не заменит",
        "no node can be the synchronous standby, so no node takes over from a failed leader"
    );
    // The mode is a dynamic setting, which a lab can change.
    Some(
        Problem::new(message)
            .on_setting(context, member, &["tags", "nosync"])
            .advice(standbys::let_nodes_confirm())
            .doubtful(),
    )
}
