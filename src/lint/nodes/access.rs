//! Rules for users and passwords: every node must be able to log in to the leader.

use crate::lab::localized;

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use labrun_compose::member::{self, Member};
use labrun_compose::project::is_open;
use labrun_compose::submission::Submission;

pub(crate) const AUTHENTICATION: [&str; 2] = ["postgresql", "authentication"];

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    for member in &submission.members {
        findings.extend(missing(member).or_else(|| contradictory(submission, member)));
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

/// A value of the file with its `${NAME}`, if nothing replaces that before Patroni reads it.
fn literal(member: &Member, path: &[&str]) -> Option<String> {
    let (service, name) = member.service.as_ref().zip(member::variable(path)).filter(|_| member.has_file)?;
    if service.startup.may_write_files() || service.startup.assigns(name, false) || !service.unread_env_files.is_empty()
    {
        return None;
    }
    member.setting(path)?.span.and(member.tree.find(path)?.scalar())
}

/// Patroni sets the passwords one after the other, so a role that serves two purposes keeps only the last one.
fn contradictory(submission: &Submission, member: &Member) -> Option<Diagnostic> {
    let path = |user, key| [AUTHENTICATION[0], AUTHENTICATION[1], user, key];
    let pairs = [("superuser", "replication"), ("superuser", "rewind"), ("replication", "rewind")];
    pairs.into_iter().find_map(|(first, second)| {
        let both = |key| member.known(&path(first, key)).zip(member.known(&path(second, key)));
        let (name, _) = both("username").filter(|(one, other)| one == other)?;
        let password =
            |user| literal(member, &path(user, "password")).or_else(|| member.known(&path(user, "password")));
        password(first).zip(password(second)).filter(|(one, other)| one != other)?;
        let message = localized!(
            "у роли `{name}` разные пароли в `{first}` и `{second}`, а действует только второй",
            "the role `{name}` has different passwords under `{first}` and `{second}`, and only the second one works"
        );
        let help = localized!("задайте один пароль или разные имена", "use the same password, or different names");
        let (file, span) = submission.place_of_setting(member, &path(second, "username"));
        Some(Diagnostic::warning(Code::OtherPassword, message).on(file, span).advice(help))
    })
}

/// All nodes must have the same users and passwords: the first leader creates them, and the others log in with their
/// own copy.
fn differing(submission: &Submission) -> Vec<Diagnostic> {
    let Some((first, others)) = submission.members.split_first() else { return Vec::new() };
    let mut findings = Vec::new();
    // A name such as `Shop_db` for `shop-db` is meant to be the same cluster.
    let scope = |member: &Member| member.text(&["scope"]).map(|name| name.to_lowercase().replace(['-', '_'], ""));
    for member in others.iter().filter(|member| scope(member) == scope(first)) {
        for user in ["superuser", "replication", "rewind"] {
            for what in ["username", "password"] {
                let path = [AUTHENTICATION[0], AUTHENTICATION[1], user, what];
                // The user may choose another value for a variable than the fixed one of the other node.
                let is_left_to_user =
                    |node: &Member| node.setting(&path).is_some_and(|own| own.span.is_none() && is_open(&own.text));
                let is_certain = match (first.known(&path), member.known(&path)) {
                    (Some(ours), Some(theirs)) if ours != theirs => true,
                    (Some(_), None) if is_left_to_user(member) => false,
                    (None, Some(_)) if is_left_to_user(first) => false,
                    _ => continue,
                };
                let differs = match is_certain {
                    true => localized!("различается", "differs"),
                    false => localized!("может различаться", "may differ"),
                };
                let finding = Diagnostic::error(
                    Code::OtherPassword,
                    localized!(
                        "{what} пользователя {user} {differs} в {} и {}",
                        "the {what} of the {user} {differs} between {} and {}",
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
                findings.push(finding.warning_if(!is_needed || !is_certain).at(file, span, differs).advice(
                    localized!(
                        "пользователей один раз создаёт первый лидер; узел с другим паролем не сможет к нему \
                             подключиться",
                        "the first leader creates the users once; a node with another password cannot log in \
                             there"
                    ),
                ));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use crate::tests::cases::{COMPOSE, reports, warnings, written};

    #[test]
    fn a_password_from_the_shell_must_be_given_to_all_nodes() {
        let one =
            (COMPOSE, "PATRONI_NAME: first", "PATRONI_REPLICATION_PASSWORD: ${SECRET}\n      PATRONI_NAME: first");
        let all = (COMPOSE, "PATRONI_NAME", "PATRONI_REPLICATION_PASSWORD: ${SECRET}\n      PATRONI_NAME");
        assert_eq!(warnings(&written("etcd", &[one]), "may differ between"), [true]);
        assert!(!reports(&[all], "may differ between"));
    }
}
