//! Rules for the packages that a Dockerfile installs from its distribution.

use std::collections::HashSet;

use super::contents::{packages_of, runs_script};
use super::dockerfiles::Failure;
use super::instructions::is_fatal;
use super::package_names::{
    has_python_2, in_no_release, no_package, not_in_alpine, not_in_release, not_in_repositories, not_removable,
    stale_version,
};
use super::python::{Python, uninstallable};
use super::support::out_of_support;
use crate::lab::localized;
use crate::scripts::shell::{MAX_COMMANDS, commands, is_conditional, split_at_word};
use labrun_compose::base::{Base, Product, RELEASES, Release, name_and_tag};
use labrun_compose::project::{Dockerfile, Step};

/// Packages that usually bring no others along.
const SELF_CONTAINED: [&str; 14] = [
    "apt-transport-https",
    "busybox",
    "ca-certificates",
    "dos2unix",
    "dumb-init",
    "gettext-base",
    "gosu",
    "less",
    "nano",
    "net-tools",
    "sudo",
    "tini",
    "tzdata",
    "unzip",
];

/// What the instructions so far have done.
#[derive(Default)]
struct Progress<'a> {
    /// All their words.
    words: HashSet<&'a str>,
    /// Whether apt has lists of packages.
    has_lists: bool,
    /// Whether apt has other repositories than those of the distribution.
    has_repository: bool,
    /// Whether packages are configured without questions.
    has_answers: bool,
    /// Whether apt has removed the distribution's pip.
    has_lost_pip: bool,
}

/// The installations that fail, each reason once. `list` returns the text of a list of Python packages.
pub(crate) fn failures<'a>(built: &'a Dockerfile, list: &dyn Fn(&str) -> Option<&'a str>) -> Vec<(&'a Step, Failure)> {
    let Some(image) = built.base.as_deref().filter(|_| built.invalid.is_empty()) else { return Vec::new() };
    let mut failures: Vec<_> = out_of_support(built, image).into_iter().collect();
    failures.extend(unconfirmed(built));
    let named = Base::under(image).filter(|base| !base.is_extended());
    let Some(base) = named.or_else(|| Base::of(if is_unnamed_alpine(image) { "alpine" } else { image })) else {
        return failures;
    };
    // What others have added to an official image is known only from memory.
    let is_official = Base::of(image).as_ref() == Some(&base);
    let (mut progress, mut python, mut is_certain) = (Progress::default(), Python::default(), true);
    let mut has_other_manager = false;
    let mut remaining = MAX_COMMANDS;
    for step in built.stage.steps.iter().take_while(|step| !step.is_other_source()) {
        let has = |parts: &[&str]| parts.iter().any(|part| step.text.contains(part));
        progress.has_repository |= has(&[
            "pgdg",
            "postgresql.org",
            "sources.list",
            "add-apt-repository",
            ".deb",
            "percona-release",
            "extrepo",
        ]);
        progress.has_answers |= has(&["noninteractive", "localtime", "debconf"]);
        python.take(step);
        if step.is_foreign_copy() {
            is_certain &= !has(&["<<"]);
            progress.words.extend(step.text.lines().take(1).flat_map(|line| line.split([' ', '/'])));
        }
        if step.keyword != "RUN" {
            continue;
        }
        failures.extend(
            base.release().and_then(|release| wrong_repository(release, &step.text)).map(|failure| (step, failure)),
        );
        progress.words.extend(assigned(&step.text));
        // Conditions and scripts can do anything.
        is_certain &= !has(&["if ", "case ", "| bash", "| sh", "xargs", "$(cat"]);
        for mut words in commands(&step.text).map(without_comment).filter(|words| !words.is_empty()) {
            let Some(rest) = remaining.checked_sub(1) else { return failures };
            remaining = rest;
            let listed =
                words.windows(2).find(|pair| pair[0] == "-r").and_then(|pair| list(pair[1])).unwrap_or_default();
            words.extend(
                listed.lines().filter_map(|line| line.split_whitespace().next()).filter(|word| !word.starts_with('#')),
            );
            if let Some(failure) = other_manager(&base, &words).filter(|_| is_certain && !is_conditional(&step.text)) {
                failures.push((step, failure.certain_if(is_official)));
                (has_other_manager, is_certain) = (true, false);
            }
            let mut found = Vec::new();
            if has_other_manager {
                // Other failures would be consequences, but both distributions restrict pip.
                found.extend(python.refusal(&base, &words, step, &progress.words));
            } else {
                found.extend(progress.failure(&base, &words));
                found.extend(python.failure(&base, &words, step, &progress.words).filter(|_| found.is_empty()));
                found.extend(progress.further_failures(built, &base, &words));
                // The remedy for the first failure can remove the second one.
                for later in uninstallable(&base, &words, &progress.words) {
                    found.push(later.certain_if(found.is_empty()));
                }
            }
            // The image of PostgreSQL has its user, so a fallback that creates it does not run.
            let is_unused = base.product == Product::Postgres
                && ["useradd", "groupadd"].contains(&words[0])
                && words.last() == Some(&"postgres")
                && step.text.contains(&format!("|| {}", words[0]));
            for failure in found.into_iter().filter(|_| !is_unused && !may_fail(&step.text, words[0])) {
                if failures.iter().all(|(_, old)| old.reason != failure.reason) {
                    let is_sure = is_certain && is_official && !has(&["||"]) && is_fatal(&step.text);
                    failures.push((step, failure.certain_if(is_sure)));
                }
            }
            let is_script = runs_script(&words) || built.copies.iter().take(100).any(|copy| copy.target == words[0]);
            is_certain &= !is_script;
            progress.has_lists |= words.contains(&"update") || words.contains(&"--update") || is_script;
            progress.has_lists &=
                !(words.first() == Some(&"rm") && words.iter().any(|word| word.starts_with("/var/lib/apt/lists")));
            if words.iter().any(|word| ["python-pip", "python3-pip"].contains(word)) {
                progress.has_lost_pip = words.iter().any(|word| ["remove", "purge"].contains(word));
            }
            // A package can have a version: `python3-venv=3.13.*`.
            progress.words.extend(words.iter().filter_map(|word| Some(word.split_once('=')?.0)));
            progress.words.extend(words);
        }
    }
    failures
}

