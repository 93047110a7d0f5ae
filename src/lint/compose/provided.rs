//! Rules for what a project takes from its computer: variables, files and addresses. They are no mistake if
//! its README or its scripts provide them.

use std::collections::HashSet;
use std::net::Ipv4Addr;

use super::{prepared, scope};
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic, File, listed};
use crate::lab::localized;
use crate::lab::yaml::Node;
use labrun_compose::etcd;
use labrun_compose::folder::{is_guide, is_shell_script};
use labrun_compose::kind::Kind;
use labrun_compose::member::Member;
use labrun_compose::project::environment;
use labrun_compose::runs::image;
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::is_external;

/// The variables that every shell has.
const OF_SHELL: [&str; 7] = ["PWD", "HOME", "USER", "PATH", "LANG", "SHELL", "COMPOSE_PROJECT_NAME"];
/// Parts of the commands and sentences that create `.env`.
const CREATES: [&str; 9] = ["cp ", "opy ", "Copy-Item ", "mv ", " > .env", "reate", "ename", "озда", "опир"];
/// The most variables that one finding names.
const MAX_NAMES: usize = 20;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut findings = super::external::judge(submission);
    findings.extend(of_compose(submission));
    findings.extend(foreign_address(submission).or_else(|| foreign_etcd(submission)));
    findings.extend(foreign_consul(submission));
    findings.extend(foreign_file(submission));
    findings.extend(of_containers(submission));
    findings.extend(crate::scripts::required::judge(submission, &findings));
    findings
}

/// Reports variables of the compose file that have no value.
pub(super) fn of_compose(submission: &Submission) -> Option<Diagnostic> {
    variables(submission).or_else(|| demanded(submission)).or_else(|| not_in_template(submission))
}

/// Collects the variables without a default in the texts of a tree.
fn used<'a>(node: &'a Node, found: &mut Vec<(&'a str, &'a Node)>) {
    let parts = node.text().into_iter().flat_map(|text| text.split("$$")).flat_map(|text| text.split('$').skip(1));
    for part in parts {
        let inner = part.strip_prefix('{');
        let text = inner.unwrap_or(part);
        let (name, rest) =
            text.split_at(text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len()));
        let has_default = inner.is_some() && rest.trim_start_matches(':').starts_with(['-', '+']);
        if name.starts_with(char::is_alphabetic) && !has_default && !OF_SHELL.contains(&name) {
            found.push((name, node));
        }
    }
    node.entries().iter().map(|entry| &entry.value).chain(node.items()).for_each(|node| used(node, found));
}

/// Whether a script starts the project with all variables of another file than `.env`.
fn exports_file(script: &str) -> bool {
    let loads = |line: &str| (line.starts_with("source ") || line.starts_with(". ")) && !line.contains(".env");
    let Some((_, rest)) = script.split_once("set -a\n") else { return false };
    rest.lines().next().is_some_and(|line| loads(line.trim())) && rest.contains("compose")
}

/// Whether the instructions have a step that creates `.env`.
pub(crate) fn creates_dotenv(submission: &Submission) -> bool {
    let folder = &submission.folder;
    // A user who follows the README to its start does not see the other instructions.
    let is_skipped =
        folder.readme().is_some_and(|readme| !readme.text.contains(".env")) && starts_without(submission, ".env");
    // `app.env` and `process.env` are something else.
    let names_it = |line: &str| {
        line.match_indices(".env").any(|(at, _)| !line[..at].ends_with(|c: char| c.is_ascii_alphanumeric()))
    };
    let mut lines = folder.instruction_texts().filter(|text| text.contains(".env")).flat_map(str::lines);
    !is_skipped && lines.any(|line| names_it(line) && CREATES.iter().any(|word| line.contains(word)))
}

