//! A real headless Chromium with one tab, driven over its DevTools pipe.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};

use crate::lab::wait_until;

const PATIENCE: Duration = Duration::from_secs(90);
/// The browser reads commands from descriptor 3 and answers on 4.
const START: &str = r#"exec chromium-headless-shell "$@" 3<&0 4>&1 </dev/null >/dev/null"#;
/// Roles that must have a name.
const NAMED: [&str; 6] = [
    "link",
    "button",
    "searchbox",
    "textbox",
    "combobox",
    "heading",
];
/// The texts whose contrast by WCAG 2 is below 4.5.
const FAINT: &str = r#"(() => {
  const channels = (colour) => colour.match(/[\d.]+/g).map(Number);
  const light = (colour) => channels(colour).slice(0, 3).map((v) => v / 255)
    .map((v) => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4)
    .reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0.05);
  const behind = (e) => { const own = getComputedStyle(e).backgroundColor;
    return channels(own)[3] === 0 ? behind(e.parentElement) : own; };
  return [...document.body.querySelectorAll("*")]
    .filter((e) => [...e.childNodes].some((n) => n.nodeType === 3 && n.data.trim()))
    .filter((e) => { const ratio = light(getComputedStyle(e).color) / light(behind(e));
      return Math.max(ratio, 1 / ratio) < 4.5; })
    .map((e) => e.outerHTML);
})()"#;

pub struct Browser {
    child: Child,
    answers: Receiver<Value>,
    session: Option<Value>,
    sent: u64,
    _home: tempfile::TempDir,
}

