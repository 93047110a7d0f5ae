//! `dsn` and `query`.

use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use serde_json::Value;
use tokio_postgres::SimpleQueryMessage;
use tokio_postgres::types::Type;

use super::format::Rows;
use super::members::{self, Role};
use super::options::{Query, Server};
use super::remote::Remote;
use super::{Error, libpq, terminal, variable};
use crate::postgres::inquiry::Address;
use crate::postgres::sql::Connection;

pub async fn dsn(remote: &Remote, options: &Server) -> Result<(), Error> {
    let (host, port) = address(remote, options).await?;
    terminal::print(&format!("host={} port={port}\n", terminal::one_line(&host)))
}

/// Of several members with the role, one that runs is preferred.
async fn address(remote: &Remote, options: &Server) -> Result<(String, u16), Error> {
    if options.role.is_some() && options.member.is_some() {
        return Err(Error::refused("--role and --member are mutually exclusive options"));
    }
    let cluster = remote.keys().await?;
    let mut found = match &options.member {
        Some(name) => vec![members::named(&cluster, &remote.name, name)?],
        None => members::with_role(&cluster, options.role.unwrap_or(Role::Leader)),
    };
    found.sort_by_key(|member| !member.data.is_running());
    found
        .iter()
        .find_map(|member| member.data.address())
        .ok_or_else(|| Error::refused("Can not find a suitable member"))
}

pub async fn query(remote: &Remote, options: &Query) -> Result<(), Error> {
    let statement = match (&options.command, &options.file) {
        (Some(_), Some(_)) => return Err(Error::refused("--file and --command are mutually exclusive options")),
        (None, None) => return Err(Error::refused("You need to specify either --command or --file")),
        (Some(command), None) => command.clone(),
        (None, Some(file)) => terminal::read(file)?,
    };
    let asked =
        options.password.then(crate::agent::ask_for_password).transpose().map_err(Error::io("read the password"))?;
    let wanted = libpq::wanted(|name| {
        let given = match name {
            "PGUSER" => options.username.clone(),
            "PGDATABASE" => options.dbname.clone(),
            "PGPASSWORD" => asked.clone(),
            _ => None,
        };
        given.filter(|text| !text.is_empty()).or_else(|| Some(variable(name)?.to_string_lossy().into_owned()))
    })?;
    // The role in the store can be out of date.
    let role = match options.server.role {
        Some(Role::Primary) => "primary",
        Some(Role::Replica | Role::Standby | Role::StandbyLeader) => "standby",
        Some(Role::Leader | Role::Any) | None => "any",
    };
    let run = async || {
        let (host, port) = address(remote, &options.server).await?;
        let mut target = Address { host, port, ..wanted.login.clone() };
        target.user.password = target.user.password.take().or_else(|| stored_password(&target));
        let failed = |reason: String| Error::Refused(format!("{}:{}: {reason}", target.host, target.port));
        let session = Connection::of_user(&target, &wanted.options, wanted.application.as_deref()).await;
        let session = session.map_err(|error| failed(error.to_string()))?;
        for (source, kind) in [("--role", role), ("PGTARGETSESSIONATTRS", wanted.kind.as_deref().unwrap_or("any"))] {
            let Some(condition) = libpq::condition(kind) else { continue };
            if session.text(condition).await.map_err(|error| failed(error.to_string()))?.as_deref() != Some("t") {
                return Err(failed(format!("it is not a {kind} server, as {source} requires")));
            }
        }
        let rows = rows(&session, &statement).await.map_err(|error| match error.as_db_error() {
            Some(error) => failed(format!("SQLSTATE {}: {}", error.code().code(), error.message())),
            None => failed(error.to_string()),
        })?;
        Ok(rows.map(|rows| rows.shown(options.format, &options.delimiter)).unwrap_or_default())
    };
    terminal::repeat(options.watch.interval(), run).await
}

/// The result of the last statement, if it has one.
async fn rows(session: &Connection, statement: &str) -> Result<Option<Rows>, tokio_postgres::Error> {
    // Only a single statement can be described. The values of several ones stay texts.
    let described = session.client().prepare(statement).await.ok();
    let type_of = |at: usize| Some(described.as_ref()?.columns().get(at)?.type_());
    let (mut current, mut last) = (None, None);
    for message in session.client().simple_query(statement).await? {
        match (message, &mut current) {
            (SimpleQueryMessage::RowDescription(columns), _) => {
                let columns = columns.iter().map(|column| column.name().to_owned()).collect();
                current = Some(Rows { columns, ..Rows::default() });
            }
            (SimpleQueryMessage::Row(row), Some(Rows { rows, .. })) => {
                let cell = |at| Some(row.get(at).map_or(Value::Null, |text| typed(text, type_of(at))));
                rows.push((0..row.len()).map(cell).collect());
            }
            _ => last = current.take(),
        }
    }
    Ok(last)
}

fn typed(text: &str, of: Option<&Type>) -> Value {
    let as_json = [Type::INT2, Type::INT4, Type::INT8, Type::OID, Type::FLOAT4, Type::FLOAT8, Type::JSON, Type::JSONB];
    match of {
        Some(of) if *of == Type::BOOL => Value::Bool(text == "t"),
        Some(of) if as_json.contains(of) => serde_json::from_str(text).unwrap_or_else(|_| text.into()),
        _ => text.into(),
    }
}

/// The password in libpq's file, which counts only if it is private.
fn stored_password(target: &Address) -> Option<String> {
    let variable = |name| variable(name).map(PathBuf::from);
    let file = variable("PGPASSFILE").or_else(|| Some(variable("HOME")?.join(".pgpass")))?;
    file.metadata().ok().filter(|found| found.permissions().mode() & 0o077 == 0)?;
    let wanted = [&*target.host, &target.port.to_string(), &target.database, &target.user.username];
    std::fs::read_to_string(file).ok()?.lines().find_map(|line| password_in(line, wanted))
}

fn password_in(line: &str, wanted: [&str; 4]) -> Option<String> {
    let (mut fields, mut letters) = (vec![String::new()], line.chars());
    while let Some(letter) = letters.next() {
        match letter {
            ':' => fields.push(String::new()),
            '\\' => fields.last_mut()?.extend(letters.next()),
            _ => fields.last_mut()?.push(letter),
        }
    }
    let fits = wanted.iter().zip(&fields).all(|(wanted, field)| field == "*" || field == wanted);
    fields.into_iter().nth(4).filter(|_| fits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_the_password_file_applies_if_all_its_fields_fit() {
        let found = |line| password_in(line, ["::1", "5432", "shop", "me"]);
        assert_eq!(found(r"\:\:1:*:shop:me:a\:b\\").as_deref(), Some(r"a:b\"));
        assert_eq!([found("*:*:other:me:a"), found("*:*:*:me")], [None, None]);
    }
}
