use labrun_compose::etcd;
use labrun_compose::store::Store;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::stores;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "etcd-v2-obsolete",
    code: Code::OldEtcdApi,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "Patroni's section `etcd` uses etcd's API v2, so the cluster depends on an old etcd with this API \
             enabled. The cluster stops working when etcd is upgraded to 3.6, which has no API v2.",
        ru: "Раздел `etcd` в Patroni использует API v2, поэтому кластер зависит от старого etcd, в котором этот API \
             включён. Кластер перестанет работать после обновления etcd до версии 3.6, в которой нет API v2.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "etcd:",
        right: "etcd3:",
        setup: &[("compose.yaml", "      - ETCD_NAME", "      - ETCD_ENABLE_V2=true\n      - ETCD_NAME")],
    },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let member = context.nodes.iter().find(|member| member.store() == Some(Store::EtcdV2))?;
    // etcd 2 has no other API.
    if stores::etcd_without_v2(context, member).is_some()
        || context.etcds.iter().filter_map(etcd::version).any(|(major, _)| major < 3)
    {
        return None;
    }
    let (file, span) = context.place_of_store(member, Store::EtcdV2);
    Some(
        Problem::new(text!("API v2 устарел: в etcd 3.6 его нет", "the API v2 is obsolete: etcd 3.6 does not have it"))
            .on(file, span)
            .advice(stores::use_v3(member)),
    )
}
