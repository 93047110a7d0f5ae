//! The options of a drill, and how they change an endpoints file.

use std::path::{Path, PathBuf};

use clap::ValueEnum;
use labrun_lab::localized;
use labrun_lab::model::Span;
use serde_json::{Value, json};

use super::DrillError;
use super::gate::Consent;
use super::lab::{DrillFault, Limits, Tolerated};

/// What to rehearse, and how to reach the cluster.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct Request {
    /// A Patroni file or folder, the address of a member's REST API (http://db1:8008), or an endpoints file.
    pub source: String,
    /// An address that clients write to: HOST:PORT, or a libpq string with several hosts. Can be repeated.
    #[arg(long, value_name = "[NAME=]ADDRESS")]
    pub entry: Vec<String>,
    /// Faults of the leader, separated by commas. All but switchover and restart need --ssh.
    #[arg(long, value_name = "LIST", value_delimiter = ',', default_value = "switchover", value_parser = fault_words())]
    pub faults: Vec<String>,
    /// The member that the switchover promotes [default: the one with the highest failover_priority]
    #[arg(long, value_name = "MEMBER")]
    pub candidate: Option<String>,
    /// Fail if clients cannot write for longer than this, such as 30s.
    #[arg(long, value_name = "TIME", value_parser = span)]
    pub max_outage: Option<Span>,
    /// Fail if a fault loses more acknowledged writes than this [default: 0]
    #[arg(long, value_name = "N")]
    pub max_lost: Option<u64>,
    /// Accept that writes stop until labrun undoes a crash or a hang, or that standbys refuse the writes of clients.
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    pub tolerate: Vec<Tolerated>,
    #[command(flatten)]
    pub consent: Consent,
    /// Refuse any cluster with another scope.
    #[arg(long, value_name = "NAME")]
    pub scope: Option<String>,
    /// The database user; it need not be a superuser [default: from PGUSER or the Patroni file]
    #[arg(long, value_name = "USER", help_heading = "Logins")]
    pub user: Option<String>,
    /// The database for the drill's table [default: from PGDATABASE, otherwise postgres]
    #[arg(long, value_name = "NAME", help_heading = "Logins")]
    pub database: Option<String>,
    /// A file with that user's password [default: from PGPASSWORD, the Patroni file or ~/.pgpass]
    #[arg(long, value_name = "FILE", help_heading = "Logins")]
    pub password_file: Option<PathBuf>,
    /// The user of the REST API [default: from PATRONI_RESTAPI_USERNAME or the Patroni file]
    #[arg(long, value_name = "USER", help_heading = "Logins")]
    pub rest_user: Option<String>,
    /// A file with that user's password [default: from PATRONI_RESTAPI_PASSWORD or the Patroni file]
    #[arg(long, value_name = "FILE", help_heading = "Logins")]
    pub rest_password_file: Option<PathBuf>,
    /// The authority of the servers' certificates [default: from the Patroni file, otherwise the system's]
    #[arg(long, value_name = "FILE", help_heading = "Logins")]
    pub ca: Option<PathBuf>,
    /// A client certificate.
    #[arg(long, value_name = "FILE", requires = "key", help_heading = "Logins")]
    pub cert: Option<PathBuf>,
    /// The key of the client certificate.
    #[arg(long, value_name = "FILE", requires = "cert", help_heading = "Logins")]
    pub key: Option<PathBuf>,
    /// Do not verify the servers' certificates.
    #[arg(long, conflicts_with = "ca", help_heading = "Logins")]
    pub insecure: bool,
    /// Control the nodes with ssh as this user, who needs sudo without a password.
    #[arg(long, value_name = "USER", help_heading = "Nodes")]
    pub ssh: Option<String>,
    /// The port of ssh.
    #[arg(long, value_name = "PORT", help_heading = "Nodes")]
    pub ssh_port: Option<u16>,
    /// A configuration file for ssh, like its option -F.
    #[arg(long, value_name = "FILE", help_heading = "Nodes")]
    pub ssh_config: Option<PathBuf>,
    /// The systemd unit [default: the active one of patroni and labrun-agent]
    #[arg(long, value_name = "UNIT", help_heading = "Nodes")]
    pub unit: Option<String>,
    /// When a node undoes a fault by itself [default: twice the ttl, and 60s]
    #[arg(long, value_name = "TIME", value_parser = span, help_heading = "Nodes")]
    pub undo_after: Option<Span>,
}

