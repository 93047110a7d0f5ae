//! Rules for what the image of a node must have, and how it must be started, so that Patroni can run PostgreSQL.

use super::contents::Image;
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::scripts::entry::runs_patroni;
use crate::scripts::shell::commands;
use labrun_compose::base::{Base, LATEST_POSTGRES, Product};
use labrun_compose::kind::{self, Kind, installs_patroni};
use labrun_compose::member::Member;
use labrun_compose::project::Service;
use labrun_compose::submission::Submission;

fn cannot_start(message: String, help: String) -> Diagnostic {
    Diagnostic::error(Code::CannotStart, message).advice(help)
}

/// Reports nodes whose image has no Patroni.
pub(crate) fn without_patroni(submission: &Submission) -> Vec<Diagnostic> {
    let is_elsewhere = submission.members.len() < 2
        && submission.other_compose_files.iter().any(|file| file.text.contains("PATRONI_"));
    let has_nodes = is_elsewhere || submission.project.services.iter().any(runs_patroni);
    let finding = |service: &Service| {
        let image = Image::of(submission, service);
        // Beside the nodes, a plain PostgreSQL can share their variables.
        let is_plain =
            image.is_some() && !has_nodes && service.command.first().is_some_and(|first| first == "postgres");
        let is_doubtful =
            is_plain || image.as_ref().is_some_and(Image::may_have_more) || (has_nodes && !runs_patroni(service));
        let has_none = match image {
            Some(image) => {
                let is_copied =
                    image.built.copies.iter().any(|copy| [".", "patroni.py"].contains(&copy.source.as_str()));
                image.lacks(&["patroni"]) && !is_copied && (is_plain || kind::starts_patroni(&service.command))
            }
            None => {
                service.dockerfile.is_none()
                    && service.image.as_deref().and_then(Base::of).is_some_and(|base| base.product == Product::Postgres)
            }
        };
        (has_none && !service.startup.may_run(&["install", "add"])).then(|| {
            let help = localized!(
                "соберите образ, в котором он установлен: `FROM postgres:17`, `RUN apt-get update && apt-get install -y patroni`, `USER postgres`",
                "build an image that has it: `FROM postgres:17`, `RUN apt-get update && apt-get install -y patroni`, `USER postgres`"
            );
            cannot_start(localized!("в образе `{}` нет Patroni", "the image of `{}` has no Patroni", service.name), help).warning_if(is_doubtful).within(submission, &service.at)
        })
    };
    let is_node = |service: &&Service| {
        service.kind == Kind::Patroni
            || submission.member_of(&service.name).is_some_and(|member| member.has_file && service.command.is_empty())
    };
    let nodes = submission.project.services.iter().filter(is_node);
    nodes
        .filter_map(|service| finding(service).or_else(|| super::foreign::without_patroni(submission, service)))
        .collect()
}

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    let idle = crate::scripts::uncertain::without_node(submission);
    for service in submission.project.services.iter().filter(|service| !idle.contains(service.name.as_str())) {
        // A node is no member if its configuration cannot be read.
        let member = submission.member_of(&service.name);
        let is_started = kind::starts_patroni(&service.command)
            || (!service.startup.is_unknown && service.startup.may_run(&["patroni"]));
        let is_node = member.is_some() || (service.kind == Kind::Patroni && is_started);
        findings.extend(member.and_then(|member| super::rpms::wrong_bin_dir(submission, member, service)));
        findings.extend(member.and_then(|member| super::foreign::moving_bin_dir(submission, member, service)));
        findings.extend(member.and_then(|_| super::foreign::not_started(submission, service)));
        findings.extend(member.and_then(|_| super::foreign::private_etcd(submission, service)));
        let Some(image) = is_node.then(|| Image::of(submission, service)).flatten() else { continue };
        findings.extend(
            not_started(submission, service, &image)
                .or_else(|| super::search_path::finding(submission, service, &image)),
        );
        let first = findings.len();
        findings.extend(as_root(submission, service, &image));
        findings.extend(super::stages::finding(submission, service, &image));
        findings.extend(other_folder(submission, service, &image));
        // The start can install what the image lacks.
        let installs = |names: &[&str]| {
            let has_name = |line: &String| names.iter().any(|name| line.contains(name));
            service.startup.lines().iter().any(|line| line.contains("install ") && has_name(line))
        };
        let mut lacking = Vec::from_iter(no_driver(submission, &image).filter(|_| !installs(&["psycopg", " -r "])));
        if !installs(&["etcd", "kazoo", "consul", "patroni[", " -r "]) {
            lacking.extend(match member.filter(|member| member.store().is_some()) {
                Some(member) => no_client(submission, member, &image),
                None => no_client_at_all(submission, &image),
            });
        }
        findings.extend(super::patronictl::finding(submission, service, &image));
        let server = no_server(submission, &image).filter(|_| !installs(&[" postgresql"]));
        let may_have_more = image.may_have_more();
        findings.extend(lacking.into_iter().map(|finding| finding.warning_if(may_have_more)));
        findings.extend(server.map(|finding| finding.warning_if(may_have_more)).or_else(|| {
            let is_extended = image.base.is_extended();
            let image = image.as_official()?;
            Some(wrong_bin_dir(submission, member?, service, &image)?.warning_if(is_extended))
        }));
        // Only Patroni needs all this.
        let is_needed = runs_patroni(service);
        findings[first..].iter_mut().for_each(|finding| finding.warning |= !is_needed);
    }
    findings
}

