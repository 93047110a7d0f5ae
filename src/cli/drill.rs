//! `labrun drill`.

use std::io::IsTerminal;
use std::path::PathBuf;

use serde_json::{Value, json};

use super::verbosity::Verbosity;
use super::verify::{cancel_on_request, code};
use super::{CliError, Globals, exit, output, report};
use labrun_attach::Attachment;
use labrun_drill::lab::TABLE;
use labrun_drill::{Drill, DrillError, Request, discover, plan, prepare};
use labrun_lab::model::Lang;
use labrun_lab::{locale, localized};
use labrun_observe::table::table;
use labrun_record::outage::words;
use labrun_record::{Run, Verdict, texts};
use labrun_report::{Templates, Written, outputs};
use labrun_verify::summary::failures;
use labrun_verify::{Options, Verified, cancellation, verify};

/// Rehearse failovers on a running Patroni cluster, and measure what they cost.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Run the plan without asking. Otherwise nothing is changed without a confirmation in a terminal.
    #[arg(long)]
    yes: bool,
    /// Write the discovered cluster as an endpoints file, without passwords.
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Also write the results to this file as JUnit XML.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    #[command(flatten)]
    verbosity: Verbosity,
    #[command(flatten)]
    request: Request,
}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let found = discover(&self.request).await?;
        // Before the checks, since editing this file is the remedy for some of them.
        if let Some(path) = &self.save {
            found.save(path)?;
            output::message!("{}", localized!("файл с адресами: {}", "endpoints file: {}", path.display()));
        }
        let scratch = tempfile::tempdir().map_err(|source| CliError::Io {
            what: localized!("создать временную папку", "create a temporary folder"),
            source,
        })?;
        let drill = prepare(found, &self.request, scratch.path()).await?;
        drop(scratch);
        let shown = format!("{}\n{}", plan::cluster(&drill.found.cluster), plan::plan(&drill));
        match globals.json {
            true => output::message!("{shown}"),
            false => output::line(&shown)?,
        }
        if !self.yes && !is_confirmed(globals) {
            output::message!(
                "{}",
                localized!(
                    "Ничего не изменено. Чтобы выполнить план, добавьте --yes.",
                    "Nothing was changed. To run this plan, add --yes."
                )
            );
            if globals.json {
                output::json(&plan_as_json(&drill))?;
            }
            return Ok(exit::OK);
        }
        self.carry_out(globals, &drill).await
    }

    async fn carry_out(&self, globals: &Globals, drill: &Drill) -> Result<u8, CliError> {
        let name = globals.name.clone().unwrap_or_else(|| drill.name());
        let Attachment { deployment, loaded, notes, lock: _held, .. } = drill.begin(&globals.output, &name).await?;
        let lang = locale::lang();
        let (canceller, cancel) = cancellation();
        // It listens until the cluster is restored, so that the first Ctrl-C does not interrupt that.
        let listening = cancel_on_request(canceller);
        let progress = self.verbosity.checks(globals, lang);
        let options = Options { notes, drill: Some(drill.facts.clone()), ..Options::default() };
        let verified = verify(&loaded, &*deployment.backend(), &options, vec![progress], cancel).await;

        // No error may end the command before this.
        let leader = &drill.leader;
        output::message!(
            "{}",
            localized!(
                "ожидание исправного кластера с лидером {leader}",
                "waiting until {leader} leads a healthy cluster"
            )
        );
        let tell =
            |member: &str| output::message!("{}", localized!("переключение на {member}", "switching over to {member}"));
        let restored = drill.restore_leader(&deployment, tell).await;
        if !drill.drop_table(&deployment).await {
            output::message!(
                "{}",
                localized!(
                    "примечание: таблица {TABLE} могла остаться в базе",
                    "note: the table {TABLE} may be left in the database"
                )
            );
        }
        listening.abort();
        let problem = restored.as_ref().err().map(DrillError::to_string);
        if let Err(error) = restored {
            output::message!("{:?}", globals.shown(error));
        }

        let verified = verified?;
        let written = self.write(&verified, lang)?;
        let printed = match globals.json {
            true => {
                // The object has no reasons.
                failures(&verified.run, lang, globals.colors_err()).lines().for_each(|line| output::message!("{line}"));
                output::json(&result_as_json(drill, &verified, &written, problem.as_deref()))
            }
            false => output::paragraphs(&summary(&verified.run, lang, globals.colors_out()))
                .and_then(|()| report::print_paths(globals, &written)),
        };
        // A closed pipe does not change the result.
        if let Some(error) = printed.err().filter(|error| error.exit_code() != exit::OK) {
            return Err(error);
        }
        Ok(exit_code(code(&verified), problem.is_none()))
    }

    fn write(&self, verified: &Verified, lang: Lang) -> Result<Written, CliError> {
        let written = report::write(&verified.run, &verified.dir, lang, &Templates::builtin())?;
        if let Some(path) = &self.junit {
            labrun_report::put(path, outputs::junit::junit(&verified.run, lang).as_bytes())?;
        }
        report::summarise(&verified.run, lang)?;
        Ok(written)
    }
}

