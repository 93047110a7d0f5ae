//! The image of a service with `build`.

use std::path::Path;

use super::templates::{self, within_limits};
use super::{FileSource, secrets};
use crate::diagnostic::{Code, Diagnostic};
use crate::kinds::{Build, ConfigFile};
use crate::on_disk::{BuildFolder, Entry, EntryKind};
use crate::{Library, dockerfile, library, text};

const DOCKERFILE: &str = "Dockerfile";

/// The image from the Dockerfile in the folder `written`, for the node `name`.
pub(crate) fn own_image(library: &Library, name: &str, written: &str) -> Result<Build, Diagnostic> {
    let (folder, texts) = match BuildFolder::find(library, written)? {
        Some((folder, entries)) => {
            let texts = shown_texts(&folder, &entries)?;
            (Some(folder), texts)
        }
        None => (None, included_texts(library, written)?),
    };

    let mut files = Vec::new();
    for (path, content) in texts {
        files.push(ConfigFile { secret: !secrets::in_text(&content).is_empty(), path, content });
    }
    let Some(place) = files.iter().position(|file| file.path == DOCKERFILE) else {
        let message = text!("в папке `{written}` нет файла Dockerfile", "the folder `{written}` has no Dockerfile");
        return Err(Diagnostic::error(Code::MissingFile, message));
    };
    let recipe = files.remove(place);

    let stages = dockerfile::stages(&recipe.content);
    let from = stages.first().map(|stage| dockerfile::base_and_name(&stage.arguments).0);
    let base = from.filter(|base| !base.contains('$') && *base != "scratch").unwrap_or_default().to_owned();
    Ok(Build { base, agent: None, context: Some(format!("{name}.image")), dockerfile: recipe, files, folder })
}

/// The secrets that the program in the image may print: those in its texts, and in its `.env`.
pub(super) fn secrets_in(build: &Build) -> Vec<String> {
    let texts = build.files.iter().chain([&build.dockerfile]);
    let mut found: Vec<String> = texts.flat_map(|file| secrets::in_text(&file.content)).collect();
    if let Some(folder) = &build.folder
        && let Ok(Some(variables)) = library::in_folder(&folder.path).file(".env")
    {
        found.extend(secrets::in_text(&variables.text));
    }
    found
}

/// The Dockerfile, and the other visible texts if they are as few as those of an exercise. A whole repository belongs neither in
/// the plan nor in the report.
fn shown_texts(folder: &BuildFolder, entries: &[Entry]) -> Result<Vec<(String, String)>, Diagnostic> {
    let files = library::in_folder(&folder.path);
    let Some(recipe) = files.file(DOCKERFILE)? else { return Ok(Vec::new()) };
    let mut texts = vec![(DOCKERFILE.to_owned(), recipe.text.clone())];

    for entry in entries.iter().filter(|entry| entry.kind == EntryKind::File && !is_hidden(&entry.path)) {
        let Some(path) = entry.path.to_str().filter(|path| *path != DOCKERFILE) else { continue };
        let Ok(Some(file)) = files.file(path) else { continue }; // It is large, or no text.
        texts.push((path.to_owned(), templates::with_script_line_ends(&file.text)));
        if within_limits(texts.iter().map(|(_, text)| text)).is_err() {
            texts.truncate(1);
            break;
        }
    }
    Ok(texts)
}

fn is_hidden(path: &Path) -> bool {
    path.iter().any(|name| name.as_encoded_bytes().starts_with(b"."))
}

/// The files of an included lab's folder, with their paths in it.
fn included_texts(library: &Library, written: &str) -> Result<Vec<(String, String)>, Diagnostic> {
    let source = FileSource { copy: Some(written.to_owned()), ..FileSource::default() };
    let texts = templates::read(library, "", &source)?;
    Ok(texts.into_iter().map(|(path, text)| (path.trim_start_matches('/').to_owned(), text)).collect())
}
