//! Finds the programs that the nodes run: where Debian's and Ubuntu's packages install them, or where `LABRUN_*`
//! variables point.

mod upgrade;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::service::SYSTEM_PATH;
use crate::{DeployError, Programs};
use labrun_lab::kinds::{Program, Requirement};
use labrun_lab::{Text, text};
use labrun_topology::Plan;

/// The oldest supported version of PostgreSQL.
pub const OLDEST_POSTGRES: u32 = 13;
/// The programs of PostgreSQL that the agent uses.
pub const POSTGRES_TOOLS: [&str; 6] = ["postgres", "initdb", "pg_basebackup", "pg_rewind", "pg_controldata", "pg_ctl"];
/// The folder in which packages install the versions of PostgreSQL.
const PACKAGED: &str = "/usr/lib/postgresql";
const DEBIAN_JAR: &str = "/usr/share/java/zookeeper.jar";
const DEBIAN_ENV: &str = "/usr/share/zookeeper/bin/zkEnv.sh";
/// Writes ZooKeeper's log to stderr. It comes first on the class path, because the first binding is used.
const LOGGER: &str = "/usr/share/java/slf4j-simple.jar";

/// A program that could not be found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Missing {
    /// The program.
    pub program: String,
    /// Where labrun searched for it.
    pub looked: Text,
    /// How to install it.
    pub install: Text,
}

impl From<Missing> for DeployError {
    fn from(missing: Missing) -> DeployError {
        let Missing { program, looked, install } = missing;
        DeployError::MissingProgram { program, looked, package: install }
    }
}

/// The environment variables and folders for the search.
#[derive(Debug, Clone, Default)]
pub struct Search {
    /// The folders in `PATH`, followed by the system's folders.
    path: Vec<PathBuf>,
    /// `LABRUN_*` and `JAVA_HOME`.
    overrides: Vec<(String, PathBuf)>,
    /// The executable of this process, and its folder.
    itself: Option<PathBuf>,
    beside: Option<PathBuf>,
}

/// `PATH`, followed by the system's folders. Ordinary users often do not have `/usr/sbin` in it.
pub fn search_path() -> String {
    std::env::var("PATH").unwrap_or_default() + ":" + SYSTEM_PATH
}

impl Search {
    /// From the environment of this process.
    pub fn from_env() -> Search {
        let path = search_path();
        let overrides = std::env::vars_os()
            .filter_map(|(name, value)| Some((name.into_string().ok()?, PathBuf::from(value))))
            .filter(|(name, value)| (name.starts_with("LABRUN_") || name == "JAVA_HOME") && value != Path::new(""));
        let itself = std::env::current_exe().ok();
        let beside = itself.as_ref().and_then(|exe| Some(exe.parent()?.to_path_buf()));
        Search { path: std::env::split_paths(&path).collect(), overrides: overrides.collect(), itself, beside }
    }

    /// Finds all programs that the plan's nodes need, or returns the first missing one.
    pub fn all(&self, plan: &Plan) -> Result<Programs, Missing> {
        let mut found = Programs { agent: self.agent()?, ..Programs::default() };
        without_program(plan).next().map_or(Ok(()), Err)?;
        for requirement in requirements(plan) {
            match requirement {
                Requirement::Postgres => found.postgres_bin = Some(self.postgres_bin()?),
                Requirement::ZookeeperJars => found.zookeeper = self.zookeeper()?,
                Requirement::Program(program) if program.variable.is_some() => {
                    found.named.insert(program.file.clone(), Some(self.program(program)?));
                }
                Requirement::Program(program) => {
                    let path = self.program(program)?;
                    let is_known = |folder: &Path| {
                        let mut known = std::env::split_paths(SYSTEM_PATH).chain(found.search_folders.clone());
                        program.file.starts_with('/') || known.any(|known| known == folder)
                    };
                    let folder = path.parent().filter(|folder| !is_known(folder)).map(Path::to_owned);
                    found.search_folders.extend(folder);
                }
            }
        }
        if plan.new_bin_dir.is_some() {
            let [old, new] = self.two_versions()?;
            (found.postgres_bin, found.new_postgres_bin) = (Some(old), Some(new));
        }
        Ok(found)
    }

