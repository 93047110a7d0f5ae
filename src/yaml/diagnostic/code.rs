//! The error codes, one for each kind of finding.

use std::fmt;

/// A stable code, explained in `docs/errors/CODE.md`. LR01xx is for lab files, LR07xx for compose projects.
/// The numbers are published, so they never change and are never used again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Code {
    /// LR0101: a file cannot be read.
    Unreadable = 101,
    /// LR0102: a file is too large, or its aliases expand to too much data.
    TooLarge = 102,
    /// LR0103: a file is not valid YAML.
    NotYaml = 103,
    /// LR0104: the indentation was lost.
    IndentationLost = 104,
    /// LR0105: an unknown key.
    UnknownKey = 105,
    /// LR0106: a key is missing.
    MissingKey = 106,
    /// LR0107: a value is missing or has the wrong type.
    WrongType = 107,
    /// LR0108: a value that is not allowed.
    UnknownValue = 108,
    /// LR0109: a duplicate key or name.
    Twice = 109,
    /// LR0110: a step without an action, or with several.
    NotOneAction = 110,
    /// LR0111: an unsupported format version.
    WrongFormat = 111,
    /// LR0112: a name that is not valid.
    BadName = 112,
    /// LR0113: a dependency that does not exist.
    UnknownNeed = 113,
    /// LR0114: a cycle of dependencies.
    CyclicNeeds = 114,
    /// LR0115: a check that does not exist.
    UnknownCheck = 115,
    /// LR0116: an unknown parameter of a check.
    UnknownParam = 116,
    /// LR0117: a required parameter of a check is missing.
    MissingParam = 117,
    /// LR0118: a target that is neither a role nor a node.
    UnknownTarget = 118,
    /// LR0119: the topology has no node of a required kind.
    MissingKind = 119,
    /// LR0120: two nodes publish the same port.
    PortTwice = 120,
    /// LR0121: an expression or template that is not valid or has no value.
    BadExpression = 121,
    /// LR0122: an expression uses an unknown name.
    UnknownName = 122,
    /// LR0123: a setting that labrun sets itself.
    OwnSetting = 123,
    /// LR0124: a setting in a place where Patroni does not read it.
    Misplaced = 124,
    /// LR0125: timing settings that Patroni's or ZooKeeper's documentation does not allow.
    Timing = 125,
    /// LR0126: a check that cannot fail.
    Vacuous = 126,
    /// LR0127: a file or template that does not exist.
    MissingFile = 127,
    /// LR0128: a path outside the lab's folder.
    OutsideFolder = 128,
    /// LR0129: a lab that does not exist.
    NoSuchLab = 129,
    /// LR0130: the folder for a new lab is not empty.
    NotEmpty = 130,
    /// LR0131: a health check of HAProxy that also passes on replicas.
    ProxyCheck = 131,
    /// LR0132: a file or folder that cannot be written.
    Unwritable = 132,
    /// LR0133: time options that do not fit the step.
    Modes = 133,
    /// LR0134: a fault or an operation with missing or unsupported options.
    FaultShape = 134,
    /// LR0135: PostgreSQL accepts too few connections.
    TooFewConnections = 135,
    /// LR0136: the topology rules out that a check passes.
    CannotPass = 136,
    /// LR0137: a template or a word that nothing uses.
    Unused = 137,
    /// LR0138: clusters that name different servers, but get one store.
    OneStore = 138,
    /// LR0139: braces in a value that is not a template.
    NotExpanded = 139,
    /// LR0140: commits that do not wait for the synchronous standby.
    CommitsDoNotWait = 140,
    /// LR0143: checks that extend each other, or too long a chain of them.
    EndlessExtends = 143,
    /// LR0144: a step that the extended check does not have.
    NotInherited = 144,
    /// LR0145: a host or a zone whose loss stops writes.
    FatalLoss = 145,
    /// LR0146: a parameter with which a node may not come back after a crash.
    NotCrashSafe = 146,
    /// LR0147: a student's SQL file without a `user`.
    FileAsSuperuser = 147,
    /// LR0148: a target that the settings cannot meet.
    UnreachableTarget = 148,
    /// LR0149: a setting that labrun overrides.
    Overridden = 149,
    /// LR0150: a file whose encoding was guessed.
    NotUnicode = 150,
    /// LR0701: a health check of HAProxy that passes on a node that does not accept writes.
    HealthCheckPassesOnReplicas = 701,
    /// LR0702: a server of HAProxy that is not checked, or not through the REST API.
    NotChecked = 702,
    /// LR0703: sessions with a dead server are not closed.
    SessionsOutlive = 703,
    /// LR0704: a server of HAProxy that is not a node, or has the wrong port.
    WrongServer = 704,
    /// LR0705: a key in a place where Patroni does not read it.
    UnreadKey = 705,
    /// LR0706: pg_rewind is enabled, but cannot work.
    RewindCannotWork = 706,
    /// LR0707: ttl, loop_wait and retry_timeout do not fit together.
    LeaseTiming = 707,
    /// LR0708: the nodes belong to different clusters.
    OtherScope = 708,
    /// LR0709: two members with the same name.
    SameMember = 709,
    /// LR0710: a node has the wrong address of the DCS.
    WrongDcs = 710,
    /// LR0711: an address at which a node cannot be reached.
    WrongAddress = 711,
    /// LR0712: pg_hba rejects the replication user.
    KeptOut = 712,
    /// LR0713: users or passwords that differ between nodes.
    OtherPassword = 713,
    /// LR0714: no node is allowed to become leader.
    NobodyMayLead = 714,
    /// LR0715: data that is lost with its container.
    NoVolume = 715,
    /// LR0716: depends_on without a condition. It does no harm, so no rule reports it.
    StartedIsNotReady = 716,
    /// LR0717: a published port without a listener.
    NothingListens = 717,
    /// LR0718: a port to publish that is already in use.
    HostPort = 718,
    /// LR0719: only one server of the DCS, or an even number.
    OneZookeeper = 719,
    /// LR0720: a configuration file that is not copied to any container.
    NotReached = 720,
    /// LR0721: a missing part of the topology.
    PartMissing = 721,
    /// LR0722: a service that cannot start.
    CannotStart = 722,
    /// LR0723: strict synchronous mode without a spare standby.
    NoSpareStandby = 723,
    /// LR0724: Patroni uses etcd's old API.
    OldEtcdApi = 724,
    /// LR0725: a submission wants access to the computer that grades it.
    HostAccess = 725,
    /// LR0726: Compose rejects the project.
    InvalidCompose = 726,
    /// LR0727: HAProxy closes idle sessions early.
    IdleTimeout = 727,
    /// LR0728: a setting of Patroni is missing or has an invalid value.
    InvalidSetting = 728,
    /// LR0729: several servers have the same data directory.
    SharedData = 729,
    /// LR0730: HAProxy starts before its servers.
    ProxyStartsFirst = 730,
    /// LR0731: the project needs something that it does not provide.
    NotProvided = 731,
    /// LR0732: a service of the lab is missing.
    ServiceMissing = 732,
    /// LR0733: the lab needs synchronous replication.
    NotSynchronous = 733,
    /// LR0866: a file of endpoints is not valid.
    BadEndpoints = 866,
}