const ALL: &str = "all";

fn fault_words() -> clap::builder::PossibleValuesParser {
    clap::builder::PossibleValuesParser::new(DrillFault::ALL.map(DrillFault::word).into_iter().chain([ALL]))
}

fn span(text: &str) -> Result<Span, String> {
    Span::try_from(text.to_owned()).map_err(|why| why.to_string())
}

impl Request {
    /// The limits that decide the verdict.
    pub fn limits(&self) -> Limits {
        Limits {
            max_outage: self.max_outage.map(|span| span.0),
            max_lost: self.max_lost,
            tolerated: self.tolerate.clone(),
        }
    }

    /// The faults in the order in which they run, each with whether the user named it. The others come from `all`.
    pub(crate) fn wanted_faults(&self) -> Vec<(DrillFault, bool)> {
        let named: Vec<_> = self.faults.iter().filter_map(|word| DrillFault::from_str(word, false).ok()).collect();
        let all = DrillFault::ALL.into_iter().filter(|_| self.faults.iter().any(|word| word == ALL));
        let mut wanted = Vec::new();
        for fault in all.chain(named.iter().copied()).map(|fault| (fault, named.contains(&fault))) {
            if !wanted.contains(&fault) {
                wanted.push(fault);
            }
        }
        wanted.sort_by_key(|(fault, _)| *fault != DrillFault::Switchover);
        wanted
    }

    /// Writes the options into an endpoints file, where they win. `variable` reads the environment.
    pub(crate) fn apply(&self, file: &mut Value, variable: impl Fn(&str) -> Option<String>) -> Result<(), DrillError> {
        let path = |given: &Option<PathBuf>| json!(given.as_deref().map(absolute));
        let user = if file["user"].is_null() && !file["superuser"].is_null() { "superuser" } else { "user" };
        // The password of the file's user is not that of another one.
        if self.user.as_ref().is_some_and(|name| file[user]["username"] != **name) {
            file[user] = json!({"database": file[user]["database"]});
        }
        for (section, password_file) in [(user, &self.password_file), ("rest", &self.rest_password_file)] {
            if let (Some(_), Some(login)) = (password_file, file.get_mut(section).and_then(Value::as_object_mut)) {
                login.remove("password_env");
            }
        }
        let values = [
            (user, "username", json!(self.user)),
            (user, "database", json!(self.database)),
            (user, "password_file", path(&self.password_file)),
            ("rest", "username", json!(self.rest_user)),
            ("rest", "password_file", path(&self.rest_password_file)),
            ("tls", "ca", path(&self.ca)),
            ("tls", "cert", path(&self.cert)),
            ("tls", "key", path(&self.key)),
            ("ssh", "user", json!(self.ssh)),
            ("ssh", "port", json!(self.ssh_port)),
            ("ssh", "config", path(&self.ssh_config)),
            ("ssh", "unit", json!(self.unit)),
            ("ssh", "undo_after", json!(self.undo_after.map(|span| span.0.as_secs()))),
        ];
        for (section, key, value) in values.into_iter().filter(|(.., value)| !value.is_null()) {
            file[section][key] = value;
        }
        file["tls"]["verify"] = (!self.insecure && (self.ca.is_some() || file["tls"]["verify"] != false)).into();
        if file["patroni_file"].is_null() {
            rest_login_from_variables(file, variable);
        }
        if let Some(scope) = &self.scope {
            file["scope"] = scope.as_str().into();
        }
        for (at, given) in self.entry.iter().enumerate() {
            let (name, address) = entry(given, at + 1)?;
            if self.entry[..at].iter().any(|earlier| earlier.starts_with(&format!("{name}="))) {
                let why = localized!("имя {name} указано дважды", "the name {name} is given twice");
                return Err(DrillError::Option { option: "--entry", why });
            }
            file["entries"][name] = address.into();
        }
        Ok(())
    }
}

