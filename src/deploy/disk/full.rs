//! Detects whether a full disk is the reason why a node fails. It checks the free space and the errors in the nodes'
//! logs. Both are needed: a program can free space when it fails, and an exceeded quota is visible only in the error.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::check::{self, SHM};
use super::{DiskError, Space};
use crate::error::disk::mib;
use crate::{Backend, BackendKind, Deployment, LogPart};
use labrun_lab::model::Text;
use labrun_lab::text;

/// The minimum free space for a PostgreSQL node: the size of the next WAL segment.
const WAL_SEGMENT: u64 = 16 << 20;
/// The minimum free space for other nodes.
const LITTLE: u64 = 1 << 20;
/// The time between two checks.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// The maximum length of a line in messages.
const LONGEST_LINE: usize = 300;

/// The messages for ENOSPC and EDQUOT from glibc, in some of PostgreSQL's languages, and from Go programs. For other
/// languages, the check of the free space must be enough.
const ERRORS: [&str; 13] = [
    "No space left on device",
    "no space left on device",
    "Disk quota exceeded",
    "На устройстве не осталось свободного места",
    "Превышена дисковая квота",
    "Auf dem Gerät ist kein Speicherplatz mehr verfügbar",
    "Der zugewiesene Plattenplatz (Quota) ist überschritten",
    "Aucun espace disponible sur le périphérique",
    "Débordement du quota d'espace disque",
    "No queda espacio en el dispositivo",
    "Se ha excedido la cuota de disco",
    "Недостатньо місця на пристрої",
    "Перевищено квоту диска",
];

/// Whether a text reports a full disk or an exceeded quota.
pub fn is_full(text: &str) -> bool {
    ERRORS.iter().any(|error| text.contains(error))
}

/// A full disk, and how it was detected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Full {
    /// The node whose log reports it, and the line.
    pub reported: Option<(String, String)>,
    /// The full folder with its free space; `None` if a quota was exceeded.
    pub space: Option<(PathBuf, u64)>,
}

impl Full {
    /// The message in both languages.
    pub fn text(&self) -> Text {
        let join = |parts: [Option<String>; 2]| parts.into_iter().flatten().collect::<Vec<_>>().join("; ");
        let (reported, space) = (self.reported.as_ref(), self.space.as_ref());
        let en = join([
            reported.map(|(node, line)| format!("{node} reports `{line}`")),
            space.map(|(folder, free)| format!("{} free in {}", mib(*free), folder.display())),
        ]);
        let ru = join([
            reported.map(|(node, line)| format!("{node} сообщает `{line}`")),
            space.map(|(folder, free)| format!("в {} свободно {} МиБ", folder.display(), free >> 20)),
        ]);
        Text::Each { ru: format!("диск полон: {ru}"), en: format!("the disk is full: {en}") }
    }
}

/// Detects a full disk from a given moment on.
pub struct Watch<'a> {
    deployment: &'a Deployment,
    backend: &'a dyn Backend,
    /// The folders to check, with their minimum free space.
    folders: Vec<(PathBuf, u64)>,
    logs: Mutex<Logs>,
}

/// What the logs have reported since then.
struct Logs {
    /// The position in each node's log.
    marks: BTreeMap<String, u64>,
    /// The first node that reported a full disk, and the line.
    reported: Option<(String, String)>,
}

