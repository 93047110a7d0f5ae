//! Where PostgreSQL's configuration files are: in the data directory or, as in clusters that the packages of Debian and
//! Ubuntu create, in a folder of their own (`postgresql.config_dir`).

use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use crate::config::Config;

use super::Error;
use super::conf::{HEAD, replace};

/// The configuration files of a node.
pub struct ConfFiles {
    dir: PathBuf,
    data_dir: PathBuf,
    /// `postgresql`, unless `config_base_name` is set.
    name: String,
}

impl ConfFiles {
    pub fn of(config: &Config) -> ConfFiles {
        let text =
            |key: &str| config.postgresql.get(key).and_then(|value| value.as_str()).filter(|text| !text.is_empty());
        let data_dir = config.data_dir.clone();
        let dir =
            text("config_dir").map_or_else(|| data_dir.clone(), |dir| std::path::absolute(dir).unwrap_or(dir.into()));
        ConfFiles { dir, data_dir, name: text("config_base_name").unwrap_or("postgresql").to_owned() }
    }

    /// The file that PostgreSQL reads, which the agent writes.
    pub fn main(&self) -> PathBuf {
        self.dir.join(format!("{}.conf", self.name))
    }

    /// The name of the file that [`main`](ConfFiles::main) includes: the one that existed before the agent managed the
    /// node.
    pub fn base_name(&self) -> String {
        format!("{}.base.conf", self.name)
    }

    pub fn hba(&self) -> PathBuf {
        self.dir.join("pg_hba.conf")
    }

    pub fn ident(&self) -> PathBuf {
        self.dir.join("pg_ident.conf")
    }

    pub fn hosts(&self) -> PathBuf {
        self.dir.join("pg_hosts.conf")
    }

    /// Whether the files are outside the data directory.
    pub fn are_apart(&self) -> bool {
        self.dir != self.data_dir
    }

    fn names(&self) -> [String; 5] {
        let main = format!("{}.conf", self.name);
        [main, self.base_name(), "pg_hba.conf".to_owned(), "pg_ident.conf".to_owned(), "pg_hosts.conf".to_owned()]
    }

    /// Keeps the file that existed before, under its new name. Files that initdb or a copy of another node has put into
    /// the data directory are moved to where they belong, unless the operator has put one there.
    pub fn prepare(&self) -> Result<(), Error> {
        if self.are_apart() {
            self.keep_operators_file()?;
            for name in self.names() {
                let (from, to) = (self.data_dir.join(&name), self.dir.join(&name));
                if from.exists() && !to.exists() {
                    move_file(&from, &to)?;
                }
            }
        }
        let (main, base) = (self.main(), self.dir.join(self.base_name()));
        // A link may lead to a disk that is not mounted yet.
        if base.symlink_metadata().is_ok() {
            return Ok(());
        }
        // A file that an agent has written would include itself. Patroni has no base file if `custom_conf` is set.
        if is_generated(&main) {
            tracing::warn!("{} is missing: creating an empty one", base.display());
            return replace(&base, "").map(drop);
        }
        std::fs::rename(&main, &base).map_err(Error::file("rename", main))
    }

    /// The operator's file in `config_dir` becomes the base file, before that of another node can take this place.
    fn keep_operators_file(&self) -> Result<(), Error> {
        std::fs::create_dir_all(&self.dir).map_err(Error::file("create", &self.dir))?;
        let (main, base) = (self.main(), self.dir.join(self.base_name()));
        if base.exists() || !main.exists() || is_generated(&main) {
            return Ok(());
        }
        std::fs::rename(&main, &base).map_err(Error::file("rename", &main))?;
        replace(&main, &format!("{HEAD}include '{}'\n", self.base_name()))?;
        let kept = base.metadata().and_then(|meta| std::fs::set_permissions(&main, meta.permissions()));
        kept.map_err(Error::file("write", &main))
    }

