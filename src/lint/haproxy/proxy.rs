//! Rules for HAProxy in its container: its file must get there, fit the image, and keep idle sessions open.

use std::collections::HashSet;

use super::proxy_addresses;
use super::proxy_edits::keep_lasting;
use super::proxy_global;
use super::proxy_protocol;
use super::proxy_scripts;
use super::proxy_servers;
use super::proxy_variables;
use super::routing;
use super::syntax::{self, rejected};
use crate::Located;
use crate::compose::generated::may_be_created;
use crate::images::versions;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::reported::first_per_place;
use labrun_compose::base::{Base, Product};
use labrun_compose::haproxy::{self, Haproxy, OFFICIAL_PATH, Section, milliseconds};
use labrun_compose::kind::{Kind, last_part};
use labrun_compose::origin::{self, Origin};
use labrun_compose::project::{Service, within_project};
use labrun_compose::runs::{base_name, image};
use labrun_compose::submission::Submission;

/// Sessions with a database are often idle for minutes.
const SHORTEST_IDLE_MILLISECONDS: u64 = 5 * 60_000;

/// The rules that need only the file itself.
pub(crate) fn judge_files(submission: &Submission) -> Vec<Diagnostic> {
    let of_file = |(haproxy, service): &(Haproxy, Option<Service>)| {
        let base = service.as_ref().and_then(|service| versions::haproxy(submission, service));
        // A file that is only a part can refer to the others.
        let is_part =
            service.as_ref().is_some_and(|service| service.command.iter().filter(|word| *word == "-f").count() > 1);
        // Older versions have keywords that the rules do not know.
        let is_old = base.as_ref().is_some_and(|base| base.is_before((2, 2)));
        let rejected = if is_part { Vec::new() } else { syntax::judge(haproxy, !is_old) };
        let mut findings: Vec<_> = rejected.into_iter().map(|finding| finding.warning_if(is_old)).collect();
        if findings.is_empty() && !is_part {
            findings.extend(proxy_global::unknown(haproxy));
        }
        // Such a repair names no word of the file.
        let may_repair = |service: &Service| {
            service.startup.may_replace_files()
                || image(&submission.project, service).is_some_and(|built| built.stage.mentions("dos2unix"))
        };
        findings.extend(
            unreadable(haproxy, base.as_ref())
                .map(|finding| finding.warning_if(service.as_ref().is_some_and(may_repair))),
        );
        findings.extend(base.and_then(|base| of_other_version(haproxy, &base)));
        findings
    };
    // A file that no service runs can be a fragment or an example.
    let used = submission.proxies.iter().filter(|(_, service)| service.is_some() || submission.compose.is_none());
    keep_lasting(submission, used.flat_map(of_file).collect())
}

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let services = submission.project.services.iter().filter(|service| service.kind == Kind::Haproxy);
    let mut findings: Vec<_> = services.filter_map(|service| without_file(submission, service)).collect();
    findings.extend(proxy_scripts::judge(submission).unwrap_or_default());
    for (haproxy, service) in &submission.proxies {
        if service.is_some() || submission.compose.is_none() {
            findings.extend(idle_timeout(submission, haproxy));
        }
        match service {
            Some(service) => findings.extend(
                in_image(submission, haproxy, service)
                    .into_iter()
                    .chain(proxy_protocol::judge(submission, haproxy))
                    .chain(proxy_addresses::judge(submission, haproxy, service))
                    .chain(proxy_servers::judge(submission, haproxy, service))
                    .chain(proxy_variables::judge(submission, haproxy, service))
                    .chain(proxy_global::log_host(submission, haproxy, service))
                    .chain(only_local(submission, haproxy, service))
                    .chain(in_background(submission, haproxy, service)),
            ),
            None => findings.extend(without_service(submission, haproxy)),
        }
    }
    keep_lasting(submission, findings)
}

/// Reports lines for which the container lacks a right, a user or a folder.
pub(super) fn in_image(submission: &Submission, haproxy: &Haproxy, service: &Service) -> Vec<Diagnostic> {
    let found = [needs_root(submission, haproxy, service), proxy_global::in_image(submission, haproxy, service)];
    first_per_place(found.into_iter().flatten().flatten())
}

/// The official image of HAProxy, if a service runs it or an image that is based on it.
pub(crate) fn official(submission: &Submission, service: &Service) -> Option<Base> {
    Base::of(base_name(&submission.project, service)?).filter(|base| base.product == Product::Haproxy)
}