/// Whether the instructions give a variable a value, or ask the user to. Reading it does neither.
fn is_set_by_instructions(submission: &Submission, name: &str) -> bool {
    let folder = &submission.folder;
    let skips_scripts = std::cell::LazyCell::new(|| scope::skips_scripts(submission));
    let mentions = |file: &File| {
        let is_prose = file.name.to_lowercase().ends_with(".md") || file.name.to_lowercase().contains("readme");
        let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
        let is_for_compose = is_prose || file.text.contains(".env") || file.text.contains("compose");
        let sets = |line: &str| {
            let Some(start) = (if is_for_compose { Some(0) } else { line.find("export ") }) else { return false };
            line.match_indices(name).any(|(at, _)| {
                let (before, after) = (&line[..at], &line[at + name.len()..]);
                at >= start
                    && !before.ends_with(|c| is_word(c) || c == '$' || c == '{')
                    && !before.ends_with("$(")
                    && !after.starts_with(is_word)
            })
        };
        // A script in a container runs too late.
        let is_in_container =
            || submission.project.services.iter().flat_map(|one| &one.startup.scripts).any(|one| one.name == file.name);
        file.text.lines().any(sets) && !is_in_container() && !(file.name.ends_with(".sh") && *skips_scripts)
    };
    let is_in_comment = |line: &str| line.trim_start().starts_with('#') && line.contains(&format!(" {name}="));
    submission.compose.iter().any(|file| file.text.lines().any(is_in_comment))
        || folder.explains(&[name]) && scope::instructions(submission).any(mentions)
}

/// Reports variables that the cluster, or the image, a port or a volume of any service needs, and that are not in the file
/// that the user makes `.env` from.
fn not_in_template(submission: &Submission) -> Option<Diagnostic> {
    let source = prepared::dotenv(submission)?;
    if submission.folder.texts.values().any(|script| exports_file(&script.text)) {
        return None;
    }
    // A line that is commented out tells the user of the variable, too.
    let mut known = environment(&source.text.replace('#', ""));
    // The templates beside the compose file can be meant instead of one in another folder.
    let folder = &submission.folder;
    let is_beside = |path: &str| folder.is_at_home(path) && path.contains("env") && path.ends_with(".example");
    let beside = folder.texts.values().filter(|file| is_beside(&file.name) && !folder.is_at_home(&source.name));
    known.extend(beside.flat_map(|file| environment(&file.text)));
    submission.compose_trees.iter().find_map(|(file, tree)| {
        let (mut found, mut seen) = (Vec::new(), HashSet::new());
        for entry in tree.get("services").map(Node::entries).unwrap_or_default() {
            let Some(service) = submission.service_at(&entry.key) else { continue };
            let is_of_cluster = service.kind != Kind::Other || service.name.contains("bouncer");
            let is_needed = |key: &str| is_of_cluster || ["image", "volumes"].contains(&key);
            entry.value.entries().iter().filter(|one| is_needed(&one.key)).for_each(|one| used(&one.value, &mut found));
        }
        tree.get("volumes").into_iter().for_each(|volumes| used(volumes, &mut found));
        found.retain(|(name, _)| !known.contains_key(*name) && seen.insert(*name));
        found.truncate(MAX_NAMES);
        found.retain(|(name, _)| !is_set_by_instructions(submission, name));
        let (names, first) = (listed(found.iter().map(|(name, _)| *name)), found.first()?.1);
        let message = localized!(
            "в {} не хватает переменных, и Compose подставит пустые строки или остановится: {names}",
            "{} lacks variables, so Compose inserts empty texts or stops: {names}",
            source.name
        );
        let help = localized!(
            "задайте их там; переменная для оболочки в контейнере пишется с `$$`",
            "set them there; a variable for the shell in a container starts with `$$`"
        );
        Some(Diagnostic::warning(Code::NotProvided, message).on(file, first.span.clone()).advice(help))
    })
}