/// Reports a container that has Patroni, but does not run it.
fn not_started(submission: &Submission, service: &Service, image: &Image<'_>) -> Option<Diagnostic> {
    let name = &service.name;
    let has_configuration = service.environment.contains_key("PATRONI_CONFIGURATION");
    let (message, help) = match service.command.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] | ["postgres"] if !image.lacks(&["patroni"]) => (
            localized!(
                "`{name}` выполняет команду базового образа, а не Patroni",
                "`{name}` runs the command of its base image, not Patroni"
            ),
            localized!("добавьте `command: patroni /путь/к/файлу.yml`", "add `command: patroni /path/of/its/file.yml`"),
        ),
        ["patroni"] if !has_configuration && service.unread_env_files.is_empty() => (
            localized!(
                "`{name}` запускает Patroni без файла настроек",
                "`{name}` starts Patroni without a configuration file"
            ),
            localized!(
                "допишите путь к файлу в команду; без раздела `bootstrap` Patroni не создаёт кластер",
                "add the file's path to the command; without the section `bootstrap`, Patroni does not create a cluster"
            ),
        ),
        _ => return None,
    };
    let folder = &submission.folder;
    let is_manual = folder.documents("patroni /") || folder.explains(&["docker", "exec", "patroni /"]);
    Some(cannot_start(message, help).warning_if(is_manual).within(submission, &service.at))
}

/// Reports a command with the full path of a Patroni that is installed elsewhere.
fn other_folder(submission: &Submission, service: &Service, image: &Image<'_>) -> Option<Diagnostic> {
    let may_link = service.startup.may_run(&["ln", "install"]);
    let is_tested = service.startup.lines().iter().any(|line| line.contains("bin/patroni") && line.contains('['));
    let lines = service.startup.lines().iter().filter(|_| !is_tested && !may_link);
    let named = lines.flat_map(|line| commands(line)).find_map(|words| match words[..] {
        ["gosu" | "su-exec", _, program, ..] | [program, ..] => program.strip_suffix("/patroni"),
        [] => None,
    })?;
    let own = match image.pip_of_patroni().map(|(pip, _)| pip.rsplit_once('/')) {
        Some(Some((bin, _))) if bin.starts_with('/') && !bin.starts_with("/usr/") => bin,
        _ if !image.lacks(&["venv", "virtualenv", "pipx", "uv ", "--user", "--prefix"]) => return None,
        Some(_) if image.base.is_alpine()? && image.base.product != Product::Python => "/usr/bin",
        Some(_) => "/usr/local/bin",
        None if image.lacks(&["pip"]) && !image.lacks(&["patroni"]) => "/usr/bin",
        None => return None,
    };
    let installations = image.installed.as_deref().map(commands)?.filter(|words| installs_patroni(&words.join(" ")));
    let is_missing = ["/usr/bin", "/usr/local/bin"].contains(&named)
        && named != own
        && installations.count() == 1
        && image.lacks(&["ln -", "bin/patroni"])
        && !image.built.copies.iter().any(|copy| copy.target.starts_with(named) && !copy.source.contains('.'));
    let message = localized!(
        "{named}/patroni, вероятно, не существует: Patroni установлен в {own}",
        "{named}/patroni probably does not exist: Patroni is installed in {own}"
    );
    let help = localized!("запускайте `{own}/patroni`", "start `{own}/patroni`");
    is_missing.then(|| cannot_start(message, help).warning_if(true).within(submission, &service.at))
}

