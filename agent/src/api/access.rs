//! Access control for requests that change something: by address, certificate and password.

use std::net::IpAddr;

use ipnet::IpNet;

use super::answer::Answer;
use crate::config::{RestApi, VerifyClient};
use crate::decide::View;

/// The current rules.
pub(super) struct Access {
    allowed: Vec<IpNet>,
    include_members: bool,
    needs_certificate: bool,
    /// `user:password` in Base64.
    key: Option<String>,
}

/// The client of a request.
pub(super) struct Caller<'a> {
    pub(super) address: IpAddr,
    pub(super) has_certificate: bool,
    pub(super) authorization: Option<&'a str>,
}

impl Access {
    /// Resolves the host names in the allowlist, which happens only when the configuration is loaded.
    pub(super) async fn new(rest: &RestApi) -> Access {
        let mut allowed = Vec::new();
        for entry in &rest.allowlist {
            match entry.parse::<IpNet>().or_else(|_| entry.parse::<IpAddr>().map(IpNet::from)) {
                Ok(network) => allowed.push(network),
                Err(_) => allowed.extend(resolved(entry, 0).await.map(IpNet::from)),
            }
        }
        let asks_for_one = |tls: &crate::config::ServerTls| tls.verify_client != VerifyClient::None;
        Access {
            allowed,
            include_members: rest.allowlist_include_members,
            needs_certificate: rest.tls.as_ref().is_some_and(asks_for_one),
            key: rest.authentication.as_ref().map(|(user, password)| labrun_http::basic_credentials(user, &password.0)),
        }
    }

    /// Returns the error answer if access is denied. `members` says whether members of the cluster are allowed for this
    /// request, if the configuration includes them.
    pub(super) async fn refusal(&self, caller: &Caller<'_>, view: &View, members: bool) -> Option<Answer> {
        let members = members && self.include_members;
        let limited = !self.allowed.is_empty() || members;
        if limited && !self.is_listed(caller.address) && !(members && is_member(caller.address, view).await) {
            return Some(Answer::text(403, "Access is denied"));
        }
        if self.needs_certificate && !caller.has_certificate {
            return Some(Answer::text(403, "client certificate required"));
        }
        let reason = self.unauthorized(caller.authorization)?;
        let realm = ("WWW-Authenticate", "Basic realm=\"Patroni\"".to_owned());
        Some(Answer { headers: vec![realm], ..Answer::text(401, reason) })
    }

    fn is_listed(&self, address: IpAddr) -> bool {
        self.allowed.iter().any(|network| network.contains(&address.to_canonical()))
    }

    fn unauthorized(&self, header: Option<&str>) -> Option<&'static str> {
        let expected = self.key.as_ref()?;
        let Some(header) = header else { return Some("no auth header received") };
        let given = header.strip_prefix("Basic ").unwrap_or_default();
        // Compares in constant time. The compiler must not end the loop at the first difference.
        let differs = given.bytes().zip(expected.bytes()).fold(0, |d, (a, b)| std::hint::black_box(d | (a ^ b)));
        (given.len() != expected.len() || differs != 0).then_some("not authenticated")
    }
}

async fn is_member(address: IpAddr, view: &View) -> bool {
    let members = view.dcs.cluster.iter().flat_map(|cluster| cluster.members.values());
    for url in members.map(|member| member.data.api_url.as_str()) {
        let Some((host, port)) = crate::connection::host_and_port(url) else { continue };
        if resolved(host, port.unwrap_or(0)).await.any(|known| known == address.to_canonical()) {
            return true;
        }
    }
    false
}

async fn resolved(host: &str, port: u16) -> impl Iterator<Item = IpAddr> {
    if let Ok(address) = host.parse::<IpAddr>() {
        return vec![address.to_canonical()].into_iter();
    }
    match tokio::net::lookup_host((host, port)).await {
        Ok(found) => found.map(|address| address.ip().to_canonical()).collect::<Vec<_>>().into_iter(),
        Err(error) => {
            tracing::error!("Failed to resolve {host}: {error}");
            Vec::new().into_iter()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::testing;

    async fn access(yaml: &str) -> Access {
        let text =
            include_str!("../../tests/data/postgres0.yml").replacen("restapi:\n", &format!("restapi:\n{yaml}"), 1);
        Access::new(&crate::config::read("f", &text, []).unwrap().0.restapi).await
    }

    async fn code(access: &Access, address: &str, authorization: Option<&str>, members: bool) -> u16 {
        let caller = Caller { address: address.parse().unwrap(), has_certificate: false, authorization };
        access.refusal(&caller, &testing::primary(), members).await.map_or(200, |answer| answer.code)
    }

    #[tokio::test]
    async fn without_rules_all_clients_are_allowed() {
        assert_eq!(code(&access("").await, "10.0.0.1", None, true).await, 200);
    }

    #[tokio::test]
    async fn only_listed_addresses_and_members_are_allowed() {
        let listed = access("  allowlist: [10.0.0.0/8, 192.168.1.1]\n").await;
        assert_eq!(code(&listed, "10.1.2.3", None, true).await, 200);
        assert_eq!(code(&listed, "::ffff:192.168.1.1", None, true).await, 200);
        assert_eq!(code(&listed, "127.0.1.2", None, true).await, 403);
        let members = access("  allowlist_include_members: true\n").await;
        assert_eq!(code(&members, "127.0.1.2", None, true).await, 200);
        assert_eq!(code(&members, "10.1.2.3", None, true).await, 403);
        // A failsafe request comes from the leader, even if its key no longer exists.
        assert_eq!(code(&members, "10.1.2.3", None, false).await, 200);
    }

    #[tokio::test]
    async fn the_password_is_required_and_verified() {
        let guarded = access("  authentication: {username: user, password: pass}\n").await;
        assert_eq!(code(&guarded, "10.0.0.1", None, true).await, 401);
        assert_eq!(code(&guarded, "10.0.0.1", Some("Basic dXNlcjpwYXNz"), true).await, 200);
        for wrong in ["Basic dXNlcjpwYXNzd", "Basic dXNlcjpwYXN", "Basic eXNlcjpwYXNz", "Basic dXNlcjpwYXNy", "Basic "]
        {
            assert_eq!(code(&guarded, "10.0.0.1", Some(wrong), true).await, 401, "{wrong}");
        }
        assert_eq!(code(&guarded, "10.0.0.1", Some("Bearer dXNlcjpwYXNz"), true).await, 401);
    }

    #[tokio::test]
    async fn a_certificate_and_a_password_do_not_replace_each_other() {
        let both =
            access("  authentication: {username: user, password: pass}\n  certfile: c\n  verify_client: optional\n")
                .await;
        assert_eq!(code(&both, "10.0.0.1", Some("Basic dXNlcjpwYXNz"), true).await, 403);
        let caller = Caller { address: [10, 0, 0, 1].into(), has_certificate: true, authorization: None };
        assert_eq!(both.refusal(&caller, &testing::primary(), true).await.unwrap().code, 401);
    }
}
