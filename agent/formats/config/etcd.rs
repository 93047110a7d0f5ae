//! The `etcd3:` section: servers, TLS and credentials.

use std::fmt;
use std::path::PathBuf;

use super::address::{address, bracketed};
use super::reader::{Reader, Secret, strings};
use super::{Error, Identity, Warning};

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Etcd {
    /// In the order of the file. If there is a domain, they are used only if it has no records.
    pub endpoints: Vec<Endpoint>,
    pub domain: Option<Domain>,
    /// The endpoints are proxies. Otherwise the agent also uses the other members of the etcd cluster.
    pub are_proxies: bool,
    /// User name and password.
    pub login: Option<(String, Secret)>,
    /// `None` for the CAs of the system.
    pub cacert: Option<PathBuf>,
    pub identity: Option<Identity>,
    pub server_check: ServerCheck,
}

/// What is verified of a server's certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ServerCheck {
    /// `verify: false`.
    Nothing,
    /// `verify_hostname: false`: a trusted CA has signed it, for whichever host.
    Issuer,
    /// It is signed, and one of its alternative names is the host.
    #[default]
    IssuerAndName,
    /// `hostname_checks_common_name: true`: without alternative names, its common name counts.
    IssuerAndCommonName,
}

/// A domain whose SRV records name the servers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Domain {
    pub name: String,
    /// The records belong to one of several etcd clusters: `_etcd-client-SUFFIX` instead of `_etcd-client`.
    pub suffix: Option<String>,
}

/// The address of an etcd server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Endpoint {
    pub host: String,
    pub port: u16,
    pub tls: bool,
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", bracketed(&self.host), self.port)
    }
}

const PORT: u16 = 2379;

/// The settings that name servers. As in Patroni, only the first one that is set is used.
const SERVERS: [&str; 4] = ["proxy", "url", "hosts", "host"];
/// The settings that name a domain with SRV records. As in Patroni, the first one here is used.
const DOMAIN: [&str; 3] = ["srv_domain", "discovery_srv", "srv"];

/// The setting that names the servers.
pub(super) fn servers(r: &Reader) -> Option<&'static str> {
    SERVERS.into_iter().find(|setting| r.get(&["etcd3", setting]).is_some())
}

pub(super) fn etcd(r: &Reader, warnings: &mut Vec<Warning>) -> Result<Etcd, Error> {
    let tls = match r.text(&["etcd3", "protocol"])?.as_deref() {
        None | Some("http") => false,
        Some("https") => true,
        Some(other) => {
            return Err(r.wrong(&["etcd3", "protocol"], &format!("must be http or https, not `{other}`")));
        }
    };
    let port = match r.number(&["etcd3", "port"])? {
        None => PORT,
        Some(port) => port.try_into().map_err(|_| r.wrong(&["etcd3", "port"], "must be a port number"))?,
    };
    let (setting, mut domain) = (servers(r), domain(r)?);
    if setting == Some("proxy") && domain.take().is_some() {
        let error = r.wrong(&["etcd3", "srv"], "is ignored: the server in `etcd3.proxy` is used");
        warnings.extend(Warning::of(error));
    }
    let servers = match setting {
        Some(setting) => listed(r, setting, port, tls)?,
        None if domain.is_some() => Vec::new(),
        None => return Err(r.wrong(&["etcd3", "hosts"], "is missing")),
    };
    let login = r.text(&["etcd3", "username"])?.zip(r.secret(&["etcd3", "password"])?);
    let identity = r.path(&["etcd3", "cert"])?.map(|certfile| {
        let keyfile = r.path(&["etcd3", "key"])?;
        Ok(Identity { certfile, keyfile, password: None })
    });
    Ok(Etcd {
        login: servers.iter().find_map(|(_, login)| login.clone()).or(login),
        endpoints: servers.into_iter().map(|(endpoint, _)| endpoint).collect(),
        domain,
        are_proxies: setting == Some("proxy") || r.flag(&["etcd3", "use_proxies"])?.unwrap_or(false),
        cacert: r.path(&["etcd3", "cacert"])?,
        identity: identity.transpose()?,
        server_check: server_check(r, warnings)?,
    })
}

