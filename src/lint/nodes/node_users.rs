//! Rules for the user that runs Patroni: it must exist, read its file, and write where
//! PostgreSQL and Patroni do by default.

use super::resources::parameter;
use crate::Located;
use crate::compose::mounts;
use crate::images::contents::{Image, creates_home};
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::scripts::shell::commands;
use labrun_compose::base::Product;
use labrun_compose::kind::starts_patroni;
use labrun_compose::member::Member;
use labrun_compose::origin::{below, mount};
use labrun_compose::project::{Copy, Service};
use labrun_compose::submission::Submission;

/// A node whose user is not root.
struct Node<'a> {
    member: &'a Member,
    service: &'a Service,
    image: &'a Image<'a>,
    user: &'a str,
}

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let of_member = |member: &Member| {
        let service = member.service.as_ref()?;
        let image = Image::of(submission, service).filter(|image| image.installed.is_some())?;
        let user = image.user(service).filter(|user| !["root", ""].contains(user))?;
        let node = Node { member, service, image: &image, user };
        let faults = match node.unknown() {
            Some(fault) => vec![fault],
            None => [node.closed_file(), node.no_socket(), node.no_home()].into_iter().flatten().collect(),
        };
        let at = image.built.stage.user.as_ref().filter(|_| service.user.is_none()).map_or(&service.at, |(_, at)| at);
        let finding =
            |(message, help)| Diagnostic::warning(Code::CannotStart, message).within(submission, at).advice(help);
        (!faults.is_empty()).then(|| faults.into_iter().map(finding).collect())
    };
    let all = |member| of_member(member).unwrap_or_else(|| Vec::from_iter(sockets_on_host(submission, member)));
    submission.members.iter().flat_map(all).collect()
}

/// Reports a missing folder of the host for the sockets in a foreign image. Whoever runs PostgreSQL there is not root.
fn sockets_on_host(submission: &Submission, member: &Member) -> Option<Diagnostic> {
    let service = member.service.as_ref().filter(|own| own.dockerfile.is_none() && starts_patroni(&own.command))?;
    let folders =
        member.text(&parameter(member, "unix_socket_directories")).unwrap_or_else(|| "/run/postgresql".to_owned());
    // /var/run is a link.
    let plain = |path: &str| path.trim().trim_end_matches('/').replace("/var/run", "/run");
    let folder = plain(folders.split(',').next()?);
    let volume = service.volumes.iter().find(|volume| volume.is_path && plain(&volume.target) == folder)?;
    if submission.folder.exists(volume.source.as_ref()?)? || mounts::is_prepared(submission, service, volume) {
        return None;
    }
    Some(super::data::of_host(submission, service, volume)?.advice(localized!(
        "PostgreSQL создаёт там сокет; дайте каждому узлу свой `tmpfs: [{folder}:mode=1777]` вместо этой папки",
        "PostgreSQL creates its socket there; give each node its own `tmpfs: [{folder}:mode=1777]` instead of this folder"
    )))
}

