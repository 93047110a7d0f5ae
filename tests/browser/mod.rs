//! Tests the HTML report and the live page in a real browser: nothing is cut off, no texts overlap, and everything can be
//! read. Without Chromium, the tests are reported as ignored.
//!
//! For the report, the browser opens one page that contains it in frames of different widths, and `measure.js` in each frame
//! reports what it finds. `live.rs` uses the live page of a running lab.

mod devtools;
mod hand_in;
mod live;
mod overview;

use std::path::{Path, PathBuf};
use std::process::Command;

use labrun::lab::model::Lang;
use labrun::report::{Templates, render};
use libtest_mimic::Trial;

use crate::fixture;

/// A way in which the report is read. Frames have neither a colour scheme nor a printer, so the stylesheet is changed.
struct Reader {
    name: &'static str,
    width: u32,
    lang: Lang,
    /// Replacements in the stylesheet.
    style: &'static [(&'static str, &'static str)],
}

const DARK: &[(&str, &str)] = &[("and (prefers-color-scheme: dark)", "")];
/// The width of an A4 page without its margins, in CSS pixels.
const PAPER: u32 = 688;
const PRINTED: &[(&str, &str)] = &[("@media screen", "@media tty"), ("@media print", "@media all")];

const READERS: [Reader; 7] = [
    Reader { name: "phone", width: 400, lang: Lang::Ru, style: &[] },
    Reader { name: "phone, English", width: 400, lang: Lang::En, style: &[] },
    Reader { name: "tablet", width: 800, lang: Lang::Ru, style: &[] },
    Reader { name: "computer", width: 1200, lang: Lang::Ru, style: &[] },
    Reader { name: "computer, English", width: 1200, lang: Lang::En, style: &[] },
    Reader { name: "dark computer", width: 1200, lang: Lang::Ru, style: DARK },
    Reader { name: "paper", width: PAPER, lang: Lang::Ru, style: PRINTED },
];

pub fn trials() -> Vec<Trial> {
    fn in_browser(test: fn(&Path) -> Result<(), String>) {
        test(&browser().expect("Chromium")).unwrap_or_else(|why| panic!("{why}"));
    }
    let tests: [(&str, fn()); 4] = [
        ("the_overview_saves_the_instructors_decisions", || overview::saves_decisions(&browser().expect("Chromium"))),
        ("the_report_to_hand_in_is_printed_with_its_facts_on_at_most_23_pages", hand_in::is_printed),
        ("the_report_can_be_read_at_every_width", || in_browser(the_report_is_readable)),
        ("a_button_of_the_live_page_stops_the_leader", || in_browser(live::a_button_stops_the_leader)),
    ];
    crate::trials("browser", browser().is_none().then_some("there is no Chromium (apt-get install chromium)"), tests)
}

/// Chromium or Chrome, found through `PATH`.
fn browser() -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    let names = ["chromium", "chromium-browser", "google-chrome"];
    std::env::split_paths(&path).flat_map(|dir| names.map(|name| dir.join(name))).find(|file| file.is_file())
}

fn the_report_is_readable(browser: &Path) -> Result<(), String> {
    let own = tempfile::tempdir().map_err(|error| error.to_string())?;
    let folder = std::env::var_os("LABRUN_LOOK").map_or_else(|| own.path().to_owned(), PathBuf::from);
    let frames = READERS.iter().enumerate().map(|(place, reader)| {
        let page = format!("{place}.html");
        std::fs::write(folder.join(&page), page_for(reader)).expect("written");
        format!("<iframe src=\"{page}\" width=\"{}\" height=\"60000\"></iframe>\n", reader.width)
    });
    let collect = "<script>onmessage = event => document.querySelector('ul').append(\
                   Object.assign(document.createElement('li'), {textContent: event.data}))</script>";
    let all = format!("<!doctype html>\n<meta charset=\"utf-8\">{collect}<ul></ul>\n{}", frames.collect::<String>());
    std::fs::write(folder.join("index.html"), all).expect("written");

    let output = Command::new(browser)
        .args(devtools::OFFLINE)
        .arg("--hide-scrollbars")
        .arg(format!("--user-data-dir={}", own.path().join("profile").display()))
        .args(["--virtual-time-budget=30000", "--window-size=1300,1000", "--dump-dom"])
        .arg(format!("file://{}", folder.join("index.html").display()))
        .output()
        .map_err(|error| format!("{}: {error}", browser.display()))?;
    let page = String::from_utf8_lossy(&output.stdout);
    let messages: Vec<&str> = page.split("<li>").skip(1).filter_map(|rest| rest.split("</li>").next()).collect();
    let done = messages.iter().filter(|message| message.starts_with("measured ")).count();
    if done != READERS.len() {
        return Err(format!("{done} frames were measured: {}", String::from_utf8_lossy(&output.stderr)));
    }
    let found: Vec<&str> = messages.into_iter().filter(|message| !message.starts_with("measured ")).collect();
    if found.is_empty() { Ok(()) } else { Err(found.join("\n")) }
}

/// The report with the script that measures it. Its content security policy, which forbids scripts, is removed.
fn page_for(reader: &Reader) -> String {
    let html = render(&fixture::three_nodes(), reader.lang, &Templates::builtin()).expect("rendered").html;
    let policy = "<meta http-equiv=\"Content-Security-Policy\"";
    let (before, rest) = html.split_once(policy).expect("a policy");
    let (_, after) = rest.split_once('>').expect("its end");
    let styled = reader.style.iter().fold(format!("{before}{after}"), |html, (from, to)| {
        assert!(html.contains(from), "{from} is in the stylesheet");
        html.replace(from, to)
    });
    let script = format!("<script>const reader = {:?};\n{}</script>", reader.name, include_str!("measure.js"));
    styled.replace("</body>", &format!("{script}</body>"))
}
