//! Early takeover (`takeover_after`): a standby replaces a leader that no longer responds, long before the leader's
//! session expires. All replication modes use the same mechanism.
//!
//! The leader chooses a *takeover group* of standbys, and asks each of them every few hundred milliseconds to wait
//! (`succession`). The group is fixed for one version of the sync key and of the dynamic configuration.
//!
//! # There is only one writer
//! * A standby takes over only if a majority of the group has agreed to no request during the same `takeover_after`
//!   (`election`). Each standby counts from the time at which it has agreed.
//! * The leader goes on only as long as so many standbys agree that the others are no majority, or include none that may
//!   take over (`limit`). It counts from the time at which it has sent the request, which is earlier.
//!
//! So at the end of the majority's silence, the leader's limit has ended and PostgreSQL has stopped. A limit that has
//! ended is never extended, so it does not matter what the standbys agree to afterwards, or forget in a restart.
//!
//! The takeover is one transaction, which requires that the sync key, the configuration and the leader key have not
//! changed. The leader *frees itself* by writing the sync key again with the same contents. It does so to change the
//! group, and before it starts PostgreSQL after the end of a limit. In asynchronous mode it creates an empty key for this.
//!
//! With two standbys in the group, either keeps the leader going without the store, and both together take over. The loss of
//! one of these three machines therefore never stops the leader, even if the store needs an election after it.
//!
//! # What the new leader has
//! | mode | |
//! | --- | --- |
//! | synchronous | It is in the sync key, so every commit has waited for it |
//! | quorum | It has the votes that the sync key demands, as in a leader race. It and its voters include one standby of every set that could have acknowledged a commit, and no voter is ahead. A voter has stopped receiving WAL before its vote, until the keys change (`promise`) |
//! | asynchronous | No standby that answers and may lead is ahead. What was not replicated is lost |
//!
//! # What this relies on
//! In the first two modes, a leader that failed to stop could not acknowledge a commit that the new leader lacks, unless
//! a voter's agent is restarted between its vote and the takeover. In asynchronous mode only timing prevents that:
//!
//! * No clock is more than 3 % faster than another. The leader's clock also counts while its machine is suspended.
//! * PostgreSQL ends in time: by the agent, otherwise by the guard process, otherwise by the watchdog, whose timeout
//!   follows the limit in this mode ([`limit::watchdog_timeout`]).

pub mod election;
pub mod limit;
pub mod promise;
pub mod succession;
