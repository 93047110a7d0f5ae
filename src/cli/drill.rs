//! `labrun drill`.

use std::path::PathBuf;

use serde_json::{Value, json};

use super::verbosity::Verbosity;
use super::verify::{cancel_on_request, code};
use super::{CliError, Globals, exit, gate, output, report};
use labrun_attach::Attachment;
use labrun_drill::{Drill, DrillError, Ending, Request, conclude, discover, plan, prepare, remove_refused_outages};
use labrun_lab::model::Lang;
use labrun_lab::{locale, localized};
use labrun_observe::table::table;
use labrun_record::drill::{ClusterFacts, history, losses, misplaced_clients};
use labrun_record::outage::words;
use labrun_record::{Run, Verdict, clients, texts};
use labrun_report::{Templates, Written, outputs};
use labrun_verify::summary::failures;
use labrun_verify::{Options, Verified, VerifyError, cancellation, store, verify};

/// Rehearse failovers on a running Patroni cluster, and measure what they cost.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Write the discovered cluster as an endpoints file, without passwords.
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Also write the results to this file as JUnit XML.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    #[command(flatten)]
    verbosity: Verbosity,
    #[command(flatten)]
    pub request: Request,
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
        if !gate::is_agreed(globals, &drill.stakes).map_err(DrillError::Refused)? {
            let options = drill.stakes.agreeing_options();
            output::message!(
                "{}",
                localized!(
                    "Ничего не изменено. Чтобы выполнить план, добавьте {options}.",
                    "Nothing was changed. To run this plan, add {options}."
                )
            );
            let code = self.code_without_run();
            if code != exit::OK {
                output::message!(
                    "{}",
                    localized!(
                        "итог: не определено; учения не проводились, а --max-outage, --max-lost и --junit без них ничего не проверяют",
                        "verdict: inconclusive; no drill has run, and --max-outage, --max-lost and --junit test nothing without one"
                    )
                );
            }
            if globals.json {
                output::json(&plan_as_json(&drill))?;
            }
            return Ok(code);
        }
        self.carry_out(globals, &drill).await
    }

    /// The exit code if only the plan was shown. Limits and a file for the results ask for a verdict, so a CI job that lacks
    /// `--yes` must not be green.
    fn code_without_run(&self) -> u8 {
        let has_limits = self.request.max_outage.is_some() || self.request.max_lost.is_some();
        if has_limits || self.junit.is_some() { exit::INCONCLUSIVE } else { exit::OK }
    }

    async fn carry_out(&self, globals: &Globals, drill: &Drill) -> Result<u8, CliError> {
        let name = globals.name.clone().unwrap_or_else(|| drill.name());
        let begun = drill.begin(&globals.output, &name).await?;
        let Attachment { deployment, loaded, notes, .. } = &begun.attachment;
        let lang = locale::lang();
        let (canceller, cancel) = cancellation();
        // It listens until the cluster is restored, so that the first Ctrl-C does not interrupt that.
        let listening = cancel_on_request(canceller.clone());
        let progress = self.verbosity.checks(globals, lang);
        let options = Options { notes: notes.clone(), drill: Some(drill.facts.clone()), ..Options::default() };
        let backend = deployment.backend();
        let mut running = Box::pin(verify(loaded, &*backend, &options, vec![progress], cancel));
        // No error may end the command before the cluster is restored.
        let (mut verified, Ending { problem, differences }) = tokio::select! {
            verified = &mut running => {
                let facts = verified.as_ref().map(|verified| verified.run.facts.as_slice()).unwrap_or_default();
                let ending = tokio::select! {
                    ending = Box::pin(begun.finish(facts, |line| output::message!("{line}"))) => ending,
                    ending = begun.displaced() => ending,
                };
                (verified, ending)
            }
            ending = begun.displaced() => {
                canceller.cancel();
                (running.await, ending)
            }
        };
        listening.abort();
        let facts = ClusterFacts { differences, ..drill.facts.clone() };
        let damage = facts.differences.iter().flatten().find(|difference| difference.needs_action);
        let not_restored =
            problem.as_ref().map(DrillError::to_string).or(damage.map(|it| it.text.get(lang).to_owned()));
        let is_displaced = matches!(problem, Some(DrillError::Busy { .. }));
        let mut have_faults_passed = false;
        if let Ok(verified) = &mut verified {
            have_faults_passed = code(verified) == exit::OK;
            verified.run.drill = Some(facts.clone());
            remove_refused_outages(&mut verified.run);
            conclude(drill, problem.as_ref(), &mut verified.run);
        }
        if let Some(error) = problem {
            output::message!("{:?}", globals.shown(error));
        }
        if globals.json || verified.is_err() {
            changes(&facts, lang).iter().for_each(|line| output::message!("{line}"));
        }
        if verified.is_err() {
            facts.assess_differences().reason().iter().for_each(|damage| output::message!("{}", damage.get(lang)));
        }

        let verified = verified?;
        store::amend(&verified.dir, &verified.run).map_err(VerifyError::from)?;
        let written = self.write(&verified, lang)?;
        let printed = match globals.json {
            true => {
                // The object has no reasons.
                failures(&verified.run, lang, globals.colors_err()).lines().for_each(|line| output::message!("{line}"));
                output::json(&result_as_json(drill, &verified, &written, not_restored.as_deref()))
            }
            false => output::paragraphs(&summary(&verified.run, not_restored.is_none(), lang, globals.colors_out()))
                .and_then(|()| report::print_paths(globals, &written)),
        };
        // A closed pipe does not change the result.
        if let Some(error) = printed.err().filter(|error| error.exit_code() != exit::OK) {
            return Err(error);
        }
        Ok(if is_displaced {
            exit::LOCKED
        } else {
            exit_code(code(&verified), have_faults_passed, not_restored.is_none())
        })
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

/// A cluster that survived its faults, but was left in another state, has an exit code of its own.
fn exit_code(of_run: u8, have_faults_passed: bool, is_restored: bool) -> u8 {
    if have_faults_passed && !is_restored { exit::FAILURE } else { of_run }
}

fn plan_as_json(drill: &Drill) -> Value {
    let impossible = drill.impossible.iter().map(|(fault, why)| json!({"fault": fault.word(), "why": why}));
    json!({
        "cluster": drill.facts,
        "leader": drill.leader,
        "candidate": drill.candidate,
        "faults": drill.faults.iter().map(|fault| fault.word()).collect::<Vec<_>>(),
        "impossible": impossible.collect::<Vec<_>>(),
        "effects": drill.stakes.effects,
        "lost_tables": drill.stakes.lost_tables,
        "ran": false,
    })
}

fn result_as_json(drill: &Drill, verified: &Verified, written: &Written, not_restored: Option<&str>) -> Value {
    let mut all = plan_as_json(drill);
    all["ran"] = true.into();
    all["verdict"] = json!(verified.run.verdict);
    all["interrupted"] = verified.interrupted.into();
    all["not_restored"] = json!(not_restored);
    all["differences"] = json!(verified.run.drill.as_ref().map(|facts| &facts.differences));
    all["run"] = verified.dir.display().to_string().into();
    all["report"] = written.html.display().to_string().into();
    let clients = misplaced_clients(&verified.run).into_iter();
    all["clients"] = clients.map(|(fault, finding)| json!({"fault": fault, "finding": finding.en()})).collect();
    all["outages"] = json!(verified.run.outages);
    all
}

/// What is different after the drill, and needs no action.
fn changes(facts: &ClusterFacts, lang: Lang) -> Vec<String> {
    let notes = facts.assess_differences().notes();
    if notes.is_empty() {
        return Vec::new();
    }
    let mut lines = vec![localized!("изменилось после учений:", "different after the drill:")];
    lines.extend(notes.iter().map(|note| format!("  {}", note.get(lang))));
    lines
}

/// The result of each fault, the outages, the failures, and the verdict. A drill has no points.
fn summary(run: &Run, is_restored: bool, lang: Lang, colours: bool) -> String {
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
    for fact in &run.facts {
        let part = fact.scope.split('/').next().unwrap_or_default();
        lines.extend(clients::notes(run, fact).iter().map(|note| format!("{part}: {}", note.get(lang))));
    }
    let counted = run.parts.iter().filter_map(|part| losses(history(run, &part.id)?));
    if let Some((lost, acked)) = counted.reduce(|sum, one| (sum.0 + one.0, sum.1 + one.1)) {
        lines.push(localized!(
            "всего потеряно подтверждённых записей, считая клиентов отдельных узлов: {lost} из {acked}",
            "acknowledged writes lost in total, including the clients of single nodes: {lost} of {acked}"
        ));
    }
    lines.extend(run.notes.iter().map(|note| note.get(lang).to_owned()));
    lines.extend(run.drill.iter().flat_map(|facts| changes(facts, lang)));
    lines.extend(failures(run, lang, colours).lines().map(str::to_owned));
    lines.push(last_line(word(run.verdict), is_restored));
    lines.join("\n")
}

/// A script or a hurried reader sees only this line, so it also says if there is something to do.
fn last_line(word: &str, is_restored: bool) -> String {
    if is_restored {
        return localized!("итог: {word}", "verdict: {word}");
    }
    localized!(
        "итог: {word}; кластер не вернулся в исходное состояние",
        "verdict: {word}; the cluster was not restored"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_line_says_that_a_cluster_was_not_restored() {
        assert_eq!(last_line("pass", true), "verdict: pass");
        assert_eq!(last_line("fail", false), "verdict: fail; the cluster was not restored");
    }

    #[test]
    fn a_leader_that_is_not_restored_is_a_failure_but_hides_no_verdict() {
        assert_eq!(exit_code(exit::OK, true, true), exit::OK);
        assert_eq!(exit_code(exit::CHECK_FAILED, true, false), exit::FAILURE);
        assert_eq!(exit_code(exit::CHECK_FAILED, false, false), exit::CHECK_FAILED);
    }
}
