//! Finds the login and the certificates for each server. What the file of endpoints says wins, then libpq's service and
//! variables, then Patroni's settings, then `.pgpass`.

use std::path::{Path, PathBuf};

use super::address::Address;
use super::file::absolute;
use super::patroni::{self, Patroni};
use super::service::{self, Service};
use super::{Endpoint, EndpointsFile, Login, User, pgpass};
use labrun_lab::{Text, text};
use labrun_observe::access::{Server, Tls};
use labrun_topology::Credentials;

const POSTGRES: &str = "postgres";

/// Looks up an environment variable.
pub type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

/// What one source says about a kind of server. It has no `Debug`, because it contains a password.
#[derive(Clone, Default)]
pub struct Given {
    /// The user's name.
    pub username: Option<String>,
    /// The password.
    pub password: Option<String>,
    /// The authority of the server's certificate.
    pub ca: Option<PathBuf>,
    /// The client certificate and its key, which always come from the same source.
    pub client: Option<(PathBuf, Option<PathBuf>)>,
}

impl Given {
    /// Adds what is missing from a weaker source. The password of another user is not taken.
    pub fn or(self, weaker: Given) -> Given {
        let is_same = self.username.is_none() || weaker.username.is_none() || self.username == weaker.username;
        Given {
            username: self.username.or(weaker.username),
            password: self.password.or(weaker.password.filter(|_| is_same)),
            ca: self.ca.or(weaker.ca),
            client: self.client.or(weaker.client),
        }
    }
}

/// All sources of logins.
pub struct Logins<'a> {
    file: &'a EndpointsFile,
    /// For the variables that the file names.
    named: Variables<'a>,
    /// For those of libpq.
    variables: Variables<'a>,
    service: Service,
    patroni: Patroni,
}

/// Finds the keys that contradict each other.
pub fn check(file: &EndpointsFile) -> Result<(), Text> {
    let both = |place: &Text, a: &str, b: &str| {
        Err(text!("в {place} указаны и {a}, и {b}, а нужно что-то одно", "{place} has both {a} and {b}; use only one"))
    };
    if file.user.is_some() && file.superuser.is_some() {
        return both(&text!("файле", "the file"), "user", "superuser");
    }
    let of_user = |user: &User| Login {
        password_env: user.password_env.clone(),
        password_file: user.password_file.clone(),
        ..Login::default()
    };
    let of_tls =
        file.tls.as_ref().map(|tls| Login { cert: tls.cert.clone(), key: tls.key.clone(), ..Login::default() });
    let mut logins = vec![
        ("superuser", file.superuser.as_ref().map(of_user)),
        ("user", file.user.as_ref().map(of_user)),
        ("rest", file.rest.clone()),
        ("etcd", file.etcd.clone()),
        ("tls", of_tls),
    ];
    logins.extend(file.nodes.values().filter_map(|node| match node {
        Endpoint::Haproxy { stats_login, .. } => Some(("stats_login", stats_login.clone())),
        _ => None,
    }));
    for (place, login) in logins.into_iter().filter_map(|(place, login)| Some((place, login?))) {
        if login.password_env.is_some() && login.password_file.is_some() {
            return both(&place.into(), "password_env", "password_file");
        }
        if login.key.is_some() && login.cert.is_none() {
            return Err(text!("в {place} указан key, но нет cert", "{place} has a key, but no cert"));
        }
    }
    Ok(())
}

