//! Rules for PgBouncer in its container: it must accept its settings, and listen where its clients expect it. Its images
//! rewrite the settings in many ways, so all findings are warnings.

use std::ops::Range;
use std::sync::Arc;

use super::applications;
use crate::Located;
use crate::images::contents::Image;
use crate::lab::diagnostic::{Code, Diagnostic, File};
use crate::lab::localized;
use labrun_compose::base::name_and_tag;
use labrun_compose::kind::Kind;
use labrun_compose::origin::{self, Origin};
use labrun_compose::project::Service;
use labrun_compose::runs::{base_name, image};
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::is_loopback;

pub(crate) const EDOBURU: &str = "edoburu/pgbouncer";
const OF_PROJECT: &str = "pgbouncer/pgbouncer";
/// Where these images read their settings. They write the file from variables only if there is none.
const PATH: &str = "/etc/pgbouncer/pgbouncer.ini";

/// A line `name = value`.
pub(crate) struct Setting<'a> {
    pub name: &'a str,
    pub value: &'a str,
    pub span: Range<usize>,
}

/// The published image whose own entry point starts a pooler.
pub(crate) fn published<'a>(submission: &'a Submission, pooler: &'a Service) -> Option<&'a str> {
    let has_own_start = pooler.entrypoint.is_some()
        || pooler.command.iter().any(|word| word.ends_with("sh"))
        || image(&submission.project, pooler).is_some_and(|built| !built.stage.entrypoint.is_empty());
    let name = name_and_tag(base_name(&submission.project, pooler)?).0.trim_start_matches("docker.io/");
    Some(name).filter(|name| name.contains("bouncer") && !has_own_start)
}

/// The file of the project at a path in a pooler's container.
pub(crate) fn file_at<'a>(submission: &'a Submission, pooler: &Service, path: &str) -> Option<&'a Arc<File>> {
    match origin::of(&submission.project, &submission.folder, pooler, path) {
        Origin::Project(source) => submission.source(&source).or(submission.folder.texts.get(&source)),
        _ => None,
    }
}

/// The file that PgBouncer gets as it is written.
pub(crate) fn unchanged<'a>(submission: &'a Submission, pooler: &Service) -> Option<&'a Arc<File>> {
    let command = pooler.command.join(" ");
    let is_direct = command.split(' ').next().is_some_and(|program| program.ends_with("pgbouncer"));
    let is_edited = image(&submission.project, pooler).is_some_and(|built| built.stage.mentions("sed "));
    let path = match (command.split(' ').find(|word| word.ends_with(".ini")), published(submission, pooler)) {
        _ if is_edited => return None,
        (Some(path), name) if is_direct || name.is_some() => path,
        (None, Some(EDOBURU | OF_PROJECT)) => PATH,
        (None, Some(name)) if name.contains("bitnami") => {
            let is_read = |target: &&str| target.ends_with("/bitnami/pgbouncer/conf/pgbouncer.ini");
            pooler.volumes.iter().map(|volume| volume.target.as_str()).find(is_read)?
        }
        _ => return None,
    };
    file_at(submission, pooler, path)
}

