//! libpq's environment variables, for `query`. One that would change where or how a statement runs is obeyed or refused.

use super::Error;
use crate::postgres::inquiry::Address;

/// Variables with the only values that can be obeyed.
const LIMITED: [(&str, &[&str]); 17] = [
    ("PGSERVICE", &[]),
    ("PGHOSTADDR", &[]),
    ("PGREQUIREAUTH", &[]),
    ("PGREQUIRESSL", &["0"]),
    ("PGSSLMODE", &["disable", "allow", "prefer", "require", "verify-ca", "verify-full"]),
    ("PGSSLNEGOTIATION", &["postgres", "direct"]),
    ("PGSSLCERTMODE", &["allow"]),
    ("PGSSLCOMPRESSION", &["0"]),
    ("PGSSLSNI", &["1"]),
    ("PGSSLMINPROTOCOLVERSION", &["TLSv1", "TLSv1.1", "TLSv1.2"]),
    ("PGSSLMAXPROTOCOLVERSION", &["TLSv1.3"]),
    ("PGCHANNELBINDING", &["disable", "prefer", "require"]),
    ("PGGSSENCMODE", &["disable", "prefer"]),
    ("PGMINPROTOCOLVERSION", &["3.0"]),
    ("PGLOADBALANCEHOSTS", &["disable"]),
    ("PGCLIENTENCODING", &["UTF8", "UTF-8", "utf8", "utf-8", "UNICODE", "auto"]),
    ("PGTARGETSESSIONATTRS", &["any", "prefer-standby", "primary", "standby", "read-write", "read-only"]),
];

/// Variables that set a parameter of the session, and override `PGOPTIONS`.
const PARAMETERS: [(&str, &str); 3] = [("PGDATESTYLE", "datestyle"), ("PGTZ", "timezone"), ("PGGEQO", "geqo")];

/// The session that the variables ask for.
pub struct Wanted {
    /// Its host and port are to be replaced with those of a member.
    pub login: Address,
    pub options: String,
    pub application: Option<String>,
    /// The kind of server, for [`condition`].
    pub kind: Option<String>,
}

/// `variable` returns no empty texts.
pub fn wanted(variable: impl Fn(&str) -> Option<String>) -> Result<Wanted, Error> {
    for (name, allowed) in LIMITED {
        if let Some(value) = variable(name).filter(|value| !allowed.contains(&value.as_str())) {
            return Err(Error::Refused(format!("query cannot obey {name}={value}: change or unset it, or use psql")));
        }
    }
    let is = |name, value| variable(name).is_some_and(|found| found == value);
    let has_system_roots = is("PGSSLROOTCERT", "system");
    let mode = variable("PGSSLMODE").unwrap_or_else(|| if has_system_roots { "verify-full" } else { "prefer" }.into());
    // Otherwise a failure of TLS could lead to a connection without it.
    if (has_system_roots || is("PGSSLNEGOTIATION", "direct")) && matches!(&*mode, "disable" | "allow" | "prefer") {
        return Err(Error::Refused(format!("PGSSLMODE={mode} is too weak for PGSSLROOTCERT or PGSSLNEGOTIATION")));
    }
    let mut options = variable("PGOPTIONS").unwrap_or_default();
    for (name, parameter) in PARAMETERS {
        if let Some(value) = variable(name).filter(|value| !value.eq_ignore_ascii_case("default")) {
            options += &format!(" -c {parameter}={}", value.replace('\\', r"\\").replace(char::is_whitespace, r"\ "));
        }
    }
    let login = Address::new(&format!("port=0 sslmode={mode}"), &variable);
    let login = login.map_err(|error| Error::Refused(error.to_string()))?;
    Ok(Wanted { login, options, application: variable("PGAPPNAME"), kind: variable("PGTARGETSESSIONATTRS") })
}

/// A query for whether the server is of this kind; `None` if any server will do.
pub fn condition(kind: &str) -> Option<&'static str> {
    match kind {
        "primary" => Some("SELECT NOT pg_catalog.pg_is_in_recovery()"),
        "standby" => Some("SELECT pg_catalog.pg_is_in_recovery()"),
        "read-write" => Some("SELECT NOT pg_catalog.current_setting('transaction_read_only')::boolean"),
        "read-only" => Some("SELECT pg_catalog.current_setting('transaction_read_only')::boolean"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(variables: &[(&str, &str)]) -> Result<Wanted, Error> {
        wanted(|name| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned()))
    }

    #[test]
    fn a_parameter_is_one_word_after_the_options() {
        let found = with(&[("PGOPTIONS", "-c a=b"), ("PGDATESTYLE", "SQL, DMY"), ("PGTZ", "Default")]).unwrap();
        assert_eq!(found.options, r"-c a=b -c datestyle=SQL,\ DMY");
    }

    #[test]
    fn a_wish_for_tls_never_allows_a_connection_without_it() {
        let system = ("PGSSLROOTCERT", "system");
        assert_eq!(with(&[system]).unwrap().login.user.options.get("sslmode"), Some("verify-full"));
        assert!(with(&[system, ("PGSSLMODE", "prefer")]).is_err());
        assert!(with(&[("PGSSLMODE", "Require")]).is_err());
        assert!(with(&[("PGSSLNEGOTIATION", "direct")]).is_err());
        assert!(with(&[("PGSSLNEGOTIATION", "direct"), ("PGSSLMODE", "require")]).is_ok());
    }
}
