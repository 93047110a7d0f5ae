//! One server for a class. Students use it one after another, each in a new copy of the lab's database.
//!
//! The superuser never enters a copy, so nothing that a student has put there runs with other rights. Models and trials use
//! the lab's own database. Roles belong to the whole server, so it is used again only if they are as they were.

mod shared;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use labrun_observe::sql::Login;
use labrun_observe::{Sql, SqlError};
use labrun_topology::Credentials;
use postgres_protocol::escape::{escape_identifier, escape_literal};

pub(crate) use self::shared::Memo;
pub use self::shared::{Shared, TimedOutput};

/// The name of the database in which a student's file runs.
pub const COPY: &str = "labrun_copy";
/// The next copy is made while a student works, and nobody can enter it yet.
const NEXT: &str = "labrun_next";
const TEMPLATE: &str = "labrun_template";
/// A database cannot be copied by a session in it, so labrun works in this one.
const MAINTENANCE: &str = "template1";
/// The time for one statement. Copying a large database takes a while.
const LIMIT: Duration = Duration::from_mins(5);
const REJECTED_BY_HBA: &str = "28000";

/// The server's data is thrown away, and its log needs no student's statements.
const SETTINGS: [&str; 4] =
    ["fsync = off", "full_page_writes = off", "synchronous_commit = off", "log_min_error_statement = panic"];

/// Lets each function run with the rights of its caller.
const RIGHTS_OF_CALLER: &str = "DO $$ DECLARE routine regprocedure; BEGIN
    FOR routine IN SELECT oid FROM pg_proc WHERE prosecdef LOOP
        EXECUTE format('ALTER ROUTINE %s SECURITY INVOKER', routine);
    END LOOP;
END $$";

/// A digest of everything that belongs to no single database.
const SHARED_STATE: &str = "SELECT md5(string_agg(line, ' ' ORDER BY line)) FROM (
    SELECT t::text FROM pg_authid t UNION ALL SELECT t::text FROM pg_auth_members t
    UNION ALL SELECT t::text FROM pg_db_role_setting t UNION ALL SELECT t::text FROM pg_shdescription t
    UNION ALL SELECT t::text FROM pg_tablespace t UNION ALL SELECT t::text FROM pg_prepared_xacts t
    UNION ALL SELECT (datname, datdba, datacl, datconnlimit, datallowconn)::text FROM pg_database
              WHERE datname <> 'labrun_next') AS lines (line)";

/// The statement that gives a role the rights that it has in its copy.
pub(crate) fn rights_in_copy(user: &str) -> String {
    for_role(include_str!("rights.sql"), user)
}

fn for_role(statement: &str, user: &str) -> String {
    statement.replace("$READS_EVERYTHING", include_str!("reads_everything.sql")).replace("$USER", &escape_literal(user))
}

/// A server whose database can be copied for each student.
pub struct ClassServer {
    superuser: Sql,
    /// The lab's database.
    database: String,
    /// The answer to [`SHARED_STATE`] before the first student.
    shared_state: String,
    shared: Arc<Shared>,
}

impl std::fmt::Debug for ClassServer {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("ClassServer").field("database", &self.database).finish_non_exhaustive()
    }
}

/// The database [`COPY`], while it is one student's.
#[derive(Debug)]
pub struct StudentCopy {
    shared: Arc<Shared>,
    has_left: AtomicBool,
}

impl StudentCopy {
    /// What is known from earlier students, as long as the lab's database is the same for all.
    pub fn shared(&self) -> Option<&Shared> {
        if self.has_left.load(Ordering::Relaxed) { None } else { Some(&self.shared) }
    }

    /// Notes that something outside the copy may have changed, so that the next student needs another server.
    pub fn note_outside_change(&self) {
        self.has_left.store(true, Ordering::Relaxed);
    }
}

