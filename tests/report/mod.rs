//! Tests of complete reports: their statements, what they omit, and their formats.

mod by_hand;
mod caveats;
mod drill;
mod ended;
mod evidence;
mod figures;
mod files;
mod fixture;
mod hand_in;
mod languages;
mod look;
mod narration;
mod own_layout;
mod own_project;
mod own_templates;
mod pages;
mod pictures;
mod questions;
mod read;
mod read_only;
mod recheck;
mod secrets;
mod services;
mod settings;
mod snapshots;
mod stored_templates;
mod unproved;
mod unusual_runs;

use labrun::lab::model::Lang;
use labrun::record::Run;
use labrun::report::{Report, Templates, render};

/// Both languages.
const LANGS: [Lang; 2] = [Lang::Ru, Lang::En];

/// The report of a run, with the built-in templates. Its Markdown also has the files beside it.
fn report(run: &Run, lang: Lang) -> Report {
    let report = render(run, lang, &Templates::builtin()).expect("the report can be rendered");
    Report { markdown: crate::whole_report::whole(&report), ..report }
}
