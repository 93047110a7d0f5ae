//! Patroni creates the roles of its configuration, except the superuser, only after the script of `post_bootstrap` has
//! succeeded. A script that needs one of them cancels the creation of the cluster.

use std::collections::HashSet;

use super::bootstrap;
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::lab::yaml::Node;
use crate::scripts::shell::keeps_errexit;
use labrun_compose::member::Member;
use labrun_compose::submission::Submission;

/// The words after which a role must exist.
const BEFORE_ROLE: [&str; 6] = ["owner", "to", "authorization", "-u", "user", "role"];

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    submission.members.iter().take(20).filter_map(|member| finding(submission, member)).collect()
}

fn finding(submission: &Submission, member: &Member) -> Option<Diagnostic> {
    let key = bootstrap::command(member)?;
    let script = &bootstrap::source(submission, member)?;
    let user = |kind: &str| member.text(&["postgresql", "authentication", kind, "username"]);
    let listed = member.tree.find(&["bootstrap", "users"]).map(Node::entries).unwrap_or_default();
    let mut roles: HashSet<_> = listed
        .iter()
        .take(100)
        .map(|entry| entry.key.clone())
        .chain(user("replication"))
        .chain(user("rewind"))
        .collect();
    roles.remove(&user("superuser").unwrap_or_else(|| "postgres".to_owned()));
    let text = script.text.to_ascii_lowercase();
    let creates = ["create user", "create role", "createuser", "pg_roles", "pg_user"];
    if !keeps_errexit(&script.text) {
        return None;
    }
    let mut next = 0;
    for line in text.split_inclusive('\n') {
        let span = next..next + line.trim_end().len();
        next += line.len();
        let line = line.trim();
        if creates.iter().any(|words| line.contains(words)) {
            // The name can be in a variable, or in the next line.
            if line.contains(['$', '%', ':']) || !line.contains(';') {
                return None;
            }
            roles.retain(|role| !line.contains(role.as_str()));
        }
        if ["#", "--", "echo", "if ", "until ", "while "].iter().any(|start| line.starts_with(start)) {
            continue;
        }
        // A file of SQL can create the role.
        if line.contains(".sql") {
            return None;
        }
        // psql goes on after an error in its input, unless it is told to stop.
        let is_fatal = line.starts_with("psql ") || text.contains("on_error_stop") && line.ends_with(';');
        let words: Vec<_> = line.split([' ', ';', '"', '=', '\\']).filter(|word| !word.is_empty()).collect();
        let role = words.windows(2).find(|pair| BEFORE_ROLE.contains(&pair[0]) && roles.contains(pair[1]));
        if let Some(role) = role.map(|pair| pair[1]).filter(|_| is_fatal && !line.contains("||")) {
            let message = localized!(
                "кластер, вероятно, не будет создан: когда выполняется `{}`, роли `{role}` ещё нет",
                "the cluster is probably not created: the role `{role}` does not exist yet when `{}` runs",
                key[1]
            );
            let help =
                localized!("создайте роль в начале этого скрипта", "create the role at the start of this script");
            return Some(Diagnostic::warning(Code::CannotStart, message).on(script, span).advice(help));
        }
    }
    None
}
