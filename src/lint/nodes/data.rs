//! Rules for data directories: each node needs one that it may write to and that outlives the container.

use super::modes::{is_set_on_host, likely_too_open, made_by_script, may_hand_over, too_open};
use crate::Located;
use crate::compose::mounts;
use crate::images::contents::Image;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::scripts::shell::commands;
use labrun_compose::base::{Product, name_and_tag};
use labrun_compose::kind::Kind;
use labrun_compose::member::Member;
use labrun_compose::origin::{below, mount};
use labrun_compose::project::{Service, Step, Volume, is_open};
use labrun_compose::runs::image;
use labrun_compose::submission::Submission;

pub(crate) const PATH: [&str; 2] = ["postgresql", "data_dir"];
/// PostgreSQL's home. Before version 18, the official images have the folder `data` in it.
pub(crate) const HOME: &str = "/var/lib/postgresql";

/// The most nodes whose folders are checked for their owner and mode, because each check searches the project.
const MAX_JUDGED: usize = 100;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    for (number, member) in submission.members.iter().enumerate() {
        let Some(service) = &member.service else { continue };
        let is_prepared = |data: &str| {
            mount(service, data).is_some_and(|(volume, _)| mounts::is_prepared(submission, service, volume))
        };
        let Some(data) = member.known(&PATH) else {
            if number >= MAX_JUDGED {
                continue;
            }
            findings.extend(likely_of_host(submission, service));
            findings.extend(made_by_script(submission, service));
            let likely = likely_data(submission, member, service);
            // A volume at the usual place is meant for the data, whatever writes the setting.
            let usual = format!("{HOME}/data");
            if likely.is_none()
                && !is_prepared(&usual)
                && mount(service, &usual).is_some_and(|(_, rest)| rest.is_empty())
            {
                findings.extend(likely_not_writable(submission, service, &usual));
            }
            if let Some(data) =
                likely.as_deref().filter(|data| !is_prepared(data)).map(|data| data.trim_end_matches('/'))
            {
                findings.extend(likely_not_writable(submission, service, data));
                findings.extend(likely_too_open(submission, member, service, data));
            }
            continue;
        };
        let data = data.trim_end_matches('/');
        if mount(service, data).is_none_or(|(volume, _)| volume.source.is_none())
            && !may_be_in_volume(submission, service, data)
        {
            findings.push(no_volume(submission, service, data));
        }
        if number >= MAX_JUDGED || is_prepared(data) || mounts::is_in_memory(submission, service, data) {
            continue;
        }
        let Some(image) = Image::of(submission, service).filter(|_| data.starts_with('/')) else {
            // PostgreSQL never runs as root, so only a script could hand the folder over.
            let is_direct = service.startup.scripts.is_empty()
                && labrun_compose::kind::starts_patroni(&service.command)
                && !service.startup.may_switch_user();
            let volume = mount(service, data)
                .map(|(volume, _)| volume)
                .filter(|volume| volume.is_path && (is_direct || is_limited(submission, service)));
            findings.extend(volume.and_then(|volume| of_host(submission, service, volume)));
            findings.extend(likely_too_open(submission, member, service, data));
            continue;
        };
        // Debian's packages create such a folder themselves.
        if image.base.product != Product::Postgres
            && below(data, HOME).is_some_and(|rest| rest.starts_with(char::is_numeric))
        {
            findings.extend(crate::images::packaged::cluster(submission, member, service, &image, data));
            continue;
        }
        let (file, span) = submission.place_of_setting(member, &PATH);
        // A script probably puts the value of a variable there.
        let is_filled_in =
            file.name == member.file.name && file.text.get(span.clone()).is_some_and(|text| text.contains('$'));
        let at_setting = |finding: Diagnostic| match finding.file {
            Some(_) => finding,
            None => finding.warning_if(is_filled_in).on(file, span.clone()),
        };
        // Another program than pg_basebackup can set the mode.
        let is_doubtful = submission.members.len() == 1 || member.file.text.contains("create_replica_method");
        if let Some(finding) = not_empty(service, &image, data).or_else(|| filled(submission, service, &image, data)) {
            findings.push(at_setting(finding));
            continue;
        }
        // Another owner does not correct the mode.
        let of_owner = not_writable(submission, service, &image, data);
        let of_mode = too_open(service, &image, data)
            .filter(|_| has_replicas(submission, service))
            .filter(|_| mount(service, data).is_none_or(|(volume, _)| !is_set_on_host(submission, volume)))
            .map(|finding| finding.warning_if(is_doubtful || of_owner.is_some()));
        findings.extend(of_owner.into_iter().chain(of_mode).map(at_setting));
    }
    // A node is no member if its configuration is missing.
    let is_unread = |service: &&Service| service.kind == Kind::Patroni && submission.member_of(&service.name).is_none();
    let unread = submission.project.services.iter().filter(is_unread).take(MAX_JUDGED);
    findings.extend(unread.filter_map(|service| likely_of_host(submission, service)));
    findings.extend(
        submission.project.services.iter().take(MAX_JUDGED).filter_map(|service| of_pooler(submission, service)),
    );
    findings
}

