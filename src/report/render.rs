//! Renders a run as a report: first the checks and questions, each with its own template, then the page that contains them.

use std::sync::{Arc, PoisonError};

use minijinja::value::{Serde, Value};
use minijinja::{Environment, context};

use super::context::{Form, Layout, sha256};
use super::draw::{Artist, NUMBER, Picture};
use super::evidence::{Evidence, Scope};
use super::files::{FileNames, Files};
use super::functions::{self, Withheld, WithheldList};
use super::hand_in::Names;
use super::prune::prune;
use super::redact;
use super::templates::LAYOUT;
use super::words::Words;
use super::{ReportError, Templates, drill, html, markdown};
use labrun_lab::library::builtin;
use labrun_lab::model::Lang;
use labrun_record::{CheckResult, Run};

/// A complete report.
#[derive(Debug)]
pub struct Report {
    /// Its language.
    pub lang: Lang,
    /// As Markdown; the pictures are in `assets`.
    pub markdown: String,
    /// The facts and the steps, to which it links. Empty if the report contains them itself, as that of a drill.
    pub evidence: String,
    /// The commands that repeat the lab. Empty if there are none.
    pub by_hand: String,
    /// All three as a self-contained HTML page.
    pub html: String,
    /// Pictures, facts and the project's files, with paths relative to the report.
    pub assets: Vec<(String, Vec<u8>)>,
    /// Sentences that were left out because their evidence does not exist.
    pub withheld: Vec<Withheld>,
    /// Mistakes in templates. The report leaves out such a sentence, or has a note in place of the whole text.
    pub failures: Vec<ReportError>,
}

/// Renders the report of a run. The same run, language and templates always give the same report. If one of the lab's own
/// templates has a mistake, the report says so in its place.
pub fn render(run: &Run, lang: Lang, templates: &Templates) -> Result<Report, ReportError> {
    let mut page = Page::new(run, lang, templates, Form::Complete)?;
    let files = match &run.drill {
        Some(cluster) => {
            let layout = Layout { evidence: &page.evidence, lang, form: page.form };
            let values = drill::values(&layout, cluster, &page.artist);
            Files { report: page.file("report/drill.md.j2", values)?, ..Files::default() }
        }
        None => page.files(super::application::layout(run, templates), &Names::default())?,
    };
    let pictures = page.artist.pictures();
    let css = ["report/page.css", "report/picture.css"].map(|name| templates.get(name).unwrap_or_default());
    let html = html::page(&files, (&page.title(), lang.code()), page.evidence.words(), &css, &pictures);
    let Files { report: markdown, evidence, by_hand } = files.linked(&FileNames::of_run(lang));
    let assets = assets(page.evidence.run(), &pictures, css[1]);
    let withheld = page.withheld.lock().unwrap_or_else(PoisonError::into_inner).clone();
    Ok(Report { lang, markdown, evidence, by_hand, html, assets, withheld, failures: page.failures })
}

/// Renders the texts of one report, and collects its pictures and the mistakes of its templates.
pub(crate) struct Page<'p> {
    pub(super) env: Environment<'static>,
    pub(super) evidence: Arc<Evidence>,
    pub(super) templates: &'p Templates,
    pub(super) lang: Lang,
    form: Form,
    pub(super) withheld: WithheldList,
    pub artist: Artist,
    pub failures: Vec<ReportError>,
    /// The numbers of the questions that labrun was to answer, but could not.
    pub unanswered: Vec<usize>,
}

impl<'p> Page<'p> {
    pub fn new(run: &Run, lang: Lang, templates: &'p Templates, form: Form) -> Result<Self, ReportError> {
        let mut failures = Vec::new();
        let words = match templates.words(lang) {
            Ok(words) => words,
            Err(error) => {
                failures.push(error);
                Templates::builtin().words(lang)?
            }
        };
        let evidence = Arc::new(Evidence::of(&redact::run(run), &words.for_nodes(run)));
        let withheld = WithheldList::default();
        let artist = Artist::new(&evidence, lang);
        let mut env = functions::environment(templates, lang);
        functions::add_claims(&mut env, &evidence, &withheld);
        artist.add_functions(&mut env);
        Ok(Page { env, evidence, templates, lang, form, withheld, artist, failures, unanswered: Vec::new() })
    }

