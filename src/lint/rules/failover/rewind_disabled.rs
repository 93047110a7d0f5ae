use labrun_compose::member::Member;
use labrun_compose::spilo;
use labrun_lab::design::rules::rewind::Rewind;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "rewind-disabled",
    code: Code::RewindCannotWork,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "After a failover, the old leader can have writes that the new leader lacks. The old leader then rejoins \
             only if Patroni is allowed to undo these writes with pg_rewind, or to replace the old leader's data.",
        ru: "После переключения у старого лидера могут быть записи, которых нет у нового лидера. Тогда старый лидер \
             вернётся, только если Patroni разрешено отменить эти записи через pg_rewind или заменить данные старого \
             лидера.",
    },
    example: Example { file: "patroni.yml", wrong: "use_pg_rewind: false", right: "use_pg_rewind: true", setup: &[] },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    // The dynamic settings come from the file of the node that bootstraps the cluster; any of them can.
    let has_all = |member: &&Member| !member.service.as_ref().is_some_and(spilo::runs);
    let member = context
        .all_nodes()?
        .iter()
        .copied()
        .filter(has_all)
        .find(|member| member.tree.find(&["bootstrap", "dcs"]).is_some())?;
    // `remove_data_directory_on_rewind_failure` is not one of them: without pg_rewind it has no effect.
    const WAYS: [&str; 2] = ["use_pg_rewind", "remove_data_directory_on_diverged_timelines"];
    let dynamic = |key: &str| member.flag(&["bootstrap", "dcs", "postgresql", key]) == Some(true);
    let local = |key: &str| context.members.iter().any(|member| member.flag(&["postgresql", key]) == Some(true));
    let has_way = WAYS.iter().any(|key| dynamic(key) || local(key));
    // It does not help to ask for a line that the file has in another place.
    let is_misplaced = member.file.text.lines().any(|line| line.trim() == "use_pg_rewind: true");
    (!has_way && !is_misplaced).then(|| {
        Problem::new(text!(
            "после переключения старый лидер может не вернуться в кластер",
            "an old leader may not be able to rejoin after a failover"
        ))
        .at(
            &member.file,
            member.place(&["bootstrap", "dcs", "postgresql", "use_pg_rewind"]),
            text!("pg_rewind выключен", "pg_rewind is disabled"),
        )
        .advice(text!(
            "{} в `bootstrap.dcs.postgresql`",
            "{} under `bootstrap.dcs.postgresql`",
            Rewind::Off.remedy()
        ))
    })
}
