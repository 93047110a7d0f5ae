//! Rules for users and passwords: every node must be able to log in to the leader.

use crate::lab::localized;

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use labrun_compose::member::Member;
use labrun_compose::submission::Submission;

pub(crate) const AUTHENTICATION: [&str; 2] = ["postgresql", "authentication"];

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    for member in &submission.members {
        findings.extend(missing(member));
    }
    findings.extend(differing(submission));
    findings
}

fn missing(member: &Member) -> Option<Diagnostic> {
    let path = [AUTHENTICATION[0], AUTHENTICATION[1], "replication", "username"];
    member.lacks(&path).then(|| {
        Diagnostic::error(
            Code::KeptOut,
            localized!("в {} нет пользователя для репликации", "{} has no user for replication", member.file.name),
        )
        .at(&member.file, member.place(&path), localized!("здесь", "here"))
        .advice(localized!(
            "добавьте в `postgresql.authentication` раздел `replication:` с `username` и `password`",
            "add `replication:` with `username` and `password` under `postgresql.authentication`"
        ))
    })
}

/// All nodes must have the same users and passwords: the first leader creates them, and the others log in with their
/// own copy.
fn differing(submission: &Submission) -> Vec<Diagnostic> {
    let Some((first, others)) = submission.members.split_first() else { return Vec::new() };
    let mut findings = Vec::new();
    for member in others.iter().filter(|member| member.text(&["scope"]) == first.text(&["scope"])) {
        for user in ["superuser", "replication", "rewind"] {
            for what in ["username", "password"] {
                let path = [AUTHENTICATION[0], AUTHENTICATION[1], user, what];
                let (Some(ours), Some(theirs)) = (first.known(&path), member.known(&path)) else { continue };
                if ours == theirs {
                    continue;
                }
                let finding = Diagnostic::error(
                    Code::OtherPassword,
                    localized!(
                        "{what} пользователя {user} различается в {} и {}",
                        "the {what} of the {user} differs between {} and {}",
                        first.source(&path),
                        member.source(&path)
                    ),
                );
                let (file, span) = submission.place_of_setting(member, &path);
                // The lines under `bootstrap` come from the node that creates the cluster.
                let is_trusted =
                    |is_replication| [first, member].iter().any(|node| super::hba::trusts(node, is_replication));
                // Only pg_rewind logs in to another node as one of the other users.
                let is_needed = (what == "username" && user != "rewind")
                    || (user == "replication" && !is_trusted(true))
                    || (user == "superuser" && super::hba::is_replaced(member) && !is_trusted(false));
                findings.push(
                    finding.warning_if(!is_needed).at(file, span, localized!("отличается", "differs")).advice(
                        localized!(
                            "пользователей один раз создаёт первый лидер; узел с другим паролем не сможет к нему \
                             подключиться",
                            "the first leader creates the users once; a node with another password cannot log in \
                             there"
                        ),
                    ),
                );
            }
        }
    }
    findings
}
