use labrun_compose::member;
use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "connect-address-missing",
    code: Code::WrongAddress,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "`connect_address` tells the other nodes where to reach a node. Without this setting, the node announces \
             the address that it listens on. If that address is `0.0.0.0`, any other node that uses the address \
             connects to itself.",
        ru: "`connect_address` сообщает другим узлам, как подключиться к узлу. Без этой настройки узел сообщает \
             адрес, который слушает. Если это `0.0.0.0`, любой другой узел по такому адресу подключается к самому \
             себе.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "",
        right: "      PATRONI_POSTGRESQL_CONNECT_ADDRESS: first:5432\n",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Vec<Problem> {
    let missing = |section: &str| {
        let path = [section, "connect_address"];
        let service =
            member.service.as_ref().filter(|service| service.network_mode.is_none() && member.lacks(&path))?;
        let port = member
            .known_port(section)
            .filter(|port| ["", "0.0.0.0", "*", "[::]", "::"].contains(&member.listen(section, *port).0.as_str()))?;
        let (right, variable) = (format!("{}:{port}", service.name), member::variable(&path)?);
        let help = text!(
            "задайте этому узлу `connect_address: {right}` в его собственном файле или `{variable}={right}`",
            "give this node `connect_address: {right}` in a file of its own, or `{variable}={right}`"
        );
        let problem = Problem::new(text!(
            "в `{section}` нет адреса для других узлов",
            "`{section}` has no address for other nodes"
        ))
        .on_setting(context, member, &path);
        // Only a switchover needs the REST APIs of the other nodes.
        Some(problem.advice(help).doubtful_if(section == "restapi" || context.has_one_node()))
    };
    ["postgresql", "restapi"].into_iter().filter_map(missing).collect()
}