impl ClassServer {
    /// Prepares a new server, which must be labrun's own, for files that `user` runs in `database`. `None` if that role
    /// needs a server for each student, or cannot log in to a copy.
    pub async fn prepare(
        address: SocketAddr,
        superuser: &Credentials,
        database: &str,
        user: &str,
    ) -> Result<Option<ClassServer>, SqlError> {
        let in_lab = Sql::connect_to((address, database), superuser, LIMIT).await?;
        if first_cell(&in_lab, &for_role(include_str!("is_confined.sql"), user)).await? != "t" {
            return Ok(None);
        }
        in_lab.run(RIGHTS_OF_CALLER).await?;
        drop(in_lab);

        let session = Sql::connect_to((address, MAINTENANCE), superuser, LIMIT).await?;
        for setting in SETTINGS {
            session.run(&format!("ALTER SYSTEM SET {setting}")).await?;
        }
        session.run("SELECT pg_reload_conf()").await?;
        session.run(&format!("CREATE DATABASE {TEMPLATE} TEMPLATE {}", escape_identifier(database))).await?;

        let in_template = Sql::connect_to((address, TEMPLATE), superuser, LIMIT).await?;
        in_template.run(&rights_in_copy(user)).await?;
        in_template.run(include_str!("keep_tables.sql")).await?;
        drop(in_template);
        session.run(&format!("ALTER DATABASE {TEMPLATE} ALLOW_CONNECTIONS false")).await?;

        // `pg_hba.conf` can name the databases of a role. It is read before the server looks for the database.
        let login = Login { user: Some(user.to_owned()), ..Login::default() }.applied_to(superuser);
        if let Err(SqlError::Refused { sqlstate, .. }) = Sql::connect_to((address, COPY), &login, LIMIT).await
            && sqlstate == REJECTED_BY_HBA
        {
            return Ok(None);
        }

        let shared_state = first_cell(&session, SHARED_STATE).await?;
        let shared = Arc::new(Shared::new(address, superuser, database));
        let server = ClassServer { superuser: session, database: database.to_owned(), shared_state, shared };
        server.make_next_copy().await?;
        Ok(Some(server))
    }

    /// Makes the copy that the next student will get.
    pub async fn make_next_copy(&self) -> Result<(), SqlError> {
        self.superuser
            .run(&format!("CREATE DATABASE {NEXT} TEMPLATE {TEMPLATE} ALLOW_CONNECTIONS false"))
            .await
            .map(drop)
    }

    /// Opens that copy for a student.
    pub async fn open_copy(&self) -> Result<StudentCopy, SqlError> {
        // A copy gets neither the settings of its original, such as `search_path`, nor the rights on it.
        let of_lab = escape_literal(&self.database);
        self.superuser
            .run(&format!(
                "ALTER DATABASE {NEXT} RENAME TO {COPY}; ALTER DATABASE {COPY} ALLOW_CONNECTIONS true;
                 INSERT INTO pg_db_role_setting SELECT own.oid, setrole, setconfig
                 FROM pg_db_role_setting, pg_database lab, pg_database own
                 WHERE setdatabase = lab.oid AND lab.datname = {of_lab} AND own.datname = '{COPY}';
                 UPDATE pg_database SET datacl = (SELECT datacl FROM pg_database WHERE datname = {of_lab})
                 WHERE datname = '{COPY}'"
            ))
            .await?;
        Ok(StudentCopy { shared: Arc::clone(&self.shared), has_left: AtomicBool::new(false) })
    }

    /// Removes a copy with its sessions. Returns whether the server is as it was, so that the next student can use it.
    pub async fn remove_copy(&self, copy: &StudentCopy) -> bool {
        if copy.has_left.load(Ordering::Relaxed) {
            return false;
        }
        let is_removed = self.superuser.run(&format!("DROP DATABASE {COPY} WITH (FORCE)")).await.is_ok();
        is_removed && first_cell(&self.superuser, SHARED_STATE).await.is_ok_and(|state| state == self.shared_state)
    }
}

async fn first_cell(session: &Sql, query: &str) -> Result<String, SqlError> {
    Ok(session.run(query).await?.rows.into_iter().flatten().flatten().next().unwrap_or_default())
}
