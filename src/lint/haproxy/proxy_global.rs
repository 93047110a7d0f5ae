//! Rules for lines of HAProxy's section `global` that probably stop it. That depends on its version and its image.

use super::keywords::{self, has};
use super::proxy;
use crate::Located;
use crate::images::contents::Image;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::haproxy::{Haproxy, Word};
use labrun_compose::origin;
use labrun_compose::project::Service;
use labrun_compose::runs::image;
use labrun_compose::submission::Submission;

/// The lines without variables.
fn lines(haproxy: &Haproxy) -> impl Iterator<Item = (&Word, Vec<&str>)> {
    let lines = haproxy.sections.iter().filter(|section| section.kind() == "global").flat_map(|section| &section.lines);
    lines
        .filter(|words| words.iter().all(|word| !word.text.is_empty() && !word.text.contains(['$', '{'])))
        .map(|words| (&words[0], words.iter().map(|word| word.text.as_str()).collect()))
}

fn likely(haproxy: &Haproxy, word: &Word, reason: &str, help: String) -> Diagnostic {
    let message = localized!("HAProxy, вероятно, не запустится: {reason}", "HAProxy probably does not start: {reason}");
    Diagnostic::warning(Code::CannotStart, message).on(&haproxy.file, word.span.clone()).advice(help)
}

/// Reports an unknown keyword. Every version adds some.
pub(crate) fn unknown(haproxy: &Haproxy) -> Option<Diagnostic> {
    let is_known = |text: &str| {
        has(keywords::GLOBAL, text)
            || text.starts_with('.')
            || text
                .strip_prefix("tune.")
                .is_some_and(|rest| keywords::TUNE_STARTS.split(' ').any(|start| rest.starts_with(start)))
            || keywords::GLOBAL_STARTS.split(' ').any(|start| text.starts_with(start))
    };
    let (word, _) = lines(haproxy).find(|(word, _)| !is_known(&word.text))?;
    let reason =
        localized!("неизвестное ключевое слово `{}` в `global`", "unknown keyword `{}` in `global`", word.text);
    Some(likely(haproxy, word, &reason, localized!("исправьте или удалите строку", "correct or remove the line")))
}

/// Reports a user, a group or a folder that the container probably cannot give to HAProxy.
pub(crate) fn in_image(submission: &Submission, haproxy: &Haproxy, service: &Service) -> Option<Vec<Diagnostic>> {
    let (built, official) = (image(&submission.project, service), proxy::official(submission, service));
    let startup = &service.startup;
    let installs = |run: &str| run.contains("install") && run.contains("haproxy");
    let is_installed = Image::of(submission, service).is_some_and(|image| image.installed.is_some())
        || built.is_some_and(|built| built.stage.runs.iter().any(|(run, _)| installs(run)));
    // A distribution's service creates the folder for the socket.
    if startup.is_unknown
        || startup.may_run(&["service", "systemctl"])
        || startup.mentions("init.d")
        || (official.is_none() && !is_installed)
    {
        return None;
    }
    let steps = || built.into_iter().flat_map(|built| &built.stage.steps).filter(|step| step.keyword != "USER");
    let is_named = |text: &str| startup.mentions(text) || steps().any(|step| step.text.contains(text));
    let of_image = built.and_then(|built| built.stage.user.as_ref()).map(|(user, _)| user.as_str());
    let default = if official.as_ref().is_some_and(|base| !base.is_before((2, 4))) { "haproxy" } else { "root" };
    let user =
        service.user.as_deref().or(of_image).unwrap_or(default).split(':').next().filter(|user| !user.contains('$'))?;
    let is_root = ["root", "0"].contains(&user);
    let is_own_user = official.is_some() && ["haproxy", "99"].contains(&user);
    let lacks_folder = |path: &str| {
        let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
        let is_missing = ["/run/haproxy", "/var/run/haproxy"].contains(&folder) && !is_named("run/haproxy");
        let is_closed = is_own_user && ["/run", "/var/run"].contains(&folder) && !is_named("/run");
        (is_missing || is_closed)
            && origin::mount(service, path).is_none()
            && !submission.file(&service.at).text.contains("tmpfs")
    };
    let remove = || localized!("удалите эту строку", "remove this line");
    let findings = lines(haproxy).filter_map(|(word, texts)| {
        let (reason, help) = match texts[..] {
            ["chroot", folder] if !is_root && folder != "auto" && !is_named("setcap") => {
                (localized!("для `chroot` нужен root, а не {user}", "`chroot` needs root, not {user}"), remove())
            }
            ["user" | "group" | "uid" | "gid", other] if is_own_user && !["haproxy", "99"].contains(&other) => (
                localized!(
                    "он работает не от root и не может стать {other}",
                    "it does not run as root, so it cannot become {other}"
                ),
                remove(),
            ),
            ["user" | "group", name]
                if official.is_some()
                    && !has("haproxy root nobody nogroup daemon www-data proxy users", name)
                    && !is_named(name) =>
            {
                (localized!("в образе нет {name}", "the image has no {name}"), remove())
            }
            ["stats", "socket", path, ..] if lacks_folder(path) => (
                localized!("он не может создать {path}", "it cannot create {path}"),
                localized!("положите сокет в /tmp", "put the socket in /tmp"),
            ),
            _ => return None,
        };
        Some(likely(haproxy, word, &reason, help))
    });
    Some(findings.take(10).collect())
}

/// Reports a server for the log whose name HAProxy cannot resolve at its start, such as `stdout:514`.
pub(crate) fn log_host(submission: &Submission, haproxy: &Haproxy, service: &Service) -> Option<Diagnostic> {
    lines(haproxy).filter(|(word, _)| word.text == "log").take(10).find_map(|(word, texts)| {
        let target =
            texts.get(1).filter(|target| !has("stdout stderr global", target) && !target.contains(['/', '@', '[']))?;
        let host =
            target.split(':').next().filter(|host| host.starts_with(char::is_lowercase) && *host != "localhost")?;
        let reason = localized!(
            "хост `{host}` для журнала — не сервис этого проекта",
            "the host `{host}` for its log is not a service of this project"
        );
        let help = localized!("напишите `log stdout format raw local0`", "write `log stdout format raw local0`");
        (submission.is_unknown_host(Some(service), host) && !service.startup.may_change(host))
            .then(|| likely(haproxy, word, &reason, help))
    })
}
