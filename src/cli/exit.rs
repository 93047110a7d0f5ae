//! The exit codes of `labrun`. Scripts rely on them.

use labrun_record::Verdict;

/// Success; every check passed.
pub const OK: u8 = 0;
/// A check failed, or `labrun lint` found a mistake.
pub const CHECK_FAILED: u8 = 1;
/// The command line or the lab is not valid.
pub const USAGE: u8 = 2;
/// No proof: checks were inconclusive or skipped.
pub const INCONCLUSIVE: u8 = 3;
/// The deployment, a node or this machine failed. This says nothing about the lab.
pub const FAILURE: u8 = 4;
/// Another command is changing the deployment.
pub const LOCKED: u8 = 5;
/// There is no such deployment, node or run.
pub const NOT_FOUND: u8 = 6;
/// A different deployment with this name already exists.
pub const DIFFERS: u8 = 7;
/// PostgreSQL rejected a statement, or the connection broke.
pub const SQL: u8 = 8;
/// A signal interrupted labrun.
pub const INTERRUPTED: u8 = 130;

/// The exit code of a verdict.
pub fn of_verdict(verdict: Verdict) -> u8 {
    match verdict {
        Verdict::Pass => OK,
        Verdict::Fail => CHECK_FAILED,
        Verdict::Inconclusive | Verdict::Skipped => INCONCLUSIVE,
        Verdict::InfraError => FAILURE,
    }
}

/// The end of `labrun --help`.
pub const HELP: &str = "\
Exit codes:
  0    success; every check passed
  1    a check failed, or a lab or compose project has a mistake
  2    the command line or the lab is not valid
  3    no proof: checks were inconclusive or skipped
  4    the deployment, a node or this machine failed
  5    another command is changing the deployment
  6    there is no such deployment, node or run
  7    a different deployment with this name already exists
  8    PostgreSQL rejected a statement
  130  interrupted

Environment:
  NO_COLOR                  do not use colors, like --color never
  LABRUN_POSTGRES_BIN, LABRUN_JAVA, LABRUN_ZOOKEEPER, LABRUN_ETCD, LABRUN_HAPROXY, LABRUN_PATRONI, LABRUN_AGENT
                            paths of these programs, if they are not installed from packages
  LABRUN_NEW_POSTGRES_BIN   the newer version of PostgreSQL, for labs with an upgrade
  LABRUN_IMAGE_PREFIX       precedes the names of the default base images, for a mirror or for own replacements
  LABRUN_LOOPBACK=127.X     take the nodes' addresses from 127.X.0.0/16 [default: 127.64 to 127.127]";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_is_in_the_help() {
        let codes = [OK, CHECK_FAILED, USAGE, INCONCLUSIVE, FAILURE, LOCKED, NOT_FOUND, DIFFERS, SQL, INTERRUPTED];
        for code in codes {
            assert!(HELP.lines().any(|line| line.starts_with(&format!("  {code:<5}"))), "{code}");
        }
        assert_eq!(codes.iter().collect::<std::collections::BTreeSet<_>>().len(), codes.len());
    }
}
