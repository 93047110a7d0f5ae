//! Asks the services for their roles.

use std::collections::BTreeSet;

use serde_json::json;

use super::{ActionResult, Attempt, Caveat, CheckEnv, Reply, Trouble, Unmet};
use crate::conditions::words::{expressions, mentions};
use crate::roles::{self, Answer};
use crate::{Observation, TypedResult};
use labrun_lab::expr;
use labrun_lab::locale::{self, Lang};
use labrun_lab::model::{RoleGroup, Step};
use labrun_lab::results::RolesResult;
use labrun_lab::text;
use labrun_record::Source;

pub(super) async fn run(step: &Step, env: &CheckEnv<'_>) -> Attempt {
    let services = env.world.service_roles();
    let mut answers = services.look().await;
    // A step that names `down` asks for nodes on which the command fails.
    for (node, answer) in answers.iter_mut().filter(|_| mentions(step, RoleGroup::DOWN)) {
        if matches!(answer, Answer::Failed(_)) && services.has_working_command(node) {
            *answer = Answer::Down(answer.evidence());
        }
    }
    if answers.is_empty() {
        return Err(Trouble::NoValue(text!(
            "в развёртывании нет ролей сервисов; разверните лабораторную заново",
            "the deployment has no roles of services; deploy the lab again"
        )));
    }
    let names = env.world.deployment().role_groups().flat_map(|group| group.matches.keys()).map(String::as_str);
    let mut result = RolesResult::default();
    for role in names.chain([RoleGroup::DOWN, RoleGroup::UNKNOWN]) {
        let holders = answers.iter().filter(|(_, answer)| answer.role() == role);
        result.roles.insert(role.to_owned(), holders.map(|(node, _)| node.to_string()).collect());
    }
    result.role_of = answers.iter().map(|(node, answer)| (node.to_string(), answer.role().to_owned())).collect();
    // Such a node can have any role, so neither a pass nor a failure would be proved.
    let in_doubt = answers.iter().find(|(_, answer)| match answer {
        Answer::Failed(_) | Answer::Unmatched(_) => !mentions(step, RoleGroup::UNKNOWN),
        other => matches!(other, Answer::Unasked(_)),
    });
    let unmet =
        in_doubt.map(|(node, answer)| Unmet { is_undefined: true, ..answer.doubt(node).unwrap_or_default().into() });
    let caveat = matches!(in_doubt, Some((_, Answer::Failed(_)))).then_some(Caveat::UnknownRole);
    let source = Source::Step { action: "roles".to_owned(), command: Some("labrun status".to_owned()) };
    let output = locale::within(Lang::En, || roles::print(&answers) + &counts(step, env));
    let observation =
        Observation { node: None, role: None, source, output, value: json!(result), typed: TypedResult::Other };
    Ok(ActionResult { reply: Reply::Answer, answer: None, observation, caveat, unmet })
}

/// A line for each count of a workload that the step reads.
fn counts(step: &Step, env: &CheckEnv<'_>) -> String {
    let names = expressions(step).into_iter().filter_map(|it| expr::check_expression(it).ok()).flatten();
    let (names, context) = (BTreeSet::from_iter(names.filter(|name| name.starts_with("workload."))), env.context());
    let line = |name: &String| Some(format!("\n({name}: {})", expr::plain_text(&expr::value(name, &context).ok()?)));
    names.iter().filter_map(line).collect()
}