fn variables(submission: &Submission) -> Option<Diagnostic> {
    let file = submission.compose.as_ref()?;
    let (file, tree) = submission.compose_trees.iter().find(|(own, _)| own.name == file.name)?;
    let path = submission.project.parts.iter().find(|path| path.rsplit('/').next() == Some(".env"))?;
    let (folder, dotenv) = (&submission.folder, submission.source(path));
    // Another rule reports a missing file in `env_file`.
    let is_reported = submission
        .project
        .services
        .iter()
        .any(|service| service.missing_dotenv.as_ref() == Some(path) || service.unread_env_files.contains(path));
    let is_above = scope::has_dotenv_above(submission);
    let is_explained = creates_dotenv(submission) && !is_above;
    let names_file = |line: &str| line.contains("--env-file") && !line.contains("docker run");
    if dotenv.is_none() && (is_reported || is_explained || folder.exists(path) != Some(false))
        || !is_above && scope::instructions(submission).any(|file| file.text.lines().any(names_file))
        || file.name.contains("template")
        || folder.texts.values().any(|script| exports_file(&script.text))
    {
        return None;
    }
    let (mut found, mut seen) = (Vec::new(), HashSet::new());
    used(tree, &mut found);
    let known = dotenv.map(|file| environment(&file.text)).unwrap_or_default();
    found.retain(|(name, _)| !known.contains_key(*name) && seen.insert(*name));
    // Those of the cluster come first.
    found.sort_by_key(|(name, _)| !["POSTGRES", "PATRONI", "ETCD"].iter().any(|part| name.contains(part)));
    found.truncate(MAX_NAMES);
    found.retain(|(name, _)| !folder.explains(&["export ", &format!("{name}=")]));
    let (names, first) = (listed(found.iter().map(|(name, _)| *name)), found.first()?.1);
    let message = localized!(
        "у переменных нет значений, и Compose подставит пустые строки или остановится: {names}",
        "variables have no value, so Compose inserts empty texts or stops: {names}"
    );
    // The instructions can be above the folder, and name a file that the compose file does not.
    let is_spare = |other: &str| other.ends_with(".env") && !submission.project.parts.iter().any(|part| part == other);
    let message = match folder.readme().is_none() && submission.files().any(|other| is_spare(&other.name)) {
        true => localized!("{message} (если их не задаёт `--env-file`)", "{message} (unless `--env-file` sets them)"),
        false => message,
    };
    let help = match dotenv.is_none() && folder.has_template(path) {
        _ if is_above => localized!(
            "Compose читает {path}, а не .env из папки выше; создайте этот файл или укажите другой в `--env-file`",
            "Compose reads {path}, not the .env of a folder above; create that file, or name another one in `--env-file`"
        ),
        true => localized!("создайте {path} по его образцу", "create {path} from its template"),
        false => localized!(
            "задайте их в {path}; переменная для оболочки в контейнере пишется с `$$`",
            "set them in {path}; a variable for the shell in a container starts with `$$`"
        ),
    };
    Some(Diagnostic::warning(Code::NotProvided, message).on(file, first.span.clone()).advice(help))
}

/// Reports `${NAME:?}` without a value in `.env`, or in the template that the user copies to it.
fn demanded(submission: &Submission) -> Option<Diagnostic> {
    let path = submission.project.parts.iter().find(|path| path.rsplit('/').next() == Some(".env"))?;
    let source = prepared::dotenv(submission);
    let known = source.map(|file| environment(&file.text)).unwrap_or_default();
    submission.compose_trees.iter().find_map(|(file, tree)| {
        let mut found = Vec::new();
        used(tree, &mut found);
        let is_demanded = |(name, node): &(&str, &Node)| {
            let has = |form: &str| node.text().is_some_and(|text| text.contains(&format!("${{{name}{form}")));
            known.get(*name).map_or(has("?") || has(":?"), |value| value.is_empty() && has(":?"))
        };
        let mut seen = HashSet::new();
        let demanded = found.into_iter().filter(is_demanded).filter(|(name, _)| seen.insert(*name)).take(MAX_NAMES);
        let unset: Vec<_> = demanded
            .filter(|(name, _)| {
                source.is_none() && starts_without(submission, name) || !is_set_by_instructions(submission, name)
            })
            .collect();
        let ((name, node), others) = unset.split_first()?;
        let mut message = localized!(
            "Compose ничего не запустит: у обязательной переменной `{name}` нет значения",
            "Compose starts nothing: the required variable `{name}` has no value"
        );
        if !others.is_empty() {
            let names = listed(others.iter().map(|(name, _)| *name));
            message += &localized!("; то же относится к {names}", "; the same applies to {names}");
        }
        let help =
            localized!("задайте её в {path} или опишите в README", "set it in {path}, or describe it in the README");
        Some(Diagnostic::warning(Code::NotProvided, message).on(file, node.span.clone()).advice(help))
    })
}

