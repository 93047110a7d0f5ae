//! Finds the compose project, or the lab, among the files of a submission.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use labrun_attach::LABEL_PREFIX;
use labrun_compose::Submission;
use labrun_compose::project::{COMPOSE_NAMES, Port, Service};
use labrun_lab::diagnostic::listed;
use labrun_lab::library::{LAB_FILE, in_folder};
use labrun_lab::locale::encoding::decode;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_lab::yaml::MAX_BYTES;
use labrun_lint::Expected;

use super::unpack::files;

/// The file that only the folder of a run has.
const RUN: &str = "run.json";

/// The project to grade.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Chosen {
    /// Its folder.
    pub dir: PathBuf,
    /// The folder that its paths must stay in. It is that of the whole submission if a compose file has `..`.
    pub root: PathBuf,
    /// The other projects of the submission, which are older.
    pub older: Vec<PathBuf>,
    /// Whether it is not clear which of several projects is the latest.
    pub is_unclear: bool,
    /// Why a person decides if any of its checks fails.
    pub doubts_if_failed: Vec<Text>,
}

struct Candidate {
    dir: PathBuf,
    /// Whether it has what the lab expects. Otherwise it is probably another exercise. For a single project, this does not
    /// matter.
    fits: bool,
    order: u64,
    newest: Option<SystemTime>,
}

/// Chooses the project. `folders` are the unpacked parts of the submission with their places; the last one counts.
pub fn choose(folders: &[(PathBuf, u64)], expected: &Expected) -> Option<Chosen> {
    let fits = |dir: &Path| {
        labrun_compose::read(dir).is_ok_and(|read| {
            let has_patroni = !expected.has_patroni || !read.members.is_empty();
            !read.broken.is_empty() || has_patroni && (expected.services.is_empty() || has_service(&read, expected))
        })
    };
    latest(folders, projects, fits)
}

/// Whether a service has the name of one of the lab's, or its files name one of the lab's programs.
fn has_service(read: &Submission, expected: &Expected) -> bool {
    read.project.services.iter().any(|service| {
        let built = service.built_from(&read.project.dockerfiles);
        let words = || service.command.iter().chain(&service.image).chain(built.and_then(|file| file.base.as_ref()));
        // The image of `redis-server` is `redis`.
        let mut programs = expected.programs.iter().filter_map(|name| name.split('-').next());
        expected.services.contains(&service.name)
            || programs
                .any(|name| words().any(|it| it.contains(name)) || built.is_some_and(|it| it.stage.mentions(name)))
    })
}

/// Why a project is probably no attempt at the lab, if so. Without Patroni, only its running containers show that.
pub fn other_lab(dir: &Path, expected: &Expected) -> Option<Text> {
    (expected.has_patroni && !mentions_patroni(dir)).then(|| {
        text!(
            "в работе есть проект, но в нём нет Patroni; возможно, это другая лабораторная",
            "the submission contains a project, but none with Patroni; it may be another lab"
        )
    })
}

/// The same for a lab without Patroni, if only the files are graded.
pub fn other_lab_by_files(dir: &Path, shown: &str, expected: &Expected) -> Option<Text> {
    let read = labrun_compose::read(dir).ok().filter(|read| !expected.has_patroni && read.broken.is_empty())?;
    let has_port = |port: &Port| port.container.parse().is_ok_and(|number| expected.ports.contains(&number));
    let is_meant =
        |it: &Service| it.ports.iter().any(has_port) || it.labels.keys().any(|key| key.starts_with(LABEL_PREFIX));
    let services = &read.project.services;
    (!services.is_empty() && !has_service(&read, expected) && !services.iter().any(is_meant)).then(|| {
        let names = listed(expected.services.iter().map(String::as_str));
        text!(
            "в проекте `{shown}` нет сервиса, похожего на {names}; возможно, это другая лабораторная",
            "the project `{shown}` has no service like {names}; it may be another lab"
        )
    })
}

