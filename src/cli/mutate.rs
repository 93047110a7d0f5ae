//! `labrun mutate LAB` tests a lab's checks: it runs the lab's mutants and shows which of them the checks kill.

use std::path::PathBuf;

use futures_util::StreamExt;
use futures_util::stream;
use serde_json::json;

use super::lab_here::named_or_default;
use super::verify::cancel_on_request;
use super::{CliError, Globals, exit, output, table};
use labrun_deploy::BackendKind;
use labrun_lab::model::Lang;
use labrun_lab::{locale, localized};
use labrun_mutants::{Fate, Mutant, MutantError, Workshop};
use labrun_verify::cancellation;

/// Test a lab's checks with mutants: copies of the lab with one known mistake, or of a solution with one change.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A lab file, a folder that contains a lab.yaml, or the name of an included lab
    /// [default: the lab.yaml in the current folder, otherwise ha-postgres]
    pub lab: Option<String>,
    /// Run only these mutants.
    #[arg(long, value_name = "NAME", num_args = 1..)]
    only: Vec<String>,
    /// List the mutants without running them.
    #[arg(long)]
    pub list: bool,
    /// Where to run the nodes: as local processes or in Docker containers. Mutants with `by_hand` need local processes.
    #[arg(long, value_name = "BACKEND", default_value = "local")]
    pub backend: BackendKind,
    /// Number of mutants to run in parallel [default: half the number of processors]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=64))]
    jobs: Option<u8>,
    /// Instead, grade copies of this right solution with one change each. It shows the changes that keep all points, and
    /// the conditions that were never false. An interrupted call can be repeated.
    #[arg(long, value_name = "SOLUTION", conflicts_with_all = ["only", "list", "backend"])]
    pub project: Option<PathBuf>,
    #[command(flatten)]
    of_project: super::mutate_project::Args,
}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let lab = named_or_default(self.lab.as_deref());
        if let Some(solution) = &self.project {
            return self.of_project.run(lab, solution, self.jobs, globals).await;
        }
        let loaded = labrun_lab::load(lab)?;
        let chosen = self.chosen(labrun_mutants::of(&loaded.library)?)?;
        if self.list {
            return self.show_list(globals, &chosen);
        }
        labrun_deploy::consent::check_lab(self.lab.as_deref(), &loaded, self.backend)?;
        let dir = workshop_dir(globals, &loaded.lab.file.name)?;
        let (canceller, cancel) = cancellation();
        let listening = cancel_on_request(canceller);
        let workshop = Workshop { loaded: &loaded, dir: dir.clone(), backend: self.backend, cancel: cancel.clone() };
        let (workshop, cancel) = (&workshop, &cancel);
        let fates: Vec<(&Mutant, Fate)> = stream::iter(&chosen)
            .map(|mutant| async move {
                let fate = if cancel.is_cancelled() { not_reached() } else { workshop.try_out(mutant).await };
                if !globals.json {
                    output::message!("{}", outcome_text(mutant, &fate));
                }
                (mutant, fate)
            })
            .buffer_unordered(self.jobs())
            .collect()
            .await;
        listening.abort();
        if fates.iter().all(|(_, fate)| matches!(fate, Fate::Killed(_))) {
            // The folders of mutants that were not killed are kept for inspection.
            let _ = std::fs::remove_dir_all(&dir);
        }
        self.show(globals, &chosen, &fates)?;
        Ok(if cancel.is_cancelled() { exit::INTERRUPTED } else { code(&fates) })
    }

    fn chosen(&self, all: Vec<Mutant>) -> Result<Vec<Mutant>, MutantError> {
        let chosen: Vec<Mutant> =
            all.into_iter().filter(|mutant| self.only.is_empty() || self.only.contains(&mutant.name)).collect();
        let missing: Vec<&str> =
            self.only.iter().filter(|name| !chosen.iter().any(|m| m.name == **name)).map(String::as_str).collect();
        if chosen.is_empty() || !missing.is_empty() {
            let named = if missing.is_empty() {
                String::new()
            } else {
                localized!(" с именами {}", " named {}", missing.join(", "))
            };
            return Err(MutantError::None { lab: named_or_default(self.lab.as_deref()).to_owned(), named });
        }
        Ok(chosen)
    }

    fn jobs(&self) -> usize {
        let processors = std::thread::available_parallelism().map_or(1, |count| count.get());
        self.jobs.map_or((processors / 2).max(1), usize::from)
    }

    fn show_list(&self, globals: &Globals, chosen: &[Mutant]) -> Result<u8, CliError> {
        match globals.json {
            true => output::json(&chosen)?,
            false => {
                let rows: Vec<_> =
                    chosen.iter().map(|m| vec![m.name.clone(), m.title.get(locale::lang()).to_owned()]).collect();
                let titles = [localized!("Мутант", "Mutant"), localized!("Ошибка", "Mistake")];
                output::print(&table::boxed("", &titles.each_ref().map(String::as_str), &rows))?;
            }
        }
        Ok(exit::OK)
    }

    fn show(&self, globals: &Globals, chosen: &[Mutant], fates: &[(&Mutant, Fate)]) -> Result<(), CliError> {
        let fate_of = |mutant: &Mutant| fates.iter().find(|(other, _)| other.name == mutant.name).map(|(_, fate)| fate);
        if globals.json {
            let rows = chosen
                .iter()
                .map(|m| json!({"mutant": m.name, "title": labrun_lab::Bilingual(&m.title), "expected": m.diagnosis, "outcome": fate_of(m)}));
            return output::json(&rows.collect::<Vec<_>>());
        }
        let row = |mutant: &Mutant| {
            let (fate, by) = match fate_of(mutant) {
                Some(Fate::Killed(killed)) => (localized!("обнаружен", "killed"), killed.by.as_str()),
                Some(Fate::Misdiagnosed(killed)) => (localized!("ДРУГАЯ ПРИЧИНА", "MISDIAGNOSED"), killed.by.as_str()),
                Some(Fate::Survived) => (localized!("НЕ ОБНАРУЖЕН", "SURVIVED"), ""),
                Some(Fate::NotTried { .. }) | None => (localized!("не запущен", "not run"), ""),
            };
            vec![mutant.name.clone(), fate, by.to_owned(), mutant.title.get(locale::lang()).to_owned()]
        };
        let rows: Vec<_> = chosen.iter().map(row).collect();
        let header = match locale::lang() {
            Lang::Ru => ["Мутант", "Результат", "Проверка", "Ошибка"],
            Lang::En => ["Mutant", "Result", "Check", "Mistake"],
        };
        output::print(&table::boxed("", &header, &rows))?;
        let killed = fates.iter().filter(|(_, fate)| matches!(fate, Fate::Killed(_))).count();
        output::line(&localized!(
            "обнаружено мутантов: {killed} из {}",
            "{killed} of {} mutants were killed",
            chosen.len()
        ))
    }
}