fn server_check(r: &Reader, warnings: &mut Vec<Warning>) -> Result<ServerCheck, Error> {
    if r.flag(&["etcd3", "verify"])? == Some(false) {
        let risk = "is off: any server that answers at etcd's address gets the login and the cluster's keys";
        warnings.extend(Warning::of(r.wrong(&["etcd3", "verify"], risk)));
        return Ok(ServerCheck::Nothing);
    }
    if r.flag(&["etcd3", "verify_hostname"])? == Some(false) {
        return Ok(ServerCheck::Issuer);
    }
    if r.flag(&["etcd3", "hostname_checks_common_name"])? == Some(true) {
        return Ok(ServerCheck::IssuerAndCommonName);
    }
    Ok(ServerCheck::IssuerAndName)
}

fn domain(r: &Reader) -> Result<Option<Domain>, Error> {
    let Some(setting) = DOMAIN.into_iter().find(|setting| r.get(&["etcd3", setting]).is_some()) else {
        return Ok(None);
    };
    let is_name = |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.'));
    let name = r.text(&["etcd3", setting])?.unwrap_or_default();
    if name.trim_matches('.').is_empty() || !is_name(&name) {
        return Err(r.wrong(&["etcd3", setting], "must be a domain, for example example.org"));
    }
    let suffix = r.text(&["etcd3", "srv_suffix"])?.filter(|suffix| !suffix.is_empty());
    if suffix.as_deref().is_some_and(|suffix| !is_name(suffix)) {
        return Err(
            r.wrong(&["etcd3", "srv_suffix"], "must be a part of the names of SRV records: letters, digits and -")
        );
    }
    Ok(Some(Domain { name, suffix }))
}

/// A server, and the user name and password in its URL.
type Server = (Endpoint, Option<(String, Secret)>);

/// The servers in a setting.
fn listed(r: &Reader, setting: &str, port: u16, tls: bool) -> Result<Vec<Server>, Error> {
    let servers: Option<Vec<_>> =
        strings(r.get(&["etcd3", setting])).iter().map(|text| server(text, port, tls)).collect();
    match servers {
        Some(servers) if !servers.is_empty() => Ok(servers),
        Some(_) => Err(r.wrong(&["etcd3", setting], "is missing")),
        // The value may contain a password, so it is not shown.
        None => Err(r.wrong(&["etcd3", setting], "must contain host:port or http://host:port")),
    }
}

/// Parses `host:port` or a URL, which can contain a user name and a password.
fn server(text: &str, port: u16, tls: bool) -> Option<Server> {
    let (tls, rest) = match text.trim().split_once("://") {
        None => (tls, text.trim()),
        Some(("http", rest)) => (false, rest),
        Some(("https", rest)) => (true, rest),
        Some(_) => return None,
    };
    let authority = rest.split('/').next().unwrap_or(rest);
    let (login, place) = authority.rsplit_once('@').map_or((None, authority), |(login, place)| (Some(login), place));
    let login = login.and_then(|login| login.split_once(':')).map(|(user, word)| (user.into(), Secret(word.into())));
    let found = address(place, port).filter(|found| !found.host.contains(','))?;
    Some((Endpoint { host: found.host, port: found.port, tls }, login))
}

impl Endpoint {
    /// Parses a URL that an etcd server advertises.
    pub fn of_url(url: &str) -> Option<Endpoint> {
        server(url, PORT, false).filter(|_| url.contains("://")).map(|(endpoint, _)| endpoint)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Dcs, read};
    use super::*;

    fn section(yaml: &str, variables: &[(&str, &str)]) -> Result<(Etcd, usize), String> {
        let reference = include_str!("../../tests/data/postgres0.yml");
        let text = reference.replace("zookeeper:\n  hosts: ['zoo:2181']\n", &format!("{yaml}\n"));
        let variables = variables.iter().map(|(name, value)| (format!("PATRONI_{name}"), (*value).to_owned()));
        let (config, warnings) = read("f", &text, variables).map_err(|error| error.to_string())?;
        let Dcs::Etcd(etcd) = config.dcs else { panic!("another store") };
        Ok((etcd, warnings.len()))
    }

    fn servers(yaml: &str) -> Vec<String> {
        let (etcd, warnings) = section(yaml, &[]).unwrap();
        assert_eq!(warnings, 0, "{yaml}");
        etcd.endpoints.iter().map(|one| format!("{}{one}", if one.tls { "https://" } else { "" })).collect()
    }