/// Why a published image does not start, and why its clients do not reach it.
pub(crate) fn judge(submission: &Submission, pooler: &Service) -> Option<[Option<Diagnostic>; 2]> {
    let image = published(submission, pooler)?;
    let is_bitnami = image.contains("bitnami");
    if let Some(file) = unchanged(submission, pooler) {
        return (!is_bitnami).then(|| [closed_folder(pooler, image, file), of_file(submission, pooler, file)]);
    }
    if pooler.dockerfile.is_some() || !pooler.unread_env_files.is_empty() {
        return None;
    }
    if (is_bitnami || image == OF_PROJECT) && pooler.volumes.is_empty() && pooler.command.is_empty() {
        let (port, needed) = match is_bitnami {
            true => ("PGBOUNCER_PORT", ["POSTGRESQL_HOST", "PGBOUNCER_DSN_0"]),
            false => ("PGBOUNCER_LISTEN_PORT", ["DATABASES_HOST", "DATABASES"]),
        };
        // The default host of Bitnami's image is `postgresql`.
        let lacks =
            without_database(submission, pooler, &needed).filter(|_| submission.service_at("postgresql").is_none());
        return Some([
            lacks,
            other_port(submission, pooler, pooler.environment.get(port).map_or("6432", String::as_str)),
        ]);
    }
    if image != EDOBURU
        || !pooler.command.is_empty()
        || pooler.volumes.iter().any(|volume| PATH.starts_with(&volume.target))
    {
        return None;
    }
    let port = pooler.environment.get("LISTEN_PORT").map_or("5432", String::as_str);
    Some([
        without_database(submission, pooler, &["DB_HOST", "DATABASE_URL", "DATABASE_URLS"]),
        other_port(submission, pooler, port),
    ])
}

/// The port on which a pooler listens, if its file or the image of edoburu determines it.
pub(crate) fn port(submission: &Submission, pooler: &Service) -> Option<u16> {
    let image = published(submission, pooler).filter(|image| !image.contains("bitnami"))?;
    if let Some(file) = unchanged(submission, pooler).filter(|file| !file.text.contains("%include")) {
        let setting = settings(&file.text, "[pgbouncer]").into_iter().rfind(|setting| setting.name == "listen_port");
        return setting.map_or("6432", |setting| setting.value).parse().ok();
    }
    let is_plain = pooler.volumes.is_empty()
        && pooler.dockerfile.is_none()
        && pooler.command.is_empty()
        && pooler.unread_env_files.is_empty();
    let port = pooler.environment.get("LISTEN_PORT").map_or("5432", String::as_str);
    port.parse().ok().filter(|_| image == EDOBURU && is_plain)
}

/// Reports an image that gets none of the variables from which it takes the address of PostgreSQL.
fn without_database(submission: &Submission, pooler: &Service, names: &[&str]) -> Option<Diagnostic> {
    let message = localized!(
        "`{}`, вероятно, не запустится: этому образу нужен адрес базы",
        "`{}` probably does not start: this image needs the address of a database",
        pooler.name
    );
    let help = localized!("задайте `{}` или `{}`", "set `{}` or `{}`", names[0], names[1]);
    (!names.iter().any(|name| pooler.environment.contains_key(*name)))
        .then(|| Diagnostic::warning(Code::CannotStart, message).within(submission, &pooler.at).advice(help))
}

/// Reports a log or a file for the process number in a folder that the image lacks, or that belongs to root. The
/// published images run as another user.
fn closed_folder(pooler: &Service, image: &str, file: &Arc<File>) -> Option<Diagnostic> {
    const OF_EDOBURU: [&str; 5] =
        ["/var/log/pgbouncer", "/var/run/pgbouncer", "/run/pgbouncer", "/etc/pgbouncer", "/var/tmp"];
    let is_closed = |setting: &Setting<'_>| {
        let folder = setting.value.rsplit_once('/').map_or("", |(folder, _)| folder);
        let is_missing = image == EDOBURU
            && ["/var/", "/run/", "/etc/", "/opt/", "/tmp/"].iter().any(|start| folder.starts_with(start))
            && !OF_EDOBURU.contains(&folder)
            && !folder.starts_with("/var/lib/postgresql");
        ["logfile", "pidfile"].contains(&setting.name)
            && (is_missing || ["/var/log", "/var/run", "/run"].contains(&folder))
            && origin::mount(pooler, setting.value).is_none()
    };
    let setting = settings(&file.text, "[pgbouncer]").into_iter().find(is_closed);
    let Setting { value, span, .. } = setting.filter(|_| pooler.user.is_none() && pooler.dockerfile.is_none())?;
    let message = localized!(
        "PgBouncer, вероятно, не запустится: он не может создать {value}",
        "PgBouncer probably does not start: it cannot create {value}"
    );
    let help = localized!("удалите эту строку", "remove this line");
    Some(Diagnostic::warning(Code::CannotStart, message).on(file, span).advice(help))
}