/// Whether the pip that installs Patroni belongs to a Python that does not see the distribution's packages.
fn is_isolated(image: &Image<'_>) -> bool {
    let Some((program, _)) = image.pip_of_patroni() else { return false };
    let is_own = image.base.product == Product::Python
        || (!image.lacks(&["-m venv"]) && image.lacks(&["system-site-packages", "--break-system"]));
    is_own && !program.starts_with("/usr/") && !image.built.stage.mentions("PYTHONPATH")
}

fn as_root(submission: &Submission, service: &Service, image: &Image<'_>) -> Option<Diagnostic> {
    if image.user(service)? != "root" {
        return None;
    }
    // The entry point of PostgreSQL's image leaves root only for the command `postgres`.
    if !service.startup.mentions("patroni") {
        let message = localized!(
            "когда командой станет Patroni, он, вероятно, будет работать от root, а initdb и postgres отказываются так запускаться",
            "once Patroni is the command, it probably runs as root, but initdb and postgres refuse to run as root"
        );
        let help = localized!("напишите `user: postgres`", "write `user: postgres`");
        let finding = cannot_start(message, help).warning_if(true).within(submission, image.start()?);
        return not_started(submission, service, image).and(Some(finding));
    }
    let message = localized!(
        "Patroni работает от root, а initdb и postgres отказываются так запускаться",
        "Patroni runs as root, but initdb and postgres refuse to run as root"
    );
    let (at, help) = match (&service.user, service.startup.may_run(&["chown"])) {
        (_, true) => (
            image.start()?,
            localized!(
                "запускайте его в скрипте как `gosu postgres patroni …`",
                "start it as `gosu postgres patroni …` in the script"
            ),
        ),
        (Some(_), _) => (&service.at, localized!("напишите `user: postgres`", "write `user: postgres`")),
        (None, _) => (
            image.start()?,
            localized!(
                "добавьте `USER postgres` в конец Dockerfile",
                "add `USER postgres` to the end of the Dockerfile"
            ),
        ),
    };
    Some(cannot_start(message, help).within(submission, at))
}

/// Patroni's modules for the DCSs: the section, the option of `pip install patroni[…]`, and the package.
const CLIENTS: [(&str, &str, &str); 6] = [
    ("consul", "consul", "py-consul"),
    ("zookeeper", "zookeeper", "kazoo"),
    ("etcd", "etcd", "python-etcd"),
    ("etcd3", "etcd3", "python-etcd"),
    ("exhibitor", "exhibitor", "kazoo"),
    ("raft", "raft", "pysyncobj"),
];

/// Reports a Patroni without the module for its DCS.
fn no_client(submission: &Submission, member: &Member, image: &Image<'_>) -> Option<Diagnostic> {
    let store = member.store()?;
    let (_, option, package) = CLIENTS.iter().find(|(section, ..)| *section == store.section())?;
    // The options for etcd's two APIs install the same package.
    let options = image
        .installed
        .iter()
        .flat_map(|text| text.split("patroni[").skip(1))
        .filter_map(|rest| rest.split(']').next());
    let has_option =
        options.into_iter().flat_map(|list| list.split(',')).map(|name| name.trim_matches([' ', '"', '\'', '\\'])).any(
            |name| {
                name == "all"
                    || name.contains('$')
                    || CLIENTS.iter().any(|(_, one, own)| one.eq_ignore_ascii_case(name) && own == package)
            },
        );
    let is_consul = *option == "consul";
    let of_system = if is_isolated(image) { "python-etcd" } else { "3-etcd" };
    // `python3-etcd3` is another library, which Patroni does not use.
    let installed = image.installed.as_ref()?;
    let has = |name: &&str| installed.split(name).skip(1).any(|rest| !rest.starts_with('3'));
    if has_option
        || (is_consul && !image.lacks(&["-consul"]))
        || [package, "python_etcd", of_system, "patroni-etcd"][..if store.is_etcd() { 4 } else { 1 }].iter().any(has)
    {
        return None;
    }
    let (at, help) = match image.pip_of_patroni() {
        Some((_, at)) => (
            at,
            localized!(
                "напишите `patroni[{option}]` в кавычках или установите ещё и `{package}`",
                "write `patroni[{option}]` in quotes, or also install `{package}`"
            ),
        ),
        // Debian's package installs the module for one DCS, which is etcd unless another one is named.
        None if !store.is_etcd() => {
            let (_, at) =
                image.built.stage.runs.iter().find(|(run, _)| run.contains("apt") && installs_patroni(run))?;
            let package = package.trim_start_matches("py-");
            (at, localized!("установите ещё и `python3-{package}`", "also install `python3-{package}`"))
        }
        None => return None,
    };
    let message = localized!(
        "Patroni установлен без модуля для {}",
        "Patroni is installed without the module for {}",
        store.name()
    );
    // The dependencies of the package differ between repositories.
    let is_doubtful = image.pip_of_patroni().is_none() && *package != "kazoo";
    Some(cannot_start(message, help).warning_if(is_doubtful).within(submission, at))
}