/// Whether the README starts the project without a step that can set a variable.
fn starts_without(submission: &Submission, name: &str) -> bool {
    let Some(readme) = submission.folder.readme() else { return false };
    let may_set =
        |line: &&str| [name, ".env", "env-file", "source ", "make ", ".sh"].iter().any(|text| line.contains(text));
    // Only the commands of one section belong together.
    let starts = |section: &str| {
        section.lines().any(|line| line.contains("compose up")) && !section.lines().any(|line| may_set(&line))
    };
    let is_prepared = [&format!("{name}="), "cp .env", "> .env"].iter().any(|text| readme.text.contains(text));
    !is_prepared && readme.text.split("\n## ").any(starts)
}

/// Reports fixed addresses that no service has: the only ones of the DCS, or those that several nodes announce.
fn foreign_address(submission: &Submission) -> Option<Diagnostic> {
    let (member, _) = submission.store().filter(|_| submission.compose.is_some())?;
    let is_foreign =
        |host: &str| host.parse::<Ipv4Addr>().is_ok() && is_external(host) && submission.service_at(host).is_none();
    let addresses = member.addresses().unwrap_or_default();
    let of_store = addresses.first().filter(|_| addresses.iter().all(|address| is_foreign(&address.host)));
    let own = member.connect("postgresql").filter(|(host, _)| is_foreign(host) && submission.members.len() > 1);
    let (host, path) = of_store
        .map(|address| (address.host.clone(), address.path))
        .or(own.map(|(host, _)| (host, ["postgresql", "connect_address"])))?;
    let (file, span) = submission.place_of_setting(member, &path);
    Some(unknown_address(submission, &host)?.on(file, span))
}

/// Reports a server of etcd that sends its clients or its peers to a fixed address that no service has.
fn foreign_etcd(submission: &Submission) -> Option<Diagnostic> {
    let settings = submission.etcds.iter().filter(|server| server.network_mode.is_none()).flat_map(|server| {
        ["advertise-client-urls", "initial-advertise-peer-urls"]
            .into_iter()
            .filter_map(|name| etcd::setting(server, name))
    });
    let is_foreign = |url: &etcd::Url| {
        url.host.parse::<Ipv4Addr>().is_ok() && is_external(&url.host) && submission.service_at(&url.host).is_none()
    };
    settings.take(20).find_map(|setting| {
        let urls = etcd::urls(&setting);
        let url = urls.first().filter(|_| urls.iter().all(is_foreign) && !submission.surroundings.has_open_names)?;
        Some(unknown_address(submission, &url.host)?.within(submission, &setting.at))
    })
}

/// Reports an agent of Consul that announces a fixed address that no service has.
fn foreign_consul(submission: &Submission) -> Option<Diagnostic> {
    let agents = submission.project.services.iter().filter(|service| service.kind == Kind::Consul).take(20);
    let setting = agents.filter_map(|agent| etcd::by_flag(agent, "advertise")).find(|setting| {
        let host = &setting.text;
        host.parse::<Ipv4Addr>().is_ok() && is_external(host) && submission.service_at(host).is_none()
    })?;
    Some(unknown_address(submission, &setting.text)?.within(submission, &setting.at))
}

/// Reports a file of the cluster that is mounted from a fixed place on the computer.
fn foreign_file(submission: &Submission) -> Option<Diagnostic> {
    let services = submission.project.services.iter().filter(|service| service.kind != Kind::Other);
    services.flat_map(|service| &service.volumes).find_map(|volume| {
        let path = volume
            .source
            .as_deref()
            .filter(|path| volume.is_path && path.starts_with(['/', '~']) && !path.contains('$'))?;
        let is_configuration = [".yml", ".yaml", ".cfg", ".sh"].iter().any(|end| path.ends_with(end));
        (is_configuration && !submission.folder.explains(&[path.rsplit_once('/')?.0])).then(|| {
            let message = localized!(
                "{path} лежит вне проекта; на другом компьютере вместо него будет пустая папка",
                "{path} is outside the project; another computer has an empty folder instead"
            );
            let help = localized!(
                "добавьте файл в проект и укажите путь, начинающийся с `./`",
                "add the file to the project, and use a path that starts with `./`"
            );
            Diagnostic::warning(Code::NotProvided, message).within(submission, &volume.at).advice(help)
        })
    })
}

