use labrun_compose::member::Member;
use labrun_lab::design::rules::standbys::admit_standbys;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::hba;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::credential;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "hba-rejects-replicas",
    code: Code::KeptOut,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "Replicas need a line of pg_hba that has the database `replication` and covers the addresses of other \
             containers. The database `all` does not include `replication`. PostgreSQL uses the first line that \
             matches, so an earlier `reject` line can still block the replicas.",
        ru: "Репликам нужна строка pg_hba с базой `replication`, которая охватывает адреса других контейнеров. База \
             `all` не включает `replication`. PostgreSQL применяет первую подходящую строку, поэтому стоящая выше \
             строка с `reject` всё равно может не пустить реплики.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "host replication replicator 127.0.0.1/32 md5",
        right: "host replication replicator 0.0.0.0/0 md5",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    // Nodes in the network of one host reach each other through the loopback address.
    let is_local = member.service.as_ref().is_some_and(|service| service.network_mode.is_some())
        && !context.surroundings.spans_hosts;
    let user =
        member.known(&credential("replication", "username")).filter(|_| hba::is_complete(member) && !is_local)?;
    let (message, span) = match hba::pg_hba(member) {
        Some((lines, span)) => match lines
            .into_iter()
            .find(|(line, _)| hba::is_for(line, &user) && (!line.ends_with("reject") || hba::is_for_all(line)))
        {
            Some((line, at)) if line.ends_with("reject") => {
                (text!("pg_hba отвергает `{user}`", "pg_hba rejects `{user}`"), at)
            }
            Some(_) => return None,
            None => (
                text!(
                    "ни одна строка pg_hba не разрешает `{user}` подключаться для репликации",
                    "no line of pg_hba accepts replication connections of `{user}`"
                ),
                span,
            ),
        },
        None if runs_initdb(member) => (
            text!(
                "pg_hba пускает `{user}` только с того же компьютера",
                "pg_hba accepts `{user}` only from its own machine"
            ),
            member.place(&["bootstrap", "pg_hba"]),
        ),
        None => return None,
    };
    let help = admit_standbys(&user);
    // A node without lines gets those of another one that creates the cluster.
    let may_inherit = hba::pg_hba(member).is_none() && context.members.iter().any(|other| hba::pg_hba(other).is_some());
    Some(Problem::new(message).on(&member.file, span).advice(help).doubtful_if(may_inherit || context.has_one_node()))
}

fn runs_initdb(member: &Member) -> bool {
    member.is_whole
        && member.tree.get("bootstrap").is_some()
        && member.text(&["bootstrap", "method"]).is_none_or(|method| method == "initdb")
}
