//! The page for printing a report that is already in a folder, with the pictures that are there.

use std::fs;
use std::path::Path;

use base64::prelude::{BASE64_STANDARD, Engine};

use super::HandIn;
use crate::{ReportError, Templates, html};
use labrun_lab::model::Lang;

const MAX_PICTURE_BYTES: u64 = 10 << 20;

/// The page for a report whose run is not at hand.
pub(super) fn render(readme: &str, folder: &Path, templates: &Templates) -> Result<String, ReportError> {
    let title = readme.lines().find_map(|line| line.strip_prefix("# ")).unwrap_or_default();
    let lang = if title.contains(|letter| ('а'..='я').contains(&letter)) { Lang::Ru } else { Lang::En };
    let styles = ["report/page.css", "report/hand-in.css"].map(|name| templates.get(name).unwrap_or_default());
    let words = templates.words(lang)?;
    Ok(html::page_with_files(readme, (title, lang.code()), &words, &styles, &|path| data_url(folder, path)))
}

/// The page for an edited version of this report.
pub(super) fn with_styles_of(report: &HandIn, readme: &str, folder: &Path) -> String {
    let styles = report.styles.each_ref().map(String::as_str);
    html::page_with_files(readme, (&report.title, report.lang.code()), &report.words, &styles, &|path| {
        data_url(folder, path)
    })
}

/// `None` for anything but a picture inside the folder.
fn data_url(folder: &Path, path: &str) -> Option<String> {
    let file = folder.join(path).canonicalize().ok()?;
    let format = match file.extension()?.to_str()?.to_lowercase().as_str() {
        "svg" => "svg+xml",
        "png" => "png",
        "jpg" | "jpeg" => "jpeg",
        _ => return None,
    };
    let metadata = file.metadata().ok()?;
    if !file.starts_with(folder.canonicalize().ok()?) || !metadata.is_file() || metadata.len() > MAX_PICTURE_BYTES {
        return None;
    }
    Some(format!("data:image/{format};base64,{}", BASE64_STANDARD.encode(fs::read(file).ok()?)))
}