    /// Restores files that a copy may lack because they are outside the data directory on its source. Patroni keeps a
    /// backup of each in the data directory. The agent can do without the source's settings and user name maps.
    pub fn restore_missing(&self) -> Result<(), Error> {
        if self.are_apart() {
            self.keep_operators_file()?;
        }
        for name in self.names() {
            let (path, backup) = (self.dir.join(&name), self.backup(&name));
            if path.exists() || self.data_dir.join(&name).exists() {
                continue;
            }
            if backup.exists() {
                std::fs::copy(&backup, &path).map_err(Error::file("restore", path))?;
            } else if path == self.main() || path == self.ident() {
                replace(&path, "")?;
            }
        }
        Ok(())
    }

    /// Appends the access rules that the file lacks. In `config_dir` it outlives a failed bootstrap.
    pub fn add_rules(&self, rules: &[String]) -> Result<(), Error> {
        if rules.is_empty() {
            return Ok(());
        }
        self.prepare()?;
        let path = self.hba();
        let old = if path.exists() { std::fs::read(&path).map_err(Error::file("read", &path))? } else { Vec::new() };
        let old = String::from_utf8_lossy(&old);
        let new: Vec<_> =
            rules.iter().map(String::as_str).filter(|rule| !old.lines().any(|line| line == *rule)).collect();
        if new.is_empty() {
            return Ok(());
        }
        // Appending keeps the file's owner and mode, and a link to it.
        let file = std::fs::OpenOptions::new().append(true).create(true).mode(0o600).open(&path);
        let written = file.and_then(|mut file| {
            file.write_all(format!("\n{}\n", new.join("\n")).as_bytes())?;
            file.sync_all()
        });
        written.map_err(Error::file("write", path))
    }

    /// Copies of the node get the files as backups if they are outside the data directory or links, which pg_basebackup
    /// skips.
    pub fn back_up(&self) -> Result<(), Error> {
        for name in self.names() {
            let path = self.dir.join(&name);
            if (self.are_apart() || path.is_symlink())
                && let Ok(text) = std::fs::read(path)
            {
                replace(&self.backup(&name), &text)?;
            }
        }
        Ok(())
    }

    /// pg_rewind reads `restore_command` from postgresql.conf in the data directory; only since PostgreSQL 15 can it be
    /// told another place. If the agent's file is elsewhere, this puts one there that includes it.
    pub fn redirect(&self) -> Result<Option<Redirect>, Error> {
        let (path, main) = (self.data_dir.join("postgresql.conf"), self.main());
        let is_main = |path: PathBuf| main.canonicalize().is_ok_and(|main| main == path);
        if path.canonicalize().is_ok_and(is_main) {
            return Ok(None);
        }
        let text = format!("include '{}'\n", main.display().to_string().replace('\'', "''"));
        replace(&path, &text)?;
        Ok(Some(Redirect { path, text }))
    }

    fn backup(&self, name: &str) -> PathBuf {
        self.data_dir.join(format!("{name}.backup"))
    }
}

/// A file that includes the agent's. It is removed when this is dropped, unless pg_rewind has replaced it.
pub struct Redirect {
    path: PathBuf,
    text: String,
}

impl Drop for Redirect {
    fn drop(&mut self) {
        if std::fs::read_to_string(&self.path).is_ok_and(|text| text == self.text) {
            let _ = std::fs::remove_file(&self.path);
        }
    }
}

fn is_generated(path: &Path) -> bool {
    std::fs::read(path).is_ok_and(|text| text.starts_with(HEAD.as_bytes()))
}