impl Browser {
    pub fn start() -> Result<Self> {
        let home = tempfile::tempdir()?;
        let mut child = Command::new("sh")
            // The lab needs root, for whom the browser's own sandbox refuses to start.
            .args(["-c", START, "sh", "--no-sandbox", "--disable-gpu"])
            .args(["--remote-debugging-pipe", "--disable-background-networking"])
            .arg(format!("--user-data-dir={}", home.path().display()))
            .env("HOME", home.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        let output = BufReader::new(child.stdout.take().context("the browser's pipe")?);
        let (sender, answers) = channel();
        std::thread::spawn(move || {
            let messages = output.split(0).map_while(Result::ok);
            let mut values = messages.filter_map(|own| serde_json::from_slice(&own).ok());
            values.try_for_each(|value| sender.send(value))
        });
        let mut browser = Self {
            child,
            answers,
            session: None,
            sent: 0,
            _home: home,
        };
        let tab = browser.call("Target.createTarget", json!({ "url": "about:blank" }))?;
        let tab = json!({ "targetId": tab["targetId"], "flatten": true });
        browser.session = Some(browser.call("Target.attachToTarget", tab)?["sessionId"].take());
        Ok(browser)
    }

    fn call(&mut self, method: &str, params: Value) -> Result<Value> {
        self.sent += 1;
        let mut command = json!({ "id": self.sent, "method": method, "params": params });
        if let Some(session) = &self.session {
            command["sessionId"] = session.clone();
        }
        let input = self.child.stdin.as_mut().context("the browser's pipe")?;
        input.write_all(format!("{command}\0").as_bytes())?;
        loop {
            let mut answer = self
                .answers
                .recv_timeout(PATIENCE)
                .context(method.to_owned())?;
            if answer["id"] == self.sent {
                ensure!(answer["error"].is_null(), "{method}: {answer}");
                return Ok(answer["result"].take());
            }
        }
    }

    /// The value of an expression of JavaScript.
    pub fn value(&mut self, expression: &str) -> Result<Value> {
        let params = json!({ "expression": expression, "returnByValue": true });
        let mut answer = self.call("Runtime.evaluate", params)?;
        ensure!(
            answer["exceptionDetails"].is_null(),
            "{expression}: {answer}"
        );
        Ok(answer["result"]["value"].take())
    }

    pub fn open(&mut self, url: &str) -> Result<()> {
        self.leave(|browser| browser.call("Page.navigate", json!({ "url": url })))
    }

    /// For the pages that are opened from now on.
    pub fn allow_scripts(&mut self, allowed: bool) -> Result<()> {
        let params = json!({ "value": !allowed });
        self.call("Emulation.setScriptExecutionDisabled", params)
            .map(drop)
    }

    /// Presses Enter on the link or button with these words, and waits for the next page.
    pub fn press(&mut self, words: &str) -> Result<()> {
        let all = "[...document.querySelectorAll('a, button')]";
        let focus = format!(
            "{all}.find((e) => e.textContent.includes({})).focus()",
            json!(words)
        );
        let found = self.value(&focus);
        found.with_context(|| format!("no {words:?} in:\n{}", self.text("body")))?;
        self.leave(|browser| browser.key("Enter", 13, "\r"))
    }

    fn leave(&mut self, act: impl FnOnce(&mut Self) -> Result<Value>) -> Result<()> {
        self.value("window.isLeft = true")?;
        act(self)?;
        let arrived = "!window.isLeft && document.readyState === 'complete'";
        wait_until(PATIENCE, || self.value(arrived).is_ok_and(|it| it == true))
    }

    fn key(&mut self, key: &str, code: u8, text: &str) -> Result<Value> {
        let event =
            |kind| json!({ "type": kind, "key": key, "windowsVirtualKeyCode": code, "text": text });
        self.call("Input.dispatchKeyEvent", event("keyDown"))?;
        self.call("Input.dispatchKeyEvent", event("keyUp"))
    }

    /// Into the field that has the focus.
    pub fn write(&mut self, text: &str) -> Result<()> {
        self.call("Input.insertText", json!({ "text": text }))
            .map(drop)
    }

    /// What the first element of this selector shows; empty where there is none.
    pub fn text(&mut self, selector: &str) -> String {
        let value = self.value(&format!(
            "document.querySelector({})?.innerText",
            json!(selector)
        ));
        value
            .ok()
            .and_then(|own| own.as_str().map(str::to_owned))
            .unwrap_or_default()
    }

    /// Waits for words without loading the page again.
    pub fn until(&mut self, selector: &str, words: &str) -> Result<()> {
        let shown = wait_until(PATIENCE, || self.text(selector).contains(words));
        shown.with_context(|| format!("no {words:?} in {selector}:\n{}", self.text("body")))
    }

    /// Requires names, contrast and a way by keyboard, and that nothing scrolls sideways. Leaves a
    /// picture for a wide light screen and one for a dark telephone.
    pub fn examine(&mut self, pictures: &Path, name: &str) -> Result<()> {
        for (width, scheme) in [(320, "dark"), (1200, "light")] {
            let screen =
                json!({ "width": width, "height": 800, "deviceScaleFactor": 1, "mobile": false });
            self.call("Emulation.setDeviceMetricsOverride", screen)?;
            let features = [json!({ "name": "prefers-color-scheme", "value": scheme })];
            self.call(
                "Emulation.setEmulatedMedia",
                json!({ "features": features }),
            )?;
            let picture = self.call(
                "Page.captureScreenshot",
                json!({ "captureBeyondViewport": true }),
            )?;
            let picture = BASE64_STANDARD.decode(picture["data"].as_str().unwrap_or_default())?;
            std::fs::write(pictures.join(format!("{name}-{width}.png")), picture)?;
            let fits = self.value("document.documentElement.scrollWidth <= innerWidth")?;
            ensure!(fits == true, "{name} scrolls sideways at {width}");
            let faint = self.value(FAINT)?;
            ensure!(faint == json!([]), "{name}, {scheme}, too faint: {faint}");
        }
        let tree = self.call("Accessibility.getFullAXTree", json!({}))?;
        for node in tree["nodes"].as_array().into_iter().flatten() {
            let needs_name = NAMED.iter().any(|role| node["role"]["value"] == *role);
            let label = node["name"]["value"].as_str().unwrap_or_default();
            ensure!(
                !needs_name || !label.trim().is_empty(),
                "{name}, no label: {node}"
            );
        }
        self.tabs().with_context(|| name.to_owned())
    }

    /// Tab reaches every control, and shows where it is.
    fn tabs(&mut self) -> Result<()> {
        let controls = "[...document.querySelectorAll('a, button, input:not([type=hidden]), select')]\
                        .filter((e) => e.checkVisibility())";
        let count = self.value(&format!("(window.reached = new Set(), {controls}.length)"))?;
        // A live page may replace a link meanwhile, so they are told apart by their markup.
        let note = "getComputedStyle(document.activeElement).outlineStyle !== 'none' \
                    && reached.add(document.activeElement.outerHTML) && 0";
        let left = format!("{controls}.map((e) => e.outerHTML).filter((e) => !reached.has(e))");
        for _ in 0..3 * (count.as_u64().unwrap_or_default() + 2) {
            self.key("Tab", 9, "")?;
            self.value(note)?;
            if self.value(&left)? == json!([]) {
                return Ok(());
            }
        }
        bail!("the keyboard does not reach {}", self.value(&left)?)
    }
}

impl Drop for Browser {
    /// The browser ends with its pipe, and takes its own processes along.
    fn drop(&mut self) {
        drop(self.child.stdin.take());
        let ended = wait_until(Duration::from_secs(10), || {
            !matches!(self.child.try_wait(), Ok(None))
        });
        if ended.is_err() {
            drop(self.child.kill());
            drop(self.child.wait());
        }
    }
}