fn without_comment(words: Vec<&str>) -> Vec<&str> {
    words.into_iter().take_while(|word| !word.starts_with('#')).collect()
}

/// Whether a later `|| true` covers a command, or it is only the fallback of an installation that probably succeeds.
/// `first` is the command's first word, as a part of `text`.
fn may_fail(text: &str, first: &str) -> bool {
    let (before, rest) = split_at_word(text, first);
    if before.trim_end().ends_with("||") && before.contains("install") {
        return true;
    }
    let mut depth = 0_usize;
    rest.char_indices().any(|(place, sign)| {
        match sign {
            '(' => depth += 1,
            ')' => depth = depth.saturating_sub(1),
            _ => {}
        }
        depth == 0 && ["|| true", "|| :"].iter().any(|excuse| rest[place..].starts_with(excuse))
    })
}

/// The words that a text for the shell assigns to variables, such as a list of packages.
fn assigned(text: &str) -> impl Iterator<Item = &str> {
    let values = text.split('=').skip(1).filter_map(|rest| match rest.strip_prefix(['"', '\'']) {
        Some(quoted) => quoted.split(['"', '\'']).next(),
        None => rest.split(char::is_whitespace).next(),
    });
    values.flat_map(str::split_whitespace)
}

/// Whether an image is based on Alpine, although its tag does not say so.
pub(crate) fn is_unnamed_alpine(image: &str) -> bool {
    let (name, tag) = name_and_tag(image);
    ["timescale/timescaledb", "edoburu/pgbouncer"].contains(&name) && !tag.contains("bitnami") && !tag.contains('$')
}

/// Reports the first command that asks for confirmation. A build has no input, which counts as a refusal.
fn unconfirmed(built: &Dockerfile) -> Option<(&Step, Failure)> {
    let is_configured = |step: &&Step| {
        ["apt.conf", "Assume-Yes", "assumeyes", "yes |", "echo y", "echo Y"].iter().any(|part| step.text.contains(part))
    };
    let agrees = |word: &&str| word.contains(['$', '`']) || (word.starts_with('-') && word.contains(['y', 'q']));
    // apt asks only if it installs more than the named packages.
    let adds_nothing = |word: &&str, installed: &HashSet<&str>| {
        word.starts_with('-')
            || installed.contains(word)
            || *word == "install"
            || SELF_CONTAINED.contains(word)
            || (*word == "supervisor" && built.stage.mentions("python3-pip"))
    };
    let asks = |words: &[&str], installed: &HashSet<&str>| {
        let action = words.iter().skip(1).find(|word| !word.starts_with('-')).copied().unwrap_or_default();
        let actions: &[&str] = match words.first().copied() {
            Some("apt" | "apt-get")
                if action == "install" && words.iter().skip(1).all(|word| adds_nothing(word, installed)) =>
            {
                &[]
            }
            Some("apt" | "apt-get") => &["install", "upgrade", "dist-upgrade", "full-upgrade", "remove", "purge"],
            Some("yum" | "dnf") => &["install", "update", "upgrade", "remove"],
            Some("pip" | "pip3") => &["uninstall"],
            _ => &[],
        };
        actions.contains(&action) && !words.iter().any(agrees)
    };
    let steps = built.stage.steps.iter().take_while(|step| !is_configured(step));
    let mut installed = HashSet::new();
    steps.filter(|step| step.keyword == "RUN" && !step.text.contains("||")).find_map(|step| {
        let asking = commands(&step.text).find(|words| {
            let is_asking = asks(words, &installed);
            if matches!(words[..], ["apt" | "apt-get", ..]) && words.contains(&"install") {
                installed.extend(words.iter().copied());
                // gpg recommends the rest of GnuPG.
                installed
                    .extend((words.contains(&"gpg") && !words.contains(&"--no-install-recommends")).then_some("gnupg"));
            }
            is_asking
        });
        let program = asking?[0].trim_end_matches("-get");
        let reason = localized!(
            "{program} запрашивает подтверждение и не получает его",
            "{program} asks for confirmation, and gets none"
        );
        Some((step, Failure::new(reason, localized!("добавьте `-y`", "add `-y`")).certain_if(false)))
    })
}

