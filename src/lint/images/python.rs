//! Rules for the packages that a Dockerfile or a script installs with pip.

use std::collections::HashSet;

use super::dockerfiles::Failure;
use crate::lab::localized;
use crate::scripts::shell::{pip, split_at_word};
use labrun_compose::base::{Base, Product};
use labrun_compose::project::Step;

/// For each minor version of Python from 3.10 on, the first version 2.9.x of psycopg2-binary that is built for it.
const WHEELS: [u32; 5] = [1, 5, 9, 10, 11];

/// The series of Patroni that have ended, with the last release of each.
const ENDED: [(&str, u32); 5] = [("2.0", 2), ("2.1", 7), ("3.0", 4), ("3.1", 2), ("3.2", 2)];

/// What the instructions so far have done to Python.
#[derive(Default)]
pub(crate) struct Python {
    /// Whether `pip` can be another one than that of the distribution.
    has_own_pip: bool,
    /// Whether pip is configured to change the system's Python.
    is_allowed: bool,
}

fn in_venv() -> String {
    localized!(
        "установите в виртуальное окружение (`python3 -m venv /opt/venv && /opt/venv/bin/pip install …`, с пакетом `python3-venv`) и добавьте его в `PATH`",
        "install into a virtual environment (`python3 -m venv /opt/venv && /opt/venv/bin/pip install …`, with the package `python3-venv`), and add it to `PATH`"
    )
}

/// Reports `pip install` into a Python that its distribution manages.
pub(crate) fn refused(base: &Base, words: &[&str]) -> Option<Failure> {
    let is_allowed = |word: &&str| {
        ["--break", "--target", "--prefix", "--root=", "-t", "$"].iter().any(|flag| word.starts_with(flag))
    };
    (base.is_externally_managed() && !words.iter().any(is_allowed)).then(|| {
        Failure::new(
            localized!(
                "pip отказывается менять Python системы (externally-managed-environment)",
                "pip refuses to change the system's Python (externally-managed-environment)"
            ),
            localized!("добавьте `--break-system-packages` или {}", "add `--break-system-packages`, or {}", in_venv()),
        )
    })
}

/// The failure of a pip before 23.0.1.
fn without_option() -> Failure {
    Failure::new(
        localized!(
            "у этой версии pip нет `--break-system-packages`",
            "this version of pip has no `--break-system-packages`"
        ),
        localized!("удалите этот параметр: здесь он не нужен", "remove this option: it is not needed here"),
    )
}

impl Python {
    pub fn take(&mut self, step: &Step) {
        let has = |parts: &[&str]| parts.iter().any(|part| step.text.contains(part));
        self.is_allowed |= has(&[
            "BREAK_SYSTEM_PACKAGES",
            "EXTERNAL",
            "pip.conf",
            "config set",
            ".break-",
            "PIP_TARGET",
            "PIP_PREFIX",
        ]);
        let is_own = |folder: &str| folder.ends_with("/bin") && !folder.starts_with("/usr/") && folder != "/bin";
        let changes_path = step.keyword == "ENV"
            && step.text.split(['=', ' ']).any(|word| word == "PATH")
            && (!has(&["postgresql"]) || step.text.split([':', '=', '"', ' ']).any(is_own));
        self.has_own_pip |= changes_path
            || (step.keyword == "SHELL" && has(&["-l", "-i", "run"]))
            || has(&["get-pip", "ensurepip", "pyenv", "conda", "altinstall"])
            || (step.keyword == "ENV" && has(&["venv", "VIRTUAL_ENV"]));
    }

    /// Why pip or venv cannot run. `before` has the words of all earlier commands.
    pub fn failure(&self, base: &Base, words: &[&str], step: &Step, before: &HashSet<&str>) -> Option<Failure> {
        let is_alpine = base.is_alpine()?;
        let creates_venv = words.get(..3) == Some(&["python3", "-m", "venv"]) && !words.contains(&"--without-pip");
        let is_venv = |word: &&str| word.starts_with("python3") && (word.ends_with("-venv") || word.ends_with("-full"));
        if creates_venv
            && base.product != Product::Python
            && !is_alpine
            && !before.iter().any(is_venv)
            && !before.contains("pipx")
        {
            return Some(
                Failure::new(
                    localized!("модуль venv не установлен", "the module venv is not installed"),
                    localized!("сначала установите пакет `python3-venv`", "install the package `python3-venv` first"),
                )
                .certain_if(
                    !before
                        .iter()
                        .any(|word| word.starts_with('$') || word.contains("conda") || word.contains("pyenv")),
                ),
            );
        }
        self.is_of_system(base, words, step, before).then(|| self.of_system(base, words, before)).flatten()
    }

    /// Reports an installation that the distribution's pip refuses, whether or not it is installed yet.
    pub fn refusal(&self, base: &Base, words: &[&str], step: &Step, before: &HashSet<&str>) -> Option<Failure> {
        refused(base, words).filter(|_| !self.is_allowed && self.is_of_system(base, words, step, before))
    }