/// Reports a folder of the host into which the image of PgBouncer, which does not run as root, must write its settings.
fn of_pooler(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let is_unchanged = service.build.is_none() && service.user.is_none() && service.entrypoint.is_none();
    service.image.as_deref().filter(|image| is_unchanged && name_and_tag(image).0 == "edoburu/pgbouncer")?;
    let (volume, rest) = mount(service, "/etc/pgbouncer/pgbouncer.ini")?;
    let path = format!("{}/{rest}", volume.source.as_deref().filter(|_| volume.is_path && !rest.is_empty())?);
    let folder = &submission.folder;
    // A node's script can write such a file, too, but only after the start.
    let is_missing = folder.exists(&path) == Some(false)
        && !folder.has_template(&path)
        && !folder.explains(&[folder.seen_from_home(&path)]);
    of_host(submission, service, volume).filter(|_| is_missing && !mounts::is_prepared(submission, service, volume))
}

/// The data directory in a file or a mounted template, which a script passes on without naming the setting.
pub(crate) fn likely_data(submission: &Submission, member: &Member, service: &Service) -> Option<String> {
    let of_template = || {
        let mut mounted = service.volumes.iter().filter_map(|volume| submission.source(volume.source.as_ref()?));
        let file = mounted.find(|file| labrun_compose::is_patroni(&file.text))?;
        crate::lab::yaml::parse(file).ok()?.find(&PATH)?.scalar()
    };
    let may_differ =
        service.startup.mentions("data_dir") || service.startup.assigns("PATRONI_POSTGRESQL_DATA_DIR", false);
    member.text(&PATH).or_else(of_template).filter(|data| !may_differ && !data.contains(['$', '{']))
}

/// Whether there are other nodes, which can be copies of this service on the same host or on others.
pub(crate) fn has_replicas(submission: &Submission, service: &Service) -> bool {
    let without_numbers = |name: &str| name.replace(char::is_numeric, "");
    let own = without_numbers(&service.at.file);
    submission.members.len() > 1
        || service.replicas > 1
        || submission.surroundings.spans_hosts
        || submission.other_compose_files.iter().any(|file| without_numbers(&file.name) == own)
}

/// Whether nothing in a container runs as root, so that nothing can hand a folder over.
fn is_limited(submission: &Submission, service: &Service) -> bool {
    let of_image =
        image(&submission.project, service).and_then(|built| built.stage.user.as_ref()).map(|(user, _)| user);
    let startup = &service.startup;
    let may_hand_over = |line: &String| {
        let is_other = |rest: &str| ["tar ", "rm ", "ln "].iter().any(|program| rest.trim_start().starts_with(program));
        !line.split("sudo").skip(1).all(is_other)
    };
    match service.user.as_ref().or(of_image).and_then(|user| user.split(':').next()) {
        Some(user) => {
            !["root", "0"].contains(&user) && !user.contains('$') && !startup.lines().iter().any(may_hand_over)
        }
        // PostgreSQL does not run as root.
        None => service.entrypoint.is_some() && !startup.scripts.is_empty() && !startup.may_switch_user(),
    }
}

/// Reports a missing folder of the host that apparently has the data directory, if that is not known.
fn likely_of_host(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let holds_data = |volume: &&Volume| {
        let is_usual = volume.target.starts_with(HOME)
            || volume.target.starts_with("/data/")
            || volume.target.trim_end_matches('/').ends_with("data");
        let is_missing = |source: &str| is_outside(source) || submission.folder.exists(source) == Some(false);
        // A script that uses this variable keeps the data there.
        let data =
            service.environment.get("PGDATA").filter(|data| !is_open(data) && service.startup.mentions("PGDATA"));
        volume.is_path
            && is_usual
            && data.is_none_or(|data| below(data, &volume.target).is_some())
            && volume.source.as_deref().is_some_and(is_missing)
    };
    let volume = service.volumes.iter().filter(|volume| !volume.target.contains('.')).find(holds_data);
    // The image from Patroni's own Dockerfile runs as postgres, and has its data in this folder.
    let is_of_patroni = |volume: &Volume| {
        volume.target.trim_end_matches('/') == "/home/postgres/data"
            && service.image.as_deref().is_some_and(|image| name_and_tag(image).0 == "patroni")
            && (service.build.is_none() && service.user.is_none() && service.entrypoint.is_none())
    };
    of_host(submission, service, volume.filter(|volume| is_limited(submission, service) || is_of_patroni(volume))?)
}