    /// The node agent: the `labrun-agent` next to labrun or in `PATH`; without one, labrun itself, which acts as the
    /// agent when it is started under that name.
    pub fn agent(&self) -> Result<PathBuf, Missing> {
        let missing = |looked| Missing {
            program: "labrun-agent".to_owned(),
            looked,
            install: text!(
                "удалите переменную LABRUN_AGENT: labrun может сам работать как агент",
                "unset LABRUN_AGENT: labrun can do the agent's work itself"
            ),
        };
        if let Some(path) = self.variable_path("LABRUN_AGENT") {
            return if is_program(&path) { Ok(path) } else { Err(missing(not_there("LABRUN_AGENT", &path))) };
        }
        let beside = self.beside.as_ref().map(|folder| folder.join("labrun-agent"));
        let separate = beside.filter(|path| is_program(path)).or_else(|| self.in_path("labrun-agent"));
        separate.or_else(|| self.itself.clone()).ok_or_else(|| {
            missing(text!(
                "нет ни рядом с labrun, ни в PATH, а /proc не показывает путь к самому labrun",
                "not next to labrun, not in PATH, and /proc does not show labrun's own path"
            ))
        })
    }

    /// labrun-agent for images: a static one next to labrun, or else the normal one.
    pub fn agent_for_images(&self) -> Result<PathBuf, Missing> {
        const VARIABLE: &str = "LABRUN_AGENT_STATIC";
        match self.variable_path(VARIABLE) {
            Some(path) if is_program(&path) => return Ok(path),
            Some(path) => {
                let looked = not_there(VARIABLE, &path);
                return Err(Missing {
                    program: "labrun-agent-static".to_owned(),
                    looked,
                    install: "make build".into(),
                });
            }
            None => {}
        }
        let beside = self.beside.as_ref().map(|folder| folder.join("labrun-agent-static"));
        beside.filter(|path| is_program(path)).map_or_else(|| self.agent(), Ok)
    }

    /// ZooKeeper's jars: from the Debian package, or from Apache's archive, unpacked in `LABRUN_ZOOKEEPER`.
    pub fn zookeeper(&self) -> Result<Vec<PathBuf>, Missing> {
        let missing = |looked| Missing {
            program: "zookeeper".to_owned(),
            looked,
            install: "apt-get install libzookeeper-java".into(),
        };
        if let Some(home) = self.variable_path("LABRUN_ZOOKEEPER") {
            let jars = jars_below(&home.join("lib"));
            return if jars.is_empty() {
                Err(missing(text!(
                    "в папке {} из LABRUN_ZOOKEEPER нет lib/*.jar",
                    "LABRUN_ZOOKEEPER is {}, which contains no lib/*.jar",
                    home.display()
                )))
            } else {
                Ok(jars)
            };
        }
        if !Path::new(DEBIAN_JAR).exists() {
            return Err(missing(text!("нет {DEBIAN_JAR}", "no {DEBIAN_JAR}")));
        }
        let env = std::fs::read_to_string(DEBIAN_ENV).unwrap_or_default();
        Ok(debian_class_path(&env, Path::new(LOGGER).exists()))
    }

