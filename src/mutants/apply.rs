//! Writes a copy of a lab with a mutant's mistake. Changes are text replacements, so that they can also contain
//! formatting mistakes, such as wrong indentation.

use std::path::Path;

use super::{Edit, Mutant};
use labrun_lab::Loaded;
use labrun_lab::library::LAB_FILE;
use labrun_lab::localized;

/// The copy of a lab has no hidden files and no links, but its builds can need them.
fn complete_build_folders(loaded: &Loaded, dir: &Path) -> std::io::Result<()> {
    let Ok(Some(home)) = loaded.library.folder("") else { return Ok(()) };
    for (_, node) in loaded.lab.file.topology.service_nodes() {
        if let Some(folder) = node.build_folder(&loaded.library)
            && let Ok(below) = folder.path.strip_prefix(&home)
        {
            folder.complete_copy(&dir.join(below))?;
        }
    }
    Ok(())
}

/// Writes the lab with the mutant's changes to `dir`. Fails if a change cannot be applied.
pub(super) fn write(loaded: &Loaded, mutant: &Mutant, dir: &Path) -> Result<(), String> {
    loaded.library.copy_into(dir).map_err(|error| format!("{}: {error}", dir.display()))?;
    complete_build_folders(loaded, dir).map_err(|error| format!("{}: {error}", dir.display()))?;
    keep(&dir.join(LAB_FILE), &loaded.source_text)?;
    for one in &mutant.edits {
        let path = dir.join(&one.file);
        let text = match std::fs::read_to_string(&path) {
            Ok(text) => text,
            // A check from the library that the lab does not override.
            Err(_) => match loaded.library.file(&one.file) {
                Ok(Some(found)) => found.text.clone(),
                Ok(None) => return Err(localized!("в лабораторной нет файла {}", "the lab has no file {}", one.file)),
                Err(finding) => return Err(finding.message.to_string()),
            },
        };
        keep(&path, &edited(&text, one)?)?;
    }
    Ok(())
}

/// Applies the change to the text. A change without an effect is an error.
pub fn edited(text: &str, edit: &Edit) -> Result<String, String> {
    match text.matches(&edit.find).count() {
        0 => Err(localized!("текст {:?} не найден в {}", "{:?} was not found in {}", edit.find, edit.file)),
        _ if edit.find == edit.replace => {
            Err(localized!("текст {:?} заменяется тем же текстом", "{:?} is replaced with the same text", edit.find))
        }
        _ => Ok(text.replacen(&edit.find, &edit.replace, 1)),
    }
}

fn keep(path: &Path, text: &str) -> Result<(), String> {
    let failed = |error: std::io::Error| format!("{}: {error}", path.display());
    path.parent().map_or(Ok(()), std::fs::create_dir_all).map_err(failed)?;
    std::fs::write(path, text).map_err(failed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_without_an_effect_is_an_error() {
        let edit =
            |find: &str, replace: &str| Edit { file: "lab.yaml".into(), find: find.into(), replace: replace.into() };
        assert_eq!(edited("a: 1\nb: 1\n", &edit("1", "2")).unwrap(), "a: 2\nb: 1\n");
        assert!(edited("a: 1\n", &edit("3", "2")).unwrap_err().contains("was not found in lab.yaml"));
        assert!(edited("a: 1\n", &edit("1", "1")).is_err());
    }

    #[test]
    fn every_mutant_can_be_applied_to_its_lab() {
        let mut seen = 0;
        for lab in labrun_lab::library::builtin_labs() {
            let loaded = labrun_lab::load(&format!("builtin:{lab}")).unwrap();
            for mutant in super::super::of(&loaded.library).unwrap() {
                let dir = tempfile::tempdir().unwrap();
                write(&loaded, &mutant, dir.path()).unwrap_or_else(|why| panic!("{lab}/{}: {why}", mutant.name));
                seen += 1;
            }
        }
        assert!(seen > 10, "{seen}");
    }
}
