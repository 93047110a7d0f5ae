//! Which files of a project Git ignores. Their author does not publish them, so labrun does not either.
//!
//! Git itself is not asked: labrun's image lacks it, and a submission has no repository.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use ignore::gitignore::{Gitignore, GitignoreBuilder};

/// The largest file with rules that is read.
const LARGEST: u64 = 256 << 10;

/// The rules that apply to a project's folder.
#[derive(Debug, Default)]
pub struct GitRules {
    root: PathBuf,
    /// Those of the folder itself, of the folders above it, of the repository and of the user. Earlier ones take precedence.
    lists: Vec<Arc<Gitignore>>,
    /// Those of its subfolders, as far as they were needed.
    inner: Mutex<HashMap<PathBuf, Arc<Gitignore>>>,
}

impl GitRules {
    /// Reads the rules for the project in this folder.
    pub fn of(project: &Path) -> GitRules {
        let root = project.canonicalize().unwrap_or_else(|_| project.to_owned());
        let mut lists = Vec::new();
        for folder in root.ancestors() {
            lists.push(list(folder, ".gitignore"));
            if folder.join(".git").exists() {
                lists.push(list(folder, ".git/info/exclude"));
                lists.push(Arc::new(GitignoreBuilder::new(folder).build_global().0));
                break;
            }
        }

        // A project in an ignored folder, such as labrun's `output`, is no part of that repository.
        for folder in root.ancestors() {
            let Some((place, true)) = decision(&lists, folder, true) else { continue };
            lists.truncate(place);
        }
        GitRules { root, lists, inner: Mutex::default() }
    }

    /// Whether Git ignores the file with this path in the project, or one of its folders.
    pub fn ignores(&self, path: &str) -> bool {
        let mut inner = Vec::new();
        let mut current = self.root.clone();
        let mut names = path.split('/').filter(|name| !["", "."].contains(name)).peekable();
        while let Some(name) = names.next() {
            if name == ".." {
                current.pop();
                continue;
            }
            current.push(name);
            let is_folder = names.peek().is_some();
            let found = decision(&inner, &current, is_folder).or_else(|| decision(&self.lists, &current, is_folder));
            if found.is_some_and(|(_, is_ignored)| is_ignored) {
                return true;
            }
            if is_folder {
                let mut known = self.inner.lock().unwrap_or_else(PoisonError::into_inner);
                let own = known.entry(current.clone()).or_insert_with(|| list(&current, ".gitignore"));
                inner.insert(0, Arc::clone(own));
            }
        }
        false
    }
}

/// The first list with a rule about a path, and whether this rule ignores it.
fn decision(lists: &[Arc<Gitignore>], path: &Path, is_folder: bool) -> Option<(usize, bool)> {
    for (place, list) in lists.iter().enumerate() {
        let Some(below) = path.strip_prefix(list.path()).ok().filter(|below| *below != Path::new("")) else { continue };
        let found = list.matched(below, is_folder);
        if !found.is_none() {
            return Some((place, found.is_ignore()));
        }
    }
    None
}

fn list(folder: &Path, name: &str) -> Arc<Gitignore> {
    let path = folder.join(name);
    let mut builder = GitignoreBuilder::new(folder);
    if fs::symlink_metadata(&path).is_ok_and(|found| found.is_file() && found.len() <= LARGEST) {
        let bytes = fs::read(path).unwrap_or_default();
        for line in String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').lines() {
            // Git skips an invalid pattern, too.
            let _ = builder.add_line(None, line);
        }
    }
    Arc::new(builder.build().unwrap_or_else(|_| Gitignore::empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn repository(files: &[(&str, &str)]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = dir.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        dir
    }

    #[test]
    fn the_rules_of_the_project_its_subfolders_and_its_repository_apply() {
        let dir = repository(&[
            (".git/info/exclude", "mine.yml\n"),
            (".gitignore", "*.local.yml\r\n/lab/above.yml\n/top.yml\n"),
            ("lab/.gitignore", "\u{feff}private/\n!shared.local.yml\n"),
            ("lab/conf/.gitignore", "/*.cfg\n"),
        ]);
        let rules = GitRules::of(&dir.path().join("lab"));
        for path in ["mine.yml", "a/b.local.yml", "above.yml", "private/a/b.yml", "conf/a.cfg", "../top.yml"] {
            assert!(rules.ignores(path), "{path}");
        }
        for path in ["shared.local.yml", "top.yml", "a.cfg", "conf/a/b.cfg", "private"] {
            assert!(!rules.ignores(path), "{path}");
        }
    }

    #[test]
    fn a_project_in_an_ignored_folder_has_only_its_own_rules() {
        let dir = repository(&[("output/.gitignore", "*\n"), ("output/a/copy/.gitignore", ".env\n")]);
        let rules = GitRules::of(&dir.path().join("output/a/copy"));
        assert!(rules.ignores(".env") && !rules.ignores("compose.yaml"));
    }
}
