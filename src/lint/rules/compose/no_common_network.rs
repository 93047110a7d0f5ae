use labrun_compose::project::Service;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::cluster_name;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "no-common-network",
    code: Code::WrongAddress,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "Two containers reach each other only if they share a network. A service without the key `networks` is in \
             the network `default`. A service with that key is only in the networks that the key lists.",
        ru: "Два контейнера видят друг друга, только если у них есть общая сеть. Сервис без ключа `networks` \
             находится в сети `default`. Сервис с этим ключом находится только в перечисленных сетях.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "    networks: [back]\n",
        right: "    networks: [back, default]\n",
        setup: &[
            ("compose.yaml", "  second:\n", "  second:\n    networks: [back, default]\n"),
            ("compose.yaml", "", "networks: {back: {}}"),
        ],
    },
    check: |context| context.each_service(check),
};

fn check(context: &Context, from: &Service) -> Option<Problem> {
    // Services in different networks can have the same alias, and `extra_hosts` can lead to a published port.
    let unreached = |host: &str| {
        let to = context
            .service_at(host)
            .filter(|to| !from.shares_network(to) && from.other_hosts.iter().all(|own| own != host))?;
        (!context.services().any(|other| other.names().any(|name| name == host) && from.shares_network(other)))
            .then_some(to)
    };
    let files = context.proxy_files.iter().filter(|(_, service)| service.is_some_and(|own| own.name == from.name));
    let mut servers = files.flat_map(|(haproxy, _)| &haproxy.pools).flat_map(|pool| &pool.servers);
    let member = context.member_of(&from.name).filter(|member| member.unknown().is_none());
    // One server of the DCS is enough.
    let store = || {
        member?
            .addresses()?
            .iter()
            .map(|address| unreached(&address.host))
            .collect::<Option<Vec<_>>>()?
            .first()
            .copied()
    };
    let peer = || {
        let name = cluster_name(member?);
        unreached(&context.nodes.first().filter(|first| cluster_name(first) == name)?.connect("postgresql")?.0)
    };
    let to = servers.find_map(|server| unreached(&server.host)).or_else(store).or_else(peer)?;
    let message = text!(
        "`{}` не может подключиться к `{}`: у них нет общей сети",
        "`{}` cannot reach `{}`: they have no common network",
        from.name,
        to.name
    );
    let help = text!(
        "укажите обоим сервисам одну и ту же сеть в `networks`",
        "give both services the same entry under `networks`"
    );
    // An external network can be one of the others under another name.
    (!context.surroundings.has_external_network).then(|| Problem::new(message).within(context, &from.at).advice(help))
}