/// Checks an image that the project builds from a distribution, if its command is PgBouncer itself.
pub(crate) fn of_built(submission: &Submission, pooler: &Service, file: &Arc<File>) -> Option<Diagnostic> {
    let image = Image::of(submission, pooler)?;
    let command = pooler.command.join(" ");
    let is_read = command.ends_with(file.name.rsplit('/').next()?);
    if !is_read
        || pooler.entrypoint.is_some()
        || !command.split(' ').next()?.ends_with("pgbouncer")
        || image.built.stage.mentions("sed ")
    {
        return None;
    }
    let has_user = pooler.user.is_some()
        || image.built.stage.user.is_some()
        || command.contains(" -u")
        || command.contains(" --user")
        || file.text.contains("%include")
        || settings(&file.text, "[pgbouncer]").iter().any(|setting| setting.name == "user");
    if has_user {
        return of_file(submission, pooler, file);
    }
    let message = localized!(
        "`{}` не запустится: PgBouncer отказывается работать от root",
        "`{}` does not start: PgBouncer refuses to run as root",
        pooler.name
    );
    let help = localized!(
        "добавьте в Dockerfile `USER` с пользователем, который может читать его файлы",
        "add `USER` to the Dockerfile, with a user who may read its files"
    );
    Some(Diagnostic::warning(Code::CannotStart, message).within(submission, &pooler.at).advice(help))
}

/// Unless `AUTH_TYPE` says otherwise, the image keeps only an MD5 hash of the password, which is of no use for SCRAM.
pub(crate) fn other_hash(submission: &Submission, pooler: &Service) -> Option<Diagnostic> {
    published(submission, pooler).filter(|image| *image == EDOBURU && pooler.unread_env_files.is_empty())?;
    let get = |name: &str| pooler.environment.get(name);
    let has_password = get("DB_PASSWORD").is_some() || get("DATABASE_URL").is_some_and(|url| url.contains('@'));
    let has_own_list = get("AUTH_FILE").is_some() || !pooler.volumes.is_empty() || pooler.dockerfile.is_some();
    if !has_password || has_own_list || get("AUTH_TYPE").is_some_and(|method| method != "md5") {
        return None;
    }
    let (host, _) = ["DB_HOST", "DATABASE_URL"].iter().find_map(|name| applications::address(pooler, name))?;
    submission.service_at(&host).filter(|server| matches!(server.kind, Kind::Haproxy | Kind::Patroni))?;
    let help = localized!("задайте `AUTH_TYPE: scram-sha-256`", "set `AUTH_TYPE: scram-sha-256`");
    Some(against_scram(submission, pooler)?.advice(help))
}

/// Reports a pooler that has only MD5 hashes, if the nodes store passwords as SCRAM.
pub(crate) fn against_scram(submission: &Submission, pooler: &Service) -> Option<Diagnostic> {
    let member = submission.members.first()?;
    // SCRAM is the default since PostgreSQL 14, unless initdb gets the method md5.
    let image = Image::of(submission, member.service.as_ref()?)?;
    let packaged =
        || image.installed.as_ref()?.split("postgresql-").skip(1).find_map(|rest| rest.get(..2)?.parse().ok());
    image.base.postgres().or_else(packaged).filter(|major| *major >= 14)?;
    let stores_hashes = |line: &str| {
        let line = line.to_lowercase();
        line.contains("password 'md5") || (line.contains("set password_encryption") && line.contains("md5"))
    };
    if submission.folder.texts.values().any(|file| file.text.lines().any(stores_hashes)) {
        return None;
    }
    let avoids_scram = |line: &str| {
        let is_remote = line.contains("host") && !["127.", "::1", "replication"].iter().any(|part| line.contains(part));
        (line.contains("md5") && (line.contains("auth") || line.contains("password_encryption")))
            || (is_remote && (line.contains(" trust") || line.contains(" password")))
    };
    let message = localized!(
        "`{}`, вероятно, не сможет войти в PostgreSQL: у него есть только хеш MD5, а пароли хранятся как SCRAM",
        "`{}` probably cannot log in to PostgreSQL: it has only an MD5 hash, but the passwords are stored as SCRAM",
        pooler.name
    );
    (!member.file.text.lines().any(avoids_scram))
        .then(|| Diagnostic::warning(Code::KeptOut, message).within(submission, &pooler.at))
}

