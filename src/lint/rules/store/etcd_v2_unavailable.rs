use labrun_compose::store::Store;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::stores;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "etcd-v2-unavailable",
    code: Code::OldEtcdApi,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Patroni's section `etcd` uses etcd's API v2. This API is off by default since etcd 3.4, and was removed \
             in etcd 3.6. The section `etcd3` uses the current API, v3.",
        ru: "Раздел `etcd` в Patroni использует API v2. С etcd 3.4 этот API по умолчанию выключен, а в etcd 3.6 \
             удалён. Раздел `etcd3` использует текущий API, v3.",
    },
    example: Example { file: "patroni.yml", wrong: "etcd:", right: "etcd3:", setup: &[] },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let member = context.nodes.iter().find(|member| member.store() == Some(Store::EtcdV2))?;
    let message = match stores::etcd_without_v2(context, member)? {
        (3, minor @ ..6) => text!(
            "в etcd 3.{minor} API v2 выключен, а Patroni использует его",
            "the API v2 is disabled in etcd 3.{minor}, but Patroni uses it"
        ),
        (major, minor) => text!(
            "в etcd {major}.{minor} нет API v2, а Patroni использует его",
            "etcd {major}.{minor} has no API v2, but Patroni uses it"
        ),
    };
    let (file, span) = context.place_of_store(member, Store::EtcdV2);
    Some(Problem::new(message).on(file, span).advice(stores::use_v3(member)))
}