/// A drill that passed is no success if it left the cluster in another state.
fn exit_code(of_run: u8, is_restored: bool) -> u8 {
    if of_run == exit::OK && !is_restored { exit::FAILURE } else { of_run }
}

/// Asks only a person who can see the plan.
fn is_confirmed(globals: &Globals) -> bool {
    let terminals = [std::io::stdin().is_terminal(), std::io::stdout().is_terminal(), std::io::stderr().is_terminal()];
    if globals.json || terminals.contains(&false) {
        return false;
    }
    output::message!("{}", localized!("Выполнить этот план? Введите «да»:", "Run this plan? Type yes:"));
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer).is_ok() && is_yes(&answer)
}

fn is_yes(answer: &str) -> bool {
    matches!(answer.trim().to_lowercase().as_str(), "yes" | "да")
}

fn plan_as_json(drill: &Drill) -> Value {
    let impossible = drill.impossible.iter().map(|(fault, why)| json!({"fault": fault.word(), "why": why}));
    json!({
        "cluster": drill.facts,
        "leader": drill.leader,
        "candidate": drill.candidate,
        "faults": drill.faults.iter().map(|fault| fault.word()).collect::<Vec<_>>(),
        "impossible": impossible.collect::<Vec<_>>(),
        "ran": false,
    })
}

fn result_as_json(drill: &Drill, verified: &Verified, written: &Written, not_restored: Option<&str>) -> Value {
    let mut all = plan_as_json(drill);
    all["ran"] = true.into();
    all["verdict"] = json!(verified.run.verdict);
    all["interrupted"] = verified.interrupted.into();
    all["not_restored"] = json!(not_restored);
    all["run"] = verified.dir.display().to_string().into();
    all["report"] = written.html.display().to_string().into();
    all["outages"] = json!(verified.run.outages);
    all
}

/// The result of each fault, the outages, the failures, and the verdict. A drill has no points.
fn summary(run: &Run, lang: Lang, colours: bool) -> String {
    let word = |verdict: Verdict| if lang == Lang::Ru { texts::verdict_ru(verdict) } else { verdict.word() };
    let rows: Vec<_> = run.parts.iter().map(|part| vec![part.id.clone(), word(part.verdict).to_owned()]).collect();
    let header = [localized!("сбой", "fault"), localized!("итог", "verdict")];
    let mut lines = vec![String::new(), table(&header, &rows).trim_end().to_owned()];
    for part in &run.parts {
        for outage in run.outages.iter().filter(|outage| outage.workload == part.id) {
            lines.push(format!("{}: {}", part.id, words::lines(outage, lang).join("\n")));
            if let lost @ 1.. = outage.lost {
                lines.push(localized!(
                    "  потеряно подтверждённых записей: {lost}",
                    "  acknowledged writes lost: {lost}"
                ));
            }
        }
    }
    lines.extend(run.notes.iter().map(|note| note.get(lang).to_owned()));
    lines.extend(failures(run, lang, colours).lines().map(str::to_owned));
    lines.push(localized!("итог: {}", "verdict: {}", word(run.verdict)));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_whole_word_confirms() {
        assert!(is_yes("yes\n") && is_yes(" Да\n"));
        assert!(!is_yes("\n") && !is_yes("y\n") && !is_yes("yes?\n"));
    }

    #[test]
    fn a_leader_that_is_not_restored_is_a_failure_but_hides_no_verdict() {
        assert_eq!(exit_code(exit::OK, true), exit::OK);
        assert_eq!(exit_code(exit::OK, false), exit::FAILURE);
        assert_eq!(exit_code(exit::CHECK_FAILED, false), exit::CHECK_FAILED);
    }
}
