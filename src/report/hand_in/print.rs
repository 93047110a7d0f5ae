//! Prints the report to hand in as a PDF, with an installed browser.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use super::folder::Folder;
use super::{HTML, HandIn, PDF, paper, saved_page};
use crate::{ReportError, Templates, put};
use labrun_lab::localized;

const BROWSERS: [&str; 6] = [
    "chromium",
    "chromium-browser",
    "google-chrome",
    "google-chrome-stable",
    "microsoft-edge",
    "microsoft-edge-stable",
];
const LIMIT: Duration = Duration::from_secs(120);

/// The result of printing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Printed {
    Pdf(PathBuf),
    /// There is no browser here, so the user prints this page.
    Page(PathBuf),
}

/// Prints a saved report, with the student's edits. If the browser fails, the page is saved for printing by hand.
pub fn print(path: &Path, report: &HandIn) -> Result<Printed, ReportError> {
    let text = paper::read(path)?;
    let pictures = |text: &str| text.matches("![").count();
    let page = match pictures(&text) > pictures(&report.readme) {
        true => saved_page::with_styles_of(report, &text, path),
        false => report.html(&text),
    };
    print_page(path, &page)
}

/// The same for a report whose run is not at hand.
pub fn print_saved(path: &Path, templates: &Templates) -> Result<Printed, ReportError> {
    print_page(path, &saved_page::render(&paper::read(path)?, path, templates)?)
}

fn print_page(path: &Path, page: &str) -> Result<Printed, ReportError> {
    let Some(browser) = browser() else {
        Folder::open(path)?.write(&[(HTML, page.as_bytes())])?;
        return Ok(Printed::Page(path.join(HTML)));
    };

    // Ubuntu's Chromium is a snap, which can read neither /tmp nor hidden folders.
    let work = path.join(format!("labrun-print-{}", std::process::id()));
    let printed = put(&work.join(HTML), page.as_bytes()).map(|()| to_pdf(&browser, &work));
    let _ = fs::remove_dir_all(&work);

    let mut folder = Folder::open(path)?;
    match printed? {
        Ok(pdf) => folder.write(&[(PDF, &pdf)]).map(|_| Printed::Pdf(path.join(PDF))),
        Err(why) => {
            folder.write(&[(HTML, page.as_bytes())])?;
            Err(ReportError::NotPrinted { page: path.join(HTML), why })
        }
    }
}

/// The page in `work` as a PDF, or the reason why it could not be printed.
fn to_pdf(browser: &Path, work: &Path) -> Result<Vec<u8>, String> {
    let failed = |why: &dyn std::fmt::Display| format!("{}: {why}", browser.display());
    let mut command = Command::new(browser);
    command.args(["--headless", "--disable-gpu", "--disable-background-networking", "--no-pdf-header-footer"]);
    // Its sandbox refuses to run as root. The page has no scripts and loads nothing.
    if fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0) {
        command.arg("--no-sandbox");
    }
    // Relative names, because the browser reads its argument as a URL, and the folder's name can contain `#` or `%`.
    command.current_dir(work).args(["--user-data-dir=profile", &format!("--print-to-pdf={PDF}"), HTML]);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let mut child = command.spawn().map_err(|error| failed(&error))?;
    let started = Instant::now();
    let status = loop {
        match child.try_wait().map_err(|error| failed(&error))? {
            Some(status) => break status,
            None if started.elapsed() < LIMIT => std::thread::sleep(Duration::from_millis(50)),
            None => {
                let _ = child.kill().and_then(|()| child.wait());
                return Err(failed(&localized!("нет результата за {} с", "no result within {} s", LIMIT.as_secs())));
            }
        }
    };
    let pdf = fs::read(work.join(PDF)).ok().filter(|_| status.success());
    pdf.ok_or_else(|| failed(&localized!("ничего не напечатано ({status})", "nothing was printed ({status})")))
}

fn browser() -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    std::env::split_paths(&path).flat_map(|folder| BROWSERS.map(|name| folder.join(name))).find(|file| file.is_file())
}