/// Reports a Patroni that has no module for any DCS, whichever one its settings name.
fn no_client_at_all(submission: &Submission, image: &Image<'_>) -> Option<Diagnostic> {
    // The first versions depend on all modules.
    let (_, at) = image.pip_of_patroni().filter(|_| image.lacks(&["patroni==1."]))?;
    let message = localized!(
        "Patroni, вероятно, не запустится: он установлен без модуля для какой-либо DCS",
        "Patroni probably does not start: it is installed without the module for any DCS"
    );
    let help =
        localized!("напишите, например, `patroni[etcd3]` в кавычках", "write `patroni[etcd3]`, for example, in quotes");
    image
        .lacks(&["etcd", "consul", "kazoo", "zookeeper", "exhibitor", "raft", "pysyncobj", "kubernetes", "[all", "[$"])
        .then(|| cannot_start(message, help).warning_if(true).within(submission, at))
}

/// Reports a Patroni that cannot connect to PostgreSQL. A virtual environment does not see the system's packages.
fn no_driver(submission: &Submission, image: &Image<'_>) -> Option<Diagnostic> {
    let (_, at) = image.pip_of_patroni()?;
    let installed = image.installed.as_ref()?;
    let is_isolated = is_isolated(image);
    // `psycopg-binary` has only the compiled parts for `psycopg`.
    let is_driver = |word: &str| {
        word.contains("psycopg") && !(word.contains("psycopg-binary") || is_isolated && word.contains("3-psycopg"))
    };
    // Before version 1.6, Patroni depends on psycopg2.
    let brings_driver = |word: &str| {
        let version = word.split_once("==1.").filter(|(name, _)| name.contains("patroni"));
        version.is_some_and(|(_, rest)| !rest.starts_with('6'))
    };
    (!installed.split_whitespace().any(|word| is_driver(word) || brings_driver(word))
        && image.lacks(&["patroni[all", "barman", "pgcli", "apt-cache", "py2-pip", " python-pip"]))
    .then(|| {
        let message = localized!(
            "Patroni установлен без драйвера PostgreSQL",
            "Patroni is installed without a driver for PostgreSQL"
        );
        cannot_start(
            message,
            localized!("добавьте `psycopg2-binary` в эту команду pip", "add `psycopg2-binary` to this pip command"),
        )
        .within(submission, at)
    })
}

fn no_server(submission: &Submission, image: &Image<'_>) -> Option<Diagnostic> {
    let is_server = |rest: &str| {
        !rest.starts_with('.') && !["client", "common", "dev", "libs"].iter().any(|part| rest.contains(part))
    };
    let has_other_source =
        !image.lacks(&["make install", "dpkg", "timescale", "postgis", "citus", "percona", "postgrespro"]);
    if image.base.product == Product::Postgres
        || has_other_source
        || image.has_unnamed_packages()
        || image.postgres_packages().any(is_server)
    {
        return None;
    }
    let message = localized!("в образе нет сервера PostgreSQL", "the image has no PostgreSQL server");
    let help = localized!(
        "установите и сервер, например пакет `postgresql`; в пакете клиента нет initdb и postgres",
        "also install the server, such as the package `postgresql`; the client's package has neither initdb nor postgres"
    );
    Some(cannot_start(message, help).within(submission, image.start()?))
}

