//! The PostgreSQL servers of a project without agents, and labrun's login to them.

use super::AttachError;
use super::cluster::Member;
use super::containers::Found;
use labrun_engine::Engine;
use labrun_lab::model::AgentKind;
use labrun_lab::{Text, text};
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::sql;
use labrun_topology::{Credentials, Service};

/// The variables with a user and a password: of the official image, of Bitnami's, and of libpq. Without one, the user is
/// `postgres`.
const LOGINS: [(&str, &str); 5] = [
    ("POSTGRES_USER", "POSTGRES_PASSWORD"),
    ("", "POSTGRESQL_POSTGRES_PASSWORD"),
    ("", "POSTGRES_POSTGRES_PASSWORD"),
    ("POSTGRESQL_USERNAME", "POSTGRESQL_PASSWORD"),
    ("PGUSER", "PGPASSWORD"),
];

/// A container's first port as a server.
pub fn member(member: Member) -> Member {
    let sql_port = member.service.ports().0;
    let service = Service::Postgres { member: member.name.clone(), agent: AgentKind::None, sql_port, rest_port: 0 };
    Member { service, ..member }
}

/// The first login in the containers' variables that no server rejects as a superuser's. A standby often has variables
/// without effect. A server that does not answer is left to the checks.
pub async fn login(
    engine: &Engine,
    servers: &[(Member, &Found)],
    usual: Credentials,
) -> Result<Credentials, AttachError> {
    let mut logins = Vec::new();
    for (_, found) in servers {
        for (user, password) in LOGINS {
            logins.push((variable(engine, found, user).await, variable(engine, found, password).await));
        }
    }
    logins.sort_by_key(|(user, password)| (password.is_none(), password.is_none() && user.is_none()));
    let mut first = None;
    for (user, password) in indexmap::IndexSet::<_>::from_iter(logins) {
        let superuser = user.unwrap_or_else(|| "postgres".to_owned());
        let login = Credentials { superuser, superuser_password: password.unwrap_or_default(), ..usual.clone() };
        match rejection(servers, &login).await {
            Some(error) => first = first.or(Some(error)),
            None => return Ok(login),
        }
    }
    first.map_or(Ok(usual), Err)
}

async fn variable(engine: &Engine, found: &Found, name: &str) -> Option<String> {
    match found.environment.get(&format!("{name}_FILE")) {
        Some(path) => Some(found.file(engine, path).await?.trim_end_matches('\n').to_owned()),
        None => found.environment.get(name).filter(|value| !value.is_empty()).cloned(),
    }
}

async fn rejection(servers: &[(Member, &Found)], login: &Credentials) -> Option<AttachError> {
    for (member, found) in servers {
        let why = match sql::once(member.main, login, QUESTION_LIMIT, "SHOW is_superuser").await {
            Ok(output) if output.rows != [[Some("on".to_owned())]] => {
                text!("это не суперпользователь", "this is not a superuser")
            }
            Err(error) if error.is_about_access() => Text::each(|_| error.to_string()),
            _ => continue,
        };
        return Some(AttachError::NoLogin { service: found.service.clone(), user: login.superuser.clone(), why });
    }
    None
}
