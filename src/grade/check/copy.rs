//! Copies a student's working folder: what the student would hand in.

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use labrun_compose::files::GitRules;

use crate::intake::unpack::folder::{Budget, copy_file, create_folder, within};
use crate::intake::unpack::{UnpackError, files};
use crate::run::containers::is_server_data;

/// Copies the project without labrun's own folder `output`. Returns the folders that a running copy of the project has filled
/// with data, which are left out, too.
pub fn copy(from: &Path, to: &Path, output: &Path) -> Result<Vec<PathBuf>, UnpackError> {
    let (mut folders, mut left_out, mut budget) = (vec![PathBuf::new()], Vec::new(), Budget::default());
    let failed = |path: &Path| {
        let path = path.to_owned();
        move |source| UnpackError::File { path, source }
    };
    fs::create_dir_all(to).map_err(failed(to))?;
    while let Some(folder) = folders.pop() {
        let path = from.join(&folder);
        let entries = fs::read_dir(&path);
        // Only a server's user can read its data.
        let is_closed = entries.as_ref().is_err_and(|error| error.kind() == ErrorKind::PermissionDenied);
        if folder != Path::new("") && (is_closed || is_server_data(&path)) {
            left_out.push(folder);
            continue;
        }
        create_folder(to, &folder.to_string_lossy(), &mut budget)?;
        for entry in entries.map_err(failed(&path))? {
            let entry = entry.map_err(failed(&path))?;
            let (kind, relative) = (entry.file_type().map_err(failed(&entry.path()))?, folder.join(entry.file_name()));
            let name = relative.to_string_lossy();
            let is_own =
                entry.path() == output || (entry.file_name() == "logs" && path.join(".labrun-report").exists());
            if kind.is_dir() && !is_own && within(&name).is_some() {
                folders.push(relative);
            } else if kind.is_file() {
                copy_file(&entry.path(), to, &name, &mut budget)?;
            }
        }
    }
    left_out.sort();
    keep_ignoring(from, to).map_err(failed(to))?;
    Ok(left_out)
}

/// The copy lacks the repository and the folders above the project. So it gets a rule for each file that only they ignore.
fn keep_ignoring(from: &Path, to: &Path) -> io::Result<()> {
    let of_original = GitRules::of(from);
    let of_copy = GitRules::of(to);
    let mut rules = String::new();
    for file in files(to) {
        let path = file.strip_prefix(to).unwrap_or(&file).to_string_lossy();
        if of_original.ignores(&path) && !of_copy.ignores(&path) {
            rules += &format!("\n/{}", path.replace(['\\', '[', '*', ' '], "?"));
        }
    }
    if rules.is_empty() {
        return Ok(());
    }
    OpenOptions::new().create(true).append(true).open(to.join(".gitignore"))?.write_all(rules.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_of_a_running_copy_and_earlier_runs_are_not_copied() {
        let dir = tempfile::tempdir().unwrap();
        let all =
            ["compose.yml", "conf/a.yml", "data/pg/PG_VERSION", "etcd/member/wal/0", "output/run.json", ".git/HEAD"];
        for path in all.map(|path| dir.path().join(path)) {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }
        let to = dir.path().join("output/copy");
        let left_out = copy(dir.path(), &to, &dir.path().join("output")).unwrap();
        assert_eq!(left_out, ["data/pg", "etcd"].map(PathBuf::from));
        assert_eq!(files(&to), ["compose.yml", "conf/a.yml"].map(|path| to.join(path)));
    }
}