fn rest_login_from_variables(file: &mut Value, variable: impl Fn(&str) -> Option<String>) {
    const PASSWORD: &str = "PATRONI_RESTAPI_PASSWORD";
    if let Some(name) = variable("PATRONI_RESTAPI_USERNAME").filter(|_| file["rest"]["username"].is_null()) {
        file["rest"]["username"] = name.into();
    }
    let login = &file["rest"];
    let lacks_password =
        !login["username"].is_null() && login["password_env"].is_null() && login["password_file"].is_null();
    if lacks_password && variable(PASSWORD).is_some() {
        file["rest"]["password_env"] = PASSWORD.into();
    }
}

pub(crate) fn absolute(path: &Path) -> String {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned()).display().to_string()
}

/// The name and the address of the `number`th `--entry`.
fn entry(given: &str, number: usize) -> Result<(String, &str), DrillError> {
    const KEYWORDS: [&str; 13] = [
        "host",
        "hostaddr",
        "port",
        "dbname",
        "user",
        "password",
        "sslmode",
        "sslrootcert",
        "sslcert",
        "sslkey",
        "application_name",
        "target_session_attrs",
        "connect_timeout",
    ];
    let is_name = |name: &str| {
        !name.is_empty() && !KEYWORDS.contains(&name) && name.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c))
    };
    let (name, address) = match given.split_once('=').filter(|(name, _)| is_name(name)) {
        Some((name, address)) => (name.to_owned(), address),
        None if given.contains(['=', '/', ',']) => (format!("entry{number}"), given),
        None => (given.to_owned(), given),
    };
    let has_login = address.rsplit_once('@').is_some_and(|(login, _)| login.replacen("://", "", 1).contains(':'));
    if has_login || address.replace(' ', "").contains("password=") {
        let why = localized!(
            "в адресе не должно быть пароля; укажите --password-file или PGPASSWORD",
            "the address must not contain a password; use --password-file or PGPASSWORD"
        );
        return Err(DrillError::Option { option: "--entry", why });
    }
    Ok((name, address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_points_get_names_and_have_no_passwords() {
        let name = |given| entry(given, 2).map(|(name, _)| name).map_err(|error| error.to_string());
        assert_eq!(name("db:5000").unwrap(), "db:5000");
        assert_eq!(name("app=host=a,b port=1").unwrap(), "app");
        assert_eq!(name("host=a,b port=1").unwrap(), "entry2");
        assert_eq!(name("postgres://me@a:1,b:2/shop?sslmode=require").unwrap(), "entry2");
        for given in ["postgres://me:hunter2@a/shop", "host=a password = hunter2", "password=hunter2 host=a"] {
            assert!(!name(given).unwrap_err().contains("hunter2"));
        }
    }

    #[test]
    fn options_win_and_certificates_are_verified_unless_that_is_turned_off() {
        let mut file = json!({"superuser": {"username": "postgres", "password_env": "ADMIN"}});
        let request = Request { user: Some("app".into()), ..Request::default() };
        request.apply(&mut file, |_| Some("value".into())).unwrap();
        assert_eq!(file["superuser"], json!({"database": null, "username": "app"}));
        assert_eq!(file["rest"], json!({"username": "value", "password_env": "PATRONI_RESTAPI_PASSWORD"}));
        assert_eq!((&file["tls"], &file["ssh"]), (&json!({"verify": true}), &Value::Null));
        Request { insecure: true, ..request }.apply(&mut file, |_| None).unwrap();
        assert_eq!(file["tls"]["verify"], false);
    }

    #[test]
    fn faults_run_once_and_the_switchover_first() {
        let wanted = |words: &str| {
            Request { faults: words.split(',').map(Into::into).collect(), ..Request::default() }.wanted_faults()
        };
        assert_eq!(wanted("kill,switchover,kill"), [(DrillFault::Switchover, true), (DrillFault::Kill, true)]);
        assert_eq!(wanted("all,kill"), DrillFault::ALL.map(|fault| (fault, fault == DrillFault::Kill)));
    }
}
