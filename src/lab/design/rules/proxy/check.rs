//! On which nodes a health check of HAProxy passes.

use labrun_formats::haproxy::Check;

use crate::HealthPath;

/// The nodes on which a health check passes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Passes {
    Leader,
    Replicas,
    Everyone,
    Nobody,
}

impl Passes {
    pub fn of(check: &Check) -> Passes {
        let Check::Http { method, path, expect, .. } = check else { return Passes::Everyone };
        let by_status = Passes::of_request(method, path);
        match expect.as_deref() {
            // The body determines the result: an expected leader role matches only the leader.
            Some(expect) if reads_body(expect) => {
                let names = ["primary", "master", "leader"].iter().any(|role| expect.contains(role));
                let excludes_replicas = expect.starts_with('!') && expect.contains("replica");
                if names || excludes_replicas { Passes::Leader } else { by_status }
            }
            Some(expect) if expects_failure(expect) => match by_status {
                Passes::Leader => Passes::Replicas,
                Passes::Replicas => Passes::Leader,
                Passes::Everyone => Passes::Nobody,
                Passes::Nobody => Passes::Everyone,
            },
            _ => by_status,
        }
    }

    /// The nodes that answer this request with the status 200.
    pub(super) fn of_request(method: &str, path: &str) -> Passes {
        let path = HealthPath::of_request(method, path);
        match (path.passes("leader"), path.passes_on_replicas()) {
            (true, true) => Passes::Everyone,
            (true, false) => Passes::Leader,
            (false, true) => Passes::Replicas,
            (false, false) => Passes::Nobody,
        }
    }
}

/// Whether an expectation is about the text of the answer.
pub(super) fn reads_body(expect: &str) -> bool {
    expect.contains("string")
}

/// Whether a health check passes with the status 503 instead of 200.
pub(super) fn expects_failure(expect: &str) -> bool {
    let pattern = expect.rsplit(' ').next().unwrap_or_default();
    let names_failure = pattern.contains("503") || pattern.trim_start_matches('^').starts_with('5');
    !reads_body(expect) && names_failure != expect.starts_with('!')
}