    /// Whether a command installs packages with the distribution's pip.
    fn is_of_system(&self, base: &Base, words: &[&str], step: &Step, before: &HashSet<&str>) -> bool {
        let Some(program) = pip(words) else { return false };
        base.product != Product::Python
            && !self.has_own_pip
            && !["activate", "PATH="].iter().any(|part| split_at_word(&step.text, program).0.contains(part))
            && (!program.contains('/') || program.starts_with("/usr/bin/"))
            && !before.iter().any(|word| word.contains("bin/pip"))
    }

    fn of_system(&self, base: &Base, words: &[&str], before: &HashSet<&str>) -> Option<Failure> {
        let has_pip =
            ["python3-pip", "py3-pip", "python-pip", "py-pip", "pip", "pipx"].iter().any(|name| before.contains(name));
        if !has_pip && base.is_alpine() == Some(false) {
            let reason = localized!(
                "`{}` не установлен или не находится в `PATH`",
                "`{}` is not installed, or not in `PATH`",
                words[0]
            );
            return Some(Failure::new(reason, in_venv()).certain_if(!before.iter().any(|word| word.starts_with('$'))));
        }
        let is_python_2 = ["py2-pip", "python-pip"].iter().any(|name| before.contains(name))
            && words[0] == "pip"
            && !before.contains("python3-pip");
        if is_python_2 && words.iter().any(|word| word.starts_with("patroni") && !word.contains(['=', '<'])) {
            let reason = localized!(
                "нынешний Patroni не поддерживает Python 2",
                "the current Patroni does not support Python 2"
            );
            return Some(Failure::new(reason, localized!("используйте Python 3", "use Python 3")).certain_if(false));
        }
        let python = base.release().map(|release| release.python);
        let is_upgraded = before.contains("--upgrade") || before.contains("-U");
        if python.is_some_and(|minor| minor < 11) && words.contains(&"--break-system-packages") && !is_upgraded {
            return Some(without_option());
        }
        let upgrades = ["--upgrade", "-U"].iter().any(|flag| words.contains(flag))
            && !words.iter().any(|word| ["--ignore-installed", "-I", "--user"].contains(word));
        // Debian's pip depends on its wheel, and neither has the list of files that pip needs to remove it.
        let mut named = words.iter().skip_while(|word| **word != "install");
        let replaced = named.find(|word| ["pip", "wheel"].contains(word)).filter(|_| upgrades && python >= Some(12));
        let is_pinned = |name: &str| {
            words.iter().any(|word| word.to_lowercase().split_once(['=', '<']).is_some_and(|(own, _)| own == name))
        };
        let may_keep =
            python < Some(12) || words.iter().any(|word| ["--ignore-installed", "-I", "--user"].contains(word));
        let pinned = [("urllib3", "python3-urllib3"), ("urllib3", "python3-etcd"), ("pyyaml", "python3-yaml")]
            .into_iter()
            .find(|(name, package)| !may_keep && before.contains(package) && is_pinned(name));
        refused(base, words).filter(|_| !self.is_allowed).or_else(|| {
            let name = replaced.copied().or(pinned.map(|(name, _)| name))?;
            let reason = localized!(
                "pip не может заменить {name} из дистрибутива",
                "pip cannot replace the {name} of the distribution"
            );
            Some(
                Failure::new(reason, localized!("не меняйте версию {name}", "do not change the version of {name}"))
                    .certain_if(false),
            )
        })
    }
}

/// Why pip cannot install some packages of a command, once it runs.
pub(crate) fn uninstallable(base: &Base, words: &[&str], before: &HashSet<&str>) -> Vec<Failure> {
    if pip(words).and(base.is_alpine()).is_none() {
        return Vec::new();
    }
    let of_driver = driver(base, words, before).or_else(|| headers(base, words, before));
    [of_driver, parser(base, words), unpublished(words)].into_iter().flatten().collect()
}

/// Reports a psycopg2 that pip has to compile without the headers of Python or of the C library.
fn headers(base: &Base, words: &[&str], before: &HashSet<&str>) -> Option<Failure> {
    let has = |parts: &[&str]| before.iter().any(|word| parts.iter().any(|part| word.contains(part)));
    let is_source = |word: &&str| word.split(['=', '<', '>', '~', '[', ']', ',']).any(|name| name == "psycopg2");
    if !words.iter().any(is_source) || base.has_compilers() || has(&["-psycopg2", "$", "conda", "pyenv"]) {
        return None;
    }
    let has_recommended = !base.is_alpine()? && !has(&["no-install-recommends"]);
    let (package, is_installed) = match (base.product, base.is_alpine()?) {
        (Product::Python, true) => ("musl-dev", has(&["musl-dev", "libc-dev", "build-base", "g++", "alpine-sdk"])),
        (Product::Python, false) => {
            let is_brought = |word: &&str| word.ends_with("-dev") && *word != "libpq-dev";
            (
                "libc6-dev",
                has_recommended || has(&["build-", "g++", "clang", "server-dev"]) || before.iter().any(is_brought),
            )
        }
        _ => {
            let is_named = before.iter().any(|word| word.contains("python") && word.contains("-dev"));
            ("python3-dev", is_named || (has_recommended && has(&["-pip"])))
        }
    };
    let reason = localized!("для сборки psycopg2 нет {package}", "there is no {package} to build psycopg2");
    let help = localized!("установите вместо него `psycopg2-binary`", "install `psycopg2-binary` instead");
    (!is_installed).then(|| Failure::new(reason, help).certain_if(false))
}

