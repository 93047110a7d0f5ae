//! Reads what describes an included lab, and no more.
//!
//! Tests have validated these files, so nothing is checked here. Parsing all steps would take ten times as long.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use indexmap::IndexMap;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{assembled, complete, naming, type_patroni_settings};
use crate::diagnostic::{Code, Diagnostic, File, LabError};
use crate::library::{self, Found, builtin};
use crate::model::{CheckFile, LabFile, Param};
use crate::types::Type;
use crate::valid::{Loaded, resolve};
use crate::{Text, in_place, text, yaml};

/// An included lab, for pages about it.
pub struct Outline {
    /// The lab. It cannot run: its checks have only their titles, what they prove, and the parameters that these use.
    pub loaded: Loaded,
    /// The content of its file.
    pub content: Value,
}

/// Reads the outline of the included lab with this name.
pub fn load_outline(name: &str) -> Result<Outline, LabError> {
    outline(name).map_err(|finding| LabError::one(name, finding))
}

fn outline(name: &str) -> Result<Outline, Diagnostic> {
    let Found { file, library } = library::find(&format!("{}{name}", library::BUILTIN))?;
    let mut tree = yaml::parse(&file)?;
    let content = tree.to_value();
    type_patroni_settings(&mut tree, &file.text);
    let mut lab: LabFile = typed(tree.to_value())?;
    complete(&mut lab, &tree);

    let mut checks = IndexMap::new();
    let dcs = lab.topology.dcs();
    for part in &mut lab.parts {
        let mut own = in_place::extract(part);
        for used in &part.checks {
            let mut check = match own.take() {
                Some(own) => CheckFile { steps: Vec::new(), finally: Vec::new(), ..own },
                None => cached_heading(&used.uses)?,
            };
            naming::in_check(&mut check, dcs);
            checks.insert(used.uses.clone(), Arc::new(check));
        }
    }
    naming::in_lab(&mut lab);

    let resolved = resolve::all(&lab, &lab, false, &checks);
    let Some(loaded) = assembled(lab, &file, library, checks, resolved, Type::Any) else {
        let message = text!("у параметра проверки нет значения", "a parameter of a check has no value");
        return Err(Diagnostic::error(Code::MissingParam, message));
    };
    Ok(Outline { loaded, content })
}

/// Most labs use the same few checks, so each is read once.
fn cached_heading(name: &str) -> Result<CheckFile, Diagnostic> {
    static READ: LazyLock<Mutex<HashMap<String, CheckFile>>> = LazyLock::new(Mutex::default);

    let mut read = READ.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(check) = read.get(name) {
        return Ok(check.clone());
    }
    let check = heading(name)?;
    read.insert(name.to_owned(), check.clone());
    Ok(check)
}

/// An included check with its title, what it proves, and the parameters that these use.
fn heading(name: &str) -> Result<CheckFile, Diagnostic> {
    let mut keys = read_sections(&check_path(name), &["check", "name", "title", "proves"])?;
    let texts = keys.to_string();
    keys["steps"] = json!([]);
    let mut check: CheckFile = typed(keys)?;

    if texts.contains("params.") {
        check.params = params(name)?;
        check.params.retain(|param, _| texts.contains(&format!("params.{param}")));
    }
    Ok(check)
}

/// The parameters of an included check, with those that it inherits.
fn params(name: &str) -> Result<IndexMap<String, Param>, Diagnostic> {
    #[derive(Deserialize)]
    struct Written {
        extends: Option<String>,
        #[serde(default)]
        params: IndexMap<String, Param>,
    }

    let written: Written = typed(read_sections(&check_path(name), &["check", "extends", "params"])?)?;
    let mut all = match written.extends {
        Some(base) => params(&base)?,
        None => IndexMap::new(),
    };
    all.extend(written.params);
    Ok(all)
}

fn check_path(name: &str) -> String {
    format!("checks/{name}.yaml")
}

/// The mapping with these top-level keys of a built-in file.
pub fn read_sections(path: &str, keys: &[&str]) -> Result<Value, Diagnostic> {
    let missing = || Diagnostic::error(Code::MissingFile, text!("файла {path} нет", "there is no file {path}"));
    let text = yaml::sections(builtin(path).ok_or_else(missing)?, keys);
    Ok(yaml::parse(&Arc::new(File::new(path, text)))?.to_value())
}

fn typed<T: DeserializeOwned>(value: Value) -> Result<T, Diagnostic> {
    serde_json::from_value(value).map_err(|error| Diagnostic::error(Code::WrongType, Text::of(&error)))
}
