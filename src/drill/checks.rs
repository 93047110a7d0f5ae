//! Checks over SQL that the drill's clients can work, without changing anything.

use futures_util::future::{join_all, try_join_all};
use labrun_deploy::{DeployedNode, Deployment, Entry};
use labrun_lab::localized;
use labrun_observe::{SqlError, access, sql};
use labrun_record::drill::EntryFacts;
use labrun_topology::Credentials;

use super::DrillError;
use super::cluster::host_and_port;
use super::lab::TABLE;
use super::rest::LIMIT;

/// Any user may ask this, also through a pooler. The time of the start, in microseconds, identifies a server whatever
/// its address is.
const QUESTION: &str = "SELECT extract(epoch FROM pg_postmaster_start_time()), pg_is_in_recovery(), \
    coalesce(has_schema_privilege(current_schema(), 'CREATE'), false) AND current_setting('transaction_read_only') = 'off', \
    current_user, current_database(), current_setting('data_checksums'), current_setting('wal_log_hints'), \
    EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
        WHERE c.relname = 'labrun_drill' AND n.nspname = ANY (current_schemas(false)) \
        AND ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum) \
            <> ARRAY['id', 'path', 'at']), \
    (SELECT pg_get_userbyid(relowner) FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
        WHERE c.oid = to_regclass('labrun_drill') AND NOT pg_has_role(relowner, 'USAGE') AND NOT pg_has_role(nspowner, 'USAGE')), \
    inet_client_addr() || ' ' || inet_server_addr(), to_regclass('pg_catalog.pg_publication_namespace') IS NOT NULL";

/// The publications that include a new table: those of all tables, and since PostgreSQL 15 those of its schema.
const PUBLICATIONS: &str = "SELECT pubname FROM pg_publication WHERE puballtables";
const OR_OF_SCHEMA: &str = " OR oid IN (SELECT pnpubid FROM pg_publication_namespace p \
    JOIN pg_namespace n ON n.oid = p.pnnspid WHERE nspname = current_schema())";

/// The connections to each address of an entry point: enough for a round robin over a usual cluster to show.
const PROBES: usize = 5;

/// What a server says about itself and the user.
#[derive(Debug, Clone, Default)]
pub(crate) struct Server {
    started: String,
    pub is_standby: bool,
    can_create: bool,
    /// Whether the search path has a table with the name of the drill's, but with other columns.
    has_foreign_table: bool,
    /// The owner of a drill's table that the user may not drop.
    other_owner: String,
    /// The addresses at both ends of the connection, as the server sees them.
    ends: String,
    can_publish_schemas: bool,
    pub user: String,
    pub database: String,
    pub data_checksums: bool,
    pub wal_log_hints: bool,
}

pub(crate) async fn ask(address: std::net::SocketAddr, credentials: &Credentials) -> Result<Server, SqlError> {
    let output = sql::once(address, credentials, LIMIT, QUESTION).await?;
    let cell = |at: usize| output.rows.first().and_then(|row| row.get(at)?.clone()).unwrap_or_default();
    let is_on = |at: usize| matches!(cell(at).as_str(), "t" | "on");
    Ok(Server {
        started: cell(0),
        is_standby: is_on(1),
        can_create: is_on(2),
        has_foreign_table: is_on(7),
        other_owner: cell(8),
        ends: cell(9),
        can_publish_schemas: is_on(10),
        user: cell(3),
        database: cell(4),
        data_checksums: is_on(5),
        wal_log_hints: is_on(6),
    })
}

/// The error, if it is about the login or a certificate.
fn rejection(server: &str, error: &SqlError) -> Option<DrillError> {
    let (server, why) = (server.to_owned(), error.to_string());
    let is_login = match error {
        SqlError::Certificate { .. } => return Some(DrillError::Certificate { server, why }),
        // The database does not exist, or the user may not connect to it.
        SqlError::Refused { sqlstate, .. } if sqlstate == "3D000" || sqlstate == "42501" => true,
        other => other.is_about_access(),
    };
    is_login.then_some(DrillError::SqlLogin { server, why })
}