/// Reports files that HAProxy rejects as a whole.
fn unreadable(haproxy: &Haproxy, base: Option<&Base>) -> Option<Diagnostic> {
    let (name, text) = (&haproxy.file.name, &haproxy.file.text);
    if text.starts_with('\u{feff}') {
        let reason = localized!("{name} начинается с метки порядка байтов", "{name} starts with a byte order mark");
        let help = localized!(
            "сохраните его в UTF-8 без метки порядка байтов («BOM»)",
            "save it as UTF-8 without a byte order mark (\"BOM\")"
        );
        return Some(rejected(&reason).on(&haproxy.file, 0..0).advice(help));
    }
    if text.ends_with('\n') || base.is_some_and(|base| base.is_before((2, 3))) {
        return None;
    }
    let reason = localized!("{name} не заканчивается переводом строки", "{name} has no line break after its last line");
    let help = localized!(
        "добавьте перевод строки в конец файла; он обязателен с версии 2.3",
        "add a line break at the end of the file; it is required since version 2.3"
    );
    let reason = if base.is_some() {
        reason
    } else {
        localized!("{reason} (если его версия 2.3 или новее)", "{reason} (unless its version is older than 2.3)")
    };
    let last = text.rfind('\n').map_or(0, |at| at + 1);
    Some(rejected(&reason).warning_if(base.is_none()).on(&haproxy.file, last..text.len()).advice(help))
}

/// Reports lines that other versions of HAProxy accept, but not that of the image.
fn of_other_version(haproxy: &Haproxy, base: &Base) -> Option<Diagnostic> {
    let is_since = |version| base.version().map_or(base.is_latest(), |_| !base.is_before(version));
    let line = |start: &'static [&'static str]| {
        let mut lines = haproxy.sections.iter().flat_map(|section| &section.lines);
        lines
            .find(|words| words.iter().map(|word| word.text.as_str()).take(start.len()).eq(start.iter().copied()))
            .map(|words| &words[0])
    };
    let of_kind = |kind: &'static str| haproxy.sections.iter().filter(move |section| section.kind() == kind);
    let frontends: HashSet<&str> = of_kind("frontend").map(Section::name).collect();
    let twice =
        of_kind("backend").find(|section| frontends.contains(section.name())).and_then(|section| section.header.get(1));
    let checks = || haproxy.sections.iter().flat_map(|section| section.values(&["option", "httpchk"]));
    let with_headers = checks().filter_map(|words| words.get(2)).find(|word| word.text.contains("\r\n"));
    // Since 3.1, the host can follow the version.
    let with_host = checks().find_map(|words| words.get(3)).filter(|_| base.is_before((3, 1)) && is_since((2, 2)));
    let (word, reason, help) = if let Some(word) = with_host.or(with_headers.filter(|_| is_since((2, 8)))) {
        let reason = localized!(
            "его версия не принимает заголовки в `option httpchk`",
            "its version does not accept headers in `option httpchk`"
        );
        (
            word,
            reason,
            localized!(
                "оставьте только метод и путь: `option httpchk GET /primary`",
                "keep only the method and the path, as in `option httpchk GET /primary`"
            ),
        )
    } else if let Some(word) = line(&["nbproc"]).or(line(&["debug"])).filter(|_| is_since((2, 5))) {
        let reason = localized!("в его версии больше нет `{}`", "its version no longer has `{}`", word.text);
        (word, reason, localized!("удалите эту строку", "remove this line"))
    } else if let Some(word) =
        line(&["http-check", "send"]).or(line(&["http-check", "connect"])).filter(|_| base.is_before((2, 2)))
    {
        let reason = localized!("эта строка появилась в версии 2.2", "this line needs version 2.2");
        (word, reason, localized!("используйте более новый образ", "use a newer image"))
    } else {
        let reason = localized!(
            "с версии 3.3 у frontend и backend не может быть одного имени",
            "since version 3.3, a frontend and a backend cannot have the same name"
        );
        let help = localized!("переименуйте `frontend`", "rename the `frontend`");
        (twice.filter(|_| is_since((3, 3)))?, reason, help)
    };
    // Tags such as `lts` and `alpine3.17` have older versions than `latest`.
    let is_certain = base.version().is_some() || ["latest", "alpine"].contains(&base.tag.as_str());
    Some(rejected(&reason).warning_if(!is_certain).on(&haproxy.file, word.span.clone()).advice(help))
}

