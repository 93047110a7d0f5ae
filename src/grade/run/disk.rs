//! Stops a submission that fills the disk. Container engines usually cannot limit the disk space of one project, so the free
//! space of the machine is observed.

use std::path::Path;
use std::time::Duration;

use labrun_deploy::disk::Space;
use labrun_lab::model::Text;
use labrun_lab::text;

/// What the submissions that run at the same time can write together: a hundred times more than the reference lab.
pub const LIMIT: u64 = 10 << 30;
const INTERVAL: Duration = Duration::from_secs(1);

/// Waits until the disk of `folder` has `limit` bytes less than now, and returns the reason for stopping. Never returns if
/// the disk cannot be examined.
pub async fn filled(folder: &Path, limit: u64) -> Text {
    let free = || Space::at(folder).map(|space| space.free);
    let Some(before) = free() else { return std::future::pending().await };
    while free().is_none_or(|now| before.saturating_sub(now) < limit) {
        tokio::time::sleep(INTERVAL).await;
    }
    let gib = limit >> 30;
    text!(
        "за время проверки на диск записано больше {gib} ГиБ",
        "more than {gib} GiB were written to the disk during the run"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_disk_that_fills_up_is_noticed() {
        let dir = tempfile::tempdir().unwrap();
        let watched = tokio::spawn({
            let folder = dir.path().to_owned();
            async move { filled(&folder, 32 << 20).await }
        });
        // The first measurement has no event to wait for, so the file grows until the watch ends.
        for part in 0.. {
            if watched.is_finished() {
                break;
            }
            assert!(part < 64, "the watch did not end");
            std::fs::write(dir.path().join(part.to_string()), vec![1; 16 << 20]).unwrap();
            tokio::time::sleep(INTERVAL).await;
        }
        assert!(watched.await.is_ok());
    }
}