fn check_rights(server: &Server) -> Result<(), DrillError> {
    if server.has_foreign_table {
        return Err(super::Refusal::ForeignTable(server.database.clone()).into());
    }
    if !server.other_owner.is_empty() {
        return Err(super::Refusal::LeftTable(server.other_owner.escape_debug().to_string()).into());
    }
    match server.can_create {
        true => Ok(()),
        false => Err(DrillError::NoTable { user: server.user.clone(), database: server.database.clone() }),
    }
}

/// An entry point that leads to the leader.
pub(crate) struct CheckedEntry {
    pub facts: EntryFacts,
    /// Whether the leader sees its connections with the same addresses as labrun's own, which `isolate` lets through.
    pub evades_isolation: bool,
}

/// Logs in to every member and through every entry point. Returns the server of the node `leader`, and the entry points.
pub(crate) async fn check_sql(
    deployment: &Deployment,
    leader: &str,
) -> Result<(Server, Vec<CheckedEntry>), DrillError> {
    let credentials = deployment.credentials();
    let servers = try_join_all(deployment.postgres_nodes().map(|node| async move {
        let unreachable =
            |error: &SqlError| DrillError::SqlUnreachable { server: node.name.clone(), why: error.to_string() };
        let server = ask(node.main, credentials).await;
        server.map_err(|error| rejection(&node.name, &error).unwrap_or_else(|| unreachable(&error)))
    }));
    let servers = servers.await?;
    let found =
        deployment.postgres_nodes().zip(&servers).find(|(node, server)| node.name == leader && !server.is_standby);
    let (node, leader) = found.ok_or(super::Refusal::NoLeader)?;
    check_rights(leader)?;
    if let Some(name) = publication_of_new_tables(node, credentials, leader).await? {
        return Err(super::Refusal::Published(leader.database.clone(), name).into());
    }
    let entries = deployment.entries().iter().map(|entry| check_entry(entry, credentials, leader, &servers));
    Ok((leader.clone(), try_join_all(entries).await?))
}

/// A publication on the node's `server` that would include a new table.
pub(crate) async fn publication_of_new_tables(
    node: &DeployedNode,
    credentials: &Credentials,
    server: &Server,
) -> Result<Option<String>, DrillError> {
    let question = format!("{PUBLICATIONS}{}", if server.can_publish_schemas { OR_OF_SCHEMA } else { "" });
    let published = sql::once(node.main, credentials, LIMIT, &question).await;
    let published =
        published.map_err(|error| DrillError::SqlUnreachable { server: node.name.clone(), why: error.to_string() })?;
    Ok(published.rows.iter().flatten().flatten().next().map(|name| name.escape_debug().to_string()))
}

async fn check_entry(
    entry: &Entry,
    credentials: &Credentials,
    leader: &Server,
    members: &[Server],
) -> Result<CheckedEntry, DrillError> {
    let database = entry.database.clone().or_else(|| credentials.database.clone());
    let credentials = &Credentials { database, ..credentials.clone() };
    let probes = entry.hosts.iter().flat_map(|host| std::iter::repeat_n(host, PROBES));
    let answers = try_join_all(probes.map(|(host, port)| async move {
        let found = tokio::time::timeout(LIMIT, tokio::net::lookup_host((host.as_str(), *port))).await;
        let found = found.ok().and_then(Result::ok).and_then(|all| all.min_by_key(|address| !address.is_ipv4()));
        let Some(address) = found else {
            return Ok(Err(localized!("имя {host} не найдено", "cannot resolve {host}")));
        };
        let server = access::Server { host: host.clone(), ..entry.server.clone() };
        access::register(address, &server)
            .map_err(|why| DrillError::Certificate { server: entry.name.clone(), why: why.to_string() })?;
        match ask(address, credentials).await {
            Ok(server) => Ok(Ok(server)),
            Err(error) => rejection(&entry.name, &error).map_or_else(|| Ok(Err(error.to_string())), Err),
        }
    }));
    let answers: Vec<Result<Server, String>> = answers.await?;
    let reached =
        leads_to(&answers, leader, members).map_err(|why| DrillError::Entry { entry: entry.name.clone(), why })?;
    check_rights(reached)?;
    let addresses: Vec<_> = entry.hosts.iter().map(|(host, port)| host_and_port(host, (*port).into())).collect();
    // A list of hosts names the standbys on purpose.
    let reached_replica = entry.hosts.len() == 1 && answers.iter().flatten().any(|server| server.is_standby);
    let facts = EntryFacts { name: entry.name.clone(), address: addresses.join(","), reached_replica };
    Ok(CheckedEntry { facts, evades_isolation: !reached.ends.is_empty() && reached.ends == leader.ends })
}

