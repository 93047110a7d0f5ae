//! The file of a mutant, and how it is read.

use std::path::PathBuf;
use std::sync::LazyLock;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use labrun_lab::Diagnostic;
use labrun_lab::library::Library;
use labrun_lab::localized;
use labrun_lab::model::{FaultKind, Text};
use labrun_lab::schema;
use labrun_record::Verdict;

/// The format version of a mutant.
const FORMAT: &str = "labrun/v1";
/// The folder of mutants in the lab's folder.
pub const FOLDER: &str = "broken";

/// A mutant.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Mutant {
    /// The format version: `labrun/v1`.
    pub mutant: String,
    /// Its name: the file name without the extension.
    pub name: String,
    /// The mistake, in one line.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub title: Text,
    /// Changes to the lab's files before the deployment.
    #[serde(default)]
    pub edits: Vec<Edit>,
    /// Changes to the files of deployed nodes. The node is restarted after each change.
    #[serde(default)]
    pub by_hand: Vec<ByHand>,
    /// Actions on the cluster before the verification.
    #[serde(default)]
    pub before: Vec<Before>,
    /// The only part to verify [default: all parts].
    #[serde(default)]
    pub only: Option<String>,
    /// The expected diagnosis.
    pub diagnosis: Diagnosis,
}

/// One change to a file of the lab: a text to find, and its replacement.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Edit {
    /// The file, relative to the lab's folder (`lab.yaml`). A check from the library is copied to the lab first.
    #[serde(default = "lab_file")]
    pub file: String,
    /// The text to find.
    pub find: String,
    /// The replacement.
    pub replace: String,
}

fn lab_file() -> String {
    "lab.yaml".to_owned()
}

/// One change of a file of a deployed node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ByHand {
    /// The node.
    pub node: String,
    /// The file, relative to the node's folder.
    pub file: String,
    /// The text to find.
    pub find: String,
    /// The replacement.
    pub replace: String,
}

/// An action on a node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Before {
    /// The action.
    #[serde(rename = "do")]
    pub kind: FaultKind,
    /// The role or node.
    pub on: String,
}

/// What must detect a mutant, and the text that its message must contain.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "by", rename_all = "lowercase", deny_unknown_fields)]
pub enum Diagnosis {
    /// The validation of the lab.
    Validate {
        /// The error code.
        code: String,
        /// Text that the message must contain.
        #[serde(default)]
        says: Option<String>,
    },
    /// The deployment: it does not become ready.
    Deploy {
        /// Text that the error must contain.
        says: String,
    },
    /// A check.
    Check {
        /// The name of the check in the lab.
        check: String,
        /// Its verdict.
        verdict: Verdict,
        /// Text that the English reason must contain.
        says: String,
    },
}

impl std::fmt::Display for Diagnosis {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Diagnosis::Validate { code, says: None } => write!(f, "validate: {code}"),
            Diagnosis::Validate { code, says: Some(says) } => write!(f, "validate: {code} with `{says}`"),
            Diagnosis::Deploy { says } => write!(f, "deploy: a message with `{says}`"),
            Diagnosis::Check { check, verdict, says } => {
                write!(f, "{check}: {} with `{says}`", verdict.word())
            }
        }
    }
}

/// An error with mutants.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum MutantError {
    /// A file is not a valid mutant.
    #[error("{}", localized!("{file} — неверный файл мутанта: {why}", "{file} is not a valid mutant: {why}"))]
    #[diagnostic(code(LR0506), help("{}", localized!("примеры есть в labs/ha-postgres/broken/", 
        "see the examples in labs/ha-postgres/broken/")))]
    Unreadable {
        /// The file.
        file: String,
        /// Why not.
        why: String,
    },
    /// The lab has no such mutants.
    #[error("{}", localized!("в {lab} нет мутантов{named}", "{lab} has no mutants{named}"))]
    #[diagnostic(code(LR0507), help("{}", localized!("создайте их в папке лабораторной: broken/ИМЯ.yaml", 
        "create them as broken/NAME.yaml in the lab's folder")))]
    None {
        /// The lab.
        lab: String,
        /// ` named …`, if names were given.
        named: String,
    },
    /// The working folder cannot be used.
    #[error("{}", localized!("не удалось записать в {}: {source}", "cannot write to {}: {source}", dir.display()))]
    #[diagnostic(code(LR0508), help("{}", localized!("проверьте права доступа к папке и свободное место", 
        "check the folder's permissions and the free space")))]
    Io {
        /// The folder.
        dir: PathBuf,
        /// Why not.
        source: std::io::Error,
    },
}

