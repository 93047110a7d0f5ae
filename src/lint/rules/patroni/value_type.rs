use labrun_compose::member::Member;
use labrun_compose::project::is_open;
use labrun_yaml::diagnostic::Code;
use labrun_yaml::{Data, Node};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::keys_of;
use labrun_locale::{Text, text};

pub(crate) const RULE: Rule = Rule {
    name: "value-type",
    code: Code::InvalidSetting,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "`patroni --validate-config` rejects a value of the wrong type. A normal start of Patroni often succeeds \
             with such a value, but the setting does not have the effect that you intended.",
        ru: "`patroni --validate-config` отвергает значение неверного типа. Обычный запуск Patroni с таким значением \
             часто удаётся, но настройка действует не так, как вы задумали.",
    },
    example: Example { file: "patroni.yml", wrong: "use_pg_rewind: ture", right: "use_pg_rewind: true", setup: &[] },
    check: |context| context.each_node(check),
};

/// The sections with settings that are whole numbers, and the keys of those.
const NUMBERS: [(&str, &str); 3] = [
    (
        "bootstrap.dcs",
        "ttl loop_wait retry_timeout maximum_lag_on_failover primary_start_timeout primary_stop_timeout synchronous_node_count",
    ),
    (
        "bootstrap.dcs.postgresql.parameters",
        "max_connections max_wal_senders max_replication_slots max_worker_processes max_locks_per_transaction max_prepared_transactions",
    ),
    ("tags", "failover_priority sync_priority"),
];

/// The same for booleans.
const FLAGS: [(&str, &str); 4] = [
    ("bootstrap.dcs", "synchronous_mode synchronous_mode_strict failsafe_mode takeover_asynchronous"),
    ("bootstrap.dcs.postgresql", "use_pg_rewind use_slots"),
    ("postgresql", "use_pg_rewind"),
    ("tags", "nofailover noloadbalance clonefrom nosync nostream"),
];

fn check(_: &Context, member: &Member) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut expect = |path: &[&str], fits: &dyn Fn(&Node) -> bool, help: fn() -> Text| {
        if member.tree.find(path).is_some_and(|node| !fits(node) && !node.text().is_some_and(is_open)) {
            let message = text!("у `{}` недопустимое значение", "`{}` has an invalid value", path.join("."));
            problems.push(Problem::new(message).on(&member.file, member.place(path)).advice(help()));
        }
    };
    for path in paths(&NUMBERS) {
        let is_number = |node: &Node| node.scalar().is_some_and(|text| text.parse::<u64>().is_ok());
        expect(&path, &is_number, || text!("напишите целое число без единицы", "write a whole number, without a unit"));
    }
    for path in paths(&FLAGS) {
        let is_flag = |node: &Node| {
            member.flag(&path).is_some() || (path.contains(&"synchronous_mode") && node.text() == Some("quorum"))
        };
        expect(&path, &is_flag, || text!("напишите `true` или `false`", "write `true` or `false`"));
    }
    let (dynamic, is_mapping) =
        (keys_of("bootstrap.dcs.postgresql.parameters"), |node: &Node| matches!(node.data, Data::Map(_)));
    expect(&dynamic, &is_mapping, || {
        text!(
            "пишите под ним `имя: значение` с отступом или удалите его",
            "write `name: value` below it, indented, or remove it"
        )
    });
    for path in [&dynamic[..], &dynamic[2..]] {
        for entry in member.tree.find(path).into_iter().flat_map(Node::entries) {
            let help = || {
                text!(
                    "у параметра одно значение; выровняйте строки под ним по его имени",
                    "a parameter has a single value; align the lines below it with its name"
                )
            };
            expect(&[path, &[entry.key.as_str()]].concat(), &|node| !is_mapping(node), help);
        }
    }
    problems
}

fn paths(table: &'static [(&str, &str)]) -> impl Iterator<Item = Vec<&'static str>> {
    table.iter().flat_map(|(section, keys)| keys.split(' ').map(|key| section.split('.').chain([key]).collect()))
}
