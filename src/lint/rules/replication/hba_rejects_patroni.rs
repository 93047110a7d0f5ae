use std::net::Ipv4Addr;

use labrun_compose::member::Member;
use labrun_compose::project::is_open;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::hba;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::credential;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "hba-rejects-patroni",
    code: Code::InvalidSetting,
    effect: Effect::Start,
    explanation: Explanation {
        en: "The lines under `postgresql.pg_hba` replace the default lines that initdb writes. Patroni itself \
             connects to PostgreSQL from 127.0.0.1, so one of your lines must accept that connection.",
        ru: "Строки из `postgresql.pg_hba` заменяют строки, которые по умолчанию записывает initdb. Сам Patroni \
             подключается к PostgreSQL с 127.0.0.1, поэтому одна из ваших строк должна разрешать это подключение.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "host all all 172.16.0.0/12 md5",
        right: "host all all all md5",
        setup: &[(
            "patroni.yml",
            "  bin_dir",
            "  pg_hba: [host replication all all md5, host all all all md5]\n  bin_dir",
        )],
    },
    check: |context| context.each_node(check),
};

fn check(_: &Context, member: &Member) -> Option<Problem> {
    let (lines, span) = hba::pg_hba(member).filter(|_| hba::is_replaced(member) && hba::is_complete(member))?;
    let listens = member.known(&["postgresql", "listen"])?;
    let uses_tcp = ["0.0.0.0", "*"].iter().any(|host| listens.starts_with(host))
        && (!member.file.text.contains("use_unix_socket")
            || member.flag(&["postgresql", "use_unix_socket"]) == Some(false));
    let superuser = member.known(&credential("superuser", "username"));
    let own_database = member.text(&["postgresql", "database"]).unwrap_or_else(|| "postgres".to_owned());
    let may_list = |field: &str, name: &str| {
        is_open(name)
            || is_open(field)
            || field.contains(['+', '/', '@', '"'])
            || field.split(',').any(|one| [name, "all"].contains(&one) || one.starts_with("same"))
    };
    let is_of_patroni = |database: &str, user: &str| {
        may_list(database, &own_database) && superuser.as_ref().is_none_or(|name| may_list(user, name))
    };
    let accepts = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [kind, database, user, address, ..]
            if kind.starts_with("host") && database != "replication" && is_of_patroni(database, user) =>
        {
            hba::network_has(address, Ipv4Addr::LOCALHOST) != Some(false)
        }
        [_, _, _, _, ..] => false,
        _ => is_open(line),
    };
    (uses_tcp && !lines.iter().any(|(line, _)| accepts(line))).then(|| {
        let message = text!(
            "ни одна строка pg_hba не пускает сам Patroni с 127.0.0.1",
            "no line of pg_hba accepts Patroni itself from 127.0.0.1"
        );
        let help =
            text!("добавьте строку `host all all 127.0.0.1/32 md5`", "add the line `host all all 127.0.0.1/32 md5`");
        Problem::new(message).on(&member.file, span).advice(help)
    })
}