/// The schema of a mutant. Committed as `schema/mutant.schema.json`.
pub fn schema() -> &'static Value {
    static SCHEMA: LazyLock<Value> =
        LazyLock::new(|| schema::of::<Mutant>("mutant", "A mutant of a labrun lab (labrun/v1)"));
    &SCHEMA
}

/// Reads the mutants of a lab, sorted by name.
pub fn of(library: &Library) -> Result<Vec<Mutant>, MutantError> {
    let wrong =
        |finding: Diagnostic| MutantError::Unreadable { file: FOLDER.to_owned(), why: finding.message.to_string() };
    library.own_names(FOLDER, ".yaml").map_err(wrong)?.into_iter().map(|name| named(library, &name)).collect()
}

/// Reads one mutant of a lab.
pub fn named(library: &Library, name: &str) -> Result<Mutant, MutantError> {
    let file = format!("{FOLDER}/{name}.yaml");
    let wrong = |why: String| MutantError::Unreadable { file: file.clone(), why };
    let found = library.file(&file).map_err(|finding| wrong(finding.message.to_string()))?;
    let found = found.ok_or_else(|| wrong(localized!("такого файла нет", "the file does not exist")))?;
    let mutant: Mutant = labrun_lab::yaml::typed(&found.text).map_err(|error| wrong(error.to_string()))?;
    if mutant.mutant != FORMAT {
        return Err(wrong(localized!(
            "указан формат `{}`, а нужен `{FORMAT}`",
            "its format is `{}`, expected `{FORMAT}`",
            mutant.mutant
        )));
    }
    if mutant.name != name {
        return Err(wrong(localized!(
            "в `name` указано `{}`, а файл называется иначе",
            "its `name` is `{}`, which differs from the file name",
            mutant.name
        )));
    }
    Ok(mutant)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use labrun_lab::library::{builtin_labs, find};
    use labrun_lab::model::Lang;

    #[test]
    fn mutants_match_the_schema() {
        let (mut schemas, mut compiler) = (boon::Schemas::new(), boon::Compiler::new());
        compiler.add_resource("mutant.json", schema().clone()).unwrap();
        let compiled = compiler.compile("mutant.json", &mut schemas).unwrap();
        let mut read = 0;
        for name in builtin_labs() {
            let library = find(&format!("builtin:{name}")).unwrap().library;
            for mutant in of(&library).unwrap() {
                let file = library.file(&format!("{FOLDER}/{}.yaml", mutant.name)).unwrap().unwrap();
                let mut value: Value = serde_saphyr::from_str(&file.text).unwrap();
                assert!(schemas.validate(&value, compiled).is_ok(), "{name}/{}", mutant.name);
                value["diagnosis"]["vardict"] = json!("fail");
                assert!(schemas.validate(&value, compiled).is_err(), "{name}/{}", mutant.name);
                read += 1;
            }
        }
        assert!(read > 20);
    }

    #[test]
    fn every_built_in_lab_has_mutants_with_titles_in_both_languages() {
        for lab in builtin_labs() {
            let loaded = labrun_lab::load(&format!("builtin:{lab}")).expect("sound");
            let mutants = of(&loaded.library).expect("mutants");
            assert!(mutants.len() >= 2, "{lab} has {} mutants", mutants.len());
            for mutant in mutants {
                let (ru, en) = (mutant.title.get(Lang::Ru), mutant.title.get(Lang::En));
                assert!(!en.is_empty() && ru != en, "{lab}/{}: {en}", mutant.name);
            }
        }
    }
}
