//! What a promotion does about the WAL archive, given the rules' verdict and the operator's choice.

use std::collections::BTreeSet;

use super::archive_wait::FatalCheck;
use super::operator::Operator;
use super::{Error, archive_wait, restore, restore_call};
use crate::config::{Config, Settings};
use crate::decide::{self, ArchiveNeed, ExpectedLoss, View};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Archive {
    /// It restores all WAL of the archive first, and waits while that fails.
    Needed(ExpectedLoss),
    /// It takes what the archive delivers. Only a fatal error makes it wait.
    Wanted,
    /// The same, but an operator has accepted the loss, so no error makes it wait.
    Tried,
    /// It only asks whether this timeline exists already.
    ForTimeline(u32),
    /// It has all commits, and knows a free timeline.
    Unneeded,
    /// The archive hangs, or an operator has ended the wait, so it interrupts every call.
    Abandoned,
}

impl Archive {
    pub fn of(view: &View) -> Archive {
        match (decide::need_for_promotion(view), &view.pg.server) {
            (ArchiveNeed::Unneeded, Some(server)) => Archive::ForTimeline(server.timeline + 1),
            _ if view.facts.archive.is_chosen_by_operator => Archive::Tried,
            (ArchiveNeed::Required(loss), _) => Archive::Needed(loss),
            (ArchiveNeed::Optional | ArchiveNeed::Unneeded, _) => Archive::Wanted,
        }
    }
}

/// Returns what the promotion still does about the archive, and the exit codes of `restore_command` that must not end
/// PostgreSQL. Without codes, none does.
pub(super) async fn wait_before_promotion(
    config: &Config,
    settings: &Settings,
    pid: i32,
    archive: Archive,
    operator: &Operator,
) -> Result<(Archive, Option<BTreeSet<i32>>), Error> {
    let accepted_codes = match archive {
        Archive::Needed(loss) => {
            operator.may_end(archive_wait::until_all_is_restored(config, settings, pid, loss, operator)).await?
        }
        Archive::Wanted => {
            let answer = operator.may_end(archive_wait::until_no_fatal_error(config, settings, operator)).await?;
            if answer == Some(FatalCheck::Hangs) {
                operator.show_waiting(false);
                return Ok((Archive::Abandoned, None));
            }
            answer.map(|_| restore_call::ordinary_codes())
        }
        Archive::Tried | Archive::ForTimeline(_) | Archive::Unneeded | Archive::Abandoned => {
            operator.show_waiting(false);
            return Ok((archive, None));
        }
    };

    operator.show_waiting(false);
    if accepted_codes.is_none() {
        return Ok((abandon(config), None));
    }
    Ok((archive, accepted_codes))
}

/// An operator has ended the wait.
pub(super) fn abandon(config: &Config) -> Archive {
    tracing::warn!(
        "an operator has ended the wait: the promotion goes on without the WAL that only the archive may have"
    );
    restore::hide_errors(&config.data_dir);
    Archive::Abandoned
}