fn not_reached() -> Fate {
    Fate::NotTried { why: localized!("прервано", "interrupted") }
}

fn outcome_text(mutant: &Mutant, fate: &Fate) -> String {
    let name = &mutant.name;
    match fate {
        Fate::Killed(killed) => {
            localized!("{name}: обнаружен ({}): {}", "{name}: killed by {}: {}", killed.by, killed.says)
        }
        Fate::Misdiagnosed(killed) => {
            localized!(
                "{name}: ОБНАРУЖЕН С ДРУГОЙ ПРИЧИНОЙ ({}): {}\n  ожидалось: {}",
                "{name}: MISDIAGNOSED by {}: {}\n  expected {}",
                killed.by,
                killed.says,
                mutant.diagnosis
            )
        }
        Fate::Survived => localized!(
            "{name}: НЕ ОБНАРУЖЕН: все проверки пройдены\n  ожидалось: {}",
            "{name}: SURVIVED: every check passed\n  expected {}",
            mutant.diagnosis
        ),
        Fate::NotTried { why } => localized!("{name}: не запущен: {why}", "{name}: not run: {why}"),
    }
}

fn code(fates: &[(&Mutant, Fate)]) -> u8 {
    let any = |wanted: fn(&Fate) -> bool| fates.iter().any(|(_, fate)| wanted(fate));
    match () {
        () if any(|fate| matches!(fate, Fate::Survived | Fate::Misdiagnosed(_))) => exit::CHECK_FAILED,
        () if any(|fate| matches!(fate, Fate::NotTried { .. })) => exit::FAILURE,
        () => exit::OK,
    }
}

/// A folder below the output folder that only this process uses, because two can run at the same time.
fn workshop_dir(globals: &Globals, lab: &str) -> Result<PathBuf, CliError> {
    let dir = globals.output.join(format!(".mutants-{lab}-{}", std::process::id()));
    let created = labrun_operation::output_folder::create(&globals.output).and_then(|()| std::fs::create_dir_all(&dir));
    created.map_err(|source| MutantError::Io { dir: dir.clone(), source })?;
    let real = dir.canonicalize().map_err(|source| MutantError::Io { dir, source })?;
    Ok(real)
}