    /// The title of the HTML page.
    pub fn title(&self) -> String {
        if let Some(cluster) = &self.evidence.run().drill {
            return format!("{}: {}", self.evidence.words().label("drill"), cluster.scope);
        }
        let lab = &self.evidence.run().lab;
        format!("{} — {}", lab.title.get(self.lang), lab.topic.get(self.lang)).trim_end_matches([' ', '—']).to_owned()
    }

    pub fn words(&self) -> &Words {
        self.evidence.words()
    }

    /// The report from this template, and the files beside it.
    pub fn files(&mut self, template: &'static str, names: &Names) -> Result<Files, ReportError> {
        let values = context! { names => Value::from(Serde(names)), ..self.values(template)? };
        let report = self.file(template, values.clone())?;
        // A lab's own page can include the appendix.
        let has_evidence = self.form == Form::Complete && report.contains("<a id=\"record\"></a>");
        let evidence = if has_evidence { String::new() } else { self.file("report/evidence.md.j2", values.clone())? };
        let by_hand = Some(self.file("report/by-hand.md.j2", values)?).filter(|text| !text.trim().is_empty());
        Ok(Files { report, evidence, by_hand: by_hand.unwrap_or_default() })
    }

    /// The values of the whole page, with the texts of its checks and answers.
    fn values(&mut self, template: &str) -> Result<Value, ReportError> {
        let evidence = Arc::clone(&self.evidence);
        let layout = Layout { evidence: &evidence, lang: self.lang, form: self.form };
        let (mut sections, shows_diagnosis) = (Vec::new(), self.templates.shows(template, "run.diagnosis", "result"));
        for part in &evidence.run().parts {
            for check in &part.checks {
                sections.push((
                    (part.id.clone(), check.id.clone()),
                    self.check(&layout, &part.id, check, shows_diagnosis)?,
                ));
            }
        }
        let parts = layout.parts(&|part, check| {
            let text = sections.iter().find(|((p, c), _)| p == part && *c == check.id).map(|(_, text)| text.as_str());
            serde_json::json!(text.unwrap_or_default())
        });
        let questions = self.questions(&layout);
        self.report_missing_values();
        Ok(context! {
            parts => safe_checks(&parts),
            questions => questions,
            ..Value::from(Serde(&layout.page()))
        })
    }

    /// Adds the sentences that were left out because of an empty or missing value to the mistakes.
    fn report_missing_values(&mut self) {
        let withheld = self.withheld.lock().unwrap_or_else(PoisonError::into_inner);
        self.failures.extend(withheld.iter().filter_map(|one| {
            Some(ReportError::Template { name: one.template.clone(), line: one.line?, message: one.missing.clone() })
        }));
    }

    /// A Markdown file of the report.
    fn file(&mut self, template: &'static str, values: Value) -> Result<String, ReportError> {
        let (note, page) = self.frame(template, values)?;
        let mut pieces = page.split(NUMBER);
        let first = pieces.next().unwrap_or_default().to_owned();
        let page = pieces.zip(1..).fold(first, |all, (piece, number)| all + &format!("{number}{piece}"));
        Ok(tidy(&format!("{page}{note}")))
    }

    /// Renders a check: with its own template in this language or the one for any check, inside the layout of all checks.
    fn check(
        &mut self,
        layout: &Layout<'_>,
        part: &str,
        check: &CheckResult,
        page_shows_diagnosis: bool,
    ) -> Result<String, ReportError> {
        let mut values = layout.check(part, check);
        if !page_shows_diagnosis {
            values["check"]["has_run_diagnosis"] = false.into();
        }
        let name = [check.uses.as_str(), "any"]
            .map(|name| format!("report/checks/{name}.{}.md.j2", self.lang.code()))
            .into_iter()
            .find(|name| self.templates.get(name).is_some())
            .unwrap_or_default();
        // The text describes what the steps did.
        let prose = if check.steps.is_empty() { String::new() } else { self.text(&name, Value::from(Serde(&values))) };
        let prose = prune(&prose);
        let is_narrated = self.templates.get(&name).is_some_and(|source| source.contains("narration()"));
        let scope = is_narrated.then(|| Scope { part: part.to_owned(), check: check.id.clone() });
        let sequel =
            scope.and_then(|scope| self.artist.sequel(&scope)).map_or(Value::from(()), Value::from_safe_string);
        let all = context! { sequel => sequel, prose => Value::from_safe_string(prose), ..Value::from(Serde(&values)) };
        let (note, section) = self.frame("report/check.md.j2", all)?;
        Ok(format!("{section}{note}"))
    }