/// Reports a configuration for the project's nodes that no service runs.
fn without_service(submission: &Submission, haproxy: &Haproxy) -> Option<Diagnostic> {
    let names_nodes =
        haproxy.pools.iter().flat_map(|pool| &pool.servers).any(|server| submission.service_at(&server.host).is_some());
    let may_run_elsewhere = submission.surroundings.may_have_parts() || !submission.other_compose_files.is_empty();
    let name = &haproxy.file.name;
    (names_nodes && !may_run_elsewhere).then(|| {
        let message =
            localized!("ни один сервис не запускает HAProxy с файлом {name}", "no service runs HAProxy with {name}");
        // The cluster works without it. A lab needs a proxy, which another rule reports.
        Diagnostic::warning(Code::NotReached, message)
            .on(&haproxy.file, 0..haproxy.file.text.lines().next().map_or(0, str::len))
            .advice(localized!(
                "добавьте сервис с `image: haproxy:3.0` и томом `./{name}:{OFFICIAL_PATH}:ro`",
                "add a service with `image: haproxy:3.0` and the volume `./{name}:{OFFICIAL_PATH}:ro`"
            ))
    })
}

/// Reports a HAProxy that does not find its configuration.
fn without_file(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    official(submission, service)
        .filter(|_| !service.startup.may_write_files() && service.startup.scripts.is_empty())?;
    let arguments = labrun_compose::etcd::arguments(service);
    let path = arguments.windows(2).find(|pair| pair[0] == "-f").map_or(OFFICIAL_PATH, |pair| &pair[1]);
    let is_in_folder =
        service.volumes.iter().any(|volume| origin::below(&volume.target, path).is_some_and(|rest| !rest.is_empty()));
    let mut is_certain = true;
    match origin::of(&submission.project, &submission.folder, service, path) {
        Origin::MissingMount(volume, source) => {
            let message = localized!(
                "`{}` подключает {source}, но такого файла в проекте нет",
                "`{}` mounts {source}, but the project has no such file",
                service.name
            );
            let help = localized!(
                "Docker создаст вместо него пустую папку, и HAProxy не запустится; добавьте файл",
                "Docker creates an empty folder instead, and HAProxy does not start; add the file"
            );
            // Programs in Python are not read.
            let has_generator = ["gen", "render"].iter().any(|word| submission.folder.explains(&[word, ".py"]));
            return Some(
                Diagnostic::error(Code::NotReached, message)
                    .warning_if(has_generator || may_be_created(submission, &source))
                    .within(submission, &volume.at)
                    .advice(help),
            );
        }
        Origin::Nowhere => {}
        Origin::Unknown if service.dockerfile.is_none() && origin::mount(service, path).is_none() && !is_in_folder => {}
        Origin::Unknown if is_on_empty_volume(submission, service, path) => is_certain = false,
        Origin::Project(source) => return without_listener(submission, service, &source),
        Origin::Unknown | Origin::FailingCopy => return None,
    }
    let mounted = service.volumes.iter().find(|volume| volume.source.as_deref().is_some_and(haproxy::is_name));
    let message = localized!(
        "HAProxy не находит свои настройки в `{}`",
        "HAProxy does not find its configuration in `{}`",
        service.name
    );
    let help = localized!("он читает {path}; подключите файл туда", "it reads {path}; mount the file there");
    Some(
        Diagnostic::error(Code::NotReached, message)
            .warning_if(!is_certain)
            .within(submission, mounted.map_or(&service.at, |volume| &volume.at))
            .advice(help),
    )
}

/// Whether a path is on a named volume that nothing fills.
fn is_on_empty_volume(submission: &Submission, service: &Service, path: &str) -> bool {
    let volume = origin::mount(service, path).filter(|(volume, rest)| !volume.is_path && !rest.is_empty());
    let Some(name) = volume.and_then(|(volume, _)| volume.source.as_deref()) else { return false };
    let mounts = submission.project.services.iter().flat_map(|service| &service.volumes);
    let declared = submission.compose_trees.iter().filter_map(|(_, tree)| tree.find(&["volumes", name]));
    let is_filled = |text: &str| text.contains(&format!("{name}:/")) || text.contains("docker cp");
    service.dockerfile.is_none()
        && mounts.filter(|volume| volume.source.as_deref() == Some(name)).count() == 1
        && declared.flat_map(|node| node.entries()).all(|entry| entry.key == "driver")
        && !submission.folder.texts.values().any(|file| is_filled(&file.text))
}

