//! Rules for what Patroni's settings need from the container: locales and folders.

use crate::Located;
use crate::images::contents::Image;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::lab::yaml::Node;
use crate::reported::first_per_place;
use labrun_compose::base::Product;
use labrun_compose::member::Member;
use labrun_compose::project::{Service, is_open};
use labrun_compose::submission::Submission;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    for member in &submission.members {
        findings.extend(member.service.as_ref().and_then(|service| super::privileges::dropped(submission, service)));
        let Some(service) = member.service.as_ref().filter(|service| !service.startup.is_unknown) else { continue };
        let Some(image) = Image::of(submission, service) else { continue };
        findings.extend(locale(submission, member, service, &image));
        findings.extend(locale_of_server(member, service, &image));
        findings.extend(first_per_place(
            folder(member, service, &image).into_iter().chain(log_folder(submission, member, service)),
        ));
        findings.extend(super::privileges::read_only(submission, member, service));
        findings.extend(config_folder(member, service, &image));
    }
    findings
}

/// The path of a parameter of PostgreSQL. The node's own value takes precedence.
pub(crate) fn parameter<'a>(member: &Member, name: &'a str) -> Vec<&'a str> {
    let own = vec!["postgresql", "parameters", name];
    if member.tree.find(&own).is_some() { own } else { [&["bootstrap", "dcs"], &own[..]].concat() }
}

/// The official image of PostgreSQL has `en_US.utf8`, the others have only `C`. Alpine accepts any name.
fn lacks_locale(service: &Service, image: &Image<'_>, name: &str) -> bool {
    let makers = ["locale-gen", "locale.gen", "localedef", "locales-all", "language-pack", "dpkg-reconfigure"];
    let is_english = name.to_lowercase().replace('-', "") == "en_us.utf8";
    name.contains('_')
        && !is_open(name)
        && !(is_english && image.base.product == Product::Postgres)
        && image.base.is_alpine() == Some(false)
        && image.lacks(&makers)
        && !service.startup.may_run(&makers)
}

fn use_other_locale() -> String {
    localized!(
        "используйте `C.UTF-8` или установите пакет `locales-all`",
        "use `C.UTF-8`, or install the package `locales-all`"
    )
}

fn locale_of_server(member: &Member, service: &Service, image: &Image<'_>) -> Option<Diagnostic> {
    ["lc_messages", "lc_monetary", "lc_numeric", "lc_time"].into_iter().find_map(|key| {
        let path = parameter(member, key);
        let name = member.known(&path).filter(|name| lacks_locale(service, image, name))?;
        let reason = localized!("в образе нет локали {name}", "the image has no locale {name}");
        Some(super::parameters::refused(member, &path, &reason).advice(use_other_locale()))
    })
}

fn locale(submission: &Submission, member: &Member, service: &Service, image: &Image<'_>) -> Option<Diagnostic> {
    let is_missing = |name: &str| lacks_locale(service, image, name);
    let options =
        member.tree.find(&["bootstrap", "initdb"]).map(Node::items).unwrap_or_default().iter().flat_map(Node::entries);
    let mut named = options.clone().filter(|option| option.key == "locale" || option.key.starts_with("lc-"));
    let of_image =
        image.built.stage.variables.iter().filter(|(name, _)| {
            ["LANG", "LC_ALL"].contains(&name.as_str()) && !service.environment.contains_key(*name)
        });
    let (name, file, span) = match named.find(|option| option.value.text().is_some_and(is_missing)) {
        Some(option) => (option.value.text()?, &member.file, option.value.span.clone()),
        None if options.into_iter().any(|option| option.key.contains("locale")) => return None,
        None => of_image
            .map(|(_, (name, at))| (name.as_str(), submission.file(at), at.span.clone()))
            .chain(["LC_ALL", "LANG"].into_iter().find_map(|key| {
                // `LC_ALL` overrides `LANG`.
                let at = service
                    .variables
                    .get(key)
                    .filter(|_| key == "LC_ALL" || !service.startup.has_from_image("LC_ALL"))?;
                Some((service.environment.get(key)?.as_str(), submission.file(at), at.span.clone()))
            }))
            .find(|(name, ..)| is_missing(name))?,
    };
    let message = localized!(
        "initdb не запустится: в образе нет локали {name}",
        "initdb cannot run: the image has no locale {name}"
    );
    // Patroni gives initdb its own environment, which a script can change.
    Some(
        Diagnostic::error(Code::CannotStart, message)
            .warning_if(file.name != member.file.name)
            .on(file, span)
            .advice(use_other_locale()),
    )
}

