//! Reads pgbouncer.ini with the files that it includes, and the file with the passwords.

use std::collections::HashMap;
use std::io;
use std::path::{Path, PathBuf};

use super::entry::{Mark, Pool, assignment, pairs};

/// PgBouncer's limit for `%include`.
const DEEPEST: usize = 10;

/// Why a configuration cannot be used. No message repeats a line, because it can contain a password.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot read PgBouncer's configuration {}: {source}", path.display())]
    Unreadable { path: PathBuf, source: io::Error },
    #[error("{}:{line}: {problem}", path.display())]
    Invalid { path: PathBuf, line: usize, problem: &'static str },
}

/// What PgBouncer reads at its start and at `RELOAD`.
#[derive(Clone, Default)]
pub struct Configuration {
    pub pools: Vec<Pool>,
    /// The contents of each file.
    pub files: HashMap<PathBuf, Vec<u8>>,
    settings: HashMap<String, String>,
}

/// Finds a file by the name that the configuration has for it, and returns its path and its contents.
type Load<'a> = &'a dyn Fn(&Path) -> io::Result<(PathBuf, Vec<u8>)>;

pub fn read(path: &Path, load: Load<'_>) -> Result<Configuration, Error> {
    let mut configuration = Configuration::default();
    configuration.include(path, load, &mut String::new(), 0)?;
    Ok(configuration)
}

impl Configuration {
    /// A value in the section `[pgbouncer]`.
    pub fn setting(&self, name: &str) -> Option<&str> {
        self.settings.get(name).map(String::as_str)
    }

    /// A setting whose values are separated by commas.
    pub fn list(&self, name: &str) -> impl Iterator<Item = &str> {
        self.setting(name).unwrap_or_default().split(',').map(str::trim).filter(|value| !value.is_empty())
    }

    /// As in PgBouncer, a section continues into an included file and out of it.
    fn include(&mut self, name: &Path, load: Load<'_>, section: &mut String, depth: usize) -> Result<(), Error> {
        let (file, bytes) = load(name).map_err(|source| Error::Unreadable { path: name.to_owned(), source })?;
        let mut above = None;
        for (index, line) in String::from_utf8_lossy(&bytes).split('\n').enumerate() {
            let invalid = |problem| Error::Invalid { path: file.clone(), line: index + 1, problem };
            let mark = std::mem::replace(&mut above, Mark::parse(line));
            let text = line.trim();
            if text.is_empty() || text.starts_with([';', '#']) {
                continue;
            }
            if let Some(name) = text.strip_prefix("%include") {
                if depth == DEEPEST {
                    return Err(invalid("`%include` is nested too deeply"));
                }
                self.include(Path::new(name.trim()), load, section, depth + 1)?;
            } else if let Some(header) = text.strip_prefix('[') {
                *section = header.split_once(']').ok_or_else(|| invalid("`]` is missing"))?.0.to_owned();
            } else {
                let (name, value) = assignment(line).ok_or_else(|| invalid("expected `NAME = VALUE`"))?;
                if section == "pgbouncer" {
                    self.settings.insert(name.to_owned(), line[value].to_owned());
                } else if section == "databases" {
                    let options = pairs(line, value).ok_or_else(|| invalid("expected `KEY=VALUE` pairs"))?;
                    self.pools.retain(|earlier| earlier.name != name);
                    self.pools.push(Pool { name: name.to_owned(), file: file.clone(), line: index, mark, options });
                }
            }
        }
        self.files.insert(file, bytes);
        Ok(())
    }
}

/// The password of `user` in the text of an `auth_file`; `None` if it has only a hash, with which nobody can log in.
pub fn password(auth_file: &str, user: &str) -> Option<String> {
    let mut entries = auth_file.lines().filter_map(|line| {
        let (name, rest) = field(line)?;
        Some((name, field(rest)?.0))
    });
    let (_, password) = entries.rfind(|(name, _)| name == user)?;
    let is_md5 = password.len() == 35 && password.starts_with("md5");
    (!is_md5 && !password.starts_with("SCRAM-SHA-256$")).then_some(password)
}

/// The text in double quotes at the beginning, and what follows it.
fn field(text: &str) -> Option<(String, &str)> {
    let text = text.trim_start().strip_prefix('"')?;
    let mut end = 0;
    loop {
        end += text[end..].find('"')?;
        if !text[end + 1..].starts_with('"') {
            return Some((text[..end].replace("\"\"", "\""), &text[end + 1..]));
        }
        end += 2;
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::pgbouncer::Address;

    fn from_files(files: &[(&str, &[u8])]) -> Result<Configuration, Error> {
        read(Path::new(files[0].0), &|path| {
            let (_, text) = files.iter().find(|(name, _)| Path::new(name) == path).ok_or(io::ErrorKind::NotFound)?;
            Ok((path.to_owned(), text.to_vec()))
        })
    }

    pub(in crate::pgbouncer) fn parsed(text: &[u8]) -> Configuration {
        from_files(&[("main", text)]).unwrap()
    }

    #[test]
    fn a_section_continues_in_an_included_file_and_the_last_entry_counts() {
        let main = b"[databases]\napp = host=old\n%include more\n[users]\nu = pool_mode=session\n[pgbouncer]\n\
            admin_users = a, b\nunix_socket_dir =\n";
        let more = b"# pools\napp = host=DB1\n'my db'=host=/run/postgresql\nmany = host=a,b\nlocal =\n";
        let configuration = from_files(&[("main", main), ("more", more)]).unwrap();
        let pools: Vec<_> = configuration.pools.iter().map(|pool| (pool.name.as_str(), pool.address())).collect();
        assert_eq!(pools, [("app", Some(Address::new("db1", 5432))), ("my db", None), ("many", None), ("local", None)]);
        assert_eq!((configuration.pools[0].file.to_str(), configuration.pools[0].line), (Some("more"), 1));
        assert_eq!(configuration.list("admin_users").collect::<Vec<_>>(), ["a", "b"]);
        assert_eq!(configuration.setting("unix_socket_dir"), Some(""));
    }

    #[test]
    fn errors_have_a_place_and_no_password() {
        let error = |text: &[u8]| from_files(&[("main", text)]).err().unwrap().to_string();
        assert_eq!(error(b"[databases]\napp = password='secret"), "main:2: expected `KEY=VALUE` pairs");
        assert_eq!(error(b"%include main"), "main:1: `%include` is nested too deeply");
        assert!(error(b"%include gone").starts_with("cannot read PgBouncer's configuration gone"));
    }

    #[test]
    fn only_plain_passwords_are_returned() {
        let file = "; users\n\"a\" \"say \"\"hi\"\"\" more\n\"b\" \"md5d41d8cd98f00b204e9800998ecf8427e\"\n\
            \"c\" \"SCRAM-SHA-256$4096:x\"\n";
        assert_eq!(
            ["a", "b", "c", "d"].map(|user| password(file, user)),
            [Some("say \"hi\"".into()), None, None, None]
        );
    }

    proptest::proptest! {
        #[test]
        fn no_entry_causes_a_panic(entry in "(host|port|[ ='\"é\r\ta1]){0,12}") {
            let text = format!("[databases]\na={entry}\n{entry}");
            for text in [text.as_str(), text.rsplit_once('\n').unwrap().0] {
                for pool in from_files(&[("main", text.as_bytes())]).iter().flat_map(|found| &found.pools) {
                    crate::pgbouncer::rewrite(text.as_bytes(), &[(pool, Mark::Stays, Some(&Address::new("b", 1)))]);
                }
            }
        }
    }
}