    /// Renders a text of the report. If its template has a mistake, the text is a note about it.
    pub(super) fn text(&mut self, name: &str, values: Value) -> String {
        match self.render(name, values) {
            Ok(text) => text,
            Err(error) => self.failed(error),
        }
    }

    /// Renders the frame of other texts. If the lab's own template has a mistake, the built-in one is used, and the first
    /// text is a note about it.
    fn frame(&mut self, name: &'static str, values: Value) -> Result<(String, String), ReportError> {
        let error = match self.render(name, values.clone()) {
            Ok(text) => return Ok((String::new(), text)),
            Err(error) => error,
        };
        let built_in = [name, LAYOUT].iter().find_map(|name| builtin(&format!("templates/{name}"))).unwrap_or_default();
        let fault = |error| ReportError::template(name, &error);
        let text = self.env.template_from_named_str(name, built_in).map_err(fault)?.render(values).map_err(fault)?;
        Ok((self.failed(error), text))
    }

    /// A note in place of a text that could not be written.
    pub(super) fn failed(&mut self, error: ReportError) -> String {
        let words = self.evidence.words().page.get("not_written").cloned().unwrap_or_default();
        let note = format!("\n> **{words}** {}\n\n", markdown::escape(&error.to_string()));
        // The layout of checks can fail for each of them.
        if self.failures.iter().all(|known| known.to_string() != error.to_string()) {
            self.failures.push(error);
        }
        note
    }

    pub(super) fn render(&self, name: &str, values: Value) -> Result<String, ReportError> {
        let template = self.env.get_template(name);
        template.and_then(|template| template.render(values)).map_err(|error| ReportError::template(name, &error))
    }
}

/// The parts, with the texts of their checks marked as finished Markdown.
fn safe_checks(parts: &serde_json::Value) -> Vec<Value> {
    let parts = parts.as_array().map_or(&[][..], Vec::as_slice);
    parts
        .iter()
        .map(|part| {
            let checks = part["checks"].as_array().map_or(&[][..], Vec::as_slice);
            let checks: Vec<Value> = checks
                .iter()
                .map(|text| Value::from_safe_string(text.as_str().unwrap_or_default().to_owned()))
                .collect();
            context! { checks => checks, ..Value::from(Serde(part)) }
        })
        .collect()
}

/// Pictures, the facts' outputs with checksums, and the project's files.
fn assets(run: &Run, pictures: &[Picture], css: &str) -> Vec<(String, Vec<u8>)> {
    let mut assets: Vec<(String, Vec<u8>)> =
        pictures.iter().map(|picture| (picture.path.clone(), picture.svg.file(css).into_bytes())).collect();
    let mut sums = String::new();
    for fact in &run.facts {
        let output = fact.output.clone().into_bytes();
        let name = format!("{}.txt", markdown::slug(&fact.id).to_uppercase());
        sums.push_str(&format!("{}  {name}\n", sha256(&output)));
        assets.push((format!("facts/{name}"), output));
    }
    assets.push(("facts/SHA256SUMS".to_owned(), sums.into_bytes()));
    assets.extend(run.project.iter().map(|file| (format!("project/{}", file.path), file.content.clone().into_bytes())));
    assets
}

/// Removes repeated empty lines and trailing spaces, except inside fences.
fn tidy(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut fence: Option<usize> = None;
    let mut empty = 1;
    for line in text.lines() {
        let marks = line.bytes().take_while(|byte| *byte == b'`').count();
        if let Some(open) = fence {
            out.push_str(line);
            out.push('\n');
            if marks >= open && line.len() == marks {
                fence = None;
            }
            continue;
        }
        let line = line.trim_end();
        if line.is_empty() {
            empty += 1;
            if empty > 1 {
                continue;
            }
        } else {
            empty = 0;
        }
        if marks >= 3 {
            fence = Some(marks);
        }
        out.push_str(line);
        out.push('\n');
    }
    let end = out.trim_end().len();
    out.truncate(end);
    out.push('\n');
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_empty_lines_are_removed_except_inside_fences() {
        assert_eq!(tidy("\n\na  \n\n\n\nb\n```\nx\n\n\ny\n```\n\n\n"), "a\n\nb\n```\nx\n\n\ny\n```\n");
    }
}