/// Whether a relative data directory can be in a volume. It starts at the folder in which Patroni runs.
fn may_be_in_volume(submission: &Submission, service: &Service, data: &str) -> bool {
    let of_image = image(&submission.project, service).map(|built| &built.stage.folder);
    let folder = service.working_dir.as_ref().or(of_image).filter(|_| !service.startup.mentions("cd "));
    let is_mounted = |folder: &String| mount(service, &format!("{folder}/{}", data.trim_start_matches("./"))).is_some();
    !data.starts_with('/') && !service.volumes.is_empty() && folder.is_none_or(is_mounted)
}

fn no_volume(submission: &Submission, service: &Service, data: &str) -> Diagnostic {
    let message = localized!(
        "данные `{}` пропадут вместе с контейнером",
        "the data of `{}` is lost with its container",
        service.name
    );
    Diagnostic::warning(Code::NoVolume, message)
        .at(submission.file(&service.at), service.at.span.clone(), localized!("нет тома для {data}", "no volume for {data}"))
        .advice(localized!(
            "`docker compose down` удалит все данные; добавьте именованный том для папки, в которой лежит каталог данных",
            "`docker compose down` deletes all data; add a named volume for the parent of the data directory"
        ))
}

pub(crate) fn has_data_folder(image: &Image<'_>) -> bool {
    let major = image.as_official().and_then(|official| official.base.postgres());
    image.base.product == Product::Postgres && major.is_none_or(|major| major < 18)
}

/// Patroni creates a cluster or a replica only in an empty directory.
fn not_empty(service: &Service, image: &Image<'_>, data: &str) -> Option<Diagnostic> {
    let inside = service
        .volumes
        .iter()
        .map(|volume| volume.target.as_str())
        .find(|target| below(target, data).is_some_and(|rest| !rest.is_empty()));
    let inside = inside.or((data == HOME && has_data_folder(image)).then_some("/var/lib/postgresql/data"))?;
    let message = localized!(
        "каталог данных не пуст: в нём лежит {inside}",
        "the data directory is not empty: it contains {inside}"
    );
    let help = localized!(
        "укажите в `data_dir` папку, в которой больше ничего нет",
        "use a folder for `data_dir` that contains nothing else"
    );
    Some(Diagnostic::error(Code::CannotStart, message).warning_if(!service.startup.scripts.is_empty()).advice(help))
}

/// Reports what the build puts into the data directory. Docker copies it into each new volume.
fn filled(submission: &Submission, service: &Service, image: &Image<'_>, data: &str) -> Option<Diagnostic> {
    let stage = &image.built.stage;
    let empties = |(run, _): &(String, _)| {
        commands(run).any(|words| words.first() == Some(&"rm") && words.iter().any(|word| word.contains(data)))
    };
    if mount(service, data).is_some_and(|(volume, _)| volume.is_path)
        || service.startup.may_run(&["rm", "find", "initdb"])
        || stage.mentions("initdb ")
        || stage.runs.iter().any(empties)
    {
        return None;
    }
    let is_inside = |path: &str| below(path, data).is_some_and(|rest| !rest.trim_matches('/').is_empty());
    let made = stage.runs.iter().find_map(|(run, at)| {
        let creating =
            commands(run).filter(|words| matches!(words[..], ["mkdir" | "touch", ..] | ["install", "-d", ..]));
        Some((creating.flatten().find(|word| is_inside(word))?, at))
    });
    let mut copies = image.built.copies.iter().map(|copy| (copy.target.as_str(), &copy.at));
    let (path, at) = made.or_else(|| copies.find(|(target, _)| is_inside(target)))?;
    let message = localized!(
        "Patroni, вероятно, не создаст базу: каталог данных не пуст, в образе есть {path}",
        "Patroni probably creates no database: the data directory is not empty, since the image has {path}"
    );
    let help = localized!("перенесите это за пределы {data}", "move that out of {data}");
    Some(Diagnostic::warning(Code::CannotStart, message).within(submission, at).advice(help))
}

fn of_root(service: &Service, folder: &str) -> String {
    localized!(
        "`{}` не может писать в {folder}: папка принадлежит root",
        "`{}` may not write to {folder}: the folder belongs to root",
        service.name
    )
}