/// Also works between file systems.
fn move_file(from: &Path, to: &Path) -> Result<(), Error> {
    if std::fs::rename(from, to).is_ok() {
        return Ok(());
    }
    std::fs::copy(from, to).map_err(Error::file("write", to))?;
    std::fs::remove_file(from).map_err(Error::file("remove", from))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(dir: &Path) -> Config {
        let mut config = crate::config::read("f", include_str!("../../tests/data/postgres0.yml"), []).unwrap().0;
        config.data_dir = dir.join("data");
        config.postgresql.insert("config_dir".to_owned(), dir.join("etc").to_str().unwrap().into());
        std::fs::create_dir(&config.data_dir).unwrap();
        config
    }

    #[test]
    fn files_of_initdb_are_moved_to_the_configured_folder() {
        let dir = tempfile::tempdir().unwrap();
        let files = ConfFiles::of(&config(dir.path()));
        std::fs::write(dir.path().join("data/postgresql.conf"), "work_mem = 1MB\n").unwrap();
        std::fs::write(dir.path().join("data/pg_hba.conf"), "local all all trust\n").unwrap();
        files.prepare().unwrap();
        let read = |name: &str| std::fs::read_to_string(dir.path().join(name)).ok();
        assert_eq!(read("etc/postgresql.base.conf").as_deref(), Some("work_mem = 1MB\n"));
        assert_eq!(read("etc/pg_hba.conf").as_deref(), Some("local all all trust\n"));
        assert_eq!(read("data/postgresql.conf"), None);
    }

    #[test]
    fn a_copy_restores_the_files_from_the_backups_of_its_source() {
        let dir = tempfile::tempdir().unwrap();
        let files = ConfFiles::of(&config(dir.path()));
        std::fs::create_dir(dir.path().join("etc")).unwrap();
        let in_latin_1 = b"local all all trust # Andr\xe9\n";
        std::fs::write(files.hba(), in_latin_1).unwrap();
        files.back_up().unwrap();
        std::fs::remove_dir_all(dir.path().join("etc")).unwrap();
        files.restore_missing().unwrap();
        assert_eq!(std::fs::read(files.hba()).unwrap(), in_latin_1);
        assert_eq!(std::fs::read_to_string(files.ident()).unwrap(), "");
    }

    #[test]
    fn the_operators_settings_are_not_replaced_by_those_of_the_source() {
        for of_source in ["postgresql.base.conf", "postgresql.base.conf.backup"] {
            let dir = tempfile::tempdir().unwrap();
            let files = ConfFiles::of(&config(dir.path()));
            std::fs::create_dir(dir.path().join("etc")).unwrap();
            std::fs::write(files.main(), "ours").unwrap();
            std::fs::write(dir.path().join("data").join(of_source), "theirs").unwrap();
            files.restore_missing().unwrap();
            files.prepare().unwrap();
            assert_eq!(std::fs::read_to_string(dir.path().join("etc/postgresql.base.conf")).unwrap(), "ours");
        }
    }

    #[test]
    fn a_copy_without_settings_or_with_only_generated_ones_gets_an_empty_base_file() {
        for generated in [false, true] {
            let dir = tempfile::tempdir().unwrap();
            let mut config = config(dir.path());
            config.postgresql.remove("config_dir");
            let files = ConfFiles::of(&config);
            if generated {
                std::fs::write(files.main(), format!("{HEAD}include 'postgresql.base.conf'\n")).unwrap();
            }
            files.restore_missing().unwrap();
            files.prepare().unwrap();
            assert_eq!(std::fs::read_to_string(dir.path().join("data/postgresql.base.conf")).unwrap(), "");
        }
    }

    #[test]
    fn rules_are_added_once_and_a_link_to_them_is_kept_and_backed_up() {
        let dir = tempfile::tempdir().unwrap();
        let mut config = config(dir.path());
        config.postgresql.remove("config_dir");
        let files = ConfFiles::of(&config);
        files.restore_missing().unwrap();
        files.add_rules(&["first".into()]).unwrap();
        std::fs::rename(files.hba(), dir.path().join("shared")).unwrap();
        std::os::unix::fs::symlink(dir.path().join("shared"), files.hba()).unwrap();
        files.add_rules(&["first".into(), "second".into()]).unwrap();
        files.back_up().unwrap();
        for name in ["shared", "data/pg_hba.conf.backup"] {
            assert_eq!(std::fs::read_to_string(dir.path().join(name)).unwrap(), "\nfirst\n\nsecond\n");
        }
    }

    #[test]
    fn the_main_file_can_have_another_name() {
        let mut config = config(tempfile::tempdir().unwrap().path());
        config.postgresql.insert("config_base_name".to_owned(), "mine".into());
        config.postgresql.remove("config_dir");
        let files = ConfFiles::of(&config);
        assert_eq!((files.main(), files.base_name()), (config.data_dir.join("mine.conf"), "mine.base.conf".to_owned()));
        assert!(!files.are_apart());
    }
}
