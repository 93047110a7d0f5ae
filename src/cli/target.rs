//! Selects what `verify` and `step` work on, and the lab that they use: a deployment, or with `--attach` a cluster that
//! labrun did not start.

use std::path::{Path, PathBuf};

use super::deploy::USUAL_LAB;
use super::{CliError, Globals, output};
use labrun_attach::{Interpreter, Mapping, Mismatch, Source};
use labrun_deploy::{BackendKind, DeployError, Deployment, Lock, Placement, state};
use labrun_drill::gate::Consent;
use labrun_lab::model::{Lang, Text};
use labrun_lab::{Loaded, localized};
use labrun_operation::file_error::FileAct;
use labrun_verify::faults::heal::{self, heal};
use labrun_verify::faults::journal::{self, Journal};
use labrun_verify::world::live::Live;

/// The cluster to verify, and the lab.
#[derive(Debug, Clone, clap::Args)]
pub struct Target {
    /// The lab that contains the checks [default: the deployed lab; with --attach the reference lab]
    pub lab: Option<String>,
    /// Use a cluster that labrun did not start: compose:DIR, docker:PROJECT, or a file of endpoints (see
    /// docs/operators/attach.md).
    #[arg(long, value_name = "SOURCE")]
    pub attach: Option<Source>,
    #[command(flatten)]
    pub consent: Consent,
}

/// The name and folder of the selected deployment. With `--attach`, the folder may not exist yet.
#[derive(Debug)]
pub struct Selection {
    pub name: String,
    pub dir: PathBuf,
}

impl Selection {
    pub async fn resolve(globals: &Globals, attach: Option<&Source>) -> Result<Selection, CliError> {
        let name = match (attach, &globals.name) {
            (Some(_), Some(name)) => name.clone(),
            (Some(source), None) => labrun_attach::name_of(source).await?,
            (None, _) => state::choose(&globals.output, globals.name.as_deref())?,
        };
        let dir = state::dir_of(&globals.output, &name)?;
        if attach.is_none() && state::look(&dir)?.is_none() {
            return Err(state::missing(&globals.output, &name).into());
        }
        Ok(Selection { name, dir })
    }
}

/// A locked cluster with its lab.
pub struct Held {
    pub deployment: Deployment,
    /// The lab, with the names of the deployment's nodes.
    pub loaded: Loaded,
    /// Notes to print before the verification starts.
    pub notes: Vec<Text>,
    /// For attached clusters: translates the names in an edited lab as well.
    pub interpreter: Option<Interpreter>,
    /// What contradicts the file of endpoints or the lab. It is also among the notes.
    pub mismatch: Option<Mismatch>,
    pub lock: Lock,
    mapping: Mapping,
}

impl Target {
    /// Takes the deployment's lock for `command` and finds the cluster. An attached cluster is examined every time,
    /// because its addresses can have changed since the last time.
    pub async fn hold(&self, globals: &Globals, command: &str) -> Result<Held, CliError> {
        let selection = Selection::resolve(globals, self.attach.as_ref()).await?;
        if let Some(source) = &self.attach {
            return attached(globals, source, self.lab.as_deref().unwrap_or(USUAL_LAB), &selection, command).await;
        }
        let deployment = globals.deployment()?;
        let lab = self.lab.as_deref().unwrap_or(&deployment.lab_source);
        if let Placement::Attached(placement) = &deployment.placement {
            let bad = |why| DeployError::BadState { path: deployment.dir.join(state::STATE_FILE), why };
            let source = placement.source.parse::<Source>().map_err(bad)?;
            return attached(globals, &source, lab, &selection, command).await;
        }
        let lock = Lock::take(&deployment.dir, command)?;
        let loaded = if self.lab.is_some() { labrun_lab::load(lab)? } else { deployment.load_lab()? };
        let (loaded, note) = deployment.lab_for_checks(loaded)?;
        let notes = Vec::from_iter(note);
        Ok(Held { deployment, loaded, notes, interpreter: None, mismatch: None, lock, mapping: Mapping::new() })
    }
}

async fn attached(
    globals: &Globals,
    source: &Source,
    lab: &str,
    selection: &Selection,
    command: &str,
) -> Result<Held, CliError> {
    let loaded = labrun_lab::load(&labrun_lab::for_projects(lab)?)?;
    let mut notes = undo_left(&selection.dir, command).await?;
    let found = labrun_attach::attach(source, &loaded, &globals.output, &selection.name, command).await?;
    notes.extend(found.notes.into_iter().chain(found.counterparts.doubts.iter().map(|doubt| doubt.text().clone())));
    if let Source::Compose(dir) = source {
        notes.extend(crate::lint::errors(dir, &loaded.lab.file.topology));
    }
    notes.extend(found.mismatch.as_ref().map(Text::of));
    let labrun_attach::Attachment { deployment, loaded, mapping, interpreter, mismatch, lock, .. } = found;
    Ok(Held { deployment, loaded, notes, interpreter: Some(interpreter), mismatch, lock, mapping })
}

/// Undoes the faults that a killed labrun left in an attached cluster. This comes before the cluster is examined,
/// because a stopped container has no address.
async fn undo_left(dir: &Path, command: &str) -> Result<Vec<Text>, CliError> {
    let Some(deployment) = state::read(dir)?.filter(|there| there.kind() == BackendKind::Attached) else {
        return Ok(Vec::new());
    };
    let pending = Journal::of(dir).pending().map_err(DeployError::io(FileAct::Read, dir.join(journal::FILE)))?;
    if pending.is_empty() {
        return Ok(Vec::new());
    }
    let _lock = Lock::take(dir, command)?;
    let backend = deployment.backend();
    Ok(heal::notes(heal(&Live::new(backend.as_ref())).await))
}

impl Held {
    /// Prints the names and notes on stderr.
    pub fn print_notes(&self, globals: &Globals, lang: Lang) {
        if globals.json {
            return;
        }
        if self.interpreter.is_some() {
            output::warnings(&self.loaded);
            output::message!(
                "{}",
                localized!(
                    "подключено к {}; узлы лаборатории {} и соответствующие им:",
                    "attached to {}; nodes of the lab {} and their counterparts:",
                    self.deployment.name,
                    self.loaded.lab.file.name
                )
            );
            self.mapping.iter().for_each(|(lab, own)| output::message!("  {lab:<12} {own}"));
        }
        self.notes
            .iter()
            .for_each(|note| output::message!("{}", localized!("примечание: {}", "note: {}", note.get(lang))));
    }
}
