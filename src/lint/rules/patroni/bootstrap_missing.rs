use labrun_compose::member::Member;
use labrun_yaml::Data;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::citus_group;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "bootstrap-missing",
    code: Code::InvalidSetting,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Only a node whose settings have the section `bootstrap.dcs` can create a new cluster. If no node has \
             that section, the cluster never gets its first leader.",
        ru: "Новый кластер может создать только узел, в настройках которого есть раздел `bootstrap.dcs`. Если этого \
             раздела нет ни у одного узла, первый лидер не появится.",
    },
    example: Example { file: "patroni.yml", wrong: "boostrap:", right: "bootstrap:", setup: &[] },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    // For Citus, Patroni adds the section itself.
    let lacks_it = |member: &&Member| {
        member.is_whole
            && citus_group(member).is_none()
            && member.tree.find(&["bootstrap", "dcs"]).is_none_or(|dcs| dcs.data == Data::Null)
    };
    let first = context.whole_cluster().and(context.all_nodes()).filter(|nodes| nodes.iter().all(lacks_it))?.first()?;
    let message = match first.tree.get("bootstrap") {
        Some(_) if first.service.as_ref()?.startup.runs(&["labrun-agent"]) => return None,
        Some(_) => text!(
            "Patroni завершается, если кластера ещё нет: в `bootstrap` нет настроек `dcs`",
            "Patroni exits if the cluster does not exist yet: `bootstrap` has no settings under `dcs`"
        ),
        None => text!(
            "ни у одного узла нет раздела `bootstrap`, поэтому все ждут лидера",
            "no node has the section `bootstrap`, so all of them wait for a leader"
        ),
    };
    Some(Problem::new(message).on(&first.file, first.place(&["bootstrap"])).advice(text!(
        "добавьте в файл настроек `bootstrap` с `dcs` и `pg_hba`",
        "add `bootstrap` with `dcs` and `pg_hba` to the configuration file"
    )))
}
