//! An operator on call: receives a worker's notifications, and compares each with `windlass status`
//! and the web UI. Pictures of the incidents stay in `target/tmp/incidents`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use serde::Deserialize;
use windlass_tests::browser::Browser;
use windlass_tests::cluster::{Cluster, Worker};
use windlass_tests::lab::{Lab, wait_until};

use super::fixture::PATIENCE;

const NOTIFIED_WITHIN: Duration = Duration::from_secs(240);

pub enum Act {
    On(&'static [&'static str], &'static str),
    With(fn(&Lab, &Cluster) -> Result<()>),
}

pub struct Incident {
    pub name: &'static str,
    pub cause: Act,
    pub repair: Act,
    pub urgent: bool,
    /// The start of the alert's title, and further parts of it and its text, in this order.
    pub alert: &'static [&'static str],
    pub recovery: &'static str,
}

#[derive(Debug, Deserialize)]
struct Notification {
    change: String,
    urgent: bool,
    title: String,
    text: String,
}

pub struct OnCall<'a> {
    pub worker: Worker,
    lab: &'a Lab,
    cluster: &'a Cluster,
    notifications: Receiver<Notification>,
    browser: Browser,
}

impl<'a> OnCall<'a> {
    /// Starts the worker before the first push.
    pub fn start(lab: &'a Lab, cluster: &'a Cluster, sweep: &str) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let url = format!("http://{}", listener.local_addr()?);
        let (sender, notifications) = channel();
        std::thread::spawn(move || -> Result<()> {
            for stream in listener.incoming() {
                let mut stream = BufReader::new(stream?);
                (&mut stream)
                    .lines()
                    .map_while(Result::ok)
                    .find(String::is_empty);
                let body = serde_json::Deserializer::from_reader(&mut stream);
                let body: Notification = body.into_iter().next().context("no body")??;
                eprintln!("{}\n{}\n", body.title, body.text);
                sender.send(body)?;
                write!(stream.get_mut(), "HTTP/1.1 204 No Content\r\n\r\n")?;
            }
            Ok(())
        });
        let notify = format!(
            "sweep: {sweep}\nnotify: {{ per_hour: 100, targets: [{{ webhook: {{ url: '{url}' }} }}] }}\n"
        );
        let worker = cluster.worker_with_token("a-token-that-nobody-guesses", &notify)?;
        let on_call = Self {
            worker,
            lab,
            cluster,
            notifications,
            browser: Browser::start()?,
        };
        on_call.web_ui_shows("Waiting for the first push")?;
        Ok(on_call)
    }

    pub fn web_ui_shows(&self, words: &str) -> Result<()> {
        wait_until(PATIENCE, || {
            self.worker.get("/").is_ok_and(|page| page.contains(words))
        })
        .with_context(|| format!("the web UI never shows {words:?}\n{}", self.evidence()))
    }

    fn evidence(&self) -> String {
        let status = self.cluster.says(&["status"]).map(|said| said.to_string());
        format!(
            "{}\n{}",
            status.unwrap_or_default(),
            self.worker.log_tail(25)
        )
    }

    /// Pushes a commit, and requires its outcome.
    pub fn push(&self, subject: &str, outcome: &str) -> Result<()> {
        let commit = self.cluster.commit(subject)?;
        self.cluster.push()?;
        let report = || self.worker.reports(&commit).ok()?.pop();
        wait_until(PATIENCE, || report().is_some()).with_context(|| self.evidence())?;
        let report = report().context("no report")?;
        ensure!(report.outcome == outcome, "{}", report.text);
        Ok(())
    }

    /// A roll that ends with this summary, without a notification or an error in the log.
    pub fn rolls_quietly(&mut self, subject: &str, summary: &str) -> Result<()> {
        let (before, start) = (self.worker.log()?.len(), Instant::now());
        self.push(subject, "rolled-out")?;
        self.web_ui_shows(summary)?;
        let status = self.cluster.says(&["status"])?;
        ensure!(
            status.code == Some(0) && status.out.contains(summary),
            "{status}"
        );
        let log = self.worker.log()?.split_off(before);
        ensure!(!log.contains("ERROR") && !log.contains("alert:"), "{log}");
        self.look(subject)?;
        eprintln!("{subject}: {} s\n{}", start.elapsed().as_secs(), status.out);
        self.is_quiet()
    }

    fn is_quiet(&self) -> Result<()> {
        let more = Vec::from_iter(self.notifications.try_iter());
        ensure!(more.is_empty(), "further notifications: {more:#?}");
        Ok(())
    }

    /// Returns the headline.
    fn look(&mut self, name: &str) -> Result<String> {
        let pictures = Path::new(env!("CARGO_TARGET_TMPDIR")).join("incidents");
        std::fs::create_dir_all(&pictures)?;
        self.browser.open(&format!("{}/", self.worker.url()))?;
        let headline = self.browser.text("h1");
        self.browser.examine(&pictures, &name.replace(' ', "-"))?;
        Ok(headline)
    }

    /// Goes on after an incident that fails, and reports them all.
    pub fn handles(
        &mut self,
        incidents: impl IntoIterator<Item = &'static Incident>,
    ) -> Result<()> {
        let mut failed = Vec::new();
        for incident in incidents {
            let start = Instant::now();
            self.act(&incident.cause)?;
            let alerted = self.is_alerted(incident).with_context(|| self.evidence());
            self.act(&incident.repair)?;
            let recovered = self.recovers(incident).with_context(|| self.evidence());
            for error in [alerted, recovered].into_iter().filter_map(Result::err) {
                eprintln!("FAILED {}: {error:?}", incident.name);
                failed.push(incident.name);
            }
            eprintln!("{}: {} s", incident.name, start.elapsed().as_secs());
        }
        ensure!(failed.is_empty(), "{failed:?}");
        Ok(())
    }

    fn act(&self, act: &Act) -> Result<()> {
        match act {
            Act::On(nodes, script) => nodes
                .iter()
                .try_for_each(|node| self.lab.node(node).sh(script).map(drop)),
            Act::With(act) => act(self.lab, self.cluster),
        }
    }

    fn is_alerted(&mut self, incident: &Incident) -> Result<()> {
        let alert = self
            .notifications
            .recv_timeout(NOTIFIED_WITHIN)
            .context("no alert")?;
        let (headline, status) = (self.look(incident.name)?, self.cluster.says(&["status"])?);
        let known = self.worker.status(&[])?;
        ensure!(known.code == Some(1), "{known}");
        self.is_quiet()?;
        let whole = format!(
            "{}\n{}",
            alert.title.trim_start_matches("[demo] "),
            alert.text
        );
        for shown in [&whole, &format!("{headline}."), &status.out, &known.out] {
            ensure!(
                shown.starts_with(incident.alert[0]),
                "another headline: {shown}"
            );
        }
        let mut rest = whole.as_str();
        for part in incident.alert {
            (_, rest) = rest
                .split_once(part)
                .with_context(|| format!("no {part:?}"))?;
        }
        let discards =
            |text: &str| text.contains("windlass bootstrap") || text.contains("windlass resync");
        let may_discard = incident.alert.iter().any(|part| discards(part));
        ensure!(
            may_discard || !(discards(&whole) || discards(&status.out)),
            "it discards data"
        );
        ensure!(
            !may_discard || whole.lines().last().is_some_and(discards),
            "it is not last"
        );
        ensure!(
            !whole.contains("hunter2") && !whole.ends_with(':'),
            "{whole}"
        );
        ensure!(
            alert.change == "opened" && alert.urgent == incident.urgent,
            "{alert:?}"
        );
        ensure!(status.code == Some(1), "{status}");
        Ok(())
    }

    fn recovers(&self, incident: &Incident) -> Result<()> {
        let end = self
            .notifications
            .recv_timeout(NOTIFIED_WITHIN)
            .context("no recovery")?;
        self.web_ui_shows("Nothing needs attention.")?;
        let status = self.cluster.says(&["status"])?;
        self.is_quiet()?;
        ensure!(
            end.change == "resolved" && end.title.contains(incident.recovery),
            "{end:?}"
        );
        ensure!(status.code == Some(0), "{status}");
        Ok(())
    }
}
