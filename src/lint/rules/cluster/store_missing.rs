use labrun_compose::store::Store;
use labrun_lab::diagnostic::Code;

use crate::context::Context;
use crate::finding::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_lab::text;

pub(crate) const RULE: Rule = Rule {
    name: "store-missing",
    code: Code::PartMissing,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Patroni elects the leader through a DCS such as etcd or ZooKeeper. The project must have the one that \
             its nodes name.",
        ru: "Patroni выбирает лидера через DCS, например etcd или ZooKeeper. В проекте должна быть та DCS, которую \
             называют его узлы.",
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