/// Reports a folder in which Patroni or PostgreSQL must create a file, but may not.
fn folder(member: &Member, service: &Service, image: &Image<'_>) -> Option<Diagnostic> {
    let user = image.final_user(service).filter(|user| *user != "root")?;
    let mut paths =
        vec![vec!["postgresql", "pgpass"], vec!["log", "dir"], parameter(member, "unix_socket_directories")];
    if member.flag(&parameter(member, "logging_collector")) == Some(true) {
        paths.push(parameter(member, "log_directory"));
    }
    let data = member.text(&["postgresql", "data_dir"]).unwrap_or_default();
    paths.iter().find_map(|path| {
        let value = member.known(path)?;
        let folder = if path.contains(&"pgpass") { value.rsplit_once('/')?.0 } else { value.split(',').next()? };
        let is_own = folder.starts_with(&data) || data.starts_with(folder);
        let message = localized!(
            "пользователь {user} не может писать в {folder}, а это нужно для запуска",
            "the user {user} may not write to {folder}, which the start needs"
        );
        let help = localized!(
            "добавьте в Dockerfile `RUN install -d -o {user} ПАПКА` для отдельной папки или используйте /tmp",
            "add `RUN install -d -o {user} FOLDER` for a folder of its own to the Dockerfile, or use /tmp"
        );
        (image.is_closed(service, folder)
            && !is_own
            && !super::preparation::may_touch(service, &["chown", "chmod", "install"], folder))
        .then(|| Diagnostic::warning(Code::CannotStart, message).on(&member.file, member.place(path)).advice(help))
    })
}

/// Patroni creates its other folders, but not the one for its log.
fn log_folder(submission: &Submission, member: &Member, service: &Service) -> Option<Diagnostic> {
    let path = ["log", "dir"];
    let value = member.known(&path).filter(|value| value.starts_with('/'))?;
    let folder = value.trim_end_matches('/');
    let name = folder.rsplit('/').next().filter(|name| name.contains("log") || name.contains("patroni"))?;
    let stage = &Image::of(submission, service).filter(|image| image.installed.is_some())?.built.stage;
    let may_create =
        |text: &str| text.contains(folder) || (text.contains("mkdir") && (text.contains(name) || text.contains('$')));
    let may_exist = folder.starts_with("/var/log")
        || folder.starts_with("/etc")
        || service.volumes.iter().any(|one| one.target.starts_with(folder) || folder.starts_with(&one.target))
        || stage.steps.iter().any(|step| may_create(&step.text))
        || super::preparation::may_touch(service, &["mkdir", "install"], folder);
    let message = localized!(
        "Patroni, вероятно, не запустится: папку {folder} для его журнала ничто не создаёт",
        "Patroni probably does not start: nothing creates the folder {folder} for its log"
    );
    let help = localized!(
        "создайте её в Dockerfile или уберите `log.dir`",
        "create it in the Dockerfile, or remove `log.dir`"
    );
    let (file, span) = submission.place_of_setting(member, &path);
    (!may_exist).then(|| Diagnostic::warning(Code::CannotStart, message).on(file, span).advice(help))
}

/// Patroni renames postgresql.conf in `config_dir`, but initdb writes it to the data directory.
fn config_folder(member: &Member, service: &Service, image: &Image<'_>) -> Option<Diagnostic> {
    let path = ["postgresql", "config_dir"];
    let (folder, data) = (member.known(&path)?, member.known(&["postgresql", "data_dir"])?);
    let folder = folder.trim_end_matches('/');
    let is_filled = folder == data.trim_end_matches('/')
        || folder.ends_with("/main")
        || [["postgresql", "custom_conf"], ["bootstrap", "method"]].iter().any(|path| member.tree.find(path).is_some())
        || service.volumes.iter().any(|volume| {
            (volume.is_path && folder.starts_with(&volume.target))
                || (volume.target.contains("postgresql.") && volume.target.ends_with(".conf"))
        })
        || image.built.copies.iter().any(|copy| copy.target.trim_end_matches('/') == folder)
        || ["postgresql.conf", "postgresql.base.conf"]
            .iter()
            .any(|name| image.built.stage.mentions(name) || service.startup.mentions(name));
    let message = localized!(
        "кластер, вероятно, не будет создан: в {folder} нет postgresql.conf",
        "the cluster is probably not created: {folder} has no postgresql.conf"
    );
    let help = localized!(
        "удалите `config_dir`: initdb создаёт этот файл в каталоге данных",
        "remove `config_dir`: initdb creates that file in the data directory"
    );
    (!is_filled)
        .then(|| Diagnostic::warning(Code::CannotStart, message).on(&member.file, member.place(&path)).advice(help))
}