fn unknown_address(submission: &Submission, host: &str) -> Option<Diagnostic> {
    let is_meant = scope::instructions(submission).any(|file| is_guide(&file.name) && file.text.contains(host))
        || submission
            .other_compose_files
            .iter()
            .any(|file| file.text.contains("ipv4_address") && file.text.contains(host));
    let message = localized!(
        "узлам нужен адрес {host}, которого нет ни у одного сервиса",
        "the nodes need the address {host}, which no service has"
    );
    let help = localized!(
        "проект работает только в сети с таким компьютером; укажите имя сервиса или опишите адреса в README",
        "the project works only in a network with such a computer; use the name of a service, or describe the addresses in the README"
    );
    (!is_meant).then(|| Diagnostic::warning(Code::NotProvided, message).advice(help))
}

/// Reports the first node that lacks variables.
fn of_containers(submission: &Submission) -> Option<Diagnostic> {
    submission.members.iter().find_map(|member| of_container(submission, member))
}

/// Reports variables that a node's script requires or that its template uses, but that its container does not have.
fn of_container(submission: &Submission, member: &Member) -> Option<Diagnostic> {
    let service =
        member.service.as_ref().filter(|service| service.unread_env_files.is_empty() && !service.startup.is_unknown)?;
    let (startup, lines) = (&service.startup, service.startup.lines());
    image(&submission.project, service).filter(|_| !startup.may_run(&["source", ".", "eval", "read", "for"]))?;
    let mut found = Vec::new();
    if startup.document.is_some() || (member.has_file && startup.mentions("envsubst")) {
        // Variables of Patroni replace these values.
        for section in ["etcd", "etcd3", "zookeeper", "restapi", "postgresql", "scope", "name"] {
            let is_replaced = service.environment.contains_key(&format!("PATRONI_{}", section.to_uppercase()))
                || service
                    .environment
                    .keys()
                    .any(|name| name.starts_with(&format!("PATRONI_{}_", section.to_uppercase())));
            member.tree.get(section).filter(|_| !is_replaced).into_iter().for_each(|node| used(node, &mut found));
        }
    }
    let tested = lines.windows(3).filter(|lines| {
        lines[0].starts_with("if [") && !lines[0].contains("&&") && lines[1..].iter().any(|line| line == "exit 1")
    });
    let tested = tested
        .filter_map(|lines| lines[0].split_once("-z \"$")?.1.trim_start_matches('{').split(['"', '}', ':']).next());
    let required = lines.iter().filter_map(|line| Some(line.split_once(":?")?.0.rsplit_once("${")?.1));
    let is_missing = |name: &&str| {
        let is_of_image = name.starts_with("PG_") || ["HOSTNAME", "PGDATA"].contains(name);
        name.starts_with(char::is_uppercase)
            && !is_of_image
            && service.environment.get(*name).is_none_or(String::is_empty)
            && !startup.may_define(name, false)
    };
    let mut names: Vec<&str> =
        found.iter().map(|(name, _)| *name).chain(tested).chain(required).take(200).filter(is_missing).collect();
    names.sort_unstable();
    names.dedup();
    // An installer on the host can compute a variable for `.env`.
    let is_own = |path: &String| startup.scripts.iter().any(|script| script.name == *path);
    let scripts = submission.folder.texts.values().filter(|file| is_shell_script(file) && !is_own(&file.name));
    let words = scripts
        .filter(|file| file.text.contains(".env"))
        .flat_map(|file| file.text.split([' ', '\t', '\n', '"', '\'']));
    let generated: HashSet<&str> = words.filter_map(|word| Some(word.split_once('=')?.0)).collect();
    names.retain(|name| !generated.contains(name) && !submission.folder.documents(name));
    let message = localized!(
        "скрипту или шаблону `{}` нужны переменные, которых у него нет: {}",
        "the script or the template of `{}` needs variables that it does not have: {}",
        service.name,
        listed(names.iter().copied())
    );
    let help = localized!("задайте их в `environment`", "set them under `environment`");
    (!names.is_empty())
        .then(|| Diagnostic::warning(Code::NotProvided, message).within(submission, &service.at).advice(help))
}
