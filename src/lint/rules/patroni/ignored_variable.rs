use labrun_compose::member::Member;
use labrun_compose::spilo;
use labrun_yaml::diagnostic::{Code, did_you_mean, typo};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "ignored-variable",
    code: Code::UnreadKey,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "Only some settings of Patroni can be set by a `PATRONI_*` environment variable. No variable exists for \
             `ttl` or the other settings under `bootstrap`. Spilo, an image that contains Patroni, does not pass \
             variables such as `PATRONI_NAME` on to Patroni at all.",
        ru: "Лишь часть настроек Patroni можно задать переменными окружения `PATRONI_*`. Для `ttl` и остальных \
             настроек из `bootstrap` переменных нет. Spilo, образ с Patroni, вообще не передаёт в Patroni такие \
             переменные, как `PATRONI_NAME`.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "      PATRONI_NAME: first\n      PATRONI_TTL: 20",
        right: "      PATRONI_NAME: first",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

/// The variables without `PATRONI_`. Of those in `GROUPS`, it has only the ones that a node needs.
const KNOWN: &str = "NAME SCOPE NAMESPACE CONFIGURATION THREAD_POOL_SIZE THREAD_STACK_SIZE LOGLEVEL LOGFORMAT POSTGRESQL_LISTEN \
                     POSTGRESQL_CONNECT_ADDRESS POSTGRESQL_PROXY_ADDRESS POSTGRESQL_CONFIG_DIR POSTGRESQL_DATA_DIR POSTGRESQL_PGPASS \
                     POSTGRESQL_BIN_DIR RESTAPI_LISTEN RESTAPI_CONNECT_ADDRESS";

/// The beginnings of further names.
const GROUPS: &str = "RESTAPI_ CTL_ LOG_ RAFT_ POSTGRESQL_BIN_ REPLICATION_ SUPERUSER_ REWIND_ ETCD_ ETCD3_ CONSUL_ ZOOKEEPER_ EXHIBITOR_ KUBERNETES_ CITUS_";

fn check(context: &Context, member: &Member) -> Vec<Problem> {
    // The member's own copy has Spilo's variables under the names of Patroni.
    let Some(service) = member.service.as_ref().and_then(|own| context.service_at(&own.name)) else {
        return Vec::new();
    };
    let variables =
        service.variables.iter().filter(|(name, _)| name.starts_with("PATRONI_") && *name != "PATRONI_CONFIGURATION");
    if spilo::launches(service) {
        return Vec::from_iter(variables.min_by_key(|(_, at)| at.line).map(|(name, at)| {
            let message = text!(
                "Spilo не передаёт Patroni переменные вроде `{name}`",
                "Spilo does not pass variables such as `{name}` to Patroni"
            );
            Problem::new(message).within(context, at).advice(text!(
                "используйте переменные Spilo или `SPILO_CONFIGURATION`",
                "use Spilo's own variables, or `SPILO_CONFIGURATION`"
            ))
        }));
    }
    let has_no_other_reader = service.startup.is_direct() && context.base(service).is_some();
    variables.filter(|_| has_no_other_reader).filter_map(|(name, at)| Some(unread(name)?.within(context, at))).collect()
}

fn unread(name: &str) -> Option<Problem> {
    let rest = name.strip_prefix("PATRONI_")?;
    let is_read = KNOWN.split(' ').any(|known| known == rest) || GROUPS.split(' ').any(|group| rest.starts_with(group));
    // Patroni created users from the first two before 4.0, and builds use the third.
    if is_read || ["_PASSWORD", "_OPTIONS", "VERSION"].iter().any(|end| rest.ends_with(end)) {
        return None;
    }
    let help = match typo(rest, KNOWN.split(' ')).or(KNOWN.split(' ').find(|known| known.ends_with(rest))) {
        Some(near) => did_you_mean(&format!("PATRONI_{near}")),
        None => text!(
            "задайте это в файле настроек; настройки всего кластера — в `bootstrap.dcs`",
            "set it in the configuration file; those of the whole cluster belong under `bootstrap.dcs`"
        ),
    };
    Some(
        Problem::new(text!("Patroni не читает переменную `{name}`", "Patroni does not read the variable `{name}`"))
            .advice(help),
    )
}