/// Reports a folder of the host, unless the instructions prepare it. Docker Desktop lets every user write to one.
pub(crate) fn of_host(submission: &Submission, service: &Service, volume: &Volume) -> Option<Diagnostic> {
    let (folder, source) = (&submission.folder, volume.source.as_deref()?);
    if is_outside(source) {
        return of_other_host(submission, service, volume, source);
    }
    let first = folder.seen_from_home(source).split('/').next()?;
    // The owner in `chown` can have the name of the folder.
    let is_owner = folder.explains(&["chown", &format!(" {first}:{first} /")]);
    let slash = if is_owner && !source.ends_with(first) { "/" } else { "" };
    // A service that runs first can prepare it, too.
    let is_prepared = ["chown", "chmod"].iter().any(|word| {
        folder.explains(&[word, &format!(" {first}{slash}")])
            || folder.explains(&[word, &format!("./{first}")])
            || folder.explains(&[word, &format!("}}/{first}")])
            || folder.explains(&[word, &format!("DIR/{first}")])
            || is_in_compose_file(submission, service, word, first)
    }) || submission.playbooks().any(|text| {
        text.contains(folder.seen_from_home(source)) && (text.contains("chown") || text.contains("owner:"))
    });
    let message = match folder.exists(source).filter(|_| !is_prepared && !volume.is_read_only)? {
        false => of_root(service, source),
        true => localized!(
            "`{}` может быть не вправе писать в {source}: папка принадлежит пользователю хоста",
            "`{}` may be unable to write to {source}: the folder belongs to a user of the host",
            service.name
        ),
    };
    let help = localized!(
        "в Linux папка хоста сохраняет владельца, а недостающую Docker создаёт для root; используйте именованный том",
        "on Linux, a folder of the host keeps its owner, and Docker creates a missing one for root; use a named volume"
    );
    Some(Diagnostic::warning(Code::CannotStart, message).within(submission, &volume.at).advice(help))
}

/// Whether the compose file runs a program, or has a comment that tells the user to run it for this folder.
fn is_in_compose_file(submission: &Submission, service: &Service, program: &str, folder: &str) -> bool {
    let mut lines = submission.file(&service.at).text.lines().filter(|line| line.contains(program));
    lines.any(|line| !line.trim_start().starts_with('#') || line.contains(folder))
}

fn is_outside(source: &str) -> bool {
    (source.starts_with(['/', '~']) || source.starts_with("../")) && !source.contains('$')
}

/// Reports a folder outside the project that nothing prepares.
fn of_other_host(submission: &Submission, service: &Service, volume: &Volume, source: &str) -> Option<Diagnostic> {
    let parent = source.rsplit_once('/').map(|(parent, _)| parent).filter(|parent| parent.len() > 1).unwrap_or(source);
    let prepares = |word: &&str| {
        [parent, "sudo ", "$"].iter().any(|other| submission.folder.explains(&[word, other]))
            || is_in_compose_file(submission, service, word, parent)
    };
    if volume.is_read_only
        || ["chown", "chmod 7", "chmod -R"].iter().any(prepares)
        || submission.playbooks().any(|text| text.contains("chown") || text.contains("owner:"))
    {
        return None;
    }
    let message = localized!(
        "`{}`, вероятно, не сможет писать в {source}: ничто не отдаёт эту папку хоста пользователю контейнера",
        "`{}` probably may not write to {source}: nothing gives this folder of the host to the container's user",
        service.name
    );
    let help = localized!(
        "недостающую папку Compose создаёт с владельцем root, а Swarm не создаёт вовсе; используйте именованный том",
        "Compose creates a missing folder with root as its owner, and a swarm does not create it at all; use a named volume"
    );
    Some(Diagnostic::warning(Code::CannotStart, message).within(submission, &volume.at).advice(help))
}

