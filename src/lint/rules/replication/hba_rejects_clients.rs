use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::hba;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "hba-rejects-clients",
    code: Code::InvalidSetting,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "Clients connect through HAProxy, so PostgreSQL sees the address of HAProxy's container. pg_hba needs a \
             line that accepts this address. A line for 127.0.0.1 is not enough.",
        ru: "Клиенты подключаются через HAProxy, поэтому PostgreSQL видит адрес контейнера HAProxy. В pg_hba нужна \
             строка, которая разрешает этот адрес. Строки для 127.0.0.1 недостаточно.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "host all all 127.0.0.1/32 md5",
        right: "host all all 0.0.0.0/0 md5",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    let (_, span) = hba::pg_hba(member)
        .filter(|(lines, _)| hba::is_complete(member) && !lines.iter().any(|(line, _)| is_remote(line)))?;
    let message = text!(
        "ни одна строка pg_hba не пускает клиентов извне контейнера",
        "no line of pg_hba accepts clients from outside the container"
    );
    // A pooler in the network of the node is a local client.
    let may_be_local = context.routes.is_empty() || context.services().any(|service| service.network_mode.is_some());
    Some(
        Problem::new(message)
            .on(&member.file, span)
            .advice(text!("добавьте строку `host all all 0.0.0.0/0 md5`", "add the line `host all all 0.0.0.0/0 md5`"))
            .doubtful_if(may_be_local),
    )
}

/// Whether a line applies to clients in other containers.
fn is_remote(line: &str) -> bool {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        [kind, database, _, address, ..] if kind.starts_with("host") && database != "replication" => {
            !["127.", "::1", "localhost", "samehost"].iter().any(|start| address.starts_with(start))
        }
        _ => false,
    }
}