/// The leader as an entry point's client sees it, or where the entry point leads instead.
fn leads_to<'a>(
    answers: &'a [Result<Server, String>],
    leader: &Server,
    members: &[Server],
) -> Result<&'a Server, String> {
    let reached = || answers.iter().flatten();
    if reached().any(|server| members.iter().all(|member| member.started != server.started)) {
        return Err(localized!(
            "за ней сервер, который не входит в кластер",
            "it leads to a server that is not a member"
        ));
    }
    let Some(found) = reached().find(|server| server.started == leader.started) else {
        return Err(match answers.first() {
            Some(Err(why)) if reached().next().is_none() => why.clone(),
            _ => localized!("за ней только реплики", "it leads only to standbys"),
        });
    };
    if found.database != leader.database {
        let (own, used) = (&found.database, &leader.database);
        return Err(localized!(
            "за ней база {own}, а учения идут в базе {used}; укажите --database {own}",
            "it leads to the database {own}, but the drill uses {used}; give --database {own}"
        ));
    }
    Ok(found)
}

/// Drops the drill's table on whichever member leads. Returns whether it is gone.
pub(crate) async fn drop_table(deployment: &Deployment) -> bool {
    let statement = format!("SET LOCAL lock_timeout = '2s'; DROP TABLE IF EXISTS {TABLE}");
    let credentials = deployment.credentials();
    let mut writable = Vec::new();
    let nodes: Vec<_> = deployment.postgres_nodes().collect();
    for (node, server) in nodes.iter().zip(join_all(nodes.iter().map(|node| ask(node.main, credentials))).await) {
        writable.extend(server.ok().filter(|server| !server.is_standby).map(|_| node.main));
    }
    // With two writers, the table is evidence.
    let [leader] = writable[..] else { return false };
    sql::once(leader, credentials, LIMIT, &statement).await.is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_point_must_reach_the_leader_and_no_stranger() {
        let server = |started: &str| Server { started: started.into(), ..Server::default() };
        let members = [server("leader"), server("standby")];
        let why =
            |answers: &[Result<Server, String>]| leads_to(answers, &members[0], &members).err().unwrap_or_default();
        assert_eq!(why(&[Err("refused".into()), Ok(server("standby")), Ok(server("leader"))]), "");
        assert_eq!(why(&[Err("refused".into())]), "refused");
        assert!(why(&[Ok(server("standby"))]).contains("only to standbys"));
        assert!(why(&[Ok(server("leader")), Ok(server("production"))]).contains("not a member"));
        assert!(why(&[Ok(Server { database: "shop".into(), ..server("leader") })]).contains("--database shop"));
    }

    #[test]
    fn a_table_that_no_drill_created_is_not_replaced() {
        let server = Server { can_create: true, ..Server::default() };
        assert!(check_rights(&server).is_ok() && QUESTION.contains(&format!("'{TABLE}'")));
        let checked = check_rights(&Server { has_foreign_table: true, ..server });
        assert!(matches!(checked, Err(DrillError::Refused(crate::Refusal::ForeignTable(_)))));
    }

    #[test]
    fn a_rejected_login_differs_from_a_server_in_trouble() {
        let is_login = |sqlstate: &str, message: &str| {
            rejection("a", &SqlError::Refused { sqlstate: sqlstate.into(), message: message.into() }).is_some()
        };
        assert!(is_login("28P01", "") && is_login("3D000", "") && is_login("08P01", "SASL authentication failed"));
        assert!(!is_login("57P03", "starting up") && !is_login("08P01", "query_wait_timeout"));
    }
}
