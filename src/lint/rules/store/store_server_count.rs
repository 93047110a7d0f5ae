use labrun_compose::etcd;
use labrun_compose::project::is_open;
use labrun_lab::design::rules::store::tolerated_losses;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "store-server-count",
    code: Code::OneZookeeper,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "The store (DCS) works only while a majority of its servers is running. When the store is down, there is \
             no failover, and the leader steps down. A store with three servers survives the failure of one server. A \
             store with one or two servers does not survive any failure.",
        ru: "Хранилище (DCS) работает, только пока работает большинство его серверов. Когда хранилище недоступно, \
             переключения нет, а лидер перестаёт принимать записи. Хранилище из трёх серверов выдерживает отказ \
             одного сервера. Хранилище из одного или двух серверов не выдерживает ни одного отказа.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "store=http://store:2380",
        right: "store=http://store:2380,b=http://b.example:2380,c=http://c.example:2380",
        setup: &[(
            "compose.yaml",
            "store=http://store:2380",
            "store=http://store:2380,b=http://b.example:2380,c=http://c.example:2380",
        )],
    },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let (_, store) = context.store().filter(|_| context.is_cluster())?;
    let (servers, name) = (context.servers(store), store.name());
    // The other servers can run on other hosts.
    let first = servers.first().filter(|first| {
        etcd::setting(first, "initial-cluster").map_or(!context.surroundings.spans_hosts, |list| !is_open(&list.text))
    })?;
    let message = match servers.iter().map(|server| server.replicas).sum::<usize>().max(etcd::peers(first).len()) {
        1 => text!("один сервер {name} — единая точка отказа", "a single {name} server is a single point of failure"),
        count @ 2.. if tolerated_losses(count) == tolerated_losses(count - 1) => text!(
            "серверов {name} {count}, но они выдерживают не больше отказов, чем {}",
            "{count} {name} servers tolerate no more failures than {}",
            count - 1
        ),
        _ => return None,
    };
    Some(
        Problem::new(message).within(context, &first.at).advice(text!("используйте три или пять", "use three or five")),
    )
}