    /// PostgreSQL's programs: the newest version installed from Debian's packages, or those in `PATH`.
    pub fn postgres_bin(&self) -> Result<PathBuf, Missing> {
        let missing = |looked| Missing {
            program: "PostgreSQL".to_owned(),
            looked,
            install: text!(
                "apt-get install postgresql (Debian 11, Ubuntu 22.04 или новее; иначе см. apt.postgresql.org)",
                "apt-get install postgresql (Debian 11, Ubuntu 22.04 or later; else see apt.postgresql.org)"
            ),
        };
        let chosen = self.variable_path("LABRUN_POSTGRES_BIN");
        if let Some(folder) = &chosen
            && let Some(tool) = lacks(folder)
        {
            return Err(missing(text!(
                "в папке {} из LABRUN_POSTGRES_BIN нет {tool}",
                "LABRUN_POSTGRES_BIN is {}, which contains no {tool}",
                folder.display()
            )));
        }
        let packaged = || newest(versions_below(Path::new(PACKAGED)));
        let in_path = || self.in_path("initdb").and_then(|tool| Some(tool.canonicalize().ok()?.parent()?.to_owned()));
        let found = chosen.or_else(packaged).or_else(in_path).filter(|folder| lacks(folder).is_none());
        let folder = found.ok_or_else(|| {
            missing(text!(
                "ни в /usr/lib/postgresql, ни в PATH нет версии {OLDEST_POSTGRES} или новее",
                "no version {OLDEST_POSTGRES} or later in /usr/lib/postgresql or in PATH"
            ))
        })?;
        match postgres_version(&folder) {
            Some(version) if version < OLDEST_POSTGRES => {
                let needed = text!("нужна {OLDEST_POSTGRES} или новее", "{OLDEST_POSTGRES} or later is required");
                Err(missing(text!(
                    "в {} версия {version}, {needed}",
                    "{} is version {version}, {needed}",
                    folder.display()
                )))
            }
            _ => Ok(folder),
        }
    }

    /// A program that a node requires.
    pub fn program(&self, program: &Program) -> Result<PathBuf, Missing> {
        let install = || match program.install.as_str() {
            "" => text!("пакет в лабораторной не указан", "the lab names no package for it"),
            command => command.into(),
        };
        let missing = |looked| Missing { program: program.file.clone(), looked, install: install() };
        let Some(variable) = &program.variable else {
            if program.file.starts_with('/') {
                return existing(&program.file)
                    .ok_or_else(|| missing(text!("такого файла нет", "there is no such file")));
            }
            // The system's folders come first, because the nodes' user may not be able to read the others.
            let system = std::env::split_paths(SYSTEM_PATH).chain(newest(versions_below(Path::new(PACKAGED))));
            let search = Search { path: system.chain(self.path.clone()).collect(), ..Search::default() };
            return search.in_path(&program.file).ok_or_else(|| missing(text!("нет в PATH", "not in PATH")));
        };
        let home = self.variable_path("JAVA_HOME").filter(|_| program.file == "java").map(|home| home.join("bin/java"));
        match self.variable_path(variable) {
            Some(path) if is_program(&path) => Ok(path),
            Some(path) => Err(missing(not_there(variable, &path))),
            None => home.filter(|java| is_program(java)).or_else(|| self.in_path(&program.file)).ok_or_else(|| {
                missing(text!(
                    "нет в PATH, и не задана переменная {variable}",
                    "not in PATH, and {variable} is not set"
                ))
            }),
        }
    }

    fn variable_path(&self, variable: &str) -> Option<PathBuf> {
        self.overrides.iter().find(|(name, _)| name == variable).map(|(_, path)| path.clone())
    }

    /// A program that is searched only by its name.
    pub fn in_path(&self, program: &str) -> Option<PathBuf> {
        self.path.iter().map(|folder| folder.join(program)).find(|path| path.is_absolute() && is_program(path))
    }
}

/// What the plan's nodes require, each once.
pub fn requirements(plan: &Plan) -> Vec<&Requirement> {
    let mut all = Vec::new();
    for requirement in plan.nodes.iter().flat_map(|node| &node.process).flat_map(|process| &process.requires) {
        if !all.contains(&requirement) {
            all.push(requirement);
        }
    }
    all
}

