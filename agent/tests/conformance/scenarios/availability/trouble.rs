//! Makes one thing away, slow or hanging, for both clusters at once.

use std::path::PathBuf;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::{Value, json};

use super::cases::{Case, State, Thing};
use crate::harness::{Node, Stage, process};
use crate::scenarios::data_steps::script;

/// Slow processes are suspended for four fifths of each second.
const SUSPENDED: Duration = Duration::from_millis(800);
const RUNNING: Duration = Duration::from_millis(200);

/// The beginning of a script that obeys the state in `file`. pgBackRest ends with 103 without its repository.
fn obey(file: &std::path::Path) -> String {
    let state = format!("$(cat {} 2>/dev/null || true)", file.display());
    format!(
        "case {state} in Away) echo it is away >&2; exit 103;; Slow) sleep 2;; esac\n\
         while test \"{state}\" = Hanging; do sleep 1; done"
    )
}

fn state_file(stage: &Stage, thing: Thing) -> PathBuf {
    stage.path().join(format!("{thing:?}.state"))
}

/// The YAML of nodes with a repository and callbacks. Each cluster has its own archive.
pub fn settings(stage: &Stage) -> Value {
    let repository = obey(&state_file(stage, Thing::Repository));
    let store = "mkdir -p ../../archive; cp $1 ../new; mv ../new ../../archive/$2";
    let push = script(stage, "push.sh", &format!("{repository}\n{store}"));
    let get = script(stage, "get.sh", &format!("{repository}\ncp ../../archive/$1 $2 2>/dev/null"));
    let callback = script(stage, "callback.sh", &obey(&state_file(stage, Thing::Callback)));
    json!({
        "bootstrap": {"dcs": {"postgresql": {
            "parameters": {"archive_mode": "on", "archive_command": format!("{} %p %f", push.display())},
            "recovery_conf": {"restore_command": format!("{} %f %p", get.display())},
        }}},
        "postgresql": {"callbacks": {"on_start": callback, "on_stop": callback, "on_role_change": callback}},
    })
}

/// The trouble lasts until this is dropped. Processes that were killed stay away.
pub enum Trouble {
    OfScripts(PathBuf),
    Killed,
    Suspended(Vec<PathBuf>),
    Slowed(Sender<()>, Option<JoinHandle<()>>),
}

impl Trouble {
    /// `standbys` has the one of each cluster that may be hit.
    pub fn begin(stage: &Stage, case: Case, standbys: &[&Node]) -> Trouble {
        let folders = match case.thing {
            Thing::Repository | Thing::Callback => {
                let file = state_file(stage, case.thing);
                std::fs::write(&file, format!("{:?}", case.state)).unwrap();
                return Trouble::OfScripts(file);
            }
            Thing::StoreServer => vec![stage.path().join("ensemble/1")],
            Thing::Standby => standbys.iter().map(|node| node.dir.clone()).collect(),
        };
        match case.state {
            State::Away => {
                folders.iter().for_each(|folder| process::kill_all(folder).unwrap());
                Trouble::Killed
            }
            State::Hanging => {
                signal(&folders, Signal::SIGSTOP);
                Trouble::Suspended(folders)
            }
            State::Slow => slow_down(folders),
        }
    }
}

fn slow_down(folders: Vec<PathBuf>) -> Trouble {
    let (stop, stopped) = mpsc::channel();
    let thread = std::thread::spawn(move || {
        while stopped.recv_timeout(RUNNING) == Err(RecvTimeoutError::Timeout) {
            signal(&folders, Signal::SIGSTOP);
            std::thread::sleep(SUSPENDED);
            signal(&folders, Signal::SIGCONT);
        }
    });
    Trouble::Slowed(stop, Some(thread))
}

fn signal(folders: &[PathBuf], signal: Signal) {
    folders.iter().for_each(|folder| process::signal_all(folder, signal));
}

impl Drop for Trouble {
    fn drop(&mut self) {
        match self {
            Trouble::OfScripts(file) => drop(std::fs::remove_file(file)),
            Trouble::Killed => {}
            Trouble::Suspended(folders) => signal(folders, Signal::SIGCONT),
            Trouble::Slowed(stop, thread) => {
                let _ = stop.send(());
                drop(thread.take().map(JoinHandle::join));
            }
        }
    }
}
