use labrun_compose::member::Member;
use labrun_lab::design::rules::rewind::{Rewind, RewindSettings};
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::{Text, text};

pub(crate) const RULE: Rule = Rule {
    name: "rewind-cannot-work",
    code: Code::RewindCannotWork,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "After a failover, pg_rewind undoes writes that only the old leader has, so that this node can rejoin. \
             pg_rewind needs three things: either checksums or `wal_log_hints`; a user with a password; and no Unix \
             socket in the data directory. You notice a mistake only when a rewind is needed.",
        ru: "После переключения pg_rewind отменяет записи, которые есть только у старого лидера, чтобы этот узел мог \
             вернуться. pg_rewind нужны три вещи: контрольные суммы или `wal_log_hints`; пользователь с паролем; \
             каталог данных без Unix-сокета. Ошибка заметна, только когда понадобится откат.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "unix_socket_directories: '.'",
        right: "unix_socket_directories: /tmp",
        setup: &[("patroni.yml", "max_connections: 50", "unix_socket_directories: /tmp")],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    let switch: [&[&str]; 2] = [&["postgresql", "use_pg_rewind"], &["bootstrap", "dcs", "postgresql", "use_pg_rewind"]];
    let on = switch.iter().find(|path| member.flag(path) == Some(true))?;
    let data = member.text(&["postgresql", "data_dir"]).unwrap_or_default();
    let warn = |message: Text, path: &[&str], help: Text| {
        Some(
            Problem::new(message)
                .on(&member.file, member.place(path))
                .at(&member.file, member.place(on), text!("здесь включён pg_rewind", "pg_rewind is enabled here"))
                .advice(help),
        )
    };
    let checksums = member.tree.find(&["bootstrap", "initdb"]).is_some_and(|options| {
        options
            .items()
            .iter()
            .any(|option| option.text() == Some("data-checksums") || option.get("data-checksums").is_some())
    });
    for parameters in [&["bootstrap", "dcs", "postgresql", "parameters"][..], &["postgresql", "parameters"][..]] {
        let hints = [parameters, &["wal_log_hints"]].concat();
        let settings = RewindSettings {
            use_pg_rewind: Some(true),
            data_checksums: Some(checksums),
            wal_log_hints: member.flag(&hints),
        };
        if settings.judge() == Rewind::Impossible {
            return warn(
                text!(
                    "pg_rewind не сможет работать: ему нужны wal_log_hints или контрольные суммы",
                    "pg_rewind cannot work: it requires wal_log_hints or checksums"
                ),
                &hints,
                Rewind::Impossible.remedy(),
            );
        }
        let sockets = [parameters, &["unix_socket_directories"]].concat();
        let in_data = |dir: &str| {
            let dir = dir.trim().trim_end_matches('/');
            matches!(dir, "." | "") || dir == data.trim_end_matches('/')
        };
        if member.text(&sockets).is_some_and(|dirs| dirs.split(',').any(in_data)) && !copies_sockets(context, member) {
            return warn(
                text!(
                    "pg_rewind завершится ошибкой: Unix-сокет лидера лежит в каталоге данных, который pg_rewind \
                         копирует",
                    "pg_rewind fails: the leader's Unix socket is in its data directory, which pg_rewind copies"
                ),
                &sockets,
                text!(
                    "укажите в `unix_socket_directories` другую папку, например /var/run/postgresql или /tmp",
                    "set `unix_socket_directories` to another folder, such as /var/run/postgresql or /tmp"
                ),
            );
        }
    }
    let path = ["postgresql", "authentication", "superuser", "password"];
    let user = member.tree.find(&["postgresql", "authentication", "rewind"]);
    (user.is_none() && member.lacks(&path)).then(|| {
        warn(
            text!(
                "pg_rewind не сможет подключиться: нет ни суперпользователя с паролем, ни пользователя `rewind`",
                "pg_rewind cannot log in: there is no superuser with a password and no `rewind` user"
            ),
            &path,
            text!(
                "укажите `superuser` (или `rewind`) с паролем в `postgresql.authentication`",
                "set `superuser` (or `rewind`) with a password under `postgresql.authentication`"
            ),
        )
    })?
}

/// Whether a node has PostgreSQL before 15, whose pg_rewind copies a socket as an empty file.
fn copies_sockets(context: &Context, member: &Member) -> bool {
    let base = member.service.as_ref().and_then(|service| context.base(service));
    base.and_then(|base| base.postgres()).is_some_and(|major| major < 15)
        || member.text(&["postgresql", "bin_dir"]).is_some_and(|path| {
            path.split(['/', '-', '.']).any(|part| part.parse::<u32>().is_ok_and(|major| (9..15).contains(&major)))
        })
}
