//! A quick look at whether the archive works, by asking for files that cannot exist.

use super::lineage::Lineage;
use super::reader::{ArchiveReader, Samples};
use crate::config::Config;
use crate::postgres::missing_file::{self, ArchiveFailure, NO_SUCH_WAL_FILE};
use crate::postgres::restore;
use crate::postgres::restore_call::{self, Ending, NO_SUCH_FILE};

/// This takes as long as the `restore_command` in `line`.
pub(in crate::postgres) async fn check(config: &Config, line: &str) -> Result<(), ArchiveFailure> {
    if line.trim().is_empty() {
        return Ok(());
    }

    let endings = ask_for_impossible_files(config, line).await;
    if let Some(fatal) = endings.iter().find(|ending| ending.code.is_none()) {
        return Err(ArchiveFailure::of(fatal));
    }
    let Some(unclear) = endings.iter().find(|ending| !missing_file::says_missing(line, ending)) else { return Ok(()) };

    let Ok((lineage, segment)) = Lineage::of_checkpoint(config).await else { return Err(ArchiveFailure::of(unclear)) };
    let archive = ArchiveReader { config, line, segment_size: lineage.segment_size };
    archive.confirm(&endings, &Samples { files: lineage.files_before(segment + 1), why_not_empty: None }).await
}

async fn ask_for_impossible_files(config: &Config, line: &str) -> Vec<Ending> {
    let ask = async |file| restore_call::call(config, line, file, |_| Some(())).await.0;

    // A script can treat WAL files differently, for example because only they are compressed. They are not asked for without
    // a reason: that would discard what pgBackRest has fetched in advance.
    if restore::has_met_unusual_code(&config.data_dir) {
        let (history, wal) = tokio::join!(ask(NO_SUCH_FILE), ask(NO_SUCH_WAL_FILE));
        return vec![history, wal];
    }
    vec![ask(NO_SUCH_FILE).await]
}
