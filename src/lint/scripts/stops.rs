//! Rules for the commands that a script reaches, with the values of its variables: it gives up, or needs a file, a folder
//! or a program that the container does not have.

use std::collections::HashSet;

use super::disk::Obstacle;
use super::launches::Fault;
use super::outputs::sed_arguments;
use super::trace::{Step, Trace};
use super::{entry, folders, lines, sed, utilities, waits};
use crate::Located;
use crate::images::accounts::official_user;
use crate::images::contents::Image;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::base::Base;
use labrun_compose::kind::is_script;
use labrun_compose::origin::{self, Origin, below};
use labrun_compose::project::{Service, is_open};
use labrun_compose::runs::base_name;
use labrun_compose::submission::Submission;

/// The most commands of a service that are checked, because each is compared with all earlier ones.
const MAX_STEPS: usize = 200;
/// The most paths of one command that are checked, for the same reason.
const MAX_PATHS: usize = 16;

/// The findings for the places that have none of the `known` ones.
pub(super) fn judge(
    submission: &Submission,
    traces: &[(&Service, Trace<'_>)],
    known: &[Diagnostic],
) -> Vec<Diagnostic> {
    let (mut findings, mut seen) = (Vec::new(), HashSet::new());
    let known: Vec<_> = known
        .iter()
        .filter(|one| !one.warning || [Code::CannotStart, Code::NotProvided, Code::NotReached].contains(&one.code))
        .take(200)
        .collect();
    for followed @ (service, trace) in traces {
        findings.extend(of_build(submission, trace, &known));
        findings.extend(super::plain_standbys::judge(submission, service, trace));
        let image = Image::of(submission, service);
        let of_step = |(place, step): (usize, &'_ Step)| {
            let start =
                Start { submission, service, image: image.as_ref(), earlier: &trace.steps[..place], known: &known };
            Some((step.script.clone(), step.span.clone(), start.fault(step)?))
        };
        let steps = trace.steps.iter().enumerate().take(MAX_STEPS).filter(|(_, step)| step.is_reached);
        let exit =
            trace.exit.iter().map(|(script, span, name)| (script.clone(), span.clone(), gives_up(name.as_deref())));
        let (of_folders, mode) = folders::judge(submission, followed, &known).unwrap_or_default();
        findings.extend(
            mode.filter(|finding| !trace.steps.iter().any(Step::is_stopped) && seen.insert(finding.message.clone())),
        );
        let at_patroni = |fault| {
            trace
                .patroni()
                .filter(|_| !trace.steps.iter().any(Step::is_stopped))
                .map(|step| (step.script.clone(), step.span.clone(), fault))
        };
        for (script, span, (reason, help)) in
            exit.chain(steps.filter_map(of_step)).chain(of_folders.into_iter().filter_map(at_patroni)).take(4)
        {
            let (file, span) = match script.name.is_empty() {
                true => (submission.file(&service.at), service.at.span.clone()),
                false => (&script, span),
            };
            let subject = reason.split('`').nth(1).map(|name| format!("`{name}`"));
            let is_same = |old: &&Diagnostic| {
                let is_here = old.file.as_ref().is_some_and(|own| own.name == file.name)
                    && old.labels.first().is_some_and(|(own, _)| own.start <= span.end && span.start <= own.end);
                let is_same_exit = old.code == Code::NotProvided && old.message.starts_with(&file.name);
                is_here || is_same_exit || subject.as_ref().is_some_and(|subject| old.message.contains(subject))
            };
            if !known.iter().any(is_same) && seen.insert(reason.clone()) {
                let name = &service.name;
                let message = localized!(
                    "`{name}`, вероятно, не запустится: {reason}",
                    "`{name}` probably does not start: {reason}"
                );
                findings.push(Diagnostic::warning(Code::CannotStart, message).on(file, span).advice(help));
            }
        }
    }
    findings.extend(super::early_steps::own_initdb(submission, traces));
    findings
}

fn of_build(submission: &Submission, trace: &Trace<'_>, known: &[&Diagnostic]) -> Option<Diagnostic> {
    let failure = trace.build_failure.as_ref()?;
    let (reason, help) = match &failure.obstacle {
        Obstacle::Missing(path) => (
            localized!("{path} ещё нет в образе", "{path} is not in the image yet"),
            folders::explained(&failure.obstacle, "").1,
        ),
        obstacle => (
            folders::explained(obstacle, &failure.user).0,
            localized!(
                "напишите `USER root` перед этой командой и `USER {0}` после неё; новые папки отдайте {0} через `chown`",
                "write `USER root` before this command, and `USER {0}` after it; give new folders to {0} with `chown`",
                failure.user
            ),
        ),
    };
    let message = localized!("образ, вероятно, не соберётся: {reason}", "the image probably cannot be built: {reason}");
    let finding = Diagnostic::warning(Code::CannotStart, message).within(submission, &failure.at).advice(help);
    known.iter().all(|old| old.place() != finding.place()).then_some(finding)
}

fn gives_up(variable: Option<&str>) -> Fault {
    match variable {
        Some(name) => (
            localized!("скрипт завершается без переменной `{name}`", "the script exits without the variable `{name}`"),
            localized!("задайте её в `environment`", "set it under `environment`"),
        ),
        None => (
            localized!(
                "с его переменными и аргументами скрипт доходит до этого выхода",
                "with its variables and arguments, the script gets to this exit"
            ),
            localized!(
                "выполните условие, которое скрипт проверяет перед ним",
                "meet the condition that the script checks before it"
            ),
        ),
    }
}

fn paths(step: &Step) -> impl Iterator<Item = &str> {
    step.words.iter().skip(1).map(|word| word.trim_end_matches('/')).filter(|word| word.starts_with('/'))
}

/// A container before one of its commands.
struct Start<'a> {
    submission: &'a Submission,
    service: &'a Service,
    image: Option<&'a Image<'a>>,
    earlier: &'a [Step],
    known: &'a [&'a Diagnostic],
}

