//! The text to print: the report with its evidence, since a link to another file leads nowhere on paper.

use std::fs;
use std::path::Path;

use regex::Regex;

use super::{BY_HAND, EVIDENCE, README};
use crate::ReportError;

const PAGE_BREAK: &str = "<div style=\"page-break-after: always\"></div>";

/// The files in the report's folder as they are, with the student's edits.
pub(super) fn read(folder: &Path) -> Result<String, ReportError> {
    let text = |name: &str| fs::read(folder.join(name)).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    let readme = text(README).map_err(|source| ReportError::unreadable(&folder.join(README), source))?;
    Ok(joined(&readme, &text(EVIDENCE).unwrap_or_default()))
}

fn joined(readme: &str, evidence: &str) -> String {
    let mut text = readme.to_owned();
    if !evidence.is_empty() {
        text = format!("{text}\n\n{PAGE_BREAK}\n\n{}", cited_part(evidence));
        for file in [README, EVIDENCE] {
            text = text.replace(&format!("]({file}#"), "](#");
        }
    }

    // The commands are for pasting, so the paper only names their file.
    match Regex::new(&format!(r"\[([^\]]*)\]\({BY_HAND}#[^)]*\)")) {
        Ok(link) => link.replace_all(&text, format!("$1: `{BY_HAND}`")).into_owned(),
        Err(_) => text,
    }
}

/// The title and the source data. The report does not link to the tables of steps between them.
fn cited_part(evidence: &str) -> String {
    let title_end = evidence.find("\n## ");
    match title_end.zip(evidence.find("<a id=\"record\"")) {
        Some((title_end, source_data)) if title_end < source_data => {
            format!("{}\n{}", &evidence[..title_end], &evidence[source_data..])
        }
        _ => evidence.to_owned(),
    }
}