impl Node<'_> {
    fn commands(&self) -> impl Iterator<Item = Vec<&str>> {
        self.image.built.stage.runs.iter().flat_map(|(run, _)| commands(run))
    }

    /// The command of the build that creates the user.
    fn creation(&self) -> Option<Vec<&str>> {
        self.commands()
            .find(|words| matches!(words[..], ["useradd" | "adduser", ..]) && words.last() == Some(&self.user))
    }

    /// Whether the build or the start names one of these texts.
    fn mentions(&self, texts: &[&str]) -> bool {
        texts.iter().any(|text| self.image.built.stage.mentions(text) || self.service.startup.mentions(text))
    }

    /// initdb needs a name for the number of its user, and Docker a number for the name.
    fn unknown(&self) -> Option<(String, String)> {
        let (user, base) = (self.user, &self.image.base);
        let is_free = match user.parse::<u32>() {
            Ok(number) => (1000..65534).contains(&number) && base.product != Product::Ubuntu,
            // `USER` has a rule of its own.
            Err(_) => self.service.user.is_some() && user == "patroni",
        };
        let may_exist = base.is_extended()
            || self.mentions(&["useradd", "adduser", "usermod", "passwd", "nss_wrapper"])
            || mount(self.service, "/etc/passwd").is_some();
        (is_free && !may_exist).then(|| {
            (
                localized!(
                    "база, вероятно, не будет создана: в образе нет пользователя {user}",
                    "the database is probably not created: the image has no user {user}"
                ),
                localized!("запускайте Patroni от postgres", "run Patroni as postgres"),
            )
        })
    }

    fn closed_file(&self) -> Option<(String, String)> {
        let is_private = |mode: &str| ["600", "640", "400", "440", "700"].contains(&mode.trim_start_matches('0'));
        let steps = &self.image.built.stage.steps;
        let is_closed = |copy: &&Copy| {
            let Some(step) = steps.iter().find(|step| step.at == copy.at) else { return false };
            let modes = self.commands().filter(|words| words.contains(&copy.target.as_str()));
            let of_copy = step.text.split_whitespace().find_map(|word| word.strip_prefix("--chmod="));
            let changed = modes.filter(|words| words[0] == "chmod").last().and_then(|words| words.get(1).copied());
            !step.text.contains("--chown") && changed.or(of_copy).is_some_and(is_private)
        };
        let copies = self.image.built.copies.iter().take(100);
        let path = &copies.filter(|copy| self.service.command.contains(&copy.target)).take(3).find(is_closed)?.target;
        let hands_over = |words: Vec<&str>| {
            let covers =
                |word: &&str| word.contains(['$', '*']) || word.starts_with('.') || below(path, word).is_some();
            words.iter().any(|word| ["chown", "chgrp"].contains(word)) && words.iter().any(covers)
        };
        let user = self.user;
        (!self.commands().any(hands_over) && mount(self.service, path).is_none()).then(|| {
            (
                localized!(
                    "пользователь {user} не может читать {path}: файл принадлежит root и закрыт для других",
                    "the user {user} may not read {path}: the file belongs to root, and is closed to others"
                ),
                localized!("напишите `COPY --chown={user}`", "write `COPY --chown={user}`"),
            )
        })
    }

    /// Debian's packages open the folder for sockets only to postgres. The official image opens it to all.
    fn no_socket(&self) -> Option<(String, String)> {
        let (user, base) = (self.user, &self.image.base);
        let creation = self.creation().filter(|_| user != "postgres" && base.product != Product::Postgres)?;
        let is_closed = base.is_alpine() == Some(false)
            && !creation.iter().any(|word| word.contains("postgres"))
            && !self.mentions(&["run/postgresql", "usermod", "unix_socket", "make install"])
            && !["/run/postgresql", "/var/run/postgresql"]
                .iter()
                .any(|folder| self.image.may_hand_over(folder) || mount(self.service, folder).is_some())
            && self.member.text(&parameter(self.member, "unix_socket_directories")).is_none();
        is_closed.then(|| {
            (
                localized!(
                    "PostgreSQL, вероятно, не запустится: пользователь {user} не может создать сокет в /var/run/postgresql",
                    "PostgreSQL probably does not start: the user {user} may not create a socket in /var/run/postgresql"
                ),
                localized!(
                    "задайте параметр `unix_socket_directories: /tmp`",
                    "set the parameter `unix_socket_directories: /tmp`"
                ),
            )
        })
    }

    /// A replica writes the leader's password to `~/pgpass`.
    fn no_home(&self) -> Option<(String, String)> {
        let user = self.user;
        let creation = self.creation().filter(|_| user != "postgres" && self.image.base.is_alpine() == Some(false))?;
        let is_missing = !creates_home(&creation)
            && !creation
                .iter()
                .any(|word| word.starts_with("--home") || (word.starts_with('-') && word.ends_with('d')))
            && !self.mentions(&["/home", "HOME", "usermod"])
            && !self.service.environment.contains_key("HOME")
            && self.member.lacks(&["postgresql", "pgpass"]);
        is_missing.then(|| {
            (
                localized!(
                    "реплики, вероятно, не создадутся: у пользователя {user} нет домашней папки для файла pgpass",
                    "replicas are probably not created: the user {user} has no home for the file pgpass"
                ),
                localized!("создайте его командой `useradd -m`", "create the user with `useradd -m`"),
            )
        })
    }
}
