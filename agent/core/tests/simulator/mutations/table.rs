//! Where the simulator detects each mutation.

use super::Mutation;
use crate::focus::Focus;
use crate::scenarios::{
    absences, checkpoints, data, elections, identities, old_data, others, requests, restarts, restores, sites, standby,
    stragglers, takeovers,
};

impl Mutation {
    pub fn needs_upheavals(self) -> bool {
        use Mutation::*;
        matches!(
            self,
            TrustsItsAddress
                | LeadsWithOldData
                | DoubtsItsNameAfterARestart
                | DropsStandbysInAHang
                | WaitsForTheArchive
        )
    }

    /// The focus without which the mutation would rarely matter.
    pub fn focus(self) -> Focus {
        match self {
            Mutation::NeedsOneVoteLess | Mutation::VotesByAnOldLook => Focus::Votes,
            Mutation::HidesArchiveErrors => Focus::Scenario(&old_data::ONLY_THE_ARCHIVE_HAS_IT),
            Mutation::TrustsARunningServer => Focus::Scenario(&old_data::OLD_PRIMARY_RUNS),
            Mutation::JudgesByTheEndOfWal => Focus::Scenario(&old_data::OLD_DATA_LOOKS_NEW),
            Mutation::SkipsTheLastRecord => Focus::Scenario(&old_data::OLD_PRIMARY_CRASHES),
            Mutation::VotesUnread => Focus::Scenario(&elections::VOTER_REPLAYS),
            Mutation::TakesASessionForALease => Focus::Scenario(&elections::SESSION_WITHOUT_KEY),
            Mutation::BreaksItsWord | Mutation::ForgetsItsWord | Mutation::TakesSilenceForConsent => Focus::Failsafe,
            Mutation::AnswersBeforeTheFlush => Focus::Scenario(&identities::POWER_LOSS),
            Mutation::TakesItsNameForProof => Focus::Scenario(&identities::TWIN_OF_LEADER),
            Mutation::TakesALiveMemberKey | Mutation::RacesInAnothersName => {
                Focus::Scenario(&identities::TWIN_OF_STANDBY)
            }
            Mutation::JoinsBesideAFailsafeLeader | Mutation::OutwaitsAFailsafeLeader => {
                Focus::Scenario(&identities::TWIN_IN_FAILSAFE)
            }
            Mutation::ForgetsItsFormerName => Focus::Scenario(&identities::LATE_TWIN),
            Mutation::TakesItsKeyBack => Focus::Scenario(&identities::KEY_TAKEN),
            Mutation::ForgetsAPromotion => Focus::Promotions,
            Mutation::VotesAcrossTimelines => Focus::Timelines,
            Mutation::WaitsForTheExcluded => Focus::Excluded,
            Mutation::OutstaysItsSuccessor
            | Mutation::TakesOverTooSoon
            | Mutation::TakesOverRegardless
            | Mutation::TakesOverAlone
            | Mutation::ReliesOnOneStandby
            | Mutation::KeepsTheUsualWatchdogTimeout
            | Mutation::SetsAShortWatchdogTimeout
            | Mutation::UsesAClockThatJumps
            | Mutation::NeverRests => Focus::Takeovers,
            Mutation::NeedsAllStandbys | Mutation::RefusesAnOldVersion | Mutation::WaitsForALostStandby => {
                Focus::Scenario(&takeovers::STANDBY_MACHINE_LOST)
            }
            Mutation::PausesDuringABootstrap => Focus::Scenario(&restores::NEW_NODE_AFTER_REJECTED_WRITES),
            Mutation::CountsAShortSilence => Focus::Scenario(&takeovers::CUT_ONE_BY_ONE),
            Mutation::ExtendsAnEndedLimit => Focus::Scenario(&takeovers::SHORT_ISOLATION),
            Mutation::TakesOverWithoutVotes => Focus::Scenario(&takeovers::VOTER_BEHIND),
            Mutation::VotesWhileStreaming => Focus::Scenario(&takeovers::UNFENCED_LEADER),
            Mutation::TakesOverBehindAnother => Focus::Scenario(&takeovers::STANDBY_BEHIND),
            Mutation::TakesOverDespiteItsLag => Focus::Scenario(&takeovers::ALL_BEHIND),
            Mutation::TakesOverWithoutTheSetting => Focus::Scenario(&takeovers::NOT_ENABLED),
            Mutation::ReplacesAnyLeaderKey => Focus::Scenario(&takeovers::NEW_LEADER_KEY),
            Mutation::AcquiresAfterAPause => Focus::Scenario(&requests::PAUSE_DURING_A_RACE),
            Mutation::ServesWithoutAKey | Mutation::OutstaysThePromises => {
                Focus::Scenario(&absences::RETURN_TO_A_FULL_STORE)
            }
            Mutation::RetriesAtOnce
            | Mutation::IgnoresAForgottenLease
            | Mutation::LeavesAnEmptyStore
            | Mutation::WritesTheInitialConfig
            | Mutation::KeepsADamagedConfig
            | Mutation::KeepsAStrayLeaderKey => Focus::Store,
            Mutation::WaitsForTheArchiver
            | Mutation::ReleasesBeforeTheWalIsSent
            | Mutation::WaitsForAStalledShutdown
            | Mutation::RepeatsWorkAtOnce
            | Mutation::IgnoresSignsOfLife
            | Mutation::NeedsNewConnections => Focus::Obstacles,
            Mutation::TrustsARestoredLeaderKey
            | Mutation::FollowsARestoredLeaderKey
            | Mutation::RevivesAnOldPromise
            | Mutation::TrustsAReusedVersion
            | Mutation::WritesAnOldSyncKey
            | Mutation::TrustsARestoredSyncKey
            | Mutation::ReclaimsWithARestoredSyncKey
            | Mutation::ForgetsALostSyncKey
            | Mutation::BootstrapsBesideACluster
            | Mutation::AnnouncesBesideACluster
            | Mutation::WaitsForALostRevision
            | Mutation::RevivesAnEndedLimit
            | Mutation::RemembersALostTakeover => Focus::Losses,
            Mutation::ForgetsTheStatus | Mutation::RacesBeforeTheKeysAreBack => {
                Focus::Scenario(&stragglers::LOST_STATUS)
            }
            Mutation::TrustsItsOldFailsafeKey => Focus::Scenario(&absences::MISSED_NEW_STORE),
            Mutation::OverlooksItsAbsence => Focus::Scenario(&absences::MISSED_BY_BOTH),
            Mutation::TrustsItsOldSyncKey => Focus::Scenario(&absences::MISSED_NEW_SYNC_KEY),
            Mutation::ForgetsTheHistory => Focus::Scenario(&stragglers::LOST_HISTORY),
            Mutation::ForgetsTheFailsafeKey => Focus::Scenario(&stragglers::LOST_FAILSAFE_KEY),
            Mutation::ElectsAtOnceAfterARestart | Mutation::ForgetsTheSavedConfig => {
                Focus::Scenario(&restarts::COLD_START)
            }
            Mutation::RacesAsUsualAfterARestart => Focus::Scenario(&restarts::COLD_START_AFTER_FAILOVER),
            Mutation::IgnoresAStranger => Focus::Scenario(&restarts::PRIMARY_WITHOUT_AGENT),
            Mutation::JoinsAnotherCluster | Mutation::AdoptsTheConfigOfAnotherCluster => {
                Focus::Scenario(&restarts::NEW_CLUSTER)
            }
            Mutation::UsesAKeyThatItCannotDelete => Focus::Scenario(&restores::UNDELETABLE_LEADER_KEY),
            Mutation::ConfirmsARestoredSyncKey => Focus::Scenario(&restores::UNWRITABLE_SYNC_KEY),
            Mutation::TrustsARestoredMemberKey => Focus::Scenario(&restores::RESTORED_MEMBER_KEY),
            Mutation::TrustsTheRoleOfAnUnknownLeader => Focus::Scenario(&restores::RESTORED_MEMBER_KEY_UNSEEN),
            Mutation::TrustsKeysAfterAnOutage => Focus::Scenario(&restores::OUTAGE_AFTER_RESTORE),
            Mutation::IgnoresALateFailover | Mutation::ChecksTheTimelineOfAChosenNode => {
                Focus::Scenario(&stragglers::LATE_FAILOVER)
            }
            Mutation::IgnoresTheLagDuringARequest => Focus::Scenario(&stragglers::ABSENT_CANDIDATE),
            Mutation::OverlooksAChosenNode => Focus::Scenario(&requests::FORCED_FAILOVER),
            Mutation::AbandonsASlowSwitchover => Focus::Scenario(&requests::SLOW_SCHEDULED_SWITCHOVER),
            Mutation::HandsOverAfterACrash => Focus::Scenario(&requests::CRASH_DURING_A_SWITCHOVER),
            Mutation::FollowsAScheduleInAPause => Focus::Scenario(&requests::SCHEDULED_IN_A_PAUSE),
            Mutation::LeavesTheLeaseForASchedule => Focus::Scenario(&requests::LEASE_LOST_IN_A_PAUSE),
            Mutation::KeepsAPromiseToADemotedLeader => Focus::Scenario(&requests::SWITCHOVER_AFTER_FAILSAFE),
            Mutation::NeedsACandidateWithoutLag => Focus::Scenario(&requests::SWITCHOVER_UNDER_LOAD),
            Mutation::StopsForAnOutdatedCandidate => Focus::Scenario(&requests::OUTDATED_CANDIDATE),
            Mutation::TrustsItsSyncNames => Focus::Scenario(&others::ALTERED_PRIMARY),
            Mutation::InsistsOnItsSyncNames => Focus::Scenario(&others::ALTERED_CANDIDATE),
            Mutation::TrustsABusyCheckpointer => Focus::Scenario(&checkpoints::RETURN_IN_A_CHECKPOINT),
            Mutation::PromotesBeforeCommitsWait => Focus::Scenario(&checkpoints::STRICT_PROMOTION),
            Mutation::LetsAnyoneConfirm => Focus::Scenario(&others::BACKUP_TOOL),
            Mutation::WaitsForASmartShutdown => Focus::Scenario(&others::SMART_SHUTDOWN),
            Mutation::WaitsForASlowRecovery | Mutation::RepeatsAnAbortedStart => {
                Focus::Scenario(&others::SLOW_RECOVERY)
            }
            Mutation::WaitsForAStopThatHangs => Focus::Scenario(&others::HANG_BEFORE_A_STOP),
            Mutation::LeadsWithDamagedData
            | Mutation::RunsWithDamagedData
            | Mutation::ExitsWithDamagedData
            | Mutation::NeverNoticesARepair => Focus::Scenario(&data::DAMAGED_LEADER),
            Mutation::ReplacesDataAfterAFailedRewind | Mutation::RewindsOnlyOnce => {
                Focus::Scenario(&data::FAILING_REWIND)
            }
            Mutation::NeverCatchesUpWithoutALeader => Focus::Scenario(&standby::LAGGING_REPLICAS),
            Mutation::LeadsWithAPausedReplay => Focus::Scenario(&standby::PAUSED_REPLAY),
            Mutation::RemembersTheRemoteTimeline => Focus::Scenario(&standby::REMOTE_FAILOVER),
            Mutation::WaitsForTheRemotePrimary => Focus::Scenario(&standby::REMOTE_DOWN),
            Mutation::LeadsAfterAFailedRewind => Focus::Scenario(&standby::LEADER_CANNOT_REWIND),
            Mutation::ReclaimsOnlyAsAPrimary => Focus::Scenario(&standby::AGENT_RESTART_IN_A_PAUSE),
            Mutation::TakesWalForASignOfTheLeader => Focus::Scenario(&standby::LEADER_GONE_AFTER_A_PAUSE),
            Mutation::WaitsForAHarmlessLease => Focus::Scenario(&standby::EMPTIED_STORE),
            Mutation::NeglectsTheFailsafeKey => Focus::Scenario(&standby::FAILSAFE_KEY),
            Mutation::DoubtsForEver => Focus::Scenario(&restores::SWITCHOVER_AFTER_A_LOSS),
            Mutation::TrustsAnAdoptedStandby => Focus::Scenario(&data::ADOPTED_STANDBY),
            Mutation::PromotesDuringAShutdown => Focus::Scenario(&others::SHUTDOWN_IN_A_PROMOTION),
            Mutation::ConfirmsAtAnySite
            | Mutation::WaitsForAnySite
            | Mutation::PrefersNoSite
            | Mutation::DoesNotBalanceSites => Focus::Sites,
            Mutation::ForgetsSitesWhileUnobserved => Focus::Scenario(&sites::REMOTE_SITE_LOST_UNOBSERVED),
            Mutation::ForgetsTheLeadersSite => Focus::Scenario(&sites::LOCAL_FAILOVER),
            Mutation::TakesOverAtAnySite => Focus::Scenario(&sites::LOCAL_TAKEOVER),
            Mutation::WaitsForTheLeadersSite => Focus::Scenario(&sites::LOCAL_MEMBER_CUT_OFF),
            Mutation::IgnoresTheTargetSite => Focus::Scenario(&sites::SWITCHOVER_TO_A_SITE),
            _ => Focus::Anything,
        }
    }
}

