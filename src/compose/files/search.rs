//! Walks through a project's folder, and selects the files that are read.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use super::contents::{self, Contents};
use super::relevance::Relevance;
use super::{COPIES_MARK, Reader, Unread, is_configuration, is_script, name, text};
use crate::folder::{Folder, home};
use crate::lab::diagnostic::File;

/// The maximum depth of folders.
const MAX_DEPTH: usize = 3;
/// The maximum number of files.
pub(super) const MAX_FILES: usize = 500;
/// The maximum number of paths that are remembered.
const MAX_PATHS: usize = 50_000;
/// The maximum number of scripts.
const MAX_SCRIPTS: usize = 200;
/// The maximum number of files that are opened to see what they are.
const MAX_UNRECOGNISED: usize = 100;
/// The maximum size of a script. A larger one counts as unknown.
const MAX_SCRIPT_BYTES: u64 = 32 * 1024;

pub(super) struct Found {
    /// The configuration files, which have yet to be read.
    pub paths: Vec<PathBuf>,
    pub unread: Vec<Unread>,
    pub folder: Folder,
}

/// `root` is the canonical path of the project's folder.
pub(super) fn find(root: &Path, compose_files: &[String]) -> io::Result<Found> {
    let home = root.join(home(compose_files));
    let relevance = Relevance::of(compose_files, |path| {
        let real = fs::canonicalize(root.join(path)).ok().filter(|real| real.starts_with(root))?;
        text(&real, Reader::Yaml).ok()?
    });
    let mut search = Search {
        relevance,
        scripts: Vec::new(),
        unrecognised: Vec::new(),
        root,
        home: &home,
        paths: Vec::new(),
        unread: Vec::new(),
        folder: Folder::default(),
    };
    search.folder(root, 0)?;
    search.recognise_by_contents();
    search.keep_most_relevant();
    let Search { paths, unread, folder, .. } = search;
    Ok(Found { paths, unread, folder })
}

/// Searches for files that can be configuration files, by their names.
struct Search<'a> {
    root: &'a Path,
    /// The folder of the compose file. The depth counts from the way to it.
    home: &'a Path,
    relevance: Relevance,
    paths: Vec<PathBuf>,
    scripts: Vec<PathBuf>,
    unrecognised: Vec<PathBuf>,
    unread: Vec<Unread>,
    folder: Folder,
}

impl Search<'_> {
    /// Searches a folder until the limit of paths is reached.
    fn folder(&mut self, dir: &Path, depth: usize) -> io::Result<()> {
        let mut entries: Vec<_> = fs::read_dir(dir)?.collect::<Result<_, _>>()?;
        entries
            .sort_by_cached_key(|entry| (!self.relevance.is_named(&name(self.root, &entry.path())), entry.file_name()));
        if self.folder.entries() + entries.len() <= MAX_PATHS {
            entries.iter().for_each(|entry| self.folder.add(&name(self.root, &entry.path())));
            self.folder.mark_listed(name(self.root, dir));
        }
        for entry in entries {
            let file_name = entry.file_name().to_string_lossy().into_owned();
            if self.paths.len() + self.scripts.len() >= MAX_PATHS {
                break;
            }
            let path = entry.path();
            let (leads_home, is_named) =
                (self.home.starts_with(&path), self.relevance.is_named(&name(self.root, &path)));
            let own = name(self.root, &path);

            let is_folder = entry.file_type()?.is_dir();
            let is_text = is_script(&file_name);
            if is_text {
                self.scripts.push(path.clone());
            }
            if !is_text
                && !is_folder
                && !is_configuration(&file_name)
                && contents::is_candidate(&file_name, self.relevance.may_be_named(&own))
                && self.unrecognised.len() < MAX_PATHS
            {
                self.unrecognised.push(path.clone());
            }
            let is_hidden = file_name.starts_with('.') && file_name != ".env" && !(is_named && is_folder);
            let has_copies = is_folder && path.join(COPIES_MARK).exists();
            if !leads_home && (is_hidden || has_copies || file_name == "node_modules") {
                continue;
            }
            if is_folder {
                // A named folder is searched with its subfolders, however deep it is.
                let depth = if is_named { depth.min(MAX_DEPTH - 2) } else { depth };

                // This is often the data folder of a database, so it is not an error.
                if depth < MAX_DEPTH
                    && let Err(error) = self.folder(&path, if leads_home { 0 } else { depth + 1 })
                {
                    let why = text!("не удалось прочитать: {error}", "cannot be read: {error}");
                    self.unread.push(Unread::skipped(name(self.root, &path), why));
                }
            } else if is_configuration(&file_name) {
                self.paths.push(path);
            }
        }
        Ok(())
    }

    /// Adds the scripts and configuration files that have unusual names.
    fn recognise_by_contents(&mut self) {
        let mut paths = std::mem::take(&mut self.unrecognised);
        paths.sort_by_cached_key(|path| self.relevance.rank(&name(self.root, path)));
        for path in paths.into_iter().take(MAX_UNRECOGNISED) {
            let (name, Some(text)) = (name(self.root, &path), small_text(&path)) else { continue };
            match contents::recognise(&name, &text, self.relevance.may_be_named(&name)) {
                Some(Contents::Configuration) => self.paths.push(path),
                Some(Contents::Text) => self.scripts.push(path),
                None => {}
            }
        }
    }

    /// Applies the limits for files and scripts, and reads the scripts.
    fn keep_most_relevant(&mut self) {
        let mut scripts = std::mem::take(&mut self.scripts);
        for paths in [&mut self.paths, &mut scripts] {
            paths.sort_by_cached_key(|path| self.relevance.rank(&name(self.root, path)));
        }
        let texts = scripts.iter().filter_map(|path| Some(File::new(name(self.root, path), small_text(path)?)));
        self.folder.texts.extend(texts.take(MAX_SCRIPTS).map(|file| (file.name.clone(), Arc::new(file))));
        if let Some(first) = self.paths.get(MAX_FILES) {
            let why = text!(
                "и следующие за ним файлы не прочитаны: предел — {MAX_FILES} файлов",
                "and the files after it were not read: the limit is {MAX_FILES} files"
            );
            self.unread.push(Unread::skipped(name(self.root, first), why));
        }
        self.paths.truncate(MAX_FILES);
    }
}

/// The text of a file that is no larger than a script, and no link, which could lead out of the project.
fn small_text(path: &Path) -> Option<String> {
    fs::symlink_metadata(path).ok().filter(|found| found.is_file() && found.len() <= MAX_SCRIPT_BYTES)?;
    text(path, Reader::Docker).ok()?
}