/// Reports a file that is too empty to be recognized as a configuration, so that no other rule reads it.
fn without_listener(submission: &Submission, service: &Service, path: &str) -> Option<Diagnostic> {
    let text = &submission.source(path)?.text;
    let name = path.rsplit('/').next().unwrap_or(path);
    let mut lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let may_listen = lines.any(|line| ["bind", "socket", "$", "{"].iter().any(|part| line.contains(part)));
    let is_part = labrun_compose::etcd::arguments(service).iter().filter(|word| *word == "-f").count() > 1;
    let is_built = image(&submission.project, service).is_some_and(|built| !built.stage.runs.is_empty());
    if haproxy::is_one(text) || may_listen || is_part || is_built {
        return None;
    }
    // A script or another container can fill the file.
    let is_named = submission.folder.texts.values().any(|file| {
        let own = file.name.to_lowercase();
        file.name != path
            && !submission.project.parts.contains(&file.name)
            && !["compose", "dockerfile", ".md"].iter().any(|part| own.contains(part))
            && file.text.contains(name)
    });
    let others = submission.project.services.iter().filter(|other| other.name != service.name);
    let is_shared = others
        .flat_map(|other| &other.volumes)
        .filter(|volume| volume.is_path)
        .filter_map(|volume| volume.source.as_deref())
        .any(|source| path.starts_with(within_project(source).trim_end_matches('.')));
    let reason = match text.trim().is_empty() {
        true => localized!("файл {path} пуст", "{path} is empty"),
        false => localized!("в {path} нет ни одной строки `bind`", "{path} has no `bind` line"),
    };
    let help = localized!(
        "добавьте раздел `listen` с `bind *:5432` и строкой `server` для каждого узла",
        "add a `listen` section with `bind *:5432` and a `server` line for each node"
    );
    Some(rejected(&reason).warning_if(is_named || is_shared).within(submission, &service.at).advice(help))
}

/// Reports lines from the configuration of a distribution's package that the official image cannot carry out. Since 2.4, it
/// does not run as root.
fn needs_root(submission: &Submission, haproxy: &Haproxy, service: &Service) -> Option<Vec<Diagnostic>> {
    let changes_image = image(&submission.project, service)
        .is_some_and(|built| built.stage.user.is_some() || !built.stage.runs.is_empty() || built.copies.len() > 1);
    let base = official(submission, service)
        .filter(|_| !changes_image && service.entrypoint.is_none() && !service.startup.may_run(&["mkdir"]))?;
    let is_root = base.is_before((2, 4)) || service.user.is_some();
    let is_missing = |path: &str| {
        let folders: &[&str] = if is_root {
            &["/run/haproxy/", "/var/run/haproxy/", "/etc/haproxy/"]
        } else {
            &["/run/", "/var/run/", "/etc/haproxy/"]
        };
        folders.iter().any(|folder| path.starts_with(folder)) && origin::mount(service, path).is_none()
    };
    let failing = haproxy.sections.iter().flat_map(|section| &section.lines).filter(|words| {
        match &words.iter().map(|word| word.text.as_str()).collect::<Vec<_>>()[..] {
            ["chroot", folder] => !is_root && *folder != "auto",
            ["stats", "socket", path, ..] | ["pidfile", path] => {
                is_missing(path) && !submission.file(&service.at).text.contains("tmpfs")
            }
            ["errorfile", _, path] => is_missing(path),
            _ => false,
        }
    });
    let reason = localized!(
        "в официальном образе для этой строки нет прав или папки",
        "the official image lacks the rights or the folder for this line"
    );
    let help = localized!("удалите её; сокет можно положить в /tmp", "remove it; a socket can be in /tmp");
    let mut keywords = HashSet::new();
    let findings: Vec<_> = failing
        .filter(|words| keywords.insert(&words[0].text))
        .map(|words| {
            rejected(&reason)
                .on(&haproxy.file, words[0].span.start..words[words.len() - 1].span.end)
                .advice(help.clone())
        })
        .collect();
    (!findings.is_empty()).then_some(findings)
}