impl Code {
    /// All codes, in order.
    pub const ALL: [Code; 82] = [
        Code::Unreadable,
        Code::TooLarge,
        Code::NotYaml,
        Code::IndentationLost,
        Code::UnknownKey,
        Code::MissingKey,
        Code::WrongType,
        Code::UnknownValue,
        Code::Twice,
        Code::NotOneAction,
        Code::WrongFormat,
        Code::BadName,
        Code::UnknownNeed,
        Code::CyclicNeeds,
        Code::UnknownCheck,
        Code::UnknownParam,
        Code::MissingParam,
        Code::UnknownTarget,
        Code::MissingKind,
        Code::PortTwice,
        Code::BadExpression,
        Code::UnknownName,
        Code::OwnSetting,
        Code::Misplaced,
        Code::Timing,
        Code::Vacuous,
        Code::MissingFile,
        Code::OutsideFolder,
        Code::NoSuchLab,
        Code::NotEmpty,
        Code::ProxyCheck,
        Code::Unwritable,
        Code::Modes,
        Code::FaultShape,
        Code::TooFewConnections,
        Code::CannotPass,
        Code::Unused,
        Code::OneStore,
        Code::NotExpanded,
        Code::CommitsDoNotWait,
        Code::EndlessExtends,
        Code::NotInherited,
        Code::FatalLoss,
        Code::NotCrashSafe,
        Code::FileAsSuperuser,
        Code::UnreachableTarget,
        Code::Overridden,
        Code::NotUnicode,
        Code::HealthCheckPassesOnReplicas,
        Code::NotChecked,
        Code::SessionsOutlive,
        Code::WrongServer,
        Code::UnreadKey,
        Code::RewindCannotWork,
        Code::LeaseTiming,
        Code::OtherScope,
        Code::SameMember,
        Code::WrongDcs,
        Code::WrongAddress,
        Code::KeptOut,
        Code::OtherPassword,
        Code::NobodyMayLead,
        Code::NoVolume,
        Code::StartedIsNotReady,
        Code::NothingListens,
        Code::HostPort,
        Code::OneZookeeper,
        Code::NotReached,
        Code::PartMissing,
        Code::CannotStart,
        Code::NoSpareStandby,
        Code::OldEtcdApi,
        Code::HostAccess,
        Code::InvalidCompose,
        Code::IdleTimeout,
        Code::InvalidSetting,
        Code::SharedData,
        Code::ProxyStartsFirst,
        Code::NotProvided,
        Code::ServiceMissing,
        Code::NotSynchronous,
        Code::BadEndpoints,
    ];
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LR{:04}", *self as u16)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn numbers_are_unique_and_in_order() {
        assert!(Code::ALL.is_sorted_by(|a, b| (*a as u16) < *b as u16));
    }

    #[test]
    fn every_code_is_listed_and_has_the_number_in_its_description() {
        let descriptions = include_str!("code.rs").lines().filter_map(|line| line.trim().strip_prefix("/// LR"));
        let described: Vec<_> = descriptions.map(|text| format!("LR{}", &text[..4])).collect();
        assert_eq!(Code::ALL.map(|code| code.to_string()).as_slice(), described);
    }

    #[test]
    fn every_code_has_a_page() {
        for code in Code::ALL {
            let page = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../docs/errors/{code}.md"));
            let text = std::fs::read_to_string(&page).unwrap_or_default();
            assert!(text.starts_with(&format!("# {code}: ")), "{} is missing or has no heading", page.display());
        }
    }
}
