use labrun_compose::member::Member;
use labrun_compose::project::is_open;
use labrun_yaml::diagnostic::Code;
use labrun_yaml::{Data, Node};

use crate::context::Context;
use crate::hba;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::credential;
use labrun_locale::{Text, text};

pub(crate) const RULE: Rule = Rule {
    name: "invalid-value",
    code: Code::InvalidSetting,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Patroni fails on a value of the wrong kind. For example, a password of digits needs quotes, because YAML \
             otherwise reads it as a number. The lines under `pg_hba` must be written as a list.",
        ru: "Patroni завершается ошибкой из-за значения не того вида. Например, паролю из цифр нужны кавычки, иначе \
             YAML прочитает его как число. Строки в `pg_hba` должны быть записаны списком.",
    },
    example: Example { file: "patroni.yml", wrong: "password: 12345", right: "password: secret", setup: &[] },
    check: |context| context.each_node(check),
};

/// The levels of Python's logging.
const LEVELS: [&str; 8] = ["DEBUG", "INFO", "WARNING", "WARN", "ERROR", "CRITICAL", "FATAL", "NOTSET"];

const USERS: [&str; 3] = ["superuser", "replication", "rewind"];

/// The path of a setting, and how to correct it.
type Invalid<'a> = (Vec<&'a str>, Text);

fn check(context: &Context, member: &Member) -> Vec<Problem> {
    let found = [lists(member), number(member), users(member), log_level(member), quotes(member)];
    found
        .into_iter()
        .flatten()
        .map(|(path, help)| {
            Problem::new(text!("у `{}` недопустимое значение", "`{}` has an invalid value", path.join(".")))
                .on_setting(context, member, &path)
                .advice(help)
        })
        .collect()
}

fn lists(member: &Member) -> Option<Invalid<'_>> {
    let is_lines = |node: &Node| {
        node.text().is_some_and(is_open)
            || matches!(node.data, Data::List(_) | Data::Null) && node.items().iter().all(|item| item.text().is_some())
    };
    if let Some(path) = hba::PATHS.iter().find(|path| !member.tree.find(path).is_none_or(is_lines)) {
        return Some((
            path.to_vec(),
            text!("напишите список строк, каждую с `- `", "write a list of lines, each with `- `"),
        ));
    }
    let has_gap = |node: &Node| node.items().iter().any(|item| item.data == Data::Null);
    let path = [["bootstrap", "initdb"], ["zookeeper", "hosts"]]
        .into_iter()
        .find(|path| member.tree.find(path).is_some_and(has_gap))?;
    Some((path.to_vec(), text!("удалите пустой элемент списка", "remove the empty item of the list")))
}

/// A number where Patroni needs a text. Python reads `0189` and `1e5` as texts.
fn number(member: &Member) -> Option<Invalid<'_>> {
    let written = |path: &[&str]| member.file.text.get(member.known(path).and(member.setting(path)?.span)?);
    let mut paths = USERS.map(|user| credential(user, "password").to_vec()).into_iter().chain([vec!["scope"]]);
    let path =
        paths.find(|path| written(path).is_some_and(|text| text.parse::<u64>().is_ok() && !text.starts_with('0')))?;
    Some((path, text!("возьмите его в кавычки", "put it in quotes")))
}

fn users(member: &Member) -> Option<Invalid<'_>> {
    let is_reserved = |path: &[&str; 4]| member.known(path).is_some_and(|name| name.starts_with("pg_"));
    if let Some(path) = USERS.map(|user| credential(user, "username")).into_iter().find(is_reserved) {
        return Some((
            path.to_vec(),
            text!(
                "выберите другое имя: PostgreSQL резервирует начало `pg_`",
                "choose another name: PostgreSQL reserves the prefix `pg_`"
            ),
        ));
    }
    // Patroni takes every key of this section for a user. Variables replace the whole section.
    let section = ["postgresql", "authentication"];
    let is_used = member.is_whole && !member.environment().any(|(path, _)| path.starts_with(&section));
    let entry = member
        .tree
        .find(&section)?
        .entries()
        .iter()
        .find(|entry| is_used && !matches!(entry.value.data, Data::Map(_)))?;
    let help = text!(
        "пишите `username` и `password` с отступом под `superuser:` или `replication:`",
        "indent `username` and `password` under `superuser:` or `replication:`"
    );
    Some((vec![section[0], section[1], &entry.key], help))
}

fn log_level(member: &Member) -> Option<Invalid<'_>> {
    let path = vec!["log", "level"];
    let level =
        member.known(&path).filter(|level| !LEVELS.contains(&level.as_str()) && level.parse::<u8>().is_err())?;
    let right = LEVELS.into_iter().find(|known| known.eq_ignore_ascii_case(&level)).unwrap_or("INFO");
    Some((path, text!("напишите `{right}`, заглавными буквами", "write `{right}`, in capitals")))
}

/// In `- NAME="value"`, the quotes are part of the value.
fn quotes(member: &Member) -> Option<Invalid<'_>> {
    let is_needed = |path: &[&str]| matches!(path, [_, "listen" | "bin_dir"] | ["postgresql", "connect_address"]);
    let (path, _) = member
        .environment()
        .find(|(path, value)| member.is_whole && is_needed(path) && value.starts_with(['"', '\'']))?;
    Some((
        path.to_vec(),
        text!(
            "уберите кавычки: здесь они становятся частью значения",
            "remove the quotes: here they become part of the value"
        ),
    ))
}