/// Reports a psycopg2 that pip has to compile, but cannot.
fn driver(base: &Base, words: &[&str], before: &HashSet<&str>) -> Option<Failure> {
    let has = |parts: &[&str]| before.iter().any(|word| parts.iter().any(|part| word.contains(part)));
    let is_alpine = base.is_alpine()?;
    let has_headers = has(&["libpq-dev", "postgresql-dev", "server-dev", "-dev-"])
        || (is_alpine && base.product == Product::Postgres)
        || (is_alpine && has(&["postgresql"]));
    // Debian's pip recommends a compiler.
    let has_compiler = has(&["gcc", "g++", "build-", "clang", "alpine-sdk", "python3-pip", "server-dev"]);
    let can_compile = base.has_compilers() || (has_headers && has_compiler) || has(&["$"]);
    let is_source = |word: &&str| word.split(['=', '<', '>', '~', '[', ']', ',']).any(|name| name == "psycopg2");
    let help =
        localized!("установите `psycopg2-binary`, не указывая версию", "install `psycopg2-binary`, without a version");
    if words.iter().any(is_source) && !can_compile && !has(&["-psycopg2"]) {
        let reason = localized!(
            "для сборки psycopg2 нет компилятора или libpq-dev",
            "there is no compiler or no libpq-dev to build psycopg2"
        );
        return Some(Failure::new(reason, help));
    }
    let mut pins = words.iter().filter_map(|word| word.split_once("==2."));
    let (name, pinned) =
        pins.find(|(name, pinned)| ["psycopg2", "psycopg2-binary"].contains(name) && *pinned != "9.*")?;
    let patch = pinned.strip_prefix("9.").and_then(|patch| patch.parse().ok()).unwrap_or(0);
    let follows_alpine =
        is_alpine && base.product != Product::Python && !base.tag.contains('.') && !base.is_before((14, 0));
    let python = base.python().or(follows_alpine.then_some(14))?;
    // Older versions cannot be compiled for Python 3.13.
    let lacks_wheel = name != "psycopg2" && patch < *WHEELS.get(python.checked_sub(10)? as usize)?;
    let fails = (lacks_wheel && !can_compile) || (python >= 13 && patch < 10 && !has(&["conda", "pyenv"]));
    fails.then(|| {
        let reason = localized!(
            "{name} 2.{pinned} не подходит для Python 3.{python}",
            "{name} 2.{pinned} does not fit Python 3.{python}"
        );
        Failure::new(reason, help).certain_if(false)
    })
}

/// Reports a PyYAML that has no build for this Python, and that the current Cython cannot compile.
fn parser(base: &Base, words: &[&str]) -> Option<Failure> {
    let pinned = words.iter().find_map(|word| Some(word.to_lowercase().strip_prefix("pyyaml==")?.to_owned()))?;
    let python = base.python()?;
    ((pinned.starts_with("5.4") && python >= 10) || (pinned == "6.0" && python >= 12)).then(|| {
        let reason = localized!(
            "PyYAML {pinned} не подходит для Python 3.{python}",
            "PyYAML {pinned} does not fit Python 3.{python}"
        );
        Failure::new(reason, localized!("не указывайте его версию", "do not name its version")).certain_if(false)
    })
}

/// Reports a name or a version that PyPI does not have.
fn unpublished(words: &[&str]) -> Option<Failure> {
    let failure = |word: &&str| {
        let instead = match *word {
            "yaml" | "python3-yaml" => "PyYAML",
            "python3-psycopg2" | "libpq-dev" | "psycopg3" | "psycopg3-binary" => "psycopg2-binary",
            "python-etcd3" | "python3-etcd" | "patroni-etcd" | "patroni-etcd3" => "patroni[etcd3]",
            "patronictl" => "patroni",
            _ => {
                let version =
                    word.strip_prefix("patroni").filter(|rest| rest.starts_with(['[', '=']))?.split_once("==")?.1;
                let (series, patch) = version.rsplit_once('.')?;
                let patch = patch.parse::<u32>().ok()?;
                let is_skipped = matches!(series.split_once('.')?, ("2", "2" | "3" | "4") | ("3", "4" | "5" | "6"));
                let reason = localized!("Patroni {version} не существует", "there is no Patroni {version}");
                let help =
                    localized!("укажите выпущенную версию, например 4.0.4", "name a released version, such as 4.0.4");
                let is_beyond = ENDED.iter().any(|(ended, last)| *ended == series && patch > *last);
                return (is_skipped || is_beyond).then(|| Failure::new(reason, help));
            }
        };
        let reason = localized!("в PyPI нет пакета `{word}`", "PyPI has no package `{word}`");
        Some(Failure::new(reason, localized!("установите вместо него `{instead}`", "install `{instead}` instead")))
    };
    words.iter().find_map(failure).map(|failure| failure.certain_if(false))
}
