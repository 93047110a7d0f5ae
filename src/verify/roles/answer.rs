//! What the answers of services say about their roles.

use std::time::Duration;

use regex::Regex;

use crate::Trouble;
use crate::deadlines::shown;
use labrun_deploy::Reply;
use labrun_lab::model::RoleGroup;
use labrun_lab::{Text, text};

/// What was observed of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// It has this role, as the text shows.
    Role(String, Text),
    /// It does not run, or cannot be reached, as this text shows.
    Down(Text),
    /// The command failed with this message. The service can have any role.
    Failed(Text),
    /// Its output matches no pattern.
    Unmatched(Text),
    /// Why it could not be asked. This says nothing about the service.
    Unasked(Text),
}

impl Answer {
    pub(super) fn of(reply: Reply, patterns: &[(String, Regex)], limit: Duration) -> Answer {
        match reply {
            Reply::Exited { code: 0, output } => {
                let found =
                    patterns.iter().find_map(|(role, it)| Some((role.clone(), it.find(&output)?.as_str().to_owned())));
                found.map_or(Answer::Unmatched(Text::Same(output)), |(role, text)| Answer::Role(role, Text::Same(text)))
            }
            Reply::Exited { code, output } if output.is_empty() => {
                Answer::Failed(text!("код завершения {code}", "exit code {code}"))
            }
            Reply::Exited { output, .. } => Answer::Failed(Text::Same(output)),
            Reply::TimedOut => Answer::Failed(text!(
                "нет ответа за {}; этот срок задаёт `within` в `topology.roles`",
                "no answer within {}; `within` in `topology.roles` sets this limit",
                shown(limit)
            )),
            Reply::Lost => {
                Answer::Unasked(text!("результат команды не получен", "the command's result was not received"))
            }
        }
    }

    /// The role, `down` or `unknown`.
    pub fn role(&self) -> &str {
        match self {
            Answer::Role(role, _) => role,
            Answer::Down(_) => RoleGroup::DOWN,
            Answer::Failed(_) | Answer::Unmatched(_) | Answer::Unasked(_) => RoleGroup::UNKNOWN,
        }
    }

    /// The start of the text behind it, in one line. No word is cut, so that a secret in it is still found.
    pub fn evidence(&self) -> Text {
        let (Answer::Role(_, text)
        | Answer::Down(text)
        | Answer::Failed(text)
        | Answer::Unmatched(text)
        | Answer::Unasked(text)) = self;
        let lines = |lang| text.get(lang).lines().take(3);
        Text::each(|lang| Vec::from_iter(lines(lang).flat_map(|line| line.split(char::is_control))).join(" "))
    }

    /// Why the role of `node` is unknown, if it is.
    pub fn doubt(&self, node: &str) -> Option<Text> {
        let text = self.evidence();
        match self {
            Answer::Role(..) | Answer::Down(_) => None,
            Answer::Failed(_) => Some(text!(
                "узел {node} работает, но команда для его роли не сработала: {text}",
                "{node} is running, but the command for its role failed: {text}"
            )),
            Answer::Unmatched(_) => Some(text!(
                "ответ {node} не соответствует ни одной роли: `{text}`",
                "the answer of {node} matches no role: `{text}`"
            )),
            Answer::Unasked(_) => {
                Some(text!("роль {node} неизвестна: {text}", "the role of {node} is unknown: {text}"))
            }
        }
    }
}

/// The node that a role selects among those of its group.
pub(super) fn holder(role: &str, is_single: bool, answers: &[(&str, Answer)]) -> Result<String, Trouble> {
    let holders: Vec<&str> =
        answers.iter().filter(|(_, answer)| answer.role() == role).map(|(node, _)| *node).collect();
    match holders[..] {
        [first, ..] if !is_single || holders.len() == 1 => Ok(first.to_owned()),
        [] => {
            let all: Vec<String> = answers.iter().map(|(node, answer)| format!("{node}: {}", answer.role())).collect();
            let all = all.join(", ");
            let nobody = text!("ни у одного узла нет роли {role} ({all})", "no node has the role {role} ({all})");
            Err(answers
                .iter()
                .find_map(|(node, it)| it.doubt(node))
                .map_or(Trouble::NotThere(nobody), Trouble::NoValue))
        }
        _ => Err(Trouble::NotThere(text!(
            "роль {role} у нескольких узлов: {}",
            "several nodes have the role {role}: {}",
            holders.join(", ")
        ))),
    }
}

#[cfg(test)]
mod tests {
    use labrun_lab::model::output_pattern;

    use super::*;

    fn answer(code: i32, output: &str) -> Answer {
        let patterns =
            [("master", "master$"), ("other", "^role:")].map(|(role, it)| (role.into(), output_pattern(it).unwrap()));
        Answer::of(Reply::Exited { code, output: output.to_owned() }, &patterns, Duration::ZERO)
    }

    #[test]
    fn the_first_pattern_decides_and_an_error_message_is_no_role() {
        assert_eq!(answer(0, "# Replication\r\nrole:master\r\nx").role(), "master");
        assert_eq!(answer(0, "# Replication\r\nrole:slave").role(), "other");
        assert_eq!(answer(1, "cannot connect to master").role(), "unknown");
        assert_eq!(answer(0, "NOAUTH").role(), "unknown");
        assert_eq!(Answer::of(Reply::Lost, &[], Duration::ZERO).role(), "unknown");
    }

    #[test]
    fn a_role_is_missing_only_if_all_roles_are_known() {
        let two = [("a", answer(0, "master")), ("b", answer(0, "master"))];
        assert_eq!(holder("master", false, &two), Ok("a".to_owned()));
        assert!(matches!(holder("master", true, &two), Err(Trouble::NotThere(_))));
        assert!(matches!(holder("master", true, &[("a", Answer::Down(Text::default()))]), Err(Trouble::NotThere(_))));
        assert!(matches!(holder("master", true, &[("a", answer(1, ""))]), Err(Trouble::NoValue(_))));
        let unknown = holder("master", true, &[("a", answer(0, "NOAUTH"))]);
        assert!(matches!(unknown, Err(Trouble::NoValue(why)) if why.en().contains("NOAUTH")));
    }
}