/// Whether a project has a node with Patroni, or at least its files name it, so that it is an attempt at the lab.
fn mentions_patroni(dir: &Path) -> bool {
    let mentions = |file: &PathBuf| {
        let is_small = file.metadata().is_ok_and(|found| found.len() <= MAX_BYTES);
        is_small && decode(&std::fs::read(file).unwrap_or_default()).text.to_lowercase().contains("patroni")
    };
    let is_config = |file: &&PathBuf| file.file_name().is_some_and(|name| is_part(&name.to_string_lossy()));
    files(dir).iter().filter(is_config).any(mentions)
        || labrun_compose::read(dir).is_ok_and(|read| !read.members.is_empty())
}

/// Chooses the lab with this name in the same way.
pub fn choose_lab(folders: &[(PathBuf, u64)], name: &str) -> Option<Chosen> {
    latest(folders, |folder| lab_folders(folder, name), |_| true)
}

/// The folders with a lab that has this name, except the folders of runs, which contain a copy. The text is searched for the
/// line with the name, because a file with mistakes cannot be parsed.
pub(crate) fn lab_folders(folder: &Path, name: &str) -> Vec<PathBuf> {
    let line = format!("name: {name}");
    let mut folders = Vec::new();
    for file in files(folder).iter().filter(|file| file.ends_with(LAB_FILE)) {
        let Some(dir) = file.parent() else { continue };
        let Ok(Some(lab)) = in_folder(dir).file(LAB_FILE) else { continue };
        if lab.text.lines().any(|own| own.trim_end() == line) && !dir.join(RUN).exists() {
            folders.push(dir.to_owned());
        }
    }
    folders
}

fn latest(
    folders: &[(PathBuf, u64)],
    find: impl Fn(&Path) -> Vec<PathBuf>,
    fits: impl Fn(&Path) -> bool,
) -> Option<Chosen> {
    let mut dirs: Vec<(PathBuf, u64)> = Vec::new();
    for (folder, order) in folders {
        for dir in find(folder) {
            if dirs.iter().all(|(known, _)| *known != dir) {
                dirs.push((dir, *order));
            }
        }
    }
    let is_alone = dirs.len() == 1;
    let candidate = |(dir, order): (PathBuf, u64)| {
        let changed = files(&dir).into_iter().filter_map(|file| file.metadata().ok()?.modified().ok());
        Candidate { fits: is_alone || fits(&dir), order, newest: changed.max(), dir }
    };
    let mut all: Vec<Candidate> = dirs.into_iter().map(candidate).collect();
    all.sort_by_key(|one| Reverse((one.fits, one.order, one.newest)));
    let mut all = all.into_iter();
    let first = all.next()?;
    let others: Vec<Candidate> = all.filter(|other| other.fits == first.fits).collect();
    let is_unclear = others.iter().any(|other| (other.order, other.newest) == (first.order, first.newest));
    let mut parts = folders.iter().map(|(folder, _)| folder);
    let root = parts.find(|part| first.dir.starts_with(part) && **part != first.dir && leaves_folder(&first.dir));
    Some(Chosen {
        root: root.unwrap_or(&first.dir).clone(),
        dir: first.dir,
        older: others.into_iter().map(|other| other.dir).collect(),
        is_unclear,
        doubts_if_failed: Vec::new(),
    })
}

fn leaves_folder(dir: &Path) -> bool {
    labrun_compose::read(dir).is_ok_and(|read| read.compose_trees.iter().any(|(file, _)| file.text.contains("..")))
}

