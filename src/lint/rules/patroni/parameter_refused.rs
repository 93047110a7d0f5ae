use labrun_compose::member::Member;
use labrun_yaml::Data;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::parameter;
use labrun_locale::{Text, text};

pub(crate) const RULE: Rule = Rule {
    name: "parameter-refused",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Patroni drops PostgreSQL parameters that have an unknown name or an invalid number. It does not check \
             text values, or whether the values fit together. PostgreSQL checks both, and exits if it finds a \
             mistake.",
        ru: "Параметры PostgreSQL с неизвестным именем или неверным числом Patroni отбрасывает. Строковые значения и \
             сочетания значений он не проверяет. Их проверяет PostgreSQL и при ошибке завершается.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "timezone: Moscow",
        right: "timezone: Europe/Moscow",
        setup: &[("patroni.yml", "max_connections: 50", "timezone: Europe/Moscow")],
    },
    check: |context| context.each_node(check),
};

fn check(_: &Context, member: &Member) -> Vec<Problem> {
    [list, log_destination, time_zone, reserved, wal_size].iter().filter_map(|find| find(member)).collect()
}

/// The error for a setting that stops the server.
fn refused(member: &Member, path: &[&str], reason: &Text) -> Problem {
    let message = text!("PostgreSQL не запустится: {reason}", "PostgreSQL does not start: {reason}");
    Problem::new(message).on(&member.file, member.place(path))
}

/// Patroni writes a list as Python prints it, with brackets.
fn list(member: &Member) -> Option<Problem> {
    let is_list =
        |name: &&str| member.tree.find(&parameter(member, name)).is_some_and(|node| matches!(node.data, Data::List(_)));
    let name = ["shared_preload_libraries", "unix_socket_directories"].into_iter().find(is_list)?;
    let reason = text!("`{name}` должен быть строкой, а не списком", "`{name}` must be a string, not a list");
    let help =
        text!("перечислите значения в одной строке через запятую", "write the values in one string, with commas");
    Some(refused(member, &parameter(member, name), &reason).advice(help))
}

fn log_destination(member: &Member) -> Option<Problem> {
    let path = parameter(member, "log_destination");
    let list = member.known(&path)?.to_lowercase();
    let name = list.split(',').map(str::trim).find(|name| {
        name.chars().all(char::is_alphabetic) && !["", "stderr", "csvlog", "jsonlog", "syslog"].contains(name)
    })?;
    let reason = text!("у `log_destination` нет значения `{name}`", "`log_destination` has no value `{name}`");
    Some(refused(member, &path, &reason).advice(text!("напишите `stderr`", "write `stderr`")))
}

/// The time zones whose names have neither a region nor an offset.
const ZONES: &str = "cet cuba eet egypt eire est factory gb gmt greenwich hongkong hst iceland iran israel jamaica japan \
                     kwajalein libya localtime met mst navajo nz poland portugal posixrules prc roc rok singapore turkey \
                     uct universal utc wet zulu";

fn time_zone(member: &Member) -> Option<Problem> {
    ["timezone", "TimeZone", "log_timezone"].into_iter().find_map(|key| {
        let path = parameter(member, key);
        let name = member.known(&path).filter(|name| !name.is_empty() && name.chars().all(char::is_alphabetic))?;
        let reason = text!("часового пояса {name} нет", "there is no time zone {name}");
        let help =
            text!("напишите `UTC` или имя вида `Europe/Moscow`", "write `UTC`, or a name such as `Europe/Moscow`");
        ZONES
            .split(' ')
            .all(|zone| !zone.eq_ignore_ascii_case(&name))
            .then(|| refused(member, &path, &reason).advice(help))
    })
}

fn reserved(member: &Member) -> Option<Problem> {
    let path = parameter(member, "superuser_reserved_connections");
    let reserved: u32 = member.known(&path)?.parse().ok()?;
    let limit = ["bootstrap", "dcs", "postgresql", "parameters", "max_connections"];
    // Patroni uses its default instead of a limit below 25.
    let limit = match member.lacks(&limit) {
        true => 100,
        false => member.known(&limit)?.parse().ok().map(|limit: u32| if limit < 25 { 100 } else { limit })?,
    };
    let reason = text!("зарезервированы все {limit} соединений", "all {limit} connections are reserved");
    let help = text!("задайте значение меньше `max_connections`", "use a value below `max_connections`");
    (reserved >= limit).then(|| refused(member, &path, &reason).advice(help))
}

fn wal_size(member: &Member) -> Option<Problem> {
    let is_small = |name: &&str| {
        let size = member.known(&parameter(member, name));
        size.and_then(|size| size.trim_end_matches("MB").trim().parse::<u32>().ok()).is_some_and(|size| size < 32)
    };
    let name = ["min_wal_size", "max_wal_size"]
        .into_iter()
        .find(is_small)
        .filter(|_| !member.file.text.contains("wal-segsize"))?;
    let reason = text!("`{name}` меньше двух сегментов WAL", "`{name}` is less than two segments of the WAL");
    let help = text!("задайте не меньше `32MB`", "use at least `32MB`");
    Some(refused(member, &parameter(member, name), &reason).advice(help))
}