/// The nodes that can only run in containers.
pub fn without_program(plan: &Plan) -> impl Iterator<Item = Missing> {
    let nodes =
        plan.nodes.iter().filter(|node| node.process.as_ref().is_some_and(|process| process.command.is_empty()));
    nodes.map(|node| Missing {
        program: node.service.title().to_owned(),
        looked: text!(
            "у узла {} есть образ, но нет `program`",
            "the node {} has an image, but no `program`",
            node.name
        ),
        install: text!(
            "запустите лабораторную с --backend docker или добавьте узлу `program`",
            "run the lab with --backend docker, or add `program` to the node"
        ),
    })
}

/// The file at an absolute path, in which `*` can stand for one folder.
fn existing(path: &str) -> Option<PathBuf> {
    let Some((above, below)) = path.split_once("/*/") else {
        return Some(PathBuf::from(path)).filter(|it| it.exists());
    };
    let folders = std::fs::read_dir(format!("{above}/")).into_iter().flatten().flatten();
    folders.map(|folder| folder.path().join(below)).find(|path| path.exists())
}

fn not_there(variable: &str, path: &Path) -> Text {
    text!(
        "в {variable} указан {}, а это не программа",
        "{variable} is {}, which is not an executable program",
        path.display()
    )
}

fn is_program(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    std::fs::metadata(path).is_ok_and(|meta| meta.is_file() && meta.permissions().mode() & 0o111 != 0)
}

/// The first of PostgreSQL's programs that is missing in the folder.
fn lacks(folder: &Path) -> Option<&'static str> {
    POSTGRES_TOOLS.into_iter().find(|tool| !is_program(&folder.join(tool)))
}

fn versions_below(folder: &Path) -> Vec<(u32, PathBuf)> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let version = |name: std::ffi::OsString| name.to_str()?.parse().ok();
    entries.filter_map(|entry| Some((version(entry.file_name())?, entry.path().join("bin")))).collect()
}

fn newest(versions: Vec<(u32, PathBuf)>) -> Option<PathBuf> {
    let good = versions.into_iter().filter(|(version, bin)| *version >= OLDEST_POSTGRES && lacks(bin).is_none());
    good.max_by_key(|(version, _)| *version).map(|(_, bin)| bin)
}

/// The major version from `postgres --version` (`postgres (PostgreSQL) 15.20 (Debian …)`).
fn postgres_version(folder: &Path) -> Option<u32> {
    let output = Command::new(folder.join("postgres")).arg("--version").stdin(Stdio::null()).output().ok()?;
    major(&String::from_utf8_lossy(&output.stdout))
}