/// Reports a data directory in a folder of root. A new volume has the owner of the folder in the image, and where there is
/// none, root. So has a folder that Docker creates on the host.
fn not_writable(submission: &Submission, service: &Service, image: &Image<'_>, data: &str) -> Option<Diagnostic> {
    let user = image.final_user(service)?;
    // PostgreSQL refuses root, so the folder matters once that is corrected.
    let is_root = user == "root";
    let user = if is_root { "postgres" } else { user };
    if is_root && (may_hand_over(service, data) || mount(service, data).is_none_or(|(one, _)| one.is_path)) {
        return None;
    }
    // A script that starts as root can hand the folder over.
    if image.user(service).is_none() && may_hand_over(service, data) {
        return None;
    }
    let (stage, volume) = (&image.built.stage, mount(service, data).map(|(volume, _)| volume));
    if let Some(volume) = volume.filter(|volume| volume.is_path) {
        return of_host(submission, service, volume);
    }
    let target = volume.map_or(data, |volume| volume.target.trim_end_matches('/'));
    // Without a volume, Patroni creates the missing folders.
    let top = &data[..data[1..].find('/').map_or(data.len(), |end| end + 1)];
    let has_own_name = |folder: &str| {
        let name = folder.rsplit('/').next();
        stage.steps.iter().any(|step| step.text.split([' ', '/', ';']).any(|part| Some(part) == name))
    };
    let is_prepared = |folder: &str| {
        let names =
            |text: &str| text.split([' ', '"', '\'', ';', '&', '\n', '\t']).any(|word| below(word, folder).is_some());
        let is_named = stage.steps.iter().any(|step| names(&step.text));
        let is_expanded = stage.runs.iter().flat_map(|(run, _)| commands(run)).any(|words| {
            words.iter().any(|word| word.contains("chown")) && words.iter().any(|word| word.contains(['$', '{']))
        });
        is_expanded
            || (has_own_name(folder) && image.may_hand_over_unnamed(folder))
            || (is_named && (image.may_hand_over(data) || image.may_hand_over(folder)))
    };
    let is_writable = match volume {
        Some(_) => {
            target == HOME || (target == format!("{HOME}/data") && has_data_folder(image)) || is_prepared(target)
        }
        None => {
            below(data, HOME).is_some()
                || ["/tmp", "/run"].contains(&top)
                || is_prepared(top)
                || (top == "/home" && stage.mentions("usermod"))
                || image.may_hand_over_unnamed(data)
        }
    };
    // Another stage or an archive brings the folder only if it is copied there.
    let may_bring = |step: &Step| {
        let path = step.text.split_whitespace().last().unwrap_or_default();
        ["COPY", "ADD"].contains(&step.keyword.as_str())
            && (!path.starts_with('/') || below(target, path).is_some() || below(path, target).is_some())
    };
    let is_followed = volume.is_some() && image.base.product == Product::Postgres && !stage.steps.iter().any(may_bring);
    if is_writable || (stage.has_other_sources() && !is_followed) {
        return None;
    }
    let help = localized!(
        "добавьте в Dockerfile `RUN install -d -m 700 -o {user} {target}` перед `USER`",
        "add `RUN install -d -m 700 -o {user} {target}` before `USER` in the Dockerfile"
    );
    let message = match is_root {
        true => localized!(
            "пользователь postgres не сможет писать в {target}: папка принадлежит root",
            "the user postgres will be unable to write to {target}: the folder belongs to root"
        ),
        false => of_root(service, target),
    };
    // A script of the build can prepare the folder.
    let finding =
        Diagnostic::error(Code::CannotStart, message).warning_if(is_root || image.installed.is_none()).advice(help);
    Some(match volume {
        Some(volume) => finding.within(submission, &volume.at),
        None => finding,
    })
}

/// Reports a named volume of root for a data directory that a script may still change.
fn likely_not_writable(submission: &Submission, service: &Service, data: &str) -> Option<Diagnostic> {
    let image = Image::of(submission, service)?;
    // Debian's packages create a folder with the number of their version.
    let is_packaged = below(data, HOME).is_some_and(|rest| rest.starts_with(char::is_numeric));
    let is_named = mount(service, data).is_some_and(|(volume, _)| !volume.is_path);
    let is_judged =
        is_named && data.starts_with('/') && !is_packaged && !mounts::is_in_memory(submission, service, data);
    Some(is_judged.then(|| not_writable(submission, service, &image, data))??.warning_if(true))
}

#[cfg(test)]
mod tests {
    use crate::tests::cases::{COMPOSE, warnings, written};

    #[test]
    fn the_folders_of_the_first_hundred_nodes_are_checked() {
        for (nodes, checked) in [(100, 100), (101, 100)] {
            let dir = written("etcd", &[]);
            let node = |number: usize| {
                format!(
                    "  n{number}:\n    build: .\n    command: patroni /etc/patroni.yml\n    \
                     volumes: ['./data{number}:/var/lib/postgresql/data']\n"
                )
            };
            let services: String = (0..nodes).map(node).collect();
            std::fs::write(dir.path().join(COMPOSE), format!("services:\n{services}")).unwrap();
            assert_eq!(warnings(&dir, "the folder belongs to root").len(), checked);
        }
    }
}
