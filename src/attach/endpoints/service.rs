//! libpq's service file (PostgreSQL's manual, "The Connection Service File"). Messages never quote it, because it may
//! contain a password.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::logins::Variables;
use labrun_lab::{Text, text};

/// The parameters that labrun uses, with the variables that they override.
const PARAMETERS: [(&str, &str); 8] = [
    ("user", "PGUSER"),
    ("password", "PGPASSWORD"),
    ("passfile", "PGPASSFILE"),
    ("dbname", "PGDATABASE"),
    ("sslmode", "PGSSLMODE"),
    ("sslrootcert", "PGSSLROOTCERT"),
    ("sslcert", "PGSSLCERT"),
    ("sslkey", "PGSSLKEY"),
];
/// The folders that are compiled into libpq on Debian and in the RPM packages of postgresql.org.
const SYSTEM_FOLDERS: [&str; 2] = ["/etc/postgresql-common", "/etc/sysconfig/pgsql"];

/// The values of a service, by the names of their variables.
pub type Service = BTreeMap<&'static str, String>;

/// The service that `PGSERVICE` names, from the first file that has it.
pub fn read(variables: Variables) -> Result<Service, Text> {
    let variable = |name: &str| variables(name).filter(|value| !value.is_empty());
    let Some(name) = variable("PGSERVICE") else { return Ok(Service::new()) };
    let named = variable("PGSERVICEFILE").map(PathBuf::from);
    let own = named.clone().or_else(|| variable("HOME").map(|home| Path::new(&home).join(".pg_service.conf")));
    let folders = variable("PGSYSCONFDIR").map_or_else(|| SYSTEM_FOLDERS.map(String::from).to_vec(), |one| vec![one]);
    let files: Vec<_> = own.into_iter().chain(folders.iter().map(|it| Path::new(it).join("pg_service.conf"))).collect();
    for file in &files {
        let shown = file.display();
        let text = match super::text(file) {
            Ok(text) => text,
            Err(error) if error.kind() == ErrorKind::NotFound && named.as_ref() != Some(file) => continue,
            Err(error) => return Err(text!("PGSERVICE: {shown}: {error}")),
        };
        let malformed =
            |line| text!("{shown}:{line}: нужно ПАРАМЕТР=ЗНАЧЕНИЕ", "{shown}:{line}: expected PARAMETER=VALUE");
        if let Some(service) = section(&text, &name).map_err(malformed)? {
            return Ok(service);
        }
    }
    let files = files.iter().map(|file| file.display().to_string()).collect::<Vec<_>>().join(", ");
    Err(text!("PGSERVICE: службы `{name}` нет в {files}", "PGSERVICE: there is no service `{name}` in {files}"))
}

/// The section with this name, or the number of a malformed line in it. As in libpq, a parameter's first value counts.
fn section(text: &str, name: &str) -> Result<Option<Service>, usize> {
    let title = format!("[{name}]");
    let mut lines =
        text.lines().map(str::trim).zip(1_usize..).filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
    if !lines.any(|(line, _)| line.starts_with(&title)) {
        return Ok(None);
    }
    let mut service = Service::new();
    for (line, number) in lines.take_while(|(line, _)| !line.starts_with('[')) {
        let is_key = |key: &str| key.chars().all(|c| c.is_ascii_lowercase() || c == '_');
        let (key, value) = line.split_once('=').filter(|(key, _)| is_key(key)).ok_or(number)?;
        if let Some((_, variable)) = PARAMETERS.into_iter().find(|(parameter, _)| *parameter == key) {
            service.entry(variable).or_insert_with(|| value.to_owned());
        }
    }
    Ok(Some(service))
}