fn major(version: &str) -> Option<u32> {
    let number = version.split_once("(PostgreSQL) ")?.1;
    number.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

fn jars_below(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut jars: Vec<_> =
        entries.map(|entry| entry.path()).filter(|path| path.extension() == Some("jar".as_ref())).collect();
    jars.sort();
    jars
}

/// The class path of Debian's package. It is read from `zkEnv.sh`, because in some releases the jar does not list its
/// dependencies. The logging backends are replaced with one that writes to stderr.
fn debian_class_path(env: &str, logger: bool) -> Vec<PathBuf> {
    let line = env.lines().find_map(|line| line.trim().strip_prefix("CLASSPATH=")).unwrap_or_default();
    let named = line.trim_matches('"').split(':').filter(|entry| entry.starts_with('/') && entry.ends_with(".jar"));
    let backends = ["slf4j-log4j12.jar", "logback-classic.jar", "slf4j-simple.jar"];
    let kept = named.filter(|entry| !logger || !backends.iter().any(|backend| entry.ends_with(backend)));
    let mut path: Vec<PathBuf> =
        logger.then(|| PathBuf::from(LOGGER)).into_iter().chain(kept.map(PathBuf::from)).collect();
    if !path.iter().any(|entry| entry == Path::new(DEBIAN_JAR)) {
        path.push(PathBuf::from(DEBIAN_JAR));
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_lab::kinds::haproxy;

    fn with(variable: &str, path: &str) -> Search {
        Search { overrides: vec![(variable.to_owned(), PathBuf::from(path))], ..Search::default() }
    }

    #[test]
    fn paths_in_variables_are_used_or_rejected_but_never_ignored() {
        assert_eq!(with("LABRUN_HAPROXY", "/bin/sh").program(&haproxy::program()), Ok(PathBuf::from("/bin/sh")));
        let missing = with("LABRUN_HAPROXY", "/nonexistent/haproxy").program(&haproxy::program()).unwrap_err();
        assert_eq!(missing.looked, "LABRUN_HAPROXY is /nonexistent/haproxy, which is not an executable program");
        assert!(missing.install.en().contains("haproxy"));
        assert!(with("LABRUN_POSTGRES_BIN", "/bin").postgres_bin().unwrap_err().looked.en().contains("no postgres"));
        assert!(with("LABRUN_ZOOKEEPER", "/nonexistent").zookeeper().unwrap_err().looked.en().contains("lib/*.jar"));
    }

    #[test]
    fn only_executable_programs_are_found_in_path() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("haproxy"), "").unwrap();
        let search = Search { path: vec![dir.path().to_owned()], ..Search::default() };
        assert!(search.program(&haproxy::program()).unwrap_err().looked.en().contains("PATH"));
    }

    #[test]
    fn the_class_path_of_the_package_gets_a_logger_for_stderr() {
        let bookworm = "CLASSPATH=\"/etc/zookeeper/conf:/usr/share/java/zookeeper.jar\"\n";
        assert_eq!(debian_class_path(bookworm, true), [LOGGER, DEBIAN_JAR].map(PathBuf::from));
        let older = "A=1\nCLASSPATH=\"$ZOOCFGDIR:/usr/share/java/netty.jar:/usr/share/java/slf4j-log4j12.jar:/usr/share/java/zookeeper.jar\"";
        assert_eq!(
            debian_class_path(older, true),
            [LOGGER, "/usr/share/java/netty.jar", DEBIAN_JAR].map(PathBuf::from)
        );
        assert_eq!(debian_class_path("", false), [PathBuf::from(DEBIAN_JAR)]);
    }

    #[test]
    fn an_old_server_is_rejected_in_every_place() {
        assert_eq!(major("postgres (PostgreSQL) 15.20 (Debian 15.20-0+deb12u1)\n"), Some(15));
        assert_eq!((major("postgres (PostgreSQL) 18beta1\n"), major("nonsense")), (Some(18), None));
        let dir = tempfile::tempdir().unwrap();
        for tool in POSTGRES_TOOLS {
            let path = dir.path().join(tool);
            std::fs::write(&path, "#!/bin/sh\necho 'postgres (PostgreSQL) 12.9'\n").unwrap();
            std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
        }
        let refused = with("LABRUN_POSTGRES_BIN", dir.path().to_str().unwrap()).postgres_bin().unwrap_err();
        assert!(refused.looked.en().contains("is version 12, 13 or later is required"), "{}", refused.looked);
    }

    #[test]
    fn the_newest_complete_version_is_used_and_old_ones_never() {
        let dir = tempfile::tempdir().unwrap();
        let version = |number: &str, tools: &[&str]| {
            let bin = dir.path().join(number).join("bin");
            std::fs::create_dir_all(&bin).unwrap();
            for tool in tools {
                std::os::unix::fs::symlink("/bin/sh", bin.join(tool)).unwrap();
            }
            bin
        };
        version("12", &POSTGRES_TOOLS);
        assert_eq!(newest(versions_below(dir.path())), None);
        let whole = version("13", &POSTGRES_TOOLS);
        version("17", &["postgres"]);
        assert_eq!(newest(versions_below(dir.path())), Some(whole));
    }
}