impl Start<'_> {
    fn fault(&self, step: &Step) -> Option<Fault> {
        // The command of the container has its own rules.
        if self.earlier.is_empty() {
            let is_wrapper = ["tini", "dumb-init", "supervisord", "gosu", "su-exec"].contains(&step.program());
            return self.missing_program(step).filter(|_| is_wrapper).or_else(|| self.as_root(step));
        }
        if let Some(fault) = super::early_steps::asks_own_server(self.submission, self.service, self.earlier, step) {
            return Some(fault);
        }
        if step.is_awaited {
            let is_prepared = self.service.startup.mentions("/etc/hosts") || self.service.startup.mentions(" &");
            let endless = || waits::of_command(self.submission, self.service, &step.words).filter(|_| !is_prepared);
            return self.missing_program(step).or_else(endless);
        }
        if let Some(fault) = self.never_returns(step).or_else(|| self.postgres_as_root(step)) {
            return Some(fault);
        }
        let makes_configuration =
            step.output.as_ref().is_some_and(|path| path.contains(".y") || path.ends_with(".cfg"));
        if !step.is_fatal && !makes_configuration && step.program() != "patroni" {
            return None;
        }
        self.missing_program(step)
            .or_else(|| self.missing_path(step))
            .or_else(|| self.refused(step))
            .or_else(|| self.obstacle(step))
            .or_else(|| self.not_executable(step))
            .or_else(|| broken_edit(step))
            .or_else(|| self.gets_template(step))
            .or_else(|| self.ignores_command(step))
            .or_else(|| self.installs_without_root(step))
            .or_else(|| self.as_root(step))
    }

    /// Reports a Patroni that gets the template instead of the file that `envsubst` has made of it.
    fn gets_template(&self, step: &Step) -> Option<Fault> {
        let given = step
            .words
            .get(1)
            .filter(|path| step.program() == "patroni" && step.words.len() == 2 && !path.contains('$'))?;
        let place =
            self.earlier.iter().position(|own| own.program() == "envsubst" && own.input.as_ref() == Some(given))?;
        let made = self.earlier[place].output.as_ref().filter(|made| *made != given && !made.contains("ctl"))?;
        let may_put_back = |own: &Step| {
            own.output.as_ref() == Some(given) || ["cp", "mv", "ln", "tee", "install"].contains(&own.program())
        };
        let is_settled =
            self.earlier[place..].iter().any(may_put_back) || self.known.iter().any(|old| old.message.contains(made));
        (!is_settled && !made.contains('$')).then(|| super::templates::unused_output(made, given))
    }

    fn missing_program(&self, step: &Step) -> Option<Fault> {
        let first = step.words.first()?;
        let name = ["/usr/bin/", "/sbin/"].iter().find_map(|bin| first.strip_prefix(bin)).unwrap_or(first);
        let installs = self.earlier.iter().any(|step| ["apt-get", "apt", "apk"].contains(&step.program()));
        let is_mounted = self.service.volumes.iter().any(|volume| volume.target.ends_with(name));
        let is_missing = self.image?.lacks_program(name) || utilities::is_missing(self.submission, self.service, name);
        (!installs && !is_mounted && is_missing).then(|| lines::not_installed(name))
    }

    /// Reports an entry point that starts Patroni, although the service asks it for another server.
    fn ignores_command(&self, step: &Step) -> Option<Fault> {
        let wanted = self.service.command.iter().find(|word| ["etcd", "haproxy"].contains(&word.as_str()))?;
        // The argument of a node can name its DCS.
        (step.program() == "patroni"
            && self.service.name.contains(wanted)
            && self.earlier.iter().all(|step| step.program() != wanted))
        .then(|| {
            (
                localized!("скрипт запускает Patroni вместо {wanted}", "the script starts Patroni instead of {wanted}"),
                localized!("задайте сервису свой `entrypoint`", "give the service its own `entrypoint`"),
            )
        })
    }

    fn installs_without_root(&self, step: &Step) -> Option<Fault> {
        let name = Some(step.program()).filter(|name| ["apt-get", "apt", "apk"].contains(name))?;
        let base = base_name(&self.submission.project, self.service).and_then(Base::of)?;
        let user = step.user.as_deref().or(self.service.user.is_none().then(|| official_user(&base)))?;
        (user != "root" && step.words.iter().any(|word| ["update", "install", "add"].contains(&word.as_str()))).then(
            || {
                (
                    localized!("пользователю {user} нельзя выполнять `{name}`", "the user {user} may not run `{name}`"),
                    localized!(
                        "установите пакеты в Dockerfile, от root",
                        "install the packages in a Dockerfile, as root"
                    ),
                )
            },
        )
    }

    fn refused(&self, step: &Step) -> Option<Fault> {
        let first = self.earlier.first().filter(|first| first.user == step.user)?;
        let words =
            step.words.iter().map(|word| if word.contains([' ', '|', ';', '&', '>', '\n']) { "x" } else { word });
        let output = step.output.iter().flat_map(|path| [">", path]);
        let line = words.chain(output).collect::<Vec<_>>().join(" ");
        let text = if step.script.name.is_empty() { &first.script.text } else { &step.script.text };
        lines::refused(self.submission, self.service, text, &line).filter(|_| !is_open(&line))
    }

    /// Whether an earlier command may have created a file or a folder.
    fn may_be_made(&self, path: &str) -> bool {
        let is_related = |own: &str| is_open(own) || below(own, path).is_some();
        self.earlier.iter().skip(1).any(|step| {
            let mut plain = step.words.iter().skip(1).filter(|word| !word.starts_with('-'));
            step.output.as_deref().is_some_and(is_related)
                || match step.program() {
                    "mkdir" | "touch" => plain.any(|own| is_related(own) || !own.starts_with('/') || own.contains('{')),
                    "cp" | "mv" | "ln" | "install" | "tee" => {
                        plain.any(|own| is_related(own) || below(path, own).is_some())
                    }
                    "echo" | "printf" | "cat" | "sed" | "envsubst" | "chown" | "chmod" | "sleep" | "rm" | "curl"
                    | "nc" | "grep" | "gosu" | "su-exec" | "etcdctl" | "pg_isready" | "ls" | "id" | "umask" | ":"
                    | "cd" => false,
                    name => !is_script(name) || self.service.startup.is_unknown,
                }
        })
    }

    fn missing_path(&self, step: &Step) -> Option<Fault> {
        let arguments = step.words.get(1..)?;
        let mut read: Vec<&str> = step.input.iter().map(String::as_str).collect();
        match step.program() {
            "cat" | "source" | "." | "patroni" => read.extend(paths(step)),
            "cp" | "mv" => {
                read.extend(arguments.iter().rev().skip(1).map(String::as_str).filter(|word| word.starts_with('/')))
            }
            "sed" => read.extend(sed_arguments(arguments).1.into_iter().map(String::as_str)),
            "sh" | "bash" => read.extend(arguments.first().map(String::as_str).filter(|_| self.earlier.len() > 1)),
            name if name.ends_with(".sh") && !step.words[0].starts_with("/usr/") => read.push(&step.words[0]),
            _ => {}
        }
        let is_missing = |path: &&str| {
            let origin = origin::of(&self.submission.project, &self.submission.folder, self.service, path);
            let is_of_project = [".y", ".t", ".cfg", ".sh", ".env", ".sql"].iter().any(|end| path.contains(end));
            let is_secret = path.starts_with("/run/secrets");
            is_of_project
                && !is_secret
                && path.starts_with('/')
                && !is_open(path)
                && origin == Origin::Nowhere
                && !self.may_be_made(path)
        };
        let path = read
            .into_iter()
            .take(MAX_PATHS)
            .find(is_missing)
            .filter(|path| !folders::is_known(self.service, path, self.known))?;
        Some((
            localized!("в контейнере нет {path}", "the container has no {path}"),
            localized!(
                "укажите путь, по которому файл скопирован или подключён",
                "use the path to which the file is copied or mounted"
            ),
        ))
    }

    fn obstacle(&self, step: &Step) -> Option<Fault> {
        let obstacle = step.obstacle.as_ref().filter(|one| !folders::is_known(self.service, one.path(), self.known))?;
        // A later one often only follows from the first.
        (!self.earlier.iter().any(Step::is_stopped))
            .then(|| folders::explained(obstacle, step.user.as_deref().unwrap_or_default()))
    }

    fn not_executable(&self, step: &Step) -> Option<Fault> {
        let may_allow = |step: &Step| {
            step.program() == "chmod"
                && step.words.iter().any(|word| word.contains(['x', '5']) || word.ends_with(".sh"))
        };
        let path = step.words.first().filter(|path| path.starts_with('/') && !self.earlier.iter().any(may_allow))?;
        let finding = entry::not_executable(self.submission, self.service, path)?;
        self.known.iter().all(|old| old.message != finding.message).then_some((finding.message, finding.help?))
    }

    /// Reports a program that stays in the foreground of a node, in which Patroni has not started yet.
    fn never_returns(&self, step: &Step) -> Option<Fault> {
        let (name, has) =
            (step.program(), |words: &[&str]| step.words.iter().any(|word| words.contains(&word.as_str())));
        let stays = match name {
            "postgres" | "etcd" | "pgbouncer" => {
                !has(&["--version", "-V", "-C", "--single", "-d", "--daemon", "--help"])
            }
            "consul" => has(&["agent"]),
            "sshd" => has(&["-D"]),
            "cron" | "crond" => has(&["-f"]),
            _ => false,
        };
        let may_have_started = self.earlier.iter().any(|step| {
            step.is_in_background && (step.user.is_none() || step.words.iter().any(|word| word.contains("patroni")))
        });
        let is_node = self.submission.member_of(&self.service.name).is_some() && entry::runs_patroni(self.service);
        (stays && is_node && !step.is_in_background && !may_have_started).then(|| {
            (
                localized!(
                    "с его переменными скрипт остаётся в `{name}` и не доходит до Patroni",
                    "with its variables, the script stays in `{name}`, and does not get to Patroni"
                ),
                localized!(
                    "проверьте условия перед этой командой; PostgreSQL запускает сам Patroni, а другим серверам нужен `&`",
                    "check the conditions before this command; Patroni starts PostgreSQL itself, and other servers need `&`"
                ),
            )
        })
    }

    /// The entry point of the official image leaves root only if it gets `postgres` as its own command.
    fn postgres_as_root(&self, step: &Step) -> Option<Fault> {
        let name = step.program();
        let is_needed = match name {
            "postgres" => self.earlier.last()?.program() != "docker-entrypoint.sh",
            "initdb" | "pg_ctl" => step.is_fatal,
            _ => false,
        };
        let only_prints = step
            .words
            .get(1)
            .is_some_and(|word| ["--version", "-V", "--help", "-C", "--describe-config"].contains(&word.as_str()));
        (is_needed && !only_prints && step.user.as_deref() == Some("root")).then(|| {
            (
                localized!("{name} отказывается работать от root", "{name} refuses to run as root"),
                localized!(
                    "отдайте каталог данных пользователю postgres с правами 700 и запускайте `gosu postgres {name} …`",
                    "give the data directory to postgres with mode 700, and run `gosu postgres {name} …`"
                ),
            )
        })
    }

    fn as_root(&self, step: &Step) -> Option<Fault> {
        let is_server = step.program() == "patroni" && !step.words.iter().any(|word| word.starts_with("--"));
        let is_known = || self.known.iter().any(|old| old.message.contains("root") && old.message.contains("initdb"));
        let switch =
            if labrun_compose::spilo::runs(self.service) { "env HOME=/home/postgres chpst -u" } else { "gosu" };
        (is_server && step.user.as_deref() == Some("root") && !is_known()).then(|| {
            (
                localized!(
                    "он запускает Patroni от root, а initdb и postgres так не работают",
                    "it starts Patroni as root, but initdb and postgres refuse to run as root"
                ),
                localized!(
                    "запускайте его от postgres, например через `{switch} postgres`",
                    "start it as postgres, for example with `{switch} postgres`"
                ),
            )
        })
    }
}

/// The expression is not printed, because it can have a password.
fn broken_edit(step: &Step) -> Option<Fault> {
    let (expressions, _) = sed_arguments(step.words.get(1..).filter(|_| step.program() == "sed")?);
    expressions.into_iter().any(|text| sed::has_extra_separator(text)).then(|| {
        (
            localized!(
                "`sed` отвергнет выражение `s/…/…/`: в подставляемом значении есть `/`",
                "`sed` refuses the expression `s/…/…/`: the value in it contains `/`"
            ),
            localized!("возьмите другой разделитель: `s|…|…|`", "use another separator: `s|…|…|`"),
        )
    })
}
