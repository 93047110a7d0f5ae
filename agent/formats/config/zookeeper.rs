//! The `zookeeper:` section: servers, TLS, credentials, and access rights of the created keys.

use std::path::PathBuf;
use std::time::Duration;

use serde_json::Value;

use super::Error;
use super::address::{address, bracketed};
use super::reader::{Reader, Secret, scalar, strings};

#[derive(Debug, Clone, PartialEq, Default)]
pub struct ZooKeeper {
    /// `host:port`, in the order of the file.
    pub hosts: Vec<String>,
    /// A prefix for all paths. As in kazoo, it can be appended to the last host (`a:2181,b:2181/chroot`).
    pub chroot: Option<String>,
    pub tls: Option<ZooKeeperTls>,
    /// The access rights of new keys. If empty, all clients have all permissions.
    pub acls: Vec<Acl>,
    /// Schemes and credentials.
    pub auth: Vec<(String, Secret)>,
    /// User name and password. `auth_data` has them as a scheme, but they are sent with another protocol.
    pub sasl: Option<(String, Secret)>,
}

/// Who has which permissions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acl {
    pub scheme: String,
    pub id: String,
    /// Words such as `READ` and `ALL`.
    pub permissions: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ZooKeeperTls {
    /// `None` for the CAs of the system.
    pub cacert: Option<PathBuf>,
    pub cert: Option<PathBuf>,
    pub key: Option<PathBuf>,
    pub key_password: Option<Secret>,
}

impl ZooKeeper {
    /// The session timeout to request for a lease of `ttl`. ZooKeeper checks for expired sessions only once per tick
    /// (`tickTime`, 2 s by default; see "Sessions" in ZooKeeper's Programmer's Guide). Subtracting one tick ensures that
    /// the key of a dead leader is removed within `ttl`. The server raises timeouts that are too short to two ticks.
    pub fn session_timeout(ttl: Duration) -> Duration {
        const TICK: Duration = Duration::from_secs(2);
        ttl.saturating_sub(TICK).max(TICK)
    }
}

const PERMISSIONS: [&str; 6] = ["CREATE", "READ", "WRITE", "DELETE", "ADMIN", "ALL"];
/// The schemes that `set_acls` can name before a colon. Without one, the key is the subject of a certificate.
const SCHEMES: [&str; 6] = ["x509", "digest", "sasl", "ip", "auth", "world"];

pub(super) fn zookeeper(r: &Reader) -> Result<ZooKeeper, Error> {
    let (hosts, chroot) = hosts(r)?;
    let tls = match r.flag(&["zookeeper", "use_ssl"])? {
        Some(true) => Some(tls(r)?),
        _ => None,
    };
    let mut auth = auth(r)?;
    let sasl = auth.iter().position(|(scheme, _)| scheme == "sasl").map(|place| sasl(r, &auth.remove(place).1));
    Ok(ZooKeeper { hosts, chroot, tls, acls: acls(r)?, auth, sasl: sasl.transpose()? })
}

fn tls(r: &Reader) -> Result<ZooKeeperTls, Error> {
    if r.flag(&["zookeeper", "verify"])? == Some(false) {
        // Patroni would then connect to any server and send it the cluster's keys.
        return Err(r.wrong(&["zookeeper", "verify"], "cannot be off: set `cacert` to the CA of the servers"));
    }
    Ok(ZooKeeperTls {
        cacert: r.path(&["zookeeper", "cacert"])?,
        cert: r.path(&["zookeeper", "cert"])?,
        key: r.path(&["zookeeper", "key"])?,
        key_password: r.secret(&["zookeeper", "key_password"])?,
    })
}

fn hosts(r: &Reader) -> Result<(Vec<String>, Option<String>), Error> {
    let path = ["zookeeper", "hosts"];
    let mut chroot = None;
    let mut listed = strings(r.get(&path));
    if let Some(last) = listed.last_mut()
        && let Some((host, below)) = last.clone().split_once('/')
    {
        let parts: Vec<_> = below.split('/').filter(|part| !part.is_empty()).collect();
        chroot = (!parts.is_empty()).then(|| format!("/{}", parts.join("/")));
        *last = host.to_owned();
    }
    let hosts = listed.iter().map(|host| host.trim()).filter(|host| !host.is_empty());
    let hosts: Option<Vec<_>> =
        hosts.map(|host| address(host, 2181).map(|a| format!("{}:{}", bracketed(&a.host), a.port))).collect();
    match hosts {
        Some(hosts) if !hosts.is_empty() => Ok((hosts, chroot)),
        Some(_) => Err(r.wrong(&path, "is missing")),
        None => Err(r.wrong(&path, "must be a list of host:port")),
    }
}

