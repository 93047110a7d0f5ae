//! The lab with which compose projects are checked.

use crate::diagnostic::{Code, Diagnostic, LabError};
use crate::{library, text, yaml};

/// The source of the lab that `for_projects` of this one names, or else `source` itself. Other mistakes are left to its loading.
pub fn for_projects(source: &str) -> Result<String, LabError> {
    let read = library::find(source).ok().and_then(|found| Some((yaml::parse(&found.file).ok()?, found)));
    let named = read.as_ref().and_then(|(tree, found)| Some((tree.get("for_projects")?, found)));
    let Some((value, found)) = named else { return Ok(source.to_owned()) };
    let Some(name) = value.text() else { return Ok(source.to_owned()) };
    let file = found.library.file(name).map_err(|finding| LabError::one(source, finding))?;
    file.filter(|_| !name.contains('/')).map(|file| file.name.clone()).ok_or_else(|| {
        let message = text!("рядом с этим файлом нет файла `{name}`", "there is no file `{name}` beside this one");
        let help = text!("добавьте его или уберите `for_projects`", "add it, or remove `for_projects`");
        let finding = Diagnostic::error(Code::MissingFile, message).at(&found.file, value.span.clone(), "");
        LabError::one(source, finding.advice(help))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_named_lab_is_loaded_and_a_missing_one_is_located() {
        assert_eq!(for_projects("ha-postgres").unwrap(), "ha-postgres");
        let finished = crate::load(&for_projects("streaming-replication").unwrap()).unwrap();
        assert!(finished.warnings.is_empty() && !finished.checks.contains_key("create-standby"));
        // `verify --attach` refuses a lab that needs `recreate`.
        assert!(finished.lab.faults().all(|kind| kind != crate::model::FaultKind::Recreate));
        assert_eq!(for_projects(&finished.source).unwrap(), finished.source);
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("lab.yaml"), "lab: labrun/v1\nfor_projects: other.yaml\n").unwrap();
        let error = for_projects(dir.path().to_str().unwrap()).unwrap_err();
        assert!(error.diagnostics[0].place().unwrap().contains("lab.yaml:2"));
    }
}