/// Reports a source for apt that is gone, or that is meant for another release.
fn wrong_repository(own: Release, command: &str) -> Option<Failure> {
    let is_of_postgres = command.contains("apt.postgresql.org");
    if !command.contains("deb ")
        || !(is_of_postgres || command.contains("deb.debian.org"))
        || command.contains("sed 's")
        || command.contains("sed -i 's")
        || command.contains("apt-archive")
    {
        return None;
    }
    let named = RELEASES.into_iter().find(|release| command.contains(&format!(" {}", release.name)));
    let release = named.or(is_of_postgres.then_some(own))?;
    let reason = match release.python {
        ..9 => localized!(
            "в этом репозитории больше нет пакетов для {}",
            "this repository no longer has packages for {}",
            release.name
        ),
        _ if release != own && is_of_postgres => localized!(
            "этот репозиторий — для {}, а в образе {}",
            "this repository is for {}, but the image has {}",
            release.name,
            own.name
        ),
        _ => return None,
    };
    let help = localized!(
        "используйте актуальный выпуск и в `FROM`, и в этой строке",
        "use a current release, both in `FROM` and in this line"
    );
    Some(Failure::new(reason, help).certain_if(false))
}

pub(crate) fn other_manager(base: &Base, words: &[&str]) -> Option<Failure> {
    let (program, is_alpine) = (*words.first()?, base.is_alpine()?);
    let is_other = if is_alpine { ["apt", "apt-get"].contains(&program) } else { program == "apk" };
    let own = if is_alpine { "apk add" } else { "apt-get install" };
    (is_other || ["yum", "dnf"].contains(&program)).then(|| {
        let reason = localized!("в базовом образе нет `{program}`", "the base image has no `{program}`");
        Failure::new(reason, localized!("используйте `{own}`", "use `{own}`"))
    })
}

pub(crate) fn not_installed(program: &str, package: &str) -> Failure {
    let reason = localized!("`{program}` ещё не установлен", "`{program}` is not installed yet");
    Failure::new(reason, localized!("сначала установите пакет `{package}`", "install the package `{package}` first"))
}

/// The version of PostgreSQL in the name of a package: `postgresql-16`, `postgresql-client-16`, `postgresql-16-cron`.
fn postgres_of(package: &str) -> Option<u32> {
    package.strip_prefix("postgresql-")?.split(['-', '.', '=']).find_map(|part| part.parse().ok())
}