impl<'a> Logins<'a> {
    /// The sources for a file with absolute paths.
    pub fn new(file: &'a EndpointsFile, variables: Variables<'a>) -> Result<Logins<'a>, Text> {
        let patroni = patroni::read(file.patroni_file.as_deref(), variables)?;
        Ok(Logins { file, named: variables, variables, service: service::read(variables)?, patroni })
    }

    /// The same for `--attach`. A file with `superuser` and without `patroni_file`, or with only services, is complete:
    /// variables that are set for other programs must not change what it means.
    pub fn for_lab(file: &'a EndpointsFile, variables: Variables<'a>) -> Result<Logins<'a>, Text> {
        let has_cluster = file.nodes.values().any(|node| !matches!(node, Endpoint::Service { .. }));
        if file.patroni_file.is_some() || (file.superuser.is_none() && has_cluster) {
            return Logins::new(file, variables);
        }
        Ok(Logins { named: variables, ..Logins::new(file, &unset)? })
    }

    /// The user of the database.
    pub fn username(&self) -> String {
        let name = match &self.file.superuser {
            Some(superuser) => superuser.username.clone(),
            None => (self.file.user.as_ref().and_then(|user| user.username.clone()))
                .or_else(|| self.variable("PGUSER"))
                .or_else(|| self.patroni.sql.username.clone()),
        };
        name.unwrap_or_else(|| POSTGRES.to_owned())
    }

    /// The users and passwords. `hosts` are looked up in `.pgpass`, and the first one with a password counts for all.
    pub fn credentials(&self, hosts: &[(String, u16)]) -> Result<Credentials, Text> {
        let (user, username) = (self.file.superuser.as_ref().or(self.file.user.as_ref()), self.username());
        let database = user.and_then(|user| user.database.clone()).or_else(|| self.variable("PGDATABASE"));
        let of_pgpass = || {
            let in_home = || self.variable("HOME").map(|home| Path::new(&home).join(".pgpass"));
            let text = pgpass::read(&self.variable("PGPASSFILE").map(PathBuf::from).or_else(in_home)?)?;
            let database = database.as_deref().unwrap_or(POSTGRES);
            hosts.iter().find_map(|(host, port)| pgpass::password(&text, host, *port, database, &username))
        };
        let own = user.map(|user| self.password(user.password_env.as_deref(), user.password_file.as_deref()));
        let password = (own.transpose()?.flatten())
            .or_else(|| self.variable("PGPASSWORD"))
            .or_else(|| self.of_superuser().password)
            .or_else(of_pgpass);
        Ok(Credentials {
            superuser: username,
            superuser_password: password.unwrap_or_default(),
            replication: String::new(),
            replication_password: String::new(),
            rest: login("rest", &self.given(self.file.rest.as_ref())?.or(self.patroni.rest.clone()))?,
            database,
        })
    }

    /// How PostgreSQL is reached at this host.
    pub fn sql(&self, host: &str) -> Server {
        self.sql_with(host, None, None)
    }

    /// The same with the `sslmode` and the `sslrootcert` of a connection string, which win over all other sources.
    pub fn sql_with(&self, host: &str, own_mode: Option<&str>, own_root: Option<&str>) -> Server {
        // As in libpq, paths start at the working directory.
        let path = |text: &str| absolute(Path::new("."), Path::new(text));
        let file = |name: &str| self.variable(name).map(|text| path(&text));
        let libpq = Given { client: file("PGSSLCERT").map(|cert| (cert, file("PGSSLKEY"))), ..Given::default() };
        let mut tls = self.tls(self.common().or(libpq).or(self.of_superuser()));
        // The inner `None` stands for the authorities of the system.
        let root = |text: &str| (text != "system").then(|| path(text));
        let named = (own_root.map(root))
            .or_else(|| self.common().ca.map(Some))
            .or_else(|| self.variable("PGSSLROOTCERT").as_deref().map(root));
        let usual = file("HOME").map(|home| home.join(".postgresql/root.crt")).filter(|file| file.exists());
        let is_allowed = self.file.tls.as_ref().and_then(|tls| tls.verify) != Some(false);
        let mode = own_mode.map(str::to_owned).or_else(|| self.variable("PGSSLMODE")).unwrap_or_default();
        (tls.verify, tls.ca) = match mode.as_str() {
            // libpq then verifies only if it has a file of authorities. It would not know those of Patroni.
            "require" => {
                let root = named.or(usual.map(Some)).filter(|root| root.as_deref().is_none_or(Path::exists));
                (is_allowed && root.is_some(), root.flatten())
            }
            "verify-ca" | "verify-full" => (is_allowed || own_mode.is_some(), named.unwrap_or(tls.ca.or(usual))),
            _ => (tls.verify, named.unwrap_or(tls.ca)),
        };
        // Anybody can get a certificate from an authority of the system, so without the name it would prove nothing.
        tls.ignores_name = matches!(mode.as_str(), "require" | "verify-ca") && tls.ca.is_some();
        Server { host: host.to_owned(), is_encrypted: is_encrypted(&mode), tls, login: None }
    }

    /// How a REST API is reached.
    pub fn rest(&self, address: &Address) -> Result<Server, Text> {
        self.http("rest", address, self.given(self.file.rest.as_ref())?.or(self.patroni.rest.clone()))
    }

    /// How an etcd server is reached.
    pub fn etcd(&self, address: &Address) -> Result<Server, Text> {
        let is_encrypted = address.is_encrypted.or(self.patroni.is_etcd_encrypted.then_some(true));
        let given = self.given(self.file.etcd.as_ref())?.or(self.patroni.etcd.clone());
        self.http("etcd", &Address { is_encrypted, ..address.clone() }, given)
    }

    /// How HAProxy's statistics are reached.
    pub fn statistics(&self, address: &Address, login: Option<&Login>) -> Result<Server, Text> {
        self.http("stats_login", address, self.given(login)?)
    }

    fn http(&self, place: &str, address: &Address, given: Given) -> Result<Server, Text> {
        let login = login(place, &given)?;
        // Without TLS, it does not matter whether the certificates can be read.
        let tls = self.tls(if address.is_encrypted == Some(false) { Given::default() } else { given });
        Ok(Server { host: address.host.clone(), is_encrypted: address.is_encrypted, tls, login })
    }

    fn tls(&self, given: Given) -> Tls {
        let verify = self.file.tls.as_ref().and_then(|tls| tls.verify).unwrap_or(true);
        // A certificate's file can also contain its key.
        let (cert, key) = given.client.map(|(cert, key)| (cert.clone(), key.unwrap_or(cert))).unzip();
        Tls { verify, ignores_name: false, ca: given.ca, cert, key }
    }

    /// Patroni's settings for SQL. Its password and its certificate are only those of its superuser.
    fn of_superuser(&self) -> Given {
        let sql = self.patroni.sql.clone();
        let is_same = sql.username.as_deref().unwrap_or(POSTGRES) == self.username();
        if is_same { sql } else { Given { ca: sql.ca, ..Given::default() } }
    }

    /// What the file says about all servers.
    fn common(&self) -> Given {
        let tls = self.file.tls.clone().unwrap_or_default();
        Given { ca: tls.ca, client: tls.cert.map(|cert| (cert, tls.key)), ..Given::default() }
    }

    /// What the file says about a server.
    fn given(&self, login: Option<&Login>) -> Result<Given, Text> {
        let Login { username, password_env, password_file, ca, cert, key } = login.cloned().unwrap_or_default();
        let password = self.password(password_env.as_deref(), password_file.as_deref())?;
        Ok(Given { username, password, ca, client: cert.map(|cert| (cert, key)) }.or(self.common()))
    }

    fn password(&self, variable: Option<&str>, file: Option<&Path>) -> Result<Option<String>, Text> {
        match (variable, file) {
            (Some(name), _) => (self.named)(name).map(Some).ok_or_else(|| {
                text!("не задана переменная окружения {name}", "the environment variable {name} is not set")
            }),
            (None, Some(file)) => {
                let text = super::text(file).map_err(|error| text!("{}: {error}", file.display()))?;
                Ok(Some(text.trim_end_matches(['\r', '\n']).to_owned()))
            }
            (None, None) => Ok(None),
        }
    }

    fn variable(&self, name: &str) -> Option<String> {
        self.service.get(name).cloned().or_else(|| (self.variables)(name)).filter(|value| !value.is_empty())
    }
}

/// What libpq's `sslmode` demands. With `prefer` and `allow`, the server decides.
fn is_encrypted(sslmode: &str) -> Option<bool> {
    match sslmode {
        "disable" => Some(false),
        "require" | "verify-ca" | "verify-full" => Some(true),
        _ => None,
    }
}

fn unset(_name: &str) -> Option<String> {
    None
}

fn login(place: &str, given: &Given) -> Result<Option<(String, String)>, Text> {
    match (given.username.clone(), given.password.clone()) {
        (Some(username), Some(password)) => Ok(Some((username, password))),
        (None, None) => Ok(None),
        (Some(username), None) => Err(text!(
            "{place}: нет пароля для пользователя {username}",
            "{place}: there is no password for the user {username}"
        )),
        (None, Some(_)) => Err(text!(
            "{place}: есть пароль, но нет имени пользователя",
            "{place}: there is a password, but no user name"
        )),
    }
}
