//! Finds the two versions of PostgreSQL for a lab with `upgrade`.

use std::path::{Path, PathBuf};

use super::{Missing, PACKAGED, Search, lacks, newest, postgres_version, versions_below};
use labrun_lab::text;

const NEW: &str = "LABRUN_NEW_POSTGRES_BIN";

impl Search {
    /// The programs of the old and of the new version: by default the two newest ones that are installed.
    pub fn two_versions(&self) -> Result<[PathBuf; 2], Missing> {
        self.two_of(versions_below(Path::new(PACKAGED)))
    }

    fn two_of(&self, mut installed: Vec<(u32, PathBuf)>) -> Result<[PathBuf; 2], Missing> {
        let missing = |looked| Missing {
            program: "PostgreSQL N+1".to_owned(),
            looked,
            install: text!(
                "с apt.postgresql.org, или укажите папку с её программами в {NEW}; без неё лабораторная работает с --backend docker",
                "from apt.postgresql.org, or set {NEW} to the folder with its programs; without it, the lab runs with --backend docker"
            ),
        };
        let new =
            self.variable_path(NEW).or_else(|| newest(installed.clone())).map_or_else(|| self.postgres_bin(), Ok)?;
        let Some(version) = postgres_version(&new).filter(|_| lacks(&new).is_none()) else {
            return Err(missing(text!(
                "в {} нет программ PostgreSQL",
                "{} does not contain PostgreSQL's programs",
                new.display()
            )));
        };
        installed.retain(|(other, _)| *other < version);
        let older = newest(installed).filter(|_| self.variable_path("LABRUN_POSTGRES_BIN").is_none());
        let old = older.map_or_else(|| self.postgres_bin(), Ok)?;
        match postgres_version(&old).is_some_and(|old| old < version) {
            true => Ok([old, new]),
            false => Err(missing(text!(
                "лабораторной нужны две основные версии; самая новая — {version}, а более старой нет",
                "the lab needs two major versions; the newest is {version}, and there is no older one"
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::super::POSTGRES_TOOLS;
    use super::*;

    #[test]
    fn the_two_newest_versions_are_used_unless_variables_select_others() {
        let dir = tempfile::tempdir().unwrap();
        let bin = |version: u32| dir.path().join(format!("{version}/bin"));
        for version in [14, 15, 17] {
            std::fs::create_dir_all(bin(version)).unwrap();
            for path in POSTGRES_TOOLS.map(|tool| bin(version).join(tool)) {
                std::fs::write(&path, format!("#!/bin/sh\necho 'postgres (PostgreSQL) {version}.1'\n")).unwrap();
                std::fs::set_permissions(&path, PermissionsExt::from_mode(0o755)).unwrap();
            }
        }
        let found = |variable: &str, version| {
            let search = Search { overrides: vec![(variable.to_owned(), bin(version))], ..Search::default() };
            search.two_of(versions_below(dir.path()))
        };
        assert_eq!(found("LABRUN_OTHER", 14), Ok([15, 17].map(bin)));
        assert_eq!(found(NEW, 15), Ok([14, 15].map(bin)));
        assert_eq!(found("LABRUN_POSTGRES_BIN", 14), Ok([14, 17].map(bin)));
        assert!(found("LABRUN_POSTGRES_BIN", 17).unwrap_err().install.en().contains("--backend docker"));
        assert!(found(NEW, 18).unwrap_err().looked.en().contains("18/bin does not contain"));
    }
}