impl Progress<'_> {
    fn failure(&self, base: &Base, words: &[&str]) -> Option<Failure> {
        let release = base.release();
        match *words.first()? {
            "apk" if words.contains(&"add") => {
                let exists =
                    |word: &&&str| word.starts_with("python") && !word.starts_with("python3") && has_python_2(base);
                words.iter().filter(|word| !exists(word)).find_map(|word| not_in_alpine(word))
            }
            program @ ("curl" | "wget")
                if !self.words.iter().any(|word| word.contains(program) || word.starts_with('$')) =>
            {
                // Another package can bring it along.
                packages_of(base, program)
                    .map(|_| not_installed(program, program).certain_if(!self.words.contains("install")))
            }
            program @ ("useradd" | "groupadd") if base.is_alpine()? && !self.words.contains("shadow") => {
                Some(not_installed(program, "shadow"))
            }
            program @ ("pip" | "pip3") if self.has_lost_pip && !self.may_have_own_pip(base) => Some(
                Failure::new(
                    localized!("предыдущая команда удалила `{program}`", "an earlier command has removed `{program}`"),
                    localized!("установите эти пакеты до его удаления", "install these packages before its removal"),
                )
                .certain_if(false),
            ),
            "apt-key" if release?.python >= 13 => Some(Failure::new(
                localized!("в дистрибутиве больше нет `apt-key`", "the distribution no longer has `apt-key`"),
                localized!(
                    "сохраните ключ в /etc/apt/trusted.gpg.d как файл с окончанием `.asc`",
                    "save the key in /etc/apt/trusted.gpg.d, as a file that ends with `.asc`"
                ),
            )),
            "apt" | "apt-get" if words.contains(&"install") => self.unprepared(base, words),
            "apt" | "apt-get" if words.contains(&"purge") || words.contains(&"remove") => {
                words.iter().find_map(|word| not_removable(release?, word))
            }
            _ => None,
        }
    }

    /// The failures of `apt-get install` that remain after its first one is corrected.
    fn further_failures(&self, built: &Dockerfile, base: &Base, words: &[&str]) -> Vec<Failure> {
        if !matches!(words, ["apt" | "apt-get", ..]) || !words.contains(&"install") {
            return Vec::new();
        }
        let has_archive = self.words.iter().any(|word| word.contains("apt-archive"));
        let stale = words.iter().find_map(|word| stale_version(base, word)).filter(|_| !has_archive);
        let asks = base.release().and_then(|release| self.asks(release, words));
        let foreign = words.iter().take(100).find_map(|word| not_in_repositories(word, built));
        [self.missing(base, words), foreign, stale, asks].into_iter().flatten().collect()
    }

    /// Whether the image can have another pip than that of the distribution.
    fn may_have_own_pip(&self, base: &Base) -> bool {
        let words = ["venv", "virtualenv", "--upgrade", "-U", "ensurepip", "get-pip.py"];
        base.product == Product::Python || words.iter().any(|word| self.words.contains(word))
    }

    fn unprepared(&self, base: &Base, words: &[&str]) -> Option<Failure> {
        if !self.has_lists && !words.contains(&"-U") && !words.contains(&"--update") {
            // Packages that are already installed, perhaps as dependencies, need no list.
            let mut packages =
                words.iter().skip_while(|word| **word != "install").skip(1).filter(|word| !word.starts_with('-'));
            let has_installed = self.words.contains("install");
            if packages.all(|name| {
                self.words.contains(name) || name.contains('/') || (has_installed && name.starts_with("lib"))
            }) {
                return None;
            }
            return Some(
                Failure::new(
                    localized!("у apt нет списка пакетов", "apt has no list of packages"),
                    localized!("начните команду с `apt-get update &&`", "start the command with `apt-get update &&`"),
                )
                .certain_if(!has_installed && !base.has_compilers()),
            );
        }
        None
    }

    fn missing(&self, base: &Base, words: &[&str]) -> Option<Failure> {
        let Some(release) = base.release() else { return words.iter().find_map(|word| in_no_release(word)) };
        if let Some(failure) = words.iter().find_map(|word| not_in_release(release, word)) {
            return Some(failure.certain_if(!self.has_repository));
        }
        if release.name == "trixie" && words.contains(&"software-properties-common") {
            return Some(no_package("software-properties-common", "ca-certificates"));
        }
        let python = |word: &&str| word.strip_prefix("python3.")?.split('-').next()?.parse::<u32>().ok();
        let other = words.iter().find(|word| python(word).is_some_and(|minor| minor != release.python));
        if let Some(name) = other.filter(|_| release.product == Product::Debian) {
            return Some(no_package(name, "python3").certain_if(!self.has_repository));
        }
        let packaged = base.packaged_postgres().filter(|_| !self.has_repository)?;
        let wanted = words.iter().filter_map(|word| postgres_of(word)).find(|wanted| *wanted != packaged)?;
        Some(Failure::new(
            localized!(
                "в дистрибутиве есть PostgreSQL {packaged}, но нет {wanted}",
                "the distribution has PostgreSQL {packaged}, but not {wanted}"
            ),
            localized!(
                "сначала подключите репозиторий apt.postgresql.org или используйте версию {packaged}",
                "first add the repository apt.postgresql.org, or use version {packaged}"
            ),
        ))
    }

    /// PostgreSQL needs tzdata, which the images of Ubuntu do not have.
    fn asks(&self, release: Release, words: &[&str]) -> Option<Failure> {
        let is_server = |word: &&str| word.strip_prefix("postgresql").is_some_and(|rest| rest.len() < 4);
        (["bionic", "focal", "jammy"].contains(&release.name) && words.iter().any(is_server) && !self.has_answers).then(
            || {
                let reason = localized!(
                    "пакет tzdata ждёт выбора часового пояса",
                    "the package tzdata waits for a time zone to be chosen"
                );
                let help = localized!(
                    "добавьте перед этой командой `ARG DEBIAN_FRONTEND=noninteractive`",
                    "add `ARG DEBIAN_FRONTEND=noninteractive` before this command"
                );
                Failure::new(reason, help).certain_if(false)
            },
        )
    }
}