impl<'a> Watch<'a> {
    /// Starts now.
    pub async fn begin(backend: &'a dyn Backend) -> Watch<'a> {
        let deployment = backend.deployment();
        let least = if check::has_postgres(deployment) { WAL_SEGMENT } else { LITTLE };
        let data = check::folder(deployment).await.map(|folder| (folder, least));
        let mut folders: Vec<_> = data.into_iter().chain([(deployment.dir.clone(), LITTLE)]).collect();
        if Path::new(SHM).is_dir() {
            folders.push((SHM.into(), LITTLE));
        }
        let mut marks = BTreeMap::new();
        for node in &deployment.nodes {
            // A node that was never started has no log yet.
            let end = backend.logs(&node.name, LogPart::Last(0), &mut |_| ControlFlow::Continue(())).await;
            marks.extend(end.map(|end| (node.name.clone(), end)));
        }
        Watch { deployment, backend, folders, logs: Mutex::new(Logs { marks, reported: None }) }
    }

    /// The first folder without enough space, if any.
    pub fn without_space(&self) -> Option<Full> {
        let spaces = self.folders.iter().filter_map(|(folder, least)| Some((Space::at(folder)?, least)));
        let short = spaces.into_iter().find(|(space, least)| space.free < **least || space.inodes == Some(0));
        short.map(|(space, _)| Full { reported: None, space: Some((space.folder, space.free)) })
    }

    /// Checks the free space and the logs, and returns the full disk if there is one.
    pub async fn look(&self) -> Option<Full> {
        let space = self.without_space().and_then(|full| full.space);
        for node in self.deployment.nodes.iter().filter(|node| !self.may_be_full(&node.name)) {
            if self.logs().reported.is_none() {
                self.read(&node.name).await;
            }
        }
        let reported = self.logs().reported.clone();
        (space.is_some() || reported.is_some()).then_some(Full { reported, space })
    }

    /// Whether the lab limits the size of the node's disk. A report that it is full then says nothing about the machine.
    fn may_be_full(&self, node: &str) -> bool {
        self.deployment.plan.nodes.iter().any(|plan| plan.name == node && plan.disk_mib.is_some())
    }

    /// Reads the new part of a node's log.
    async fn read(&self, node: &str) {
        let part = self.logs().marks.get(node).map_or(LogPart::All, |mark| LogPart::After(*mark));
        let mut text = Vec::new();
        let mut take = |piece: &[u8]| {
            text.extend_from_slice(piece);
            ControlFlow::Continue(())
        };
        // A node that was never started has no log yet.
        let Ok(end) = self.backend.logs(node, part, &mut take).await else { return };
        let text = String::from_utf8_lossy(&text);
        let mut logs = self.logs();
        if let Some(line) = text.lines().find(|line| is_full(line)) {
            logs.reported = Some((node.to_owned(), line.trim().chars().take(LONGEST_LINE).collect()));
        }
        // Read an incomplete last line again next time.
        if text.ends_with('\n') {
            logs.marks.insert(node.to_owned(), end);
        }
    }

    fn logs(&self) -> MutexGuard<'_, Logs> {
        self.logs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until a disk is full.
    pub async fn until_full(&self) -> Full {
        loop {
            // Only check the logs of local nodes, which are files. Other backends would need requests or commands.
            let (pause, with_logs) = match self.deployment.kind() {
                BackendKind::Local => (LOOK_EVERY, true),
                BackendKind::Docker => (LOOK_EVERY * 10, true),
                BackendKind::Attached => (LOOK_EVERY * 10, false),
            };
            tokio::time::sleep(pause).await;
            let full = if with_logs { self.look().await } else { self.without_space() };
            if let Some(full) = full {
                return full;
            }
        }
    }

    /// The error for it, with a remedy.
    pub fn error(&self, full: &Full) -> DiskError {
        let name = &self.deployment.name;
        let folder =
            full.space.as_ref().map(|(folder, _)| text!(" в {}", " in {}", folder.display())).unwrap_or_default();
        let remedy = text!(
            "освободите место{folder} и повторите команду или удалите развёртывание вместе с данными: labrun destroy --name {name}",
            "free some space{folder}, then repeat the command; or remove the deployment with its data: labrun destroy --name {name}"
        );
        DiskError::Full { found: full.text(), remedy }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::deployment;

    #[test]
    fn full_disks_and_quotas_are_recognized_in_several_languages() {
        assert!(is_full("PANIC:  could not write to file \"pg_wal/xlogtemp.42\": No space left on device"));
        assert!(is_full(
            "ПАНИКА:  не удалось записать в файл \"pg_wal/xlogtemp.42\": На устройстве не осталось свободного места"
        ));
        assert!(is_full("java.io.IOException: Disk quota exceeded"));
        assert!(!is_full("FATAL:  the database system is starting up"));
    }

    /// The reference lab, with its nodes in `dir`.
    fn in_folder(dir: &Path) -> Deployment {
        let mut deployment = deployment();
        deployment.dir = dir.to_owned();
        for node in &mut deployment.nodes {
            let home = dir.join(&node.name);
            std::fs::create_dir(&home).unwrap();
            node.location = crate::NodeLocation::Dir(home);
        }
        deployment
    }

    #[tokio::test]
    async fn older_reports_in_a_log_are_ignored() {
        let dir = tempfile::tempdir().unwrap();
        let deployment = in_folder(dir.path());
        let log = dir.path().join("zoo/service.log");
        let before = "java.io.IOException: No space left on device\n";
        std::fs::write(&log, before).unwrap();
        let backend = deployment.backend();
        let watch = Watch::begin(&*backend).await;
        assert_eq!(watch.look().await, None);
        std::fs::write(&log, format!("{before}INFO started\n  java.io.IOException: Disk quota exceeded\n")).unwrap();
        let full = watch.look().await.unwrap();
        assert_eq!(full.reported, Some(("zoo".to_owned(), "java.io.IOException: Disk quota exceeded".to_owned())));
        let error = watch.error(&full).to_string();
        assert_eq!(error, "the disk is full: zoo reports `java.io.IOException: Disk quota exceeded`");
    }

    #[tokio::test]
    async fn a_disk_that_the_lab_limits_may_be_full() {
        let dir = tempfile::tempdir().unwrap();
        let mut deployment = in_folder(dir.path());
        deployment.plan = crate::sketch(&labrun_lab::load("builtin:ha-postgres").unwrap(), 0).unwrap();
        let (limited, other) = ("pg-master", "pg-slave");
        let plan = deployment.plan.nodes.iter_mut().find(|node| node.name == limited).unwrap();
        plan.disk_mib = Some(200);
        let backend = deployment.backend();
        let watch = Watch::begin(&*backend).await;
        let report = |node: &str| {
            std::fs::write(dir.path().join(node).join("service.log"), "PANIC: No space left on device\n").unwrap();
        };
        report(limited);
        assert_eq!(watch.look().await, None);
        report(other);
        assert_eq!(watch.look().await.unwrap().reported.unwrap().0, other);
    }

    #[tokio::test]
    async fn a_folder_without_space_is_found_without_a_report_in_the_logs() {
        let dir = tempfile::tempdir().unwrap();
        let deployment = in_folder(dir.path());
        let backend = deployment.backend();
        let mut watch = Watch::begin(&*backend).await;
        watch.folders = vec![(dir.path().to_owned(), u64::MAX)];
        let full = watch.look().await.unwrap();
        assert_eq!((full.reported.is_none(), &full.space.as_ref().unwrap().0), (true, &dir.path().to_owned()));
        assert!(full.text().get(labrun_lab::model::Lang::Ru).starts_with("диск полон: в "), "{full:?}");
    }
}
