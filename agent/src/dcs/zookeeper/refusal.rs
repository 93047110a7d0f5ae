//! Why ZooKeeper refuses a request.

use thiserror::Error;

/// A patch upgrade of ZooKeeper breaks a login that has worked, and the server does not tell its clients why (ZOOKEEPER-5043).
pub(super) const FIPS_ADVICE: &str =
    "ZooKeeper 3.9.6 and later accept DIGEST-MD5 only if they are started with `-Dzookeeper.fips-mode=false`";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum Refusal {
    #[error("the key does not exist")]
    Missing,
    #[error("the key already exists")]
    Exists,
    #[error("the key has another version")]
    Version,
    #[error("access is denied")]
    Access,
    #[error("the ACL is not valid")]
    Acl,
    #[error("the login failed: check `zookeeper.auth_data`")]
    Login,
    #[error("the server accepts only clients that log in: check `zookeeper.auth_data`")]
    LoginRequired,
    #[error(
        "the server does not offer SASL with DIGEST-MD5, which `sasl` in `zookeeper.auth_data` needs. {FIPS_ADVICE}"
    )]
    NoSasl,
    #[error("the server has closed the connection during the SASL login. {FIPS_ADVICE}")]
    SaslEnded,
    #[error("the session has expired")]
    Expired,
    #[error("the quota of the cluster's path is used up")]
    Quota,
    #[error("this version does not support the request")]
    Unsupported,
    #[error("error {0}")]
    Other(i32),
}

impl Refusal {
    /// Interprets the code in an answer. 0 means success.
    pub(super) fn check(code: i32) -> Result<(), Refusal> {
        Err(match code {
            0 => return Ok(()),
            -6 => Refusal::Unsupported,
            -101 => Refusal::Missing,
            -102 => Refusal::Access,
            -103 => Refusal::Version,
            -110 => Refusal::Exists,
            -112 => Refusal::Expired,
            -114 => Refusal::Acl,
            -115 => Refusal::Login,
            -124 => Refusal::LoginRequired,
            -125 => Refusal::Quota,
            code => Refusal::Other(code),
        })
    }
}