fn acls(r: &Reader) -> Result<Vec<Acl>, Error> {
    let path = ["zookeeper", "set_acls"];
    let mut acls = Vec::new();
    for (principal, permissions) in r.map(&path)? {
        let permissions: Vec<_> = strings(Some(&permissions)).iter().map(|word| word.to_ascii_uppercase()).collect();
        if let Some(word) = permissions.iter().find(|word| !PERMISSIONS.contains(&word.as_str())) {
            return Err(r.wrong(
                &path,
                &format!("contains the unknown permission `{word}`; allowed are {}", PERMISSIONS.join(", ")),
            ));
        }
        if permissions.is_empty() {
            return Err(r.wrong(&path, &format!("contains no permission for `{principal}`")));
        }
        let named = principal.split_once(':').filter(|(scheme, _)| SCHEMES.contains(scheme));
        let (scheme, id) = named.unwrap_or(("x509", &principal));
        acls.push(Acl { scheme: scheme.to_owned(), id: id.to_owned(), permissions });
    }
    Ok(acls)
}

fn auth(r: &Reader) -> Result<Vec<(String, Secret)>, Error> {
    let pair = |(scheme, credential): (&String, &Value)| Some((scheme.clone(), Secret(scalar(credential)?)));
    let map = r.map(&["zookeeper", "auth_data"])?;
    map.iter()
        .map(pair)
        .collect::<Option<_>>()
        .ok_or_else(|| r.wrong(&["zookeeper", "auth_data"], "must be a mapping of schemes to strings"))
}

fn sasl(r: &Reader, credential: &Secret) -> Result<(String, Secret), Error> {
    let login = credential.0.split_once(':').map(|(user, password)| (user.to_owned(), Secret(password.to_owned())));
    login.ok_or_else(|| r.wrong(&["zookeeper", "auth_data"], "must have `sasl` in the form user:password"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn section(lines: &str) -> Result<ZooKeeper, String> {
        let reference = include_str!("../../tests/data/postgres0.yml");
        let text = reference.replace("  hosts: ['zoo:2181']\n", &format!("  hosts: ['zoo:2181']\n{lines}"));
        let config = super::super::read("f", &text, []).map_err(|error| error.to_string())?.0;
        let super::super::Dcs::ZooKeeper(settings) = config.dcs else { panic!("another store") };
        Ok(settings)
    }

    #[test]
    fn a_login_with_sasl_is_separated_from_the_other_schemes() {
        let settings = section("  auth_data: {sasl: 'me:a:b', digest: 'you:c'}\n").unwrap();
        assert_eq!(settings.sasl, Some(("me".into(), Secret("a:b".into()))));
        assert_eq!(settings.auth, [("digest".to_owned(), Secret("you:c".into()))]);
        let error = section("  auth_data: {sasl: hidden}\n").unwrap_err();
        assert!(error.contains("user:password") && !error.contains("hidden"), "{error}");
    }

    #[test]
    fn the_scheme_of_an_acl_can_be_named_and_is_that_of_certificates_otherwise() {
        let settings = section("  set_acls:\n    digest:me:+pjRO/FPQ=: [all]\n    CN=a:b: [create, read]\n").unwrap();
        let acl = |scheme: &str, id: &str, permissions: &[&str]| Acl {
            scheme: scheme.into(),
            id: id.into(),
            permissions: permissions.iter().map(ToString::to_string).collect(),
        };
        assert_eq!(
            settings.acls,
            [acl("digest", "me:+pjRO/FPQ=", &["ALL"]), acl("x509", "CN=a:b", &["CREATE", "READ"])]
        );
    }

    #[test]
    fn a_session_expires_within_ttl_although_zookeeper_checks_once_per_tick() {
        let asked = |ttl| ZooKeeper::session_timeout(Duration::from_secs(ttl)).as_secs();
        assert_eq!((asked(30), asked(20), asked(3), asked(0)), (28, 18, 2, 2));
    }
}
