//! The report that a student hands in: the same report with the student's name, as `README.md` in a folder of its own.

mod folder;
mod paper;
mod print;
mod saved_page;

use serde::Serialize;

use super::context::Form;
use super::draw::Picture;
use super::files::{FileNames, Files, with_anchor_names};
use super::render::Page;
use super::templates::LAYOUT;
use super::words::Words;
use super::{ReportError, Templates, html};
use labrun_lab::library::builtin;
use labrun_lab::model::Lang;
use labrun_lab::templates::BUILTIN;
use labrun_record::Run;

pub use folder::{Saved, ensure_replaceable, save, save_logs};
pub use print::{Printed, print, print_saved};

/// The report itself.
pub const README: &str = "README.md";
/// The facts.
pub const EVIDENCE: &str = "evidence.md";
const BY_HAND: &str = "by-hand.md";
const OWN_LAYOUT: &str = "report/hand-in.md.j2";
const PDF: &str = "report.pdf";
/// Written instead of the PDF if no browser can print it.
const HTML: &str = "report.html";

/// The names below the title.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Names {
    pub author: Option<String>,
    pub group: Option<String>,
    pub instructor: Option<String>,
}

/// A rendered report to hand in.
#[derive(Debug)]
pub struct HandIn {
    pub readme: String,
    pub evidence: String,
    pub by_hand: String,
    /// Mistakes in templates. The report has a note in place of each text that could not be written.
    pub failures: Vec<ReportError>,
    /// The numbers of the control questions for which the report only says why it has no answer.
    pub unanswered: Vec<usize>,
    pictures: Vec<Picture>,
    title: String,
    words: Words,
    lang: Lang,
    /// The styles of the page, a lab's own for paper, and those of pictures.
    styles: [String; 3],
}

/// Renders the report to hand in. The same run, language, names and templates always give the same files.
pub fn render(run: &Run, lang: Lang, templates: &Templates, names: &Names) -> Result<HandIn, ReportError> {
    // A lab may have a layout of its own for this report. Its layout for the run is used only if it shows the names.
    let mut templates = templates.clone();
    let layout = if templates.get(OWN_LAYOUT).is_some() { OWN_LAYOUT } else { LAYOUT };
    let text = templates.get(LAYOUT).unwrap_or_default();
    if layout == LAYOUT && !text.contains("names.") && !text.contains(&format!("{BUILTIN}{LAYOUT}")) {
        templates = templates.with(LAYOUT, builtin(&format!("templates/{LAYOUT}")).unwrap_or_default());
    }
    let mut page = Page::new(run, lang, &templates, Form::Short)?;
    let files = page.files(layout, names)?.linked(&FileNames([README, EVIDENCE, BY_HAND].map(str::to_owned)));
    let [readme, evidence, by_hand] =
        [files.report, files.evidence, files.by_hand].map(|text| with_anchor_names(&text));
    let styles = ["report/page.css", "report/hand-in.css", "report/picture.css"];
    let styles = styles.map(|name| templates.get(name).unwrap_or_default().to_owned());
    let (pictures, title, words) = (page.artist.pictures(), page.title(), page.words().clone());
    let Page { failures, unanswered, .. } = page;
    Ok(HandIn { readme, evidence, by_hand, failures, unanswered, pictures, title, words, lang, styles })
}

impl HandIn {
    /// The paths and contents of all files. `README.md` is the last, so that it never refers to a file that is missing.
    pub fn files(&self) -> Vec<(String, String)> {
        let [.., style] = &self.styles;
        let pictures = self.pictures.iter().map(|picture| (picture.path.clone(), picture.svg.file(style)));
        let texts = [(EVIDENCE, &self.evidence), (BY_HAND, &self.by_hand), (README, &self.readme)];
        let texts = texts.into_iter().filter(|(_, text)| !text.is_empty());
        pictures.chain(texts.map(|(path, text)| (path.to_owned(), text.clone()))).collect()
    }

    /// The page for printing. `readme` may have been edited.
    pub fn html(&self, readme: &str) -> String {
        let (files, styles) = (Files { report: readme.to_owned(), ..Files::default() }, self.styles.each_ref());
        html::page(&files, (&self.title, self.lang.code()), &self.words, &styles.map(String::as_str), &self.pictures)
    }
}