    #[test]
    fn servers_can_be_named_in_all_ways_that_patroni_supports() {
        assert_eq!(servers("etcd3: {host: 'a:1'}"), ["a:1"]);
        assert_eq!(servers("etcd3: {host: a, port: 7}"), ["a:7"]);
        assert_eq!(servers("etcd3: {hosts: 'a:1, b', protocol: https}"), ["https://a:1", "https://b:2379"]);
        assert_eq!(servers("etcd3: {hosts: ['[::1]:3', 'http://c:4/']}"), ["[::1]:3", "c:4"]);
        assert_eq!(servers("etcd3: {url: 'https://a', host: b}"), ["https://a:2379"]);
        let (etcd, _) = section("etcd3: {proxy: 'http://u:p@w@a:1', username: x, password: y}", &[]).unwrap();
        assert_eq!((etcd.are_proxies, etcd.login), (true, Some(("u".into(), Secret("p@w".into())))));
    }

    #[test]
    fn environment_variables_are_sufficient() {
        let variables = [
            ("ETCD3_HOSTS", "a:1,'b:2'"),
            ("ETCD3_PROTOCOL", "https"),
            ("ETCD3_USERNAME", "root"),
            ("ETCD3_PASSWORD", "word"),
            ("ETCD3_CACERT", "/ca"),
            ("ETCD3_CERT", "/cert"),
            ("ETCD3_KEY", "/key"),
        ];
        let (etcd, _) = section("", &variables).unwrap();
        assert_eq!(etcd.endpoints.len(), 2);
        assert_eq!((etcd.login, etcd.cacert), (Some(("root".into(), Secret("word".into()))), Some("/ca".into())));
        assert_eq!(etcd.identity.unwrap().keyfile, Some("/key".into()));
    }

    #[test]
    fn a_domain_can_name_the_servers() {
        let domain = |yaml: &str, variables: &[(&str, &str)]| {
            let (etcd, warnings) = section(yaml, variables).unwrap();
            let text = etcd.domain.map(|domain| [Some(domain.name), domain.suffix].into_iter().flatten().collect());
            (text.map(|parts: Vec<_>| parts.join(" ")), etcd.endpoints.len(), warnings)
        };
        let named = |text: &str, servers| (Some(text.to_owned()), servers, 0);
        assert_eq!(domain("etcd3: {srv: a.org}", &[]), named("a.org", 0));
        assert_eq!(domain("etcd3: {srv: a.org, srv_suffix: one, host: b}", &[]), named("a.org one", 1));
        assert_eq!(domain("etcd3: {srv: a.org, discovery_srv: b.org, srv_domain: c.org}", &[]), named("c.org", 0));
        assert_eq!(domain("", &[("ETCD3_SRV", "a.org"), ("ETCD3_SRV_SUFFIX", "one")]), named("a.org one", 0));
        assert_eq!(domain("etcd3: {srv: a.org, proxy: 'http://b'}", &[]), (None, 1, 1), "only the proxy is used");
        for wrong in ["srv: 'http://a.org'", "srv: 'a.org:2379'", "srv: ''", "srv: a.org, srv_suffix: a b"] {
            assert!(section(&format!("etcd3: {{{wrong}}}"), &[]).is_err(), "{wrong}");
        }
    }

    #[test]
    fn invalid_settings_are_refused_without_showing_passwords() {
        assert!(section("etcd3: {protocol: http}", &[]).unwrap_err().contains("`etcd3.hosts` is missing"));
        let error = section("etcd3: {url: 'ftp://u:secret@a'}", &[]).unwrap_err();
        assert!(error.contains("`etcd3.url` must contain") && !error.contains("secret"), "{error}");
        assert!(section("etcd3: {protocol: ssl, host: a}", &[]).unwrap_err().contains("not `ssl`"));
    }

    #[test]
    fn verify_overrides_the_other_checks_of_a_certificate() {
        let check = |keys: &str| {
            let text = format!("scope: a\netcd3: {{host: h, {keys}}}");
            let merged = super::super::merged(&[("f".into(), text)], &[]).unwrap();
            server_check(&merged.reader(), &mut Vec::new()).unwrap()
        };
        assert_eq!(check("verify: false, verify_hostname: true"), ServerCheck::Nothing);
        assert_eq!(check("verify_hostname: false, hostname_checks_common_name: true"), ServerCheck::Issuer);
        assert_eq!(check("hostname_checks_common_name: true"), ServerCheck::IssuerAndCommonName);
        assert_eq!(check("verify: true"), ServerCheck::IssuerAndName);
    }
}
