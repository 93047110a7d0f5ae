//! Which agent runs on which node.

use std::fmt;
use std::path::PathBuf;

/// An agent program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    Labrun,
    Patroni,
}

/// The agents of a scenario's nodes, in the order in which they start. The first node becomes the first leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cast {
    Labrun,
    Patroni,
    /// Alternately Patroni and labrun-agent.
    PatroniFirst,
    /// Alternately labrun-agent and Patroni.
    LabrunFirst,
}

impl Cast {
    /// The agent of node `index`.
    pub fn program(self, index: usize) -> Program {
        let even = index.is_multiple_of(2);
        match self {
            Cast::Labrun => Program::Labrun,
            Cast::Patroni => Program::Patroni,
            Cast::PatroniFirst if even => Program::Patroni,
            Cast::LabrunFirst if !even => Program::Patroni,
            Cast::PatroniFirst | Cast::LabrunFirst => Program::Labrun,
        }
    }

    pub fn has_patroni(self) -> bool {
        self != Cast::Labrun
    }
}

impl fmt::Display for Cast {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Cast::Labrun => "labrun",
            Cast::Patroni => "patroni",
            Cast::PatroniFirst => "mixed::patroni_first",
            Cast::LabrunFirst => "mixed::labrun_first",
        })
    }
}

/// The `bin/` folder of Patroni's virtual environment, from `LABRUN_PATRONI_DIR` or where the project's scripts install
/// it.
pub fn patroni_bin() -> Option<PathBuf> {
    let dir =
        std::env::var_os("LABRUN_PATRONI_DIR").map_or_else(|| PathBuf::from("/opt/labrun-patroni"), PathBuf::from);
    [dir.join("bin"), dir].into_iter().find(|bin| bin.join("patroni").is_file())
}

/// An older labrun-agent, from `LABRUN_RELEASED_AGENT`.
pub fn released_agent() -> Option<PathBuf> {
    std::env::var_os("LABRUN_RELEASED_AGENT").filter(|path| !path.is_empty()).map(PathBuf::from)
}

/// Whether Patroni is installed with its client for etcd, which is optional.
pub fn patroni_has_etcd() -> bool {
    let libraries = patroni_bin().and_then(|bin| std::fs::read_dir(bin.join("../lib")).ok());
    libraries.into_iter().flatten().flatten().any(|python| python.path().join("site-packages/etcd").exists())
}
