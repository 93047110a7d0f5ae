//! Mutations: rules of the agent that are weakened, one at a time, to check that the simulator detects it. A mutation
//! changes the view that `decide` gets (`view`), the actions that it returns (`actions`), or what the agent remembers of
//! the store's keys (`store`). `requests`, `postgres`, `sites`, `standby` and `takeover` do both for the rules of their topic.

mod actions;
mod postgres;
mod requests;
mod rules;
mod sites;
mod standby;
mod store;
mod table;
mod takeover;
mod view;

use std::fmt;

use labrun_agent_core::decide::{Process, Server, View};
pub use rules::SimulatedRules;
pub use table::ALL;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutation {
    /// Takes a free lease and promotes PostgreSQL even if the sync key does not name this node.
    IgnoresTheSyncKey,
    /// Promotes PostgreSQL while the sync key still names the former synchronous standbys.
    KeepsTheSyncKeyOfBefore,
    /// Adds a standby to the sync key before commits wait for it.
    EntersTheKeyFirst,
    /// Removes a standby from `synchronous_standby_names` before it is removed from the sync key.
    LeavesTheSettingFirst,
    /// Adds a standby to the sync key before it has received all commits that were acknowledged without it.
    CountsStandbysThatLag,
    /// Neither the agent nor the guard stops a primary whose lease ends.
    NeverDemotes,
    /// The agent and the guard stop a primary too late.
    DemotesLate,
    /// The guard process gets no deadline.
    GuardStandsAside,
    /// Treats a lease of an earlier session as its own.
    TrustsAFormerLease,
    /// Releases the lease before PostgreSQL has stopped.
    ReleasesBeforeTheStop,
    /// Starts PostgreSQL as a primary if there is no leader.
    StartsAsPrimaryUnasked,
    /// Starts a former primary as a standby without pg_rewind.
    NeverRewinds,
    /// Starts a data directory after pg_rewind was interrupted.
    StartsHalfRewoundData,
    /// Compares timelines only by their numbers.
    TrustsTimelineNumbers,
    /// A standby does not change to the new leader.
    FollowsNobody,
    /// Does not create the slots that standbys need.
    MakesNoSlots,
    /// Keeps the lease after a failed promotion.
    KeepsTheLeaseOfAFailedPromotion,
    /// Waits for a PostgreSQL that hangs.
    WaitsForAHang,
    /// Keeps the lease without a data directory.
    LeadsWithoutData,
    /// Never removes a request for a switchover that is finished or cannot be fulfilled.
    NeverClearsARequest,
    /// A standby takes a free lease in pause mode.
    LeadsInAPause,
    /// A request for the lease that was sent before a pause succeeds during it.
    AcquiresAfterAPause,
    /// In quorum mode, lowers the quorum in the sync key before more standbys must confirm each commit.
    LowersTheQuorumFirst,
    /// In quorum mode, wins with one vote less than required.
    NeedsOneVoteLess,
    /// Votes with an observation of PostgreSQL from before the request.
    VotesByAnOldLook,
    /// Votes before PostgreSQL has read all of its WAL.
    VotesUnread,
    /// Takes the lease without asking the other members.
    AsksNobody,
    /// A standby takes the lease no matter how far it lags behind.
    IgnoresTheLag,
    /// A leader that has stopped cleanly does not publish its last position.
    TellsNoLastPosition,
    /// In failsafe mode, a member does not keep its promise.
    BreaksItsWord,
    /// A member forgets its promise when its agent is restarted.
    ForgetsItsWord,
    /// A member answers before its promise is on the disk.
    AnswersBeforeTheFlush,
    /// A leader key with a node's name is its own, unless another agent answers at once.
    TakesItsNameForProof,
    /// The same for a member key.
    TakesALiveMemberKey,
    /// A name is free if only the failsafe key has it.
    JoinsBesideAFailsafeLeader,
    /// After `ttl` without an answer from that node, it cannot be the leader.
    OutwaitsAFailsafeLeader,
    /// A leader takes its key back from a session that it did not open.
    TakesItsKeyBack,
    /// The sync key applies to whoever has the name now.
    RacesInAnothersName,
    /// The same for a node whose data had another name.
    ForgetsItsFormerName,
    /// In failsafe mode, a member that does not answer counts as one that has promised.
    TakesSilenceForConsent,
    /// Commits wait for a standby no matter how far it lags behind.
    WaitsForWhoLags,
    /// Forgets a promotion that was interrupted by a stop, although PostgreSQL may continue it.
    ForgetsAPromotion,
    /// In quorum mode, a voter on a newer timeline votes for a node on an older one if that node has more WAL.
    VotesAcrossTimelines,
    /// In failsafe mode, waits in a leader race for a member that the failsafe key does not name.
    WaitsForTheExcluded,
    /// A leader continues although its successor may have taken over.
    OutstaysItsSuccessor,
    /// A successor takes over before the time to which it has agreed is over.
    TakesOverTooSoon,
    /// A successor takes over although the leader has written the sync key since.
    TakesOverRegardless,
    /// A leader that has stopped although nobody had replaced it binds itself to its successor again at once.
    NeverRests,
    /// A standby takes over because of a request for a key that has been created again with the same version.
    TrustsAReusedVersion,
    /// A standby takes over without the others of its group.
    TakesOverAlone,
    /// Counts a standby of the group that has not been silent for long enough.
    CountsAShortSilence,
    /// A leader continues as long as one standby agrees, although the others are a majority.
    ReliesOnOneStandby,
    /// A leader stops if one standby of its group and the store do not answer.
    NeedsAllStandbys,
    /// A standby does not agree to wait if it knows a newer sync key than the leader.
    RefusesAnOldVersion,
    /// A leader starts PostgreSQL again because standbys agree to wait after its limit has ended.
    ExtendsAnEndedLimit,
    /// Commits wait for a standby whose agent no longer answers until its member key expires.
    WaitsForALostStandby,
    /// In quorum mode, a standby takes over early without comparing WAL positions.
    TakesOverWithoutVotes,
    /// In quorum mode, a voter goes on receiving and acknowledging WAL.
    VotesWhileStreaming,
    /// In asynchronous mode, a standby takes over early although another one has more WAL.
    TakesOverBehindAnother,
    /// A standby takes over early no matter how far it lags behind.
    TakesOverDespiteItsLag,
    /// In asynchronous mode, `takeover_after` applies without `takeover_asynchronous`.
    TakesOverWithoutTheSetting,
    /// A delayed takeover replaces a leader key that Patroni has created in the meantime.
    ReplacesAnyLeaderKey,
    /// In asynchronous mode, the watchdog's timeout follows only the lease.
    KeepsTheUsualWatchdogTimeout,
    /// In asynchronous mode, the watchdog's timeout is shorter than the time between two keepalives.
    SetsAShortWatchdogTimeout,
    /// A standby measures the leader's silence with a clock that jumps ahead once a minute.
    UsesAClockThatJumps,
    /// Repeats a write that the store rejects without a pause.
    RetriesAtOnce,
    /// A primary whose leader key was lost continues although the store does not let it write a new one.
    ServesWithoutAKey,
    /// In failsafe mode, such a primary begins to stop only when the members' promises have ended.
    OutstaysThePromises,
    /// A primary without the leader key takes its session for a lease.
    TakesASessionForALease,
    /// Competes for the lease as soon as the store has lost the leader key.
    IgnoresAForgottenLease,
    /// A standby's agent exits if the store has no initialize key.
    LeavesAnEmptyStore,
    /// Replaces a lost configuration with `bootstrap.dcs`.
    WritesTheInitialConfig,
    /// Does not replace a config key that has garbage or is from a backup.
    KeepsADamagedConfig,
    /// Does not delete a leader key that no node holds.
    KeepsAStrayLeaderKey,
    /// Releases the lease only when the postmaster has ended.
    WaitsForTheArchiver,
    /// Releases the lease as soon as the shutdown checkpoint is written.
    ReleasesBeforeTheWalIsSent,
    /// Never turns a stalled shutdown into an immediate one.
    WaitsForAStalledShutdown,
    /// Repeats failed observations and chores at once.
    RepeatsWorkAtOnce,
    /// Takes a query that waits for a hang, although PostgreSQL writes WAL.
    IgnoresSignsOfLife,
    /// Opens a new connection to change `synchronous_standby_names`, and for all other chores.
    NeedsNewConnections,
    /// A standby that a leader key from a backup names is promoted without a race.
    TrustsARestoredLeaderKey,
    /// Rewinds or replaces its data to follow the node that a leader key from a backup names.
    FollowsARestoredLeaderKey,
    /// Lets the nodes lead that a sync key from a backup names.
    TrustsARestoredSyncKey,
    /// After a restart, confirms such a key by taking the lease over.
    ReclaimsWithARestoredSyncKey,
    /// Lets any node lead after the sync key has disappeared.
    ForgetsALostSyncKey,
    /// A node without data creates a new cluster in an emptied store, although a standby of the old one runs.
    BootstrapsBesideACluster,
    /// The same, but only if the standby returns after the bootstrap has begun.
    AnnouncesBesideACluster,
    /// A standby whose writes were rejected does not write its member key before its pause is over, although a bootstrap
    /// has begun.
    PausesDuringABootstrap,
    /// A successor takes over because of an old promise to an earlier release when the sync key has the same version again.
    RevivesAnOldPromise,
    /// After an outage, a former leader writes its sync key again before it has read the keys.
    WritesAnOldSyncKey,
    /// A leader remains bound to its successor until a restored store has passed the versions in its request.
    WaitsForALostRevision,
    /// A leader is bound by an old request when the sync key has the same version again.
    RevivesAnEndedLimit,
    /// A standby that has once taken over agrees to no request until a restored store has passed that version.
    RemembersALostTakeover,
    /// Does not write the status key back, so that `maximum_lag_on_failover` no longer applies.
    ForgetsTheStatus,
    /// Does not write the history key back, so that `check_timeline` no longer applies.
    ForgetsTheHistory,
    /// Does not write the failsafe key back.
    ForgetsTheFailsafeKey,
    /// Prefers the failsafe key that it remembers to the stored one.
    TrustsItsOldFailsafeKey,
    /// A node that was away when the store lost its keys competes without the answers of all members.
    OverlooksItsAbsence,
    /// The same in synchronous mode.
    TrustsItsOldSyncKey,
    /// Ignores these keys while it waits to repeat their writes.
    RacesBeforeTheKeysAreBack,
    /// An agent that starts in an empty store does not wait for the other nodes.
    ElectsAtOnceAfterARestart,
    /// Such an agent compares only positions, as if there had never been a sync key.
    RacesAsUsualAfterARestart,
    /// Such an agent does not read the configuration that it has saved.
    ForgetsTheSavedConfig,
    /// Such an agent elects a leader although its standby streams from a node that is not a member.
    IgnoresAStranger,
    /// Does not compare its system identifier with the initialize key.
    JoinsAnotherCluster,
    /// Saves the configuration of a cluster that its data does not belong to.
    AdoptsTheConfigOfAnotherCluster,
    /// A standby uses a leader key from a backup while it waits to repeat the deletion.
    UsesAKeyThatItCannotDelete,
    /// Requests the lease while it waits to repeat the correction of a sync key from a backup.
    ConfirmsARestoredSyncKey,
    /// Trusts the keys of a backup after twice the ttl, even if the store has not worked in this time.
    TrustsKeysAfterAnOutage,
    /// A member key from a backup, which calls the leader a replica, ends the promise of failsafe mode.
    TrustsARestoredMemberKey,
    /// The same, but only if the agent was started after the restore.
    TrustsTheRoleOfAnUnknownLeader,
    /// Never trusts a leader again after a loss.
    DoubtsForEver,
    /// Ignores a manual failover if there has been no leader for `loop_wait`.
    IgnoresALateFailover,
    /// Applies `check_timeline` to the candidate of a manual failover.
    ChecksTheTimelineOfAChosenNode,
    /// A request for another node lifts `maximum_lag_on_failover`.
    IgnoresTheLagDuringARequest,
    /// Does not wait for the candidate of a manual failover if the sync key does not name it.
    OverlooksAChosenNode,
    /// Starts PostgreSQL again if a scheduled request has expired during the shutdown.
    AbandonsASlowSwitchover,
    /// After a crash during a switchover's shutdown, does not wait until the candidate has the last commit.
    HandsOverAfterACrash,
    /// The candidate of a scheduled switchover takes a free lease in pause mode.
    FollowsAScheduleInAPause,
    /// In pause mode, a primary does not take a free lease while a switchover is scheduled.
    LeavesTheLeaseForASchedule,
    /// Keeps a promise of failsafe mode although that leader has handed over.
    KeepsAPromiseToADemotedLeader,
    /// Refuses a switchover to a standby that streams, because it lags behind the current position.
    NeedsACandidateWithoutLag,
    /// Stops for a candidate that `check_timeline` excludes.
    StopsForAnOutdatedCandidate,
    /// Leaves standbys in the sync key after others have changed `synchronous_standby_names`.
    TrustsItsSyncNames,
    /// Does not promote PostgreSQL until its own value of that setting is in force.
    InsistsOnItsSyncNames,
    /// Takes it that commits wait for standbys once it has watched a busy checkpointer for 2 s.
    TrustsABusyCheckpointer,
    /// In strict mode, promotes PostgreSQL before its checkpointer has reloaded.
    PromotesBeforeCommitsWait,
    /// In strict mode without a standby, sets `*`.
    LetsAnyoneConfirm,
    /// Does not complete a shutdown that others have requested.
    WaitsForASmartShutdown,
    /// The same, but only during a promotion.
    PromotesDuringAShutdown,
    /// Does not apply `primary_start_timeout` to the recovery after the crash of a backend.
    WaitsForASlowRecovery,
    /// Starts PostgreSQL again after `primary_start_timeout`, instead of releasing the lease.
    RepeatsAnAbortedStart,
    /// Does not kill a standby that does not react to a stop.
    WaitsForAStopThatHangs,
    /// Keeps the lease with a damaged data directory.
    LeadsWithDamagedData,
    /// Releases the lease with a damaged data directory, but does not stop PostgreSQL.
    RunsWithDamagedData,
    /// The agent exits if the data directory is damaged.
    ExitsWithDamagedData,
    /// Does not inspect a damaged data directory again.
    NeverNoticesARepair,
    /// Makes a new copy against `remove_data_directory_on_rewind_failure`.
    ReplacesDataAfterAFailedRewind,
    /// Does not repeat a pg_rewind that has failed without changing the data.
    RewindsOnlyOnce,
    /// Does not check whether a standby has diverged that was already running and refuses connections.
    TrustsAnAdoptedStandby,
    /// In a standby cluster without a leader, replicas do not follow the remote primary.
    NeverCatchesUpWithoutALeader,
    /// A standby leader does not resume a paused replay.
    LeadsWithAPausedReplay,
    /// A replica keeps what it knows of the remote primary's timeline as long as its leader stays.
    RemembersTheRemoteTimeline,
    /// A replica follows a new leader only after the remote primary has reported its timeline.
    WaitsForTheRemotePrimary,
    /// A standby leader keeps the lease although pg_rewind has failed and its data must be kept.
    LeadsAfterAFailedRewind,
    /// In pause mode, a standby leader does not take over the lease of its agent's earlier run.
    ReclaimsOnlyAsAPrimary,
    /// After a pause, replicas in a standby cluster wait because they still receive WAL.
    TakesWalForASignOfTheLeader,
    /// Replicas in a standby cluster wait for the end of a lease that the store has forgotten.
    WaitsForAHarmlessLease,
    /// A standby leader does not write the failsafe key.
    NeglectsTheFailsafeKey,
    /// A leader takes its key over without a look at its WAL.
    TrustsItsAddress,
    /// The leader in the sync key wins a race however far it is behind the status key.
    LeadsWithOldData,
    /// Only the address is evidence for an entry in the failsafe key, and only members in the sync key are asked about it.
    DoubtsItsNameAfterARestart,
    /// A leader whose PostgreSQL hangs removes the standbys that no longer stream from the sync key.
    DropsStandbysInAHang,
    /// Every node without a proof that it has all commits waits for a lost archive.
    WaitsForTheArchive,
    /// An error of the archive counts as the end of the WAL on every standby.
    HidesArchiveErrors,
    /// Data is judged only if PostgreSQL is not running.
    TrustsARunningServer,
    /// WAL that ends after a position counts as containing it.
    JudgesByTheEndOfWal,
    /// Old data follows a leader without a comparison of its last record.
    SkipsTheLastRecord,
    /// Takes synchronous standbys from any site, despite `local_only` or `remote_only`.
    ConfirmsAtAnySite,
    /// In strict mode without a standby, members of all sites may confirm commits.
    WaitsForAnySite,
    /// The same while it cannot query PostgreSQL.
    ForgetsSitesWhileUnobserved,
    /// Treats `prefer_local` and `prefer_remote` like `any`.
    PrefersNoSite,
    /// Treats `balanced` like `any`.
    DoesNotBalanceSites,
    /// An election does not prefer the last leader's site.
    ForgetsTheLeadersSite,
    /// An early takeover does not either.
    TakesOverAtAnySite,
    /// Leaves the lease to a member at the leader's site without a time limit.
    WaitsForTheLeadersSite,
    /// A switchover to a site goes to any member.
    IgnoresTheTargetSite,
}

/// The value of LABRUN_SIM_MUTATION.
impl fmt::Display for Mutation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

fn server(view: &View) -> Option<&Server> {
    view.pg.server.as_ref().filter(|_| view.pg.process == Process::Up)
}

fn is_primary(view: &View) -> bool {
    server(view).is_some_and(|server| !server.in_recovery)
}
