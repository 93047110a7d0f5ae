use std::collections::HashMap;
use std::net::Ipv4Addr;

use labrun_compose::project::is_open;
use labrun_compose::surroundings::is_external_resource;
use labrun_yaml::Node;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::hba;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "fixed-address",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "A fixed IP address must be in a subnet of the project. Two containers cannot have the same address.",
        ru: "Постоянный IP-адрес должен входить в подсеть проекта. У двух контейнеров не может быть одного адреса.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "ipv4_address: 10.6.0.9",
        right: "ipv4_address: 10.5.0.9",
        setup: &[
            ("compose.yaml", "  proxy:\n", "  proxy:\n    networks: {default: {ipv4_address: 10.5.0.9}}\n"),
            ("compose.yaml", "", "networks: {default: {ipam: {config: [{subnet: 10.5.0.0/24}]}}}"),
        ],
    },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    let networks = context.compose_trees.iter().filter_map(|(_, tree)| tree.get("networks")).flat_map(Node::entries);
    let external: Vec<_> = networks.clone().filter(|network| is_external_resource(&network.value)).take(100).collect();
    let ranges = networks.filter_map(|network| network.value.find(&["ipam", "config"])).flat_map(Node::items);
    let subnets: Vec<&str> = ranges.filter_map(|range| range.get("subnet")?.text()).collect();
    let contains = |subnet: &str, address| hba::network_has(subnet, address).unwrap_or(is_open(subnet));
    let (mut seen, mut problems) = (HashMap::new(), Vec::new());
    for service in context.project.services.iter().filter(|_| !context.surroundings.may_have_parts()) {
        for address in service.aliases.iter().filter_map(|alias| alias.parse::<Ipv4Addr>().ok()) {
            let reason = match seen.insert(address, &service.name).filter(|first| **first != service.name) {
                Some(first) => {
                    text!("адрес {address} есть и у `{first}`", "`{first}` also has the address {address}")
                }
                None if external.iter().any(|network| service.is_in_network(&network.key)) => continue,
                None if subnets.iter().any(|subnet| contains(subnet, address)) => continue,
                None => text!(
                    "адрес {address} не входит в подсеть проекта",
                    "the address {address} is in no subnet of the project"
                ),
            };
            let message = text!("`{}` не запустится: {reason}", "`{}` does not start: {reason}", service.name);
            let help = text!(
                "укажите свободный адрес из `ipam.config.subnet` его сети",
                "use a free address from `ipam.config.subnet` of its network"
            );
            problems.push(Problem::new(message).within(context, &service.at).advice(help));
        }
    }
    problems
}