/// Reports a HAProxy that leaves its container without a process. The entry point of the official image prevents that.
fn in_background(submission: &Submission, haproxy: &Haproxy, service: &Service) -> Option<Diagnostic> {
    let built = image(&submission.project, service);
    let is_direct = service.entrypoint.is_some()
        || service
            .command
            .first()
            .is_some_and(|first| first.ends_with("sh") && !first.ends_with("docker-entrypoint.sh"))
        || built.is_some_and(|built| {
            !built.stage.entrypoint.is_empty()
                || built.base.as_deref().and_then(Base::of).is_some_and(|base| base.product != Product::Haproxy)
        });
    let starts = |line: &&str| {
        line.trim_start_matches("exec ").split(' ').next().is_some_and(|program| last_part(program) == "haproxy")
    };
    let last = service.startup.lines().iter().rfind(|line| !line.trim().is_empty())?;
    let line = last
        .trim_end_matches(';')
        .rsplit("&&")
        .next()?
        .rsplit(';')
        .next()?
        .rsplit("sh -c ")
        .next()
        .map(str::trim)
        .filter(starts)?;
    let stays = [" -d", " -Ws", " -c", "$", "&"].iter().any(|part| line.contains(part));
    let word = haproxy
        .sections
        .iter()
        .flat_map(|section| &section.lines)
        .map(|words| &words[0])
        .find(|word| word.text == "daemon")?;
    (is_direct && !stays).then(|| {
        let message = localized!(
            "с `daemon` HAProxy уходит в фон, и контейнер `{}` завершается",
            "with `daemon`, HAProxy goes to the background, and the container of `{}` exits",
            service.name
        );
        Diagnostic::warning(Code::CannotStart, message)
            .on(&haproxy.file, word.span.clone())
            .advice(localized!("удалите эту строку", "remove this line"))
    })
}

/// Reports an entry point that neither other containers nor published ports reach.
fn only_local(submission: &Submission, haproxy: &Haproxy, service: &Service) -> Option<Diagnostic> {
    let is_shared = submission.project.services.iter().any(|other| other.network_mode.is_some());
    let pool = routing::entry(haproxy, submission)
        .filter(|pool| pool.binds.len() == 1 && !is_shared && service.kind == Kind::Haproxy)?;
    let addresses = ["127.0.0.1", "localhost"].map(|host| format!("{host}:{}", pool.binds[0]));
    let word = haproxy
        .sections
        .iter()
        .flat_map(|section| section.values(&["bind"]))
        .flatten()
        .find(|word| addresses.contains(&word.text))?;
    let message = localized!(
        "`{}` слушает только внутри своего контейнера",
        "`{}` listens only on the loopback address of its container",
        service.name
    );
    let help = localized!("напишите `bind *:{}`", "write `bind *:{}`", pool.binds[0]);
    Some(Diagnostic::error(Code::WrongAddress, message).on(&haproxy.file, word.span.clone()).advice(help))
}

/// Reports a short limit for the time in which a session with PostgreSQL may be silent.
fn idle_timeout(submission: &Submission, haproxy: &Haproxy) -> Option<Diagnostic> {
    let pool = routing::entry(haproxy, submission).filter(|pool| pool.http.is_none())?;
    let place_of = |is_it: &dyn Fn(&Section) -> bool| haproxy.sections.iter().position(is_it);
    let backend = place_of(&|section| section.kind() != "frontend" && section.name() == pool.name)?;
    let frontend =
        place_of(&|section| section.values(&["default_backend", &pool.name]).next().is_some()).unwrap_or(backend);
    let timeout = |place: usize, name: &str| {
        let defaults = haproxy.sections[..place].iter().rev().find(|section| section.kind() == "defaults");
        let value = |section: &Section| section.values(&["timeout", name]).last()?.first().cloned();
        value(&haproxy.sections[place]).or_else(|| value(defaults?))
    };
    let limits = match timeout(backend, "tunnel") {
        Some(tunnel) => vec![tunnel],
        None => timeout(frontend, "client").into_iter().chain(timeout(backend, "server")).collect(),
    };
    let short = limits
        .iter()
        .find(|word| milliseconds(&word.text).is_some_and(|time| (1..SHORTEST_IDLE_MILLISECONDS).contains(&time)))?;
    let seconds = milliseconds(&short.text)? as f64 / 1000.0;
    let message = localized!(
        "HAProxy закрывает сеанс, который молчит {seconds} с",
        "HAProxy closes a session that is silent for {seconds} s"
    );
    Some(Diagnostic::warning(Code::IdleTimeout, message).on(&haproxy.file, short.span.clone()).advice(localized!(
        "это обрывает долгие запросы, psql и соединения пулов; укажите `30m` в `timeout client`, `timeout server` и, если он есть, `timeout tunnel`",
        "that ends long queries, psql and the connections of pools; use `30m` for `timeout client`, `timeout server` and any `timeout tunnel`"
    )))
}
