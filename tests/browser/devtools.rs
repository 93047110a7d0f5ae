//! Controls Chromium through its DevTools protocol, over a pipe.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tempfile::TempDir;

/// A long time limit, because the machine may be busy.
const LIMIT: Duration = Duration::from_secs(180);

/// Arguments with which nothing but this computer is contacted.
pub const OFFLINE: [&str; 7] = [
    "--headless",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-dev-shm-usage",
    "--disable-background-networking",
    "--disable-component-update",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
];

/// A running browser with one page.
pub struct Browser {
    process: Child,
    commands: ChildStdin,
    messages: BufReader<ChildStdout>,
    sent: u64,
    session: Option<String>,
    target: Option<Value>,
    /// Errors that the page reported, such as violations of its content security policy.
    pub errors: Vec<String>,
    _profile: TempDir,
}

impl Browser {
    /// Starts the browser. The protocol uses the file descriptors 3 and 4, which a shell sets up.
    pub fn start(program: &Path) -> Browser {
        let profile = tempfile::tempdir().unwrap();
        let mut command = Command::new("sh");
        command.args(["-c", "exec \"$0\" \"$@\" 3<&0 4>&1 </dev/null >/dev/null 2>&1"]).arg(program);
        command.args(OFFLINE).args(["--remote-debugging-pipe", "--hide-scrollbars"]);
        command.arg(format!("--user-data-dir={}", profile.path().display())).arg("about:blank");
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (commands, messages) = (process.stdin.take().unwrap(), BufReader::new(process.stdout.take().unwrap()));
        Browser {
            process,
            commands,
            messages,
            sent: 0,
            session: None,
            target: None,
            errors: Vec::new(),
            _profile: profile,
        }
    }

    /// Opens a page in a window of this size, and closes the former page. A browser has at most six connections to a server,
    /// and each open page needs one for its events.
    pub fn open(&mut self, url: &str, size: (u32, u32)) {
        self.session = None;
        if let Some(former) = self.target.take() {
            self.call("Target.closeTarget", json!({"targetId": former}));
        }
        let page = self.call("Target.createTarget", json!({"url": "about:blank"}));
        let session = self.call("Target.attachToTarget", json!({"targetId": page["targetId"], "flatten": true}));
        self.session = Some(session["sessionId"].as_str().unwrap().to_owned());
        self.target = Some(page["targetId"].clone());
        self.call("Log.enable", json!({}));
        self.call("Runtime.enable", json!({}));
        self.call("Page.enable", json!({}));
        self.resize(size);
        self.call("Page.navigate", json!({"url": url}));
    }

    /// Changes the size of the window.
    pub fn resize(&mut self, (width, height): (u32, u32)) {
        let size = json!({"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false});
        self.call("Emulation.setDeviceMetricsOverride", size);
    }

    /// Selects the dark or the light colours.
    pub fn colours(&mut self, scheme: &str) {
        let feature = json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]});
        self.call("Emulation.setEmulatedMedia", feature);
    }

    /// Loads the page again.
    pub fn reload(&mut self) {
        self.call("Page.reload", json!({}));
    }

    /// The value of a JavaScript expression, which can be a promise.
    pub fn value(&mut self, expression: &str) -> Value {
        let what = json!({"expression": expression, "awaitPromise": true, "returnByValue": true});
        self.call("Runtime.evaluate", what)["result"]["value"].clone()
    }

    /// Waits until an expression is true.
    pub fn until(&mut self, expression: &str) {
        let deadline = Instant::now() + LIMIT;
        while self.value(expression) != Value::Bool(true) {
            let page = self.value("document.body?.innerText");
            assert!(Instant::now() < deadline, "{expression}\n{}", page.as_str().unwrap_or_default());
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Clicks on the first visible button with this text, like a user.
    pub fn click(&mut self, text: &str) {
        let button =
            format!("[...document.querySelectorAll('button')].find(button => button.textContent === {text:?})");
        self.click_on(&button);
    }

    /// The same for the element that a JavaScript expression finds.
    pub fn click_on(&mut self, button: &str) {
        // Until the stylesheet and the script have loaded, a button is in another place and does nothing.
        self.until("document.readyState === 'complete'");
        self.until(&format!("Boolean({button}?.checkVisibility()) && !{button}.disabled"));
        let place = self.value(&format!(
            "(button => {{ button.scrollIntoView({{behavior: 'instant', block: 'center'}}); \
             const at = button.getBoundingClientRect(); return [at.x + at.width / 2, at.y + at.height / 2]; }})({button})"
        ));
        for kind in ["mousePressed", "mouseReleased"] {
            let event = json!({"type": kind, "x": place[0], "y": place[1], "button": "left", "clickCount": 1});
            self.call("Input.dispatchMouseEvent", event);
        }
    }

    /// Types into the field that has the focus.
    pub fn type_text(&mut self, text: &str) {
        self.call("Input.insertText", json!({"text": text}));
    }

    /// Saves downloads in this folder, without a dialog.
    pub fn download_to(&mut self, folder: &Path) {
        self.call("Browser.setDownloadBehavior", json!({"behavior": "allow", "downloadPath": folder}));
    }

    /// A picture of the whole page, as PNG in Base64.
    pub fn picture(&mut self) -> String {
        let page = self.call("Page.captureScreenshot", json!({"captureBeyondViewport": true}));
        page["data"].as_str().unwrap().to_owned()
    }

    fn call(&mut self, method: &str, params: Value) -> Value {
        self.sent += 1;
        let mut command = json!({"id": self.sent, "method": method, "params": params});
        if let Some(session) = &self.session {
            command["sessionId"] = json!(session);
        }
        self.commands.write_all(format!("{command}\0").as_bytes()).unwrap();
        loop {
            let mut message = Vec::new();
            self.messages.read_until(0, &mut message).unwrap();
            message.pop();
            let mut message: Value = serde_json::from_slice(&message).expect("the browser is running");
            if message["id"] == self.sent {
                assert!(message["error"].is_null(), "{method}: {}", message["error"]);
                return message["result"].take();
            }
            let is_error =
                message["params"]["entry"]["level"] == "error" || message["method"] == "Runtime.exceptionThrown";
            if is_error {
                self.errors.push(message["params"].to_string());
            }
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