/// The folders with a compose file, without those below them. If there is none, the folders with other files of a
/// cluster, so that it can be reported what is missing.
fn projects(folder: &Path) -> Vec<PathBuf> {
    let all = files(folder);
    let having = |is_one: &dyn Fn(&str) -> bool| {
        let named = all.iter().filter(|file| file.file_name().and_then(|name| name.to_str()).is_some_and(is_one));
        let mut dirs: Vec<PathBuf> = named.filter_map(|file| Some(file.parent()?.to_owned())).collect();
        dirs.sort();
        dirs.dedup_by(|below, above| below.starts_with(above));
        dirs
    };
    let by_compose = having(&|name| COMPOSE_NAMES.contains(&name.to_lowercase().as_str()));
    if !by_compose.is_empty() {
        return by_compose;
    }
    having(&is_part)
}

/// Whether a file with this name can be a part of a project.
fn is_part(name: &str) -> bool {
    let name = name.to_lowercase();
    name.starts_with("dockerfile") || [".yml", ".yaml", ".cfg"].iter().any(|ending| name.ends_with(ending))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::time::Duration;

    use super::*;

    const CLUSTER: &str = "services:\n  pg:\n    image: patroni\n    command: patroni /p.yml\n";

    fn write(dir: &Path, path: &str, text: &str, age: u64) {
        let path = dir.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        let changed = SystemTime::UNIX_EPOCH + Duration::from_secs(1_000_000 - age);
        fs::File::options().write(true).open(path).unwrap().set_modified(changed).unwrap();
    }

    fn chosen(dir: &Path) -> Option<(String, usize, bool)> {
        let chosen = choose(&[(dir.to_owned(), 0)], &Expected::default())?;
        let name = chosen.dir.strip_prefix(dir).unwrap().display().to_string();
        Some((name, chosen.older.len(), chosen.is_unclear))
    }

    #[test]
    fn the_latest_cluster_is_chosen() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(chosen(dir.path()), None);
        write(dir.path(), "notes.txt", "", 0);
        assert_eq!(chosen(dir.path()), None);
        write(dir.path(), "old/x/docker-compose.yml", CLUSTER, 20);
        write(dir.path(), "new/compose.yaml", CLUSTER, 10);
        write(dir.path(), "new/sub/compose.yaml", CLUSTER, 10);
        write(dir.path(), "web/compose.yaml", "services: {web: {image: nginx}}\n", 0);
        assert_eq!(chosen(dir.path()), Some(("new".to_owned(), 1, false)));
        write(dir.path(), "old/x/docker-compose.yml", CLUSTER, 10);
        assert_eq!(chosen(dir.path()).map(|(_, _, is_unclear)| is_unclear), Some(true));
    }

    #[test]
    fn a_lab_of_services_gets_the_project_with_their_programs() {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), "cluster/compose.yaml", CLUSTER, 0);
        write(dir.path(), "site/compose.yaml", "services: {web: {image: nginx}}\n", 10);
        let expected = Expected {
            has_patroni: false,
            services: vec!["lb".to_owned()],
            programs: vec!["nginx".to_owned()],
            ports: vec![80],
            needs_sync_standby: false,
        };
        let chosen = choose(&[(dir.path().to_owned(), 0)], &expected).unwrap();
        assert_eq!((chosen.dir.as_path(), chosen.older.len()), (dir.path().join("site").as_path(), 0));
        assert!(other_lab(&chosen.dir, &expected).is_none() && other_lab(&chosen.dir, &Expected::default()).is_some());
        let by_files = |name: &str| other_lab_by_files(&dir.path().join(name), name, &expected);
        write(dir.path(), "own/compose.yaml", "services: {front: {image: caddy, ports: ['8080:80']}}\n", 0);
        assert_eq!(["site", "own", "cluster"].map(|name| by_files(name).is_some()), [false, false, true]);
    }

    #[test]
    fn without_a_compose_file_the_other_files_are_found() {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), "lab/Dockerfile", "FROM postgres:15\n", 0);
        write(dir.path(), "lab/conf/haproxy.cfg", "", 0);
        assert_eq!(chosen(dir.path()), Some(("lab".to_owned(), 0, false)));
    }
}