/// The version of PostgreSQL in an image, and whether a later build can have a newer one.
fn postgres_version(image: &Image<'_>) -> Option<(u32, bool)> {
    if image.base.product == Product::Postgres {
        return Some((image.base.postgres()?, image.base.is_latest()));
    }
    let named = image.postgres_packages().find_map(|rest| rest.strip_prefix('-')?.parse().ok());
    match named {
        Some(version) => Some((version, false)),
        None if image.lacks(&["pgdg", "postgresql.org"]) => Some((image.base.packaged_postgres()?, false)),
        None => Some((LATEST_POSTGRES, true)),
    }
}

/// Reports that Patroni does not find the programs of PostgreSQL.
pub(crate) fn wrong_bin_dir(
    submission: &Submission,
    member: &Member,
    service: &Service,
    image: &Image<'_>,
) -> Option<Diagnostic> {
    let path = ["postgresql", "bin_dir"];
    let is_official = image.base.product == Product::Postgres;
    let is_debian = !image.base.is_alpine()?;
    let (version, may_be_newer) = postgres_version(image).filter(|_| is_debian || is_official)?;
    let right = if is_debian { format!("/usr/lib/postgresql/{version}/bin") } else { "/usr/local/bin".to_owned() };
    let help =
        localized!("напишите `bin_dir: {right}` в разделе `postgresql`", "write `bin_dir: {right}` under `postgresql`");
    let (file, span) = submission.place_of_setting(member, &path);
    let is_link = |line: &str| {
        line.contains("ln -") && ["postgres", "pg", "initdb", "$", "*"].iter().any(|part| line.contains(part))
    };
    if image.installed.as_ref()?.split(['&', '\n']).any(is_link)
        || service.startup.lines().iter().any(|line| is_link(line))
    {
        return None;
    }
    let version_in =
        |folder: &str| folder.split_once("/usr/lib/postgresql/")?.1.split(['/', '.']).next()?.parse::<u32>().ok();
    let may_have = |other: u32| {
        // Debian's own `postgresql-contrib` brings Debian's version, which is older.
        let is_meta = |rest: &str| is_official && (rest == "-contrib" || rest.is_empty() && other >= LATEST_POSTGRES);
        (other == version && is_debian)
            || (may_be_newer && other > version)
            || image
                .postgres_packages()
                .any(|rest| rest.contains(&other.to_string()) || rest.contains('$') || is_meta(rest))
    };
    if member.lacks(&path) && member.tree.find(&["bootstrap", "dcs", "postgresql", "bin_dir"]).is_none() {
        let in_path = image.built.stage.variables.get("PATH").map(|(path, _)| path.as_str()).unwrap_or_default();
        let is_set_later = service.startup.mentions("PATH") || service.environment.contains_key("PATH");
        let is_found = match is_official {
            // Its own `PATH` has the folder.
            true => !is_debian || in_path.is_empty() || in_path.contains('$') || in_path.contains("postgresql"),
            false => version_in(in_path).map_or(image.built.stage.mentions("/usr/lib/postgresql"), may_have),
        };
        let message = localized!(
            "Patroni не находит initdb: его папки нет в `PATH`",
            "Patroni does not find initdb: its folder is not in `PATH`"
        );
        return (!is_set_later && !is_found).then(|| cannot_start(message, help).on(file, span));
    }
    let named = member.known(&path).filter(|named| named.starts_with('/') && named.trim_end_matches('/') != right)?;
    let other = version_in(&named);
    let is_usual =
        ["/usr/bin", "/usr/local/bin", "/usr/pgsql", "/usr/local/pgsql"].iter().any(|start| named.starts_with(start));
    let is_filled = image.built.stage.mentions("make install") || (!is_usual && image.built.stage.mentions(&named));
    // Alpine's own packages have their programs in further folders.
    let is_unknown = if is_debian { !is_official && !is_usual } else { image.postgres_packages().next().is_some() };
    if other.map_or(is_unknown || is_filled, |other| other != version && may_have(other))
        || (other == Some(version) && is_debian && !is_official)
    {
        return None;
    }
    let message = match other.filter(|other| is_debian && *other != version) {
        Some(other) => localized!(
            "{} использует PostgreSQL {other}, а в образе PostgreSQL {version}",
            "{} uses PostgreSQL {other}, but the image has PostgreSQL {version}",
            file.name
        ),
        None => localized!(
            "в образе нет программ PostgreSQL в {named}",
            "the image has no programs of PostgreSQL in {named}"
        ),
    };
    Some(cannot_start(message, help).on(file, span))
}