pub(crate) fn settings<'a>(text: &'a str, wanted: &str) -> Vec<Setting<'a>> {
    let (mut found, mut section, mut next) = (Vec::new(), "", 0);
    for line in text.split_inclusive('\n') {
        let span = next..next + line.trim_end().len();
        next += line.len();
        match line.trim() {
            line if line.starts_with('[') => section = line,
            line if line.starts_with([';', '#']) || section != wanted => {}
            line => found.extend(line.split_once('=').map(|(name, value)| Setting {
                name: name.trim(),
                value: value.trim(),
                span,
            })),
        }
    }
    found
}

fn of_file(submission: &Submission, pooler: &Service, file: &Arc<File>) -> Option<Diagnostic> {
    let settings = settings(&file.text, "[pgbouncer]");
    let setting = |name: &str| settings.iter().rfind(|setting| setting.name == name);
    let is_shared = submission.project.services.iter().any(|other| other.network_mode.is_some());
    if is_shared || settings.is_empty() || file.text.contains("%include") {
        return None;
    }
    let address = setting("listen_addr");
    if address.is_none_or(|address| is_loopback(address.value)) && pooler.volumes.iter().all(|volume| volume.is_path) {
        let message = localized!(
            "`{}` не принимает подключений из других контейнеров",
            "`{}` accepts no connections from other containers",
            pooler.name
        );
        let help = localized!("напишите `listen_addr = *`", "write `listen_addr = *`");
        let span = address.map_or(0..0, |address| address.span.clone());
        return Some(Diagnostic::warning(Code::WrongAddress, message).on(file, span).advice(help));
    }
    other_port(submission, pooler, setting("listen_port").map_or("6432", |port| port.value))
}

/// Reports a port that is published or used, but on which PgBouncer does not listen.
fn other_port(submission: &Submission, pooler: &Service, listens: &str) -> Option<Diagnostic> {
    let listens: u16 = listens.parse().ok().filter(|_| pooler.network_mode.is_none())?;
    let is_pooler = |host: &str| pooler.names().any(|name| name == host);
    let variables = submission.project.services.iter().take(100).flat_map(|client| {
        client.environment.keys().take(200).filter_map(move |name| applications::address(client, name))
    });
    let servers = submission.proxies.iter().flat_map(|(haproxy, _)| &haproxy.pools).flat_map(|pool| &pool.servers);
    let used = variables.chain(servers.map(|server| (server.host.clone(), server.port)));
    let published = [5432, 6432]
        .into_iter()
        .filter(|port| pooler.host_port(*port).is_some() && pooler.host_port(listens).is_none());
    let port = used
        .filter(|(host, _)| is_pooler(host))
        .filter_map(|(_, port)| port)
        .chain(published)
        .find(|port| *port != listens)?;
    let message = localized!(
        "`{}` слушает порт {listens}, а не {port}",
        "`{}` listens on port {listens}, not on {port}",
        pooler.name
    );
    let help = localized!(
        "используйте порт контейнера {listens} в `ports` и в других сервисах",
        "use the container's port {listens} in `ports` and in the other services"
    );
    Some(Diagnostic::warning(Code::WrongAddress, message).within(submission, &pooler.at).advice(help))
}
