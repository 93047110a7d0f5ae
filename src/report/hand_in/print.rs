//! Prints the report to hand in as a PDF, with an installed browser.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use super::folder::Folder;
use super::{HTML, HandIn, PDF, README, saved_page};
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

/// Prints `README.md` of a saved report, with the student's edits. If that fails, the page is saved for printing by hand.
pub fn print(path: &Path, report: &HandIn) -> Result<PathBuf, ReportError> {
    let readme = read_readme(path)?;
    let has_own_pictures = readme.matches("![").count() > report.readme.matches("![").count();
    let page = match has_own_pictures {
        true => saved_page::with_styles_of(report, &readme, path),
        false => report.html(&readme),
    };
    print_page(path, &page)
}

/// The same for a report whose run is not at hand.
pub fn print_saved(path: &Path, templates: &Templates) -> Result<PathBuf, ReportError> {
    print_page(path, &saved_page::render(&read_readme(path)?, path, templates)?)
}

fn read_readme(path: &Path) -> Result<String, ReportError> {
    let readme = path.join(README);
    let bytes = fs::read(&readme).map_err(|source| ReportError::unreadable(&readme, source))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn print_page(path: &Path, page: &str) -> Result<PathBuf, ReportError> {
    // Ubuntu's Chromium is a snap, which can read neither /tmp nor hidden folders.
    let work = path.join(format!("labrun-print-{}", std::process::id()));
    let printed = put(&work.join(HTML), page.as_bytes()).map(|()| to_pdf(&work));
    let _ = fs::remove_dir_all(&work);

    let mut folder = Folder::open(path)?;
    match printed? {
        Ok(pdf) => folder.write(&[(PDF, &pdf)]).map(|_| path.join(PDF)),
        Err(why) => {
            folder.write(&[(HTML, page.as_bytes())])?;
            Err(ReportError::NotPrinted { page: path.join(HTML), why })
        }
    }
}

/// The page in `work` as a PDF, or the reason why it could not be printed.
fn to_pdf(work: &Path) -> Result<Vec<u8>, String> {
    let browser = browser().ok_or_else(|| {
        localized!("не найден ни Chromium, ни Chrome, ни Edge", "neither Chromium, Chrome nor Edge was found")
    })?;
    let failed = |why: &dyn std::fmt::Display| format!("{}: {why}", browser.display());
    let mut command = Command::new(&browser);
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
