//! The evidence for whether keys with this node's name are its own.
//!
//! The sessions are recorded for the next agent, which may have another address. The record counts only in the same
//! file and the same boot, because a cloned disk looks like a reboot. So it needs no flush. The name is recorded too,
//! and does count in a copy: it shows that the data belonged to another member.

use std::fs::File;
use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use serde_json::Value;

use super::promise::boot;
use crate::api::OWN_REQUEST;
use crate::api::peers::{self, Access};
use crate::config::Config;
use crate::decide::Responder;
use crate::postgres::datadir::side_file;
use crate::postgres::durable;

fn path(config: &Config) -> PathBuf {
    side_file(config, "labrun-sessions")
}

/// What a copy of the file does not have.
fn origin(file: &File) -> std::io::Result<(String, u64, u64)> {
    file.metadata().map(|meta| (boot(), meta.dev(), meta.ino()))
}

/// The origin, the sessions, and in failsafe mode the address in its key.
#[derive(serde::Serialize, serde::Deserialize)]
struct Record((String, u64, u64), Vec<i64>, #[serde(default, skip_serializing_if = "Option::is_none")] Option<String>);

pub(super) fn record_sessions(config: &Config, sessions: &[i64], listed_at: Option<&str>) -> std::io::Result<()> {
    let path = path(config);
    // `pgpass` may be in there, and an empty data directory must stay empty.
    if path.starts_with(&config.data_dir) {
        return Ok(());
    }

    // An agent that is killed meanwhile must leave the former record. Without one, the next agent waits for the lease's end.
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let new = path.with_added_extension("new");
    let _ = std::fs::remove_file(&new);
    let mut file = File::create_new(&new)?;
    file.write_all(&serde_json::to_vec(&Record(origin(&file)?, sessions.to_vec(), listed_at.map(Into::into)))?)?;
    std::fs::rename(new, path)
}

pub(super) fn recorded_sessions(config: &Config) -> Option<(Vec<i64>, Option<String>)> {
    let file = File::open(path(config)).ok()?;
    let Record(written_in, sessions, listed_at) = serde_json::from_reader(std::io::BufReader::new(&file)).ok()?;
    (origin(&file).ok()? == written_in).then_some((sessions, listed_at))
}

fn name_path(config: &Config) -> PathBuf {
    side_file(config, "labrun-name")
}

pub(super) fn record_name(config: &Config) -> std::io::Result<()> {
    let path = name_path(config);
    if path.starts_with(&config.data_dir) || recorded_name(config).as_ref() == Some(&config.name) {
        return Ok(());
    }
    let _ = std::fs::remove_file(&path);
    File::create_new(&path)?.write_all(config.name.as_bytes())?;
    durable::flush_with_name(&path).map_err(std::io::Error::other)
}

pub(super) fn recorded_name(config: &Config) -> Option<String> {
    std::fs::read_to_string(name_path(config)).ok().filter(|name| !name.is_empty())
}

/// Who answers at `api_url` as `name`. This agent recognises its own request by the `session`.
pub(super) async fn responder(access: &Access, api_url: &str, name: &str, session: i64) -> Responder {
    let liveness = format!("{}/liveness?not={session:x}", api_url.trim_end_matches("/patroni"));
    match peers::call(access, "GET", &liveness, None).await.map(|reply| reply.code) {
        Some(OWN_REQUEST) => Responder::ThisAgent,
        Some(200) => {
            // Containers that start again can get each other's addresses.
            let reply = peers::call(access, "GET", api_url, None).await;
            let status: Value = reply.and_then(|reply| serde_json::from_slice(&reply.body).ok()).unwrap_or_default();
            let has_another_name = status["patroni"]["name"].as_str().is_some_and(|theirs| theirs != name);
            if has_another_name { Responder::Unknown } else { Responder::AnotherAgent }
        }
        _ => Responder::Unknown,
    }
}

#[cfg(test)]
#[test]
fn the_record_does_not_count_in_a_copy_or_after_a_reboot() {
    let dir = tempfile::tempdir().unwrap();
    let mut config = crate::config::read("f", include_str!("../../tests/data/postgres0.yml"), []).unwrap().0;
    let mut copy = config.clone();
    (config.data_dir, copy.data_dir) = (dir.path().join("data"), dir.path().join("copy"));
    record_sessions(&config, &[7, -1], None).unwrap();
    std::fs::copy(path(&config), path(&copy)).unwrap();
    assert_eq!((recorded_sessions(&config), recorded_sessions(&copy)), (Some((vec![7, -1], None)), None));
    let text = std::fs::read_to_string(path(&config)).unwrap().replace(&boot(), "another");
    std::fs::write(path(&config), text).unwrap();
    assert_eq!(recorded_sessions(&config), None);
}
