use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::Duration;

use super::*;

const SEGMENT: &str = "000000010000000000000001";

/// A folder with the data directory `data`.
struct Machine {
    root: tempfile::TempDir,
    config: Config,
}

impl Machine {
    fn new() -> Machine {
        let root = tempfile::tempdir().unwrap();
        let mut config = crate::config::read("f", include_str!("../../../tests/data/postgres0.yml"), []).unwrap().0;
        (config.data_dir, config.pgpass) = (root.path().join("data"), root.path().join("pgpass"));
        Machine { root, config }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    /// Creates files that contain a version number, and their folders.
    fn put(&self, names: &[&str]) {
        for name in names {
            std::fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
            std::fs::write(self.path(name), "15\n").unwrap();
        }
    }

    /// The names in a folder, sorted.
    fn list(&self, name: &str) -> String {
        let entries = std::fs::read_dir(self.path(name)).unwrap();
        let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names.join(" ")
    }

    /// A data directory with its WAL in `wal` and a tablespace in `space`, which a cluster of version 14 uses too.
    fn put_linked(&self, data: &str) {
        self.put(&[&format!("{data}/PG_VERSION"), &format!("wal/{SEGMENT}"), "space/PG_15_1/1", "space/PG_14_1/1"]);
        std::fs::create_dir(self.path(&format!("{data}/pg_tblspc"))).unwrap();
        symlink(self.path("wal"), self.path(&format!("{data}/pg_wal"))).unwrap();
        symlink(self.path("space"), self.path(&format!("{data}/pg_tblspc/16384"))).unwrap();
    }

    /// Runs a program that creates these files and fails.
    async fn fail(&self, filler: Filler, names: &[&str]) -> String {
        let program = async {
            self.put(names);
            Err(Error::Other("it has run".into()))
        };
        fill(&self.config, filler, None, &[self.path("space")], program).await.unwrap_err().to_string()
    }

    fn builtin(&self) -> Filler {
        Filler::Builtin { waldir: Some(self.path("wal")) }
    }

    async fn state(&self) -> DataDir {
        inspect(&self.config).await.0
    }

    /// A process that looks like the server of the data directory `name`.
    fn serve(&self, name: &str) -> Process {
        self.put(&[&format!("{name}/postmaster.pid")]);
        Process(Command::new("sleep").arg("600").current_dir(self.path(name)).spawn().unwrap())
    }
}

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

#[tokio::test]
async fn directories_without_a_marker_are_never_emptied() {
    let machine = Machine::new();
    assert_eq!(machine.state().await, DataDir::Empty);
    machine.put(&["data/precious"]);
    for filler in [machine.builtin(), Filler::Script, Filler::Incremental] {
        assert!(machine.fail(filler, &[]).await.contains("it was not changed"));
    }
    remove_unfinished(&machine.config).await.unwrap();
    keep_failed(&machine.config).await.unwrap();
    assert!(matches!(machine.state().await, DataDir::Foreign { .. }));
    assert_eq!(machine.list("data"), "precious");
}

#[tokio::test]
async fn data_whose_control_file_cannot_be_read_is_reported_with_the_reason() {
    let mut machine = Machine::new();
    machine.config.bin_dir = Some(machine.path("missing"));
    machine.put(&["data/PG_VERSION", "data/global/pg_control"]);
    assert!(matches!(machine.state().await, DataDir::Damaged { reason } if reason.contains("missing/pg_controldata")));
}

#[tokio::test]
async fn markers_of_earlier_versions_apply() {
    let machine = Machine::new();
    machine.put(&["data/global/pg_control"]);
    let inode = machine.path("data").metadata().unwrap().ino();
    for (fields, state) in [
        (r#""state":"rewinding""#, State::Rewinding { failed: false }),
        (r#""state":"unfinished","created":null"#, State::Unfinished { created: None }),
        (r#""state":"initialising","created":7,"complete":true"#, State::Initialising { created: 7, complete: true }),
    ] {
        for (named, expected) in [(inode + 1, None), (inode, Some(state))] {
            std::fs::write(machine.path(".data.labrun"), format!("{{{fields},\"inode\":{named}}}")).unwrap();
            assert_eq!(Marker::read(&machine.config).map(|marker| marker.state), expected);
        }
    }
    unmark(&machine.config).await.unwrap();
    assert_eq!(machine.list(""), "data");
}

#[tokio::test]
async fn a_marker_that_has_no_other_place_is_beside_the_password_file() {
    let mut machine = Machine::new();
    machine.config.data_dir = machine.path("missing/data");
    mark_initialising(&machine.config, 7, false).await.unwrap();
    assert_eq!((machine.list(""), bootstrap_of(&machine.config)), ("pgpass.labrun".into(), Some(7)));
    unmark(&machine.config).await.unwrap();
    assert_eq!(machine.list(""), "");
}

#[tokio::test]
#[ignore = "needs creation times of files"]
async fn data_that_was_restored_by_hand_after_an_interrupted_copy_is_not_removed() {
    for removed in ["data", "data/global"] {
        let machine = Machine::new();
        machine.fail(Filler::Script, &["data/global/half"]).await;
        assert_eq!(machine.state().await, DataDir::Unfinished);
        let born = machine.path("data/global").metadata().unwrap().created().unwrap();
        // The clock of a file system advances in steps.
        while machine.path("data/global").metadata().unwrap().created().unwrap() == born {
            std::fs::remove_dir_all(machine.path(removed)).unwrap();
            machine.put(&["data/global/precious"]);
        }
        assert!(machine.fail(Filler::Script, &[]).await.contains("it was not changed"));
        assert_eq!(machine.list("data/global"), "precious");
    }
}

#[tokio::test]
async fn a_directory_that_a_program_creates_or_replaces_is_marked_as_incomplete() {
    let machine = Machine::new();
    contents::make(&machine.path("data")).unwrap();
    let program = async {
        assert!(!machine.path("data").exists());
        machine.put(&["data/first"]);
        while bootstrap_of(&machine.config) != Some(3) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        std::fs::rename(machine.path("data"), machine.path("before")).unwrap();
        machine.put(&["data/second"]);
        Ok(())
    };
    fill(&machine.config, Filler::Script, Some(3), &[], program).await.unwrap();
    assert_eq!(machine.state().await, DataDir::Unfinished);
    clean_up(&machine.config, false).await.unwrap();
    assert_eq!(bootstrap_of(&machine.config), Some(3));
    machine.fail(Filler::Incremental, &["data/third"]).await;
    clean_up(&machine.config, true).await.unwrap();
    assert_eq!(machine.list("data"), "second third");
    clean_up(&machine.config, false).await.unwrap();
    assert_eq!((machine.list(""), machine.list("data")), ("before data".into(), String::new()));
}

#[tokio::test]
async fn hidden_files_and_lost_and_found_do_not_count_and_are_kept() {
    let machine = Machine::new();
    machine.put(&["data/.ssh/key", "data/lost+found/#12", "data/.s.PGSQL.5432.lock"]);
    assert_eq!(machine.state().await, DataDir::Empty);
    machine.fail(machine.builtin(), &["data/.copied", "data/half"]).await;
    keep_failed(&machine.config).await.unwrap();
    assert_eq!((machine.list(""), machine.list("data")), ("data".into(), ".ssh lost+found".into()));
    // initdb and pg_basebackup would refuse the folder of fsck.
    std::fs::remove_file(machine.path("data/lost+found/#12")).unwrap();
    machine.fail(Filler::Script, &[]).await;
    assert_eq!(machine.list("data"), ".ssh lost+found");
    machine.fail(machine.builtin(), &[]).await;
    assert_eq!(machine.list("data"), ".ssh");
}

#[tokio::test]
async fn the_wal_and_the_tablespaces_are_removed_with_the_data() {
    let machine = Machine::new();
    machine.put_linked("data");
    machine.put(&["wal/lost+found/#12"]);
    give_up(&machine.config).await.unwrap();
    machine.fail(machine.builtin(), &[]).await;
    remove_unfinished(&machine.config).await.unwrap();
    let left = ["", "data", "wal", "space"].map(|name| machine.list(name));
    assert_eq!(left, ["data space wal", "", "lost+found", "PG_14_1"]);
}

#[tokio::test]
async fn what_an_interrupted_copy_wrote_before_it_created_the_links_is_removed() {
    let machine = Machine::new();
    machine.fail(machine.builtin(), &[&format!("wal/{SEGMENT}"), "space/PG_15_1/1"]).await;
    machine.fail(machine.builtin(), &[]).await;
    assert_eq!([machine.list("wal"), machine.list("space")], ["", ""]);
    assert!(!machine.path("wal.left-over").exists());
}

#[tokio::test]
async fn directories_that_another_server_uses_are_not_changed() {
    let machine = Machine::new();
    machine.put_linked("other");
    let _server = machine.serve("other");
    machine.put_linked("data");
    give_up(&machine.config).await.unwrap();
    assert!(machine.fail(machine.builtin(), &[]).await.contains("another server uses it"));
    assert_eq!(["data", "wal", "space"].map(|name| machine.list(name)), ["", SEGMENT, "PG_14_1 PG_15_1"]);
}

#[tokio::test]
async fn wal_without_a_data_directory_is_moved_and_other_files_are_not() {
    let machine = Machine::new();
    for aside in ["wal.left-over", "wal.left-over.2"] {
        machine.put(&[&format!("wal/{SEGMENT}")]);
        assert_eq!(machine.fail(machine.builtin(), &[]).await, "it has run");
        assert_eq!([machine.list("wal"), machine.list(aside)], ["", SEGMENT]);
        remove_unfinished(&machine.config).await.unwrap();
    }
    machine.put(&["wal/thesis.txt"]);
    assert!(machine.fail(machine.builtin(), &[]).await.contains("its files are not WAL"));
    assert_eq!(machine.list("wal"), "thesis.txt");
}

#[tokio::test]
async fn old_data_is_kept_until_the_new_copy_streams_and_is_never_overwritten() {
    let machine = Machine::new();
    machine.put_linked("data");
    mark_rewinding(&machine.config, false).await.unwrap();
    set_aside(&machine.config, OldData::Removed).await.unwrap();
    assert_eq!(machine.list(""), ".data.diverged.labrun data.diverged space space.diverged wal wal.diverged");
    let found = ["wal", "space", "data.diverged/pg_wal", "data.diverged/pg_tblspc/16384"];
    assert_eq!(found.map(|name| machine.list(name)), ["", "PG_14_1", SEGMENT, "PG_15_1"]);
    // The operator has saved this one.
    machine.put_linked("data.diverged.2");
    machine.put(&["data/third"]);
    set_aside(&machine.config, OldData::Removed).await.unwrap();
    machine.put(&["data/fourth"]);
    assert!(set_aside(&machine.config, OldData::Removed).await.is_err());
    assert!(is_set_aside(&machine.config));
    remove_old_data(&machine.config).await.unwrap();
    let left = ["", "data", "wal", "space"].map(|name| machine.list(name));
    assert_eq!(left, ["data data.diverged.2 space wal", "fourth", SEGMENT, "PG_14_1 PG_15_1"]);
    assert!(!is_set_aside(&machine.config));
}

#[tokio::test]
async fn old_data_that_patroni_would_keep_outlives_the_new_copy() {
    let machine = Machine::new();
    machine.put_linked("data");
    mark_rewinding(&machine.config, false).await.unwrap();
    set_aside(&machine.config, OldData::Kept).await.unwrap();

    remove_old_data(&machine.config).await.unwrap();
    assert_eq!(machine.list(""), "data.diverged space space.diverged wal wal.diverged");
    assert_eq!(machine.list("data.diverged/pg_wal"), SEGMENT);
}

#[tokio::test]
async fn data_that_cannot_be_saved_is_replaced_only_where_patroni_would_remove_it() {
    let machine = Machine::new();
    machine.put_linked("data");
    // The operator's folder is where the WAL would go.
    machine.put(&["wal.diverged/notes"]);

    let error = set_aside(&machine.config, OldData::Kept).await.unwrap_err().to_string();
    assert!(error.contains("the data is kept") && error.contains("reinit"), "{error}");
    assert_eq!(machine.list(""), "data space wal wal.diverged", "no marker allows its removal");
    assert_eq!([machine.list("data/pg_wal"), machine.list("space")], [SEGMENT, "PG_14_1 PG_15_1"]);

    set_aside(&machine.config, OldData::Removed).await.unwrap();
    assert_eq!([machine.list("wal"), machine.list("wal.diverged")], ["", "notes"]);
}

#[tokio::test]
async fn a_data_directory_that_is_a_link_stays_on_its_disk() {
    let mut machine = Machine::new();
    machine.config.data_dir = machine.path("data/");
    machine.put(&["disk/real/old"]);
    symlink(machine.path("disk/real"), machine.path("data")).unwrap();
    set_aside(&machine.config, OldData::Removed).await.unwrap();
    assert_eq!(
        [machine.list("disk"), machine.list("disk/real.diverged")],
        [".real.diverged.labrun real real.diverged", "old"]
    );
    machine.fail(Filler::Script, &["data/new"]).await;
    assert!(is_set_aside(&machine.config));
    remove_old_data(&machine.config).await.unwrap();
    assert_eq!([machine.list("disk"), machine.list("disk/real")], ["real", "new"]);
}

#[tokio::test]
async fn only_the_last_failed_bootstrap_is_kept_and_other_directories_are_not_replaced() {
    let mut machine = Machine::new();
    machine.config.data_dir = machine.path("data/");
    let fail = async |what: &str| {
        machine.put_linked("data");
        machine.put(&[&format!("data/{what}"), &format!("wal/{what}")]);
        mark_initialising(&machine.config, 7, false).await.unwrap();
        keep_failed(&machine.config).await
    };
    for what in ["try-1", "try-2"] {
        fail(what).await.unwrap();
        assert_eq!(machine.list(""), ".data.failed.labrun data.failed space space.failed wal wal.failed");
        assert_eq!(machine.list("data.failed"), format!("PG_VERSION pg_tblspc pg_wal {what}"));
        assert_eq!(machine.list("data.failed/pg_wal"), format!("{SEGMENT} {what}"));
    }
    std::fs::rename(machine.path("data.failed"), machine.path("elsewhere")).unwrap();
    machine.put(&["data.failed/precious"]);
    assert!(fail("try-3").await.is_err());
    assert_eq!(machine.list("data.failed"), "precious");
}

#[tokio::test]
async fn a_program_that_outlived_its_agent_is_killed_and_what_it_created_is_marked() {
    let machine = Machine::new();
    machine.fail(Filler::Script, &[]).await;
    let start = |dir: &Path| {
        let (name, value) = writer_variable(dir);
        Process(Command::new("sleep").arg("600").env(name, value).spawn().unwrap())
    };
    let (mut ours, mut other) = (start(&machine.config.data_dir), start(&machine.path("data2")));
    // The environment of a new process is empty for a moment.
    while std::fs::read(format!("/proc/{}/environ", ours.0.id())).unwrap().is_empty() {}
    machine.put(&["data/half"]);
    take_over(&machine.config).await.unwrap();
    assert_eq!(machine.state().await, DataDir::Unfinished);
    assert_eq!((ours.0.wait().unwrap().code(), other.0.try_wait().unwrap()), (None, None));
}

#[tokio::test]
async fn a_copy_gets_a_mode_that_postgresql_accepts_and_keeps_access_for_the_group() {
    for (before, source, expected) in [(0o755, 0o700, 0o700), (0o700, 0o750, 0o750), (0o750, 0o700, 0o750)] {
        let machine = Machine::new();
        let make = |name: &str, mode: u32| {
            std::fs::create_dir(machine.path(name)).unwrap();
            std::fs::set_permissions(machine.path(name), std::fs::Permissions::from_mode(mode)).unwrap();
        };
        make("data", before);
        let program = async {
            make("data/global", source);
            Ok(())
        };
        fill(&machine.config, machine.builtin(), None, &[], program).await.unwrap();
        assert_eq!(machine.path("data").metadata().unwrap().mode() & 0o777, expected);
    }
}

#[tokio::test]
async fn a_change_waits_for_that_of_a_cancelled_job() {
    let machine = Machine::new();
    let ((begins, begun), (ends, end)) = (tokio::sync::oneshot::channel(), std::sync::mpsc::channel::<()>());
    let removal = blocking(&machine.config, move |config| {
        let _ = (begins.send(()), end.recv());
        Marker::remove(config)
    });
    tokio::select! {
        _ = removal => unreachable!(),
        _ = begun => {}
    }
    let mut next = std::pin::pin!(mark_initialising(&machine.config, 7, false));
    assert!(tokio::time::timeout(Duration::from_millis(300), &mut next).await.is_err());
    drop(ends);
    next.await.unwrap();
    assert_eq!(bootstrap_of(&machine.config), Some(7));
}
