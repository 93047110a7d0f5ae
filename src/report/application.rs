//! The table of the step `application`, with the evidence of each row and the application's own log lines.

use super::Templates;
use super::evidence::{Evidence, reference};
use super::functions::link;
use super::markdown;
use super::survival::{as_markdown, capitalized};
use super::templates::LAYOUT;
use labrun_lab::library::builtin;
use labrun_lab::model::Lang;
use labrun_lab::results::application::{ACTION, Case, ServiceLog};
use labrun_lab::{Text, text};
use labrun_record::Run;

/// The layout for a run that has tested somebody's application.
const OWN_LAYOUT: &str = "report/application.md.j2";

/// Whether the run has tested somebody's application, and is no assignment. It then has no points.
pub fn is_of_application(run: &Run) -> bool {
    let lab = &run.lab;
    let is_assignment = lab.title_page.is_some() || lab.submission.is_some() || !lab.questions.is_empty();
    let mut checks = run.parts.iter().flat_map(|part| &part.checks);
    !is_assignment && checks.any(|check| check.uses == ACTION || check.steps.iter().any(|step| step.action == ACTION))
}

/// The layout of this run's report. A lab that has its own keeps it, and so does a run that also has the tables of `survival`.
pub(super) fn layout(run: &Run, templates: &Templates) -> &'static str {
    let has_own_layout = templates.get(LAYOUT) != builtin(&format!("templates/{LAYOUT}"));
    if is_of_application(run) && !has_own_layout && !super::survival::is_of_design(run) {
        return OWN_LAYOUT;
    }
    LAYOUT
}

/// The table of each such step in the run. The findings, their remedies and the logs follow it.
pub fn tables(evidence: &Evidence, lang: Lang) -> String {
    let mut text = String::new();
    for fact in &evidence.run().facts {
        let Some(application) = fact.application() else { continue };
        let mut table = labrun_record::application::table(&application);
        for (case, row) in application.cases.iter().zip(&mut table.rows) {
            row.remarks
                .extend(case.accepted.iter().map(|finding| text!("риск принят: {}", "accepted: {}", finding.seen)));
        }
        text += &as_markdown(&table, evidence, lang);

        for (case, row) in application.cases.iter().zip(&table.rows).filter(|(_, row)| !row.remarks.is_empty()) {
            let title = markdown::escape(&capitalized(case.title().get(lang)));
            text += &format!("**{title}** {}\n\n", link(&reference(&fact.id)));
            text += &remarks_and_logs(case, &row.remarks, lang);
        }
    }
    text
}

/// The remarks about a fault as a list, and then what each service has logged, as Markdown.
pub(super) fn remarks_and_logs(case: &Case, remarks: &[Text], lang: Lang) -> String {
    let mut text: String =
        remarks.iter().map(|remark| format!("- {}\n", markdown::with_code_spans(remark.get(lang)))).collect();
    text += "\n";
    for log in &case.logs {
        let title = markdown::escape(log_title(log).get(lang));
        text += &format!("{title}\n\n{}\n\n", markdown::fence(&log_lines(log, lang), "text").trim_end());
    }
    text
}

pub(super) fn log_title(log: &ServiceLog) -> Text {
    text!("Из журнала сервиса {} за время этого сбоя:", "From the log of {} during this fault:", log.node)
}

pub(super) fn log_lines(log: &ServiceLog, lang: Lang) -> String {
    let mut lines = Vec::new();
    for line in &log.lines {
        let shown = match line.count {
            1 => Text::of(&line.text),
            count => text!("{}  [раз: {count}]", "{}  [{count} times]", line.text),
        };
        lines.push(shown.get(lang).to_owned());
    }
    lines.join("\n")
}
