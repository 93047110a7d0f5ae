//! Uses the live page of a running lab like its users: on a computer, a phone and a projector.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, ChildStdout, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use crate::browser::devtools::Browser;
use crate::support::Sandbox;

/// Windows in which the page must be readable, with the language and the colours.
const READERS: [(&str, (u32, u32), &str, &str); 5] = [
    ("phone", (390, 844), "en", "light"),
    ("phone, Russian", (390, 844), "ru", "dark"),
    ("computer", (1280, 800), "en", "dark"),
    ("computer, Russian", (1280, 800), "ru", "light"),
    ("projector", (1920, 1080), "ru", "light"),
];

/// The name of the leader, according to the topology on the page.
const LEADER: &str = "document.querySelector('#topology .figure .lr-edge-leader')?.nextElementSibling.textContent";

/// `labrun watch --open`, which is ended like with Ctrl-C.
struct Watch {
    child: Child,
    /// labrun ends when nobody can read its output any more.
    _output: BufReader<ChildStdout>,
}

impl Watch {
    fn start(sandbox: &Sandbox) -> (Watch, String) {
        let mut command = sandbox.command(&["watch", "--open", "--json", "--lang", "en"]);
        // The test opens the page itself.
        command.env_remove("DISPLAY").env_remove("WAYLAND_DISPLAY").stdout(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let mut line = String::new();
        let mut output = BufReader::new(child.stdout.take().unwrap());
        output.read_line(&mut line).unwrap();
        let told: Value = serde_json::from_str(&line).unwrap();
        (Watch { child, _output: output }, told["url"].as_str().unwrap().to_owned())
    }

    fn end(mut self) -> Option<i32> {
        kill(Pid::from_raw(self.child.id() as i32), Signal::SIGINT).unwrap();
        self.child.wait().unwrap().code()
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub fn a_button_stops_the_leader(program: &Path) -> Result<(), String> {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", "--no-publish"]).ends(0);
    let (watch, url) = Watch::start(&sandbox);
    let mut browser = Browser::start(program);

    browser.open(&url, (1280, 800));
    browser.until(&format!("Boolean({LEADER})"));
    // On a busy machine, either node can be the first leader.
    let old = browser.value(LEADER).as_str().unwrap_or_default().to_owned();
    let new = if old == "pg-master" { "pg-slave" } else { "pg-master" };
    // A projector would show the token. The leader can be on the page before the script that removes it has run.
    browser.until("location.hash === ''");
    browser.click("Stop the leader");
    browser.until(&format!("{LEADER} === '{new}'"));
    browser.until(&format!("document.getElementById('result').textContent === 'Injected: stop {old}'"));
    sandbox.status_when("ha-postgres", "the page shows the real leader", |status| status["cluster"]["leader"] == new);
    let explained = format!(
        "[...document.querySelectorAll('#changes li')].some(line => \
         /{new} leader .*acquiring the lease/.test(line.textContent))"
    );
    browser.until(&explained);
    browser.until("document.querySelector('#outage .figure').textContent.includes('waiting for HAProxy')");

    // The page is complete after a reload, and still has its buttons.
    browser.reload();
    browser.until(&format!("{LEADER} === '{new}' && {explained}"));
    browser.click("Undo all faults");
    browser.until(&format!("document.getElementById('result').textContent === 'Undone: stop {old}'"));
    browser.until("document.getElementById('faults').textContent === ''");

    let mut unreadable = Vec::new();
    let (own, token) = url.split_once('#').expect("a token");
    for (name, size, lang, colours) in READERS {
        browser.open(&format!("{own}?lang={lang}#{token}"), size);
        browser.colours(colours);
        browser.until("document.querySelectorAll('#roles svg').length > 1");
        unreadable.extend(measure(&mut browser, name, size.0));
        keep(&mut browser, name);
    }
    browser.open(own, (1280, 800));
    browser.until("document.querySelectorAll('#roles svg').length > 1");
    assert_eq!(browser.value("document.querySelector('.buttons').checkVisibility()"), false, "it has no token");
    drop(browser);
    assert_eq!(watch.end(), Some(0));
    if unreadable.is_empty() { Ok(()) } else { Err(unreadable.join("\n")) }
}

/// What cannot be read, according to the same rules as for the report.
fn measure(browser: &mut Browser, name: &str, width: u32) -> Vec<String> {
    // The colour behind a text is only known inside the window.
    let height = browser.value("document.documentElement.scrollHeight").as_u64().unwrap_or_default();
    browser.resize((width, height as u32));
    let script = format!(
        "new Promise(done => {{ const reader = {name:?}, messages = []; \
         addEventListener('message', event => {{ messages.push(event.data); \
         if (event.data.startsWith('measured ')) done(messages); }});\n{}\ndispatchEvent(new Event('load')); }})",
        include_str!("measure.js")
    );
    let messages = browser.value(&script);
    let found = messages.as_array().expect("it was measured").iter().filter_map(Value::as_str);
    let found = found.filter(|message| !message.starts_with("measured ")).map(str::to_owned);
    found.chain(std::mem::take(&mut browser.errors)).collect()
}

/// Keeps a picture of the page if the user wants to look at it.
fn keep(browser: &mut Browser, name: &str) {
    if let Some(folder) = std::env::var_os("LABRUN_LOOK") {
        let picture = labrun_agent::base64::decode(&browser.picture()).expect("a picture");
        std::fs::write(Path::new(&folder).join(format!("live-{name}.png")), picture).expect("written");
    }
}