/// All mutations, each with a part of the message of the invariant that detects it, and with its first seed.
///
/// The search for a violation begins at the first seed. Some mutations are detected only once in a thousand seeds, so it
/// is one that did it. A change of the agent or of the models can make it useless; the search then takes longer, and
/// `make simulate` prints a new one.
pub const ALL: &[(Mutation, &str, u64)] = {
    use Mutation::*;
    &[
        (IgnoresTheSyncKey, "without the commit acknowledged", 224),
        (KeepsTheSyncKeyOfBefore, "sync key", 18),
        (EntersTheKeyFirst, "but synchronous_standby_names is", 1),
        (LeavesTheSettingFirst, "but synchronous_standby_names is", 26),
        (CountsStandbysThatLag, "but it lacks the commit acknowledged", 548),
        (NeverDemotes, "accepts writes while", 49),
        (DemotesLate, "accepts writes while", 65),
        (GuardStandsAside, "accepts writes while", 13),
        (TrustsAFormerLease, "accepts writes while", 9),
        (ReleasesBeforeTheStop, "accepts writes while", 26),
        (StartsAsPrimaryUnasked, "accepts writes while", 15),
        (NeverRewinds, "does not stream from the leader", 17),
        (StartsHalfRewoundData, "interrupted pg_rewind", 305),
        (TrustsTimelineNumbers, "WAL that does not continue its own", 1193),
        (FollowsNobody, "does not stream from the leader", 4),
        (MakesNoSlots, "does not stream from the leader", 1),
        (KeepsTheLeaseOfAFailedPromotion, "accepts no writes", 93),
        (WaitsForAHang, "and the node kept the lease", 1712),
        (LeadsWithoutData, "accepts no writes", 70),
        (NeverClearsARequest, "not healthy", 6),
        (LeadsInAPause, "in pause mode without a request", 46),
        (AcquiresAfterAPause, "in pause mode without a request", 0),
        (LowersTheQuorumFirst, "but synchronous_standby_names is", 1),
        (NeedsOneVoteLess, "the commit acknowledged", 145),
        (VotesByAnOldLook, "the commit acknowledged", 3407),
        (VotesUnread, "the commit acknowledged", 0),
        (AsksNobody, "is reachable and", 1080),
        (IgnoresTheLag, "bytes behind the last leader", 3029),
        (TellsNoLastPosition, "bytes behind the last leader", 5053),
        (BreaksItsWord, "accepts writes while", 44),
        (ForgetsItsWord, "accepts writes while", 347),
        (AnswersBeforeTheFlush, "accepts writes while", 0),
        (TakesItsNameForProof, "accepts writes while", 0),
        (TakesALiveMemberKey, "a twin replaces the member key", 0),
        (JoinsBesideAFailsafeLeader, "a twin joins", 0),
        (OutwaitsAFailsafeLeader, "accepts writes while", 0),
        (TakesItsKeyBack, "whose key was taken goes on", 0),
        (RacesInAnothersName, "without the commit acknowledged", 0),
        (ForgetsItsFormerName, "without the commit acknowledged", 0),
        (TakesSilenceForConsent, "accepts writes while", 31),
        (WaitsForWhoLags, "which lags too far behind", 1067),
        (ForgetsAPromotion, "accepts writes while", 918),
        (VotesAcrossTimelines, "the commit acknowledged", 1790),
        (WaitsForTheExcluded, "there is no leader", 164),
        (OutstaysItsSuccessor, "accepts writes while", 5),
        (TakesOverTooSoon, "accepts writes while", 5),
        (TakesOverRegardless, "accepts writes while", 6),
        (NeverRests, "binds itself again too soon", 39),
        (TrustsAReusedVersion, "before its watchdog has reset it", 3576),
        (TakesOverAlone, "accepts writes while", 129),
        (CountsAShortSilence, "accepts writes while", 5),
        (ReliesOnOneStandby, "accepts writes while", 37),
        (NeedsAllStandbys, "machine stops the primary", 0),
        (RefusesAnOldVersion, "machine stops the primary", 0),
        (ExtendsAnEndedLimit, "may have decided to take over", 0),
        (WaitsForALostStandby, "whose machine is lost", 12),
        (TakesOverWithoutVotes, "but it lacks the commit acknowledged", 0),
        (VotesWhileStreaming, "but it lacks the commit acknowledged", 3),
        (TakesOverBehindAnother, "another has more WAL", 8),
        (TakesOverDespiteItsLag, "lags too far behind takes over", 0),
        (TakesOverWithoutTheSetting, "takes over without takeover_asynchronous", 0),
        (ReplacesAnyLeaderKey, "replaces a newer leader key", 0),
        (KeepsTheUsualWatchdogTimeout, "before its watchdog has reset it", 34),
        (SetsAShortWatchdogTimeout, "which leads undisturbed", 2),
        (UsesAClockThatJumps, "leads undisturbed", 77),
        (RetriesAtOnce, "repeats writes without a pause", 1),
        (ServesWithoutAKey, "accepts writes while", 0),
        (OutstaysThePromises, "accepts writes while", 9),
        (TakesASessionForALease, "accepts writes while", 1),
        (IgnoresAForgottenLease, "accepts writes while", 11),
        (LeavesAnEmptyStore, "there is no leader", 39),
        (WritesTheInitialConfig, "overwrites a setting of the operator", 11),
        (KeepsADamagedConfig, "a setting of the operator is lost", 72),
        (KeepsAStrayLeaderKey, "there is no leader", 91),
        (WaitsForTheArchiver, "although it only archives", 113),
        (ReleasesBeforeTheWalIsSent, "before its WAL is sent", 187),
        (WaitsForAStalledShutdown, "its shutdown does not end", 116),
        (RepeatsWorkAtOnce, "a refused login without a pause", 18),
        (IgnoresSignsOfLife, "kills a primary that works", 6),
        (NeedsNewConnections, "wait for a standby that is gone", 199),
        (TrustsARestoredLeaderKey, "accepts writes while", 50),
        (TrustsARestoredSyncKey, "but it lacks the commit acknowledged", 45),
        (ReclaimsWithARestoredSyncKey, "the sync key", 1782),
        (ForgetsALostSyncKey, "but it lacks the commit acknowledged", 87),
        (FollowsARestoredLeaderKey, "the commit acknowledged", 1485),
        (PausesDuringABootstrap, "belong to different clusters", 0),
        (RevivesAnOldPromise, "accepts writes while", 167),
        (WritesAnOldSyncKey, "but it lacks the commit acknowledged", 529),
        (BootstrapsBesideACluster, "belong to different clusters", 229),
        (AnnouncesBesideACluster, "belong to different clusters", 305),
        (WaitsForALostRevision, "stops for a successor that cannot take over", 1256),
        (RevivesAnEndedLimit, "stops for a successor that cannot take over", 49),
        (RemembersALostTakeover, "no standby is ready to take over early", 163),
        (ForgetsTheStatus, "that the keys have excluded", 0),
        (ForgetsTheHistory, "that the keys have excluded", 0),
        (ForgetsTheFailsafeKey, "that the keys have excluded", 0),
        (RacesBeforeTheKeysAreBack, "that the keys have excluded", 0),
        (ElectsAtOnceAfterARestart, "the commit acknowledged", 0),
        (RacesAsUsualAfterARestart, "the commit acknowledged", 0),
        (ForgetsTheSavedConfig, "overwrites a setting of the operator", 1),
        (IgnoresAStranger, "beside a primary without an agent", 0),
        (JoinsAnotherCluster, "gives up its data", 0),
        (AdoptsTheConfigOfAnotherCluster, "overwrites a setting of the operator", 0),
        (TrustsItsOldFailsafeKey, "leads by what it remembers", 19),
        (OverlooksItsAbsence, "leads by what it remembers", 0),
        (TrustsItsOldSyncKey, "but it lacks the commit acknowledged", 0),
        (UsesAKeyThatItCannotDelete, "the commit acknowledged", 0),
        (ConfirmsARestoredSyncKey, "but it lacks the commit acknowledged", 1),
        (TrustsARestoredMemberKey, "accepts writes while", 22),
        (TrustsTheRoleOfAnUnknownLeader, "accepts writes while", 20),
        (TrustsKeysAfterAnOutage, "the commit acknowledged", 0),
        (DoubtsForEver, "repeats writes without a pause", 0),
        (IgnoresALateFailover, "manual failover does not take over", 0),
        (ChecksTheTimelineOfAChosenNode, "manual failover does not take over", 1),
        (IgnoresTheLagDuringARequest, "that the keys have excluded", 1),
        (OverlooksAChosenNode, "than the requested one", 5),
        (AbandonsASlowSwitchover, "switchover is abandoned", 1),
        (HandsOverAfterACrash, "switchover loses a commit", 1),
        (FollowsAScheduleInAPause, "happens during a pause", 1243),
        (LeavesTheLeaseForASchedule, "leaves the lease free", 0),
        (KeepsAPromiseToADemotedLeader, "waits for the promises", 0),
        (NeedsACandidateWithoutLag, "switchover does not take over", 0),
        (StopsForAnOutdatedCandidate, "a candidate that may not lead", 1),
        (TrustsItsSyncNames, "that commits do not wait for", 0),
        (InsistsOnItsSyncNames, "switchover does not take over", 0),
        (TrustsABusyCheckpointer, "the sync key", 0),
        (PromotesBeforeCommitsWait, "commits do not wait", 0),
        (LetsAnyoneConfirm, "that no standby has", 1),
        (WaitsForASmartShutdown, "leaves no primary", 0),
        (PromotesDuringAShutdown, "its shutdown does not end", 0),
        (WaitsForASlowRecovery, "leaves no primary", 0),
        (RepeatsAnAbortedStart, "leaves no primary", 0),
        (WaitsForAStopThatHangs, "does not end", 0),
        (LeadsWithDamagedData, "damaged data keeps the lease", 0),
        (RunsWithDamagedData, "accepts writes while", 6),
        (ExitsWithDamagedData, "damaged data exits", 0),
        (NeverNoticesARepair, "does not rejoin", 0),
        (ReplacesDataAfterAFailedRewind, "the settings forbid it", 0),
        (RewindsOnlyOnce, "does not stream from the leader", 0),
        (TrustsAnAdoptedStandby, "waits for WAL for ever", 0),
        (NeverCatchesUpWithoutALeader, "no replica catches up", 0),
        (LeadsWithAPausedReplay, "does not resume", 0),
        (RemembersTheRemoteTimeline, "does not become healthy", 0),
        (WaitsForTheRemotePrimary, "waits for the remote primary", 0),
        (LeadsAfterAFailedRewind, "cannot be rewound keeps the lease", 0),
        (ReclaimsOnlyAsAPrimary, "loses the lease", 0),
        (TakesWalForASignOfTheLeader, "wait after a pause", 0),
        (WaitsForAHarmlessLease, "wait for a forgotten lease", 1),
        (NeglectsTheFailsafeKey, "excludes the replicas", 0),
        (TrustsItsAddress, "becomes a primary without the commit", 78),
        (LeadsWithOldData, "becomes a primary without the commit", 117),
        (DoubtsItsNameAfterARestart, "writes do not resume", 46),
        (DropsStandbysInAHang, "writes do not resume", 112),
        (WaitsForTheArchive, "writes do not resume", 121),
        (TrustsARunningServer, "becomes a primary without the commit", 0),
        (JudgesByTheEndOfWal, "becomes a primary without the commit", 0),
        (SkipsTheLastRecord, "WAL that does not continue its own", 0),
        (HidesArchiveErrors, "becomes a primary without the commit", 0),
        (ConfirmsAtAnySite, "excludes its site", 7),
        (WaitsForAnySite, "excludes its site", 7),
        (ForgetsSitesWhileUnobserved, "excludes its site", 0),
        (PrefersNoSite, "does not have the sites of prefer", 28),
        (DoesNotBalanceSites, "does not have the sites of balanced", 47),
        (ForgetsTheLeadersSite, "at the wrong site", 2),
        (TakesOverAtAnySite, "at the wrong site", 0),
        (WaitsForTheLeadersSite, "no standby takes over in time", 2),
        (IgnoresTheTargetSite, "at the wrong site", 0),
    ]
};
