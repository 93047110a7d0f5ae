use labrun_compose::store::Store;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "store-missing",
    code: Code::PartMissing,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Patroni elects the leader through a store (DCS), such as etcd or ZooKeeper. The project must have a \
             service for the store that is named in Patroni's settings.",
        ru: "Patroni выбирает лидера через хранилище (DCS), например etcd или ZooKeeper. В проекте должен быть сервис \
             с тем хранилищем, которое указано в настройках Patroni.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "zookeeper:\n  hosts: zoo:2181",
        right: "etcd3:\n  hosts: store:2379",
        setup: &[],
    },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let (compose, member) = (context.whole_cluster()?, context.nodes.first()?);
    let store =
        member.store().filter(|store| !matches!(store, Store::Other(_)) && context.servers(*store).is_empty())?;
    member.addresses().filter(|all| {
        !all.is_empty() && all.iter().all(|address| context.is_unknown_host(member.service.as_ref(), &address.host))
    })?;
    let message = text!("в {} нет {}", "{} has no {}", compose.name, store.name());

    Some(
        Problem::new(message)
            .advice(text!("добавьте сервис с образом {}", "add a service with the image of {}", store.name()))
            .doubtful_if(context.may_be_extended()),
    )
}
