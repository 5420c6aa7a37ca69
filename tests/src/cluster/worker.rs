//! A real `windlass worker` that watches a cluster's bare repository, and what its API reports.

use std::fs::File;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use anyhow::Context;
use serde_json::Value;
use windlass_engine::outcome::Outcome;
use windlass_report::report::roll::{RollSubject, message};
use windlass_report::report::terminal::Layout;

use super::command_output::Said;
use super::fixture::{Cluster, run};
use super::keys::private;
use crate::lab::wait_until;
use crate::port;

pub struct Worker {
    child: Child,
    config: PathBuf,
    log: PathBuf,
    url: String,
    program: PathBuf,
    hook_secret: PathBuf,
    /// Without it, the API's reports quote no logs.
    api_token: PathBuf,
    /// Set where people want to inspect it afterwards.
    outlives_us: bool,
}

/// How the roll of a commit ended.
#[derive(Debug, Clone)]
pub struct Report {
    /// "rolled-out", "rolled-back", "refused", "unchanged", "stuck".
    pub outcome: String,
    pub bundle: Option<String>,
    /// The text that people read.
    pub text: String,
    pub value: Value,
}

impl Report {
    fn of(roll: &Value) -> anyhow::Result<Self> {
        let outcome = serde_json::from_value(roll.clone()).context("an outcome")?;
        Ok(Self {
            outcome: roll["outcome"].as_str().unwrap_or_default().to_owned(),
            bundle: roll["bundle"].as_str().map(str::to_owned),
            text: text(&outcome, roll),
            value: roll.clone(),
        })
    }
}

fn text(outcome: &Outcome, roll: &Value) -> String {
    let of = RollSubject {
        commit: roll["commit"].as_str().unwrap_or_default(),
        subject: roll["subject"].as_str().unwrap_or_default(),
        retry: "windlass retry demo",
        ..RollSubject::default()
    };
    Layout::default().message(&message(outcome, &of))
}

/// Creates it with a random value, unless it exists.
fn secret_file(cluster: &Cluster, name: &str) -> anyhow::Result<PathBuf> {
    let file = cluster.dir().join(name);
    if !file.exists() {
        let value = run(Command::new("openssl").args(["rand", "-hex", "32"]))?;
        private(&file, value.trim().as_bytes())?;
    }
    Ok(file)
}

impl Worker {
    /// `queue` is the configuration's part about it, and further keys: nothing, or lines. Worker number `n` has its
    /// own state.
    pub(super) fn start(
        cluster: &Cluster,
        program: &Path,
        queue: &str,
        n: usize,
    ) -> anyhow::Result<Self> {
        let own = if n == 0 { String::new() } else { n.to_string() };
        let listen = SocketAddr::from(([127, 0, 0, 1], port::free()?));
        let hook_secret = secret_file(cluster, "hook-secret")?;
        let (api, api_token) = match queue.contains("api:") {
            true => ("", "token"),
            false => ("api: { token_file: api-token }\n", "api-token"),
        };
        let api_token = secret_file(cluster, api_token)?;
        let config = cluster.dir().join(format!("worker{own}.yaml"));
        let log = cluster.dir().join(format!("worker{own}.log"));
        let acme = cluster
            .answers()
            .get(n)
            .zip(cluster.resolver())
            .map_or_else(String::new, |(address, resolver)| {
                format!("acme: {{ listen: \"{address}\", resolvers: [\"{resolver}\"] }}\n")
            });
        let opened = cluster.age_identity().map_or_else(String::new, |file| {
            format!("age_identities: [{}]\n", file.display())
        });
        let sweep = if queue.contains("sweep:") {
            ""
        } else {
            "sweep: 60s\n"
        };
        let text = format!(
            "state: state{own}\nlisten: {listen}\n{queue}{api}{acme}{opened}hook: {{ secret_files: [hook-secret] }}\n\
             ssh: {{ identity_file: {key} }}\ncertificates: {certificates}\nsecrets: {secrets}\nca_file: {ca}\n\
             {sweep}clusters:\n  - name: demo\n    poll: 1s\n    {watched}\n",
            key = cluster.ssh_key().display(),
            certificates = cluster.certificates().display(),
            secrets = cluster.secrets().display(),
            ca = cluster.ca().display(),
            watched = cluster.watched(),
        );
        std::fs::write(&config, text)?;
        let mut worker = Self {
            child: spawn(program, &config, &log)?,
            config,
            log,
            url: format!("http://{listen}"),
            program: program.to_owned(),
            hook_secret,
            api_token,
            outlives_us: false,
        };
        worker.wait_ready()?;
        Ok(worker)
    }

    fn wait_ready(&mut self) -> anyhow::Result<()> {
        let ready = wait_until(Duration::from_secs(30), || {
            self.child.try_wait().is_ok_and(|ended| ended.is_some()) || self.get("/readyz").is_ok()
        });
        if self.child.try_wait()?.is_some() || ready.is_err() {
            anyhow::bail!("the worker did not start:\n{}", self.log_tail(30));
        }
        Ok(())
    }

    /// `windlass ARGUMENTS --config worker.yaml`, run to its end.
    pub fn says(&self, arguments: &[&str]) -> anyhow::Result<Said> {
        let mut command = Command::new(&self.program);
        Said::of(command.args(arguments).arg("--config").arg(&self.config))
    }

    pub fn status(&self, options: &[&str]) -> anyhow::Result<Said> {
        self.on_its_machine(&[&["status"], options].concat())
    }

    /// `windlass ARGUMENTS` as on the worker's machine, without a checkout.
    pub fn on_its_machine(&self, arguments: &[&str]) -> anyhow::Result<Said> {
        let mut command = Command::new(&self.program);
        command
            .current_dir("/")
            .env("WINDLASS_CONFIG", &self.config);
        Said::of(command.args(arguments))
    }

    /// kill -9, as a crash would.
    pub fn kill(&mut self) -> anyhow::Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        Ok(())
    }

    /// Starts it again with the state that it had on disk.
    pub fn restart(&mut self) -> anyhow::Result<()> {
        self.respawn()?;
        self.wait_ready()
    }

    /// Like `restart`, without waiting until it is ready.
    pub fn respawn(&mut self) -> anyhow::Result<()> {
        self.child = spawn(&self.program, &self.config, &self.log)?;
        Ok(())
    }

    /// Sends SIGTERM and waits for its end.
    pub fn terminate(&mut self) -> anyhow::Result<ExitStatus> {
        run(Command::new("kill").args(["-TERM", &self.pid().to_string()]))?;
        let ended = wait_until(Duration::from_secs(90), || {
            self.child.try_wait().is_ok_and(|ended| ended.is_some())
        });
        ended.with_context(|| format!("the worker goes on:\n{}", self.log_tail(30)))?;
        Ok(self.child.wait()?)
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    pub fn hook_secret(&self) -> &Path {
        &self.hook_secret
    }

    /// A GET on the worker's HTTP server, without a sign-in or a token; the body.
    pub fn get(&self, path: &str) -> anyhow::Result<String> {
        self.get_with(path, &[])
    }

    fn get_with(&self, path: &str, options: &[&str]) -> anyhow::Result<String> {
        run(Command::new("curl")
            .args(["--silent", "--show-error", "--fail", "--max-time", "5"])
            .args(options)
            .arg(format!("{}{path}", self.url)))
    }

    fn json(&self, path: &str) -> anyhow::Result<Value> {
        let token = std::fs::read_to_string(&self.api_token)?;
        let body = self.get_with(path, &["--oauth2-bearer", token.trim()])?;
        serde_json::from_str(&body).with_context(|| format!("the answer to {path}"))
    }

    /// The outcome of a commit, once the worker has reported it.
    pub fn report(&self, commit: &str) -> anyhow::Result<Option<Report>> {
        Ok(self.reports(commit)?.into_iter().next())
    }

    /// All reports about a commit, the newest first.
    pub fn reports(&self, commit: &str) -> anyhow::Result<Vec<Report>> {
        let rolls = self.json("/api/v1/rolls?cluster=demo&limit=20")?;
        let all = rolls.as_array().into_iter().flatten();
        let of_commit = all.filter(|roll| roll["commit"] == commit);
        of_commit.map(Report::of).collect()
    }

    /// Whether every event has been completed.
    pub fn is_idle(&self) -> anyhow::Result<bool> {
        let events = self.json("/api/v1/events")?;
        let mut all = events.as_array().into_iter().flatten();
        Ok(all.all(|event| event["state"] == "done") && self.live()?.is_empty())
    }

    /// Waits until the active roll reports this status for the node.
    pub fn until(&self, node: &str, says: &str) -> anyhow::Result<()> {
        let mut live = Vec::new();
        let said = wait_until(Duration::from_secs(60), || {
            live = self.live().unwrap_or_default();
            live.iter()
                .any(|(name, state)| name == node && state.contains(says))
        });
        said.with_context(|| {
            format!(
                "{node} does not say {says:?}: {live:?}\n{}",
                self.log_tail(30)
            )
        })
    }

    /// Each node of the active roll with its status.
    pub fn live(&self) -> anyhow::Result<Vec<(String, String)>> {
        let cluster = self.json("/api/v1/clusters/demo")?;
        let nodes = cluster["live"]["nodes"]
            .as_array()
            .cloned()
            .unwrap_or_default();
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        Ok(nodes
            .iter()
            .map(|node| (text(&node["node"]), text(&node["state"])))
            .collect())
    }

    pub fn is_quarantined(&self, report: &Report) -> anyhow::Result<bool> {
        let cluster = self.json("/api/v1/clusters/demo")?;
        let bundle = report.bundle.as_deref().unwrap_or("none");
        Ok(cluster["quarantine"].to_string().contains(bundle))
    }

    pub fn log(&self) -> anyhow::Result<String> {
        std::fs::read_to_string(&self.log).context("the worker's log")
    }

    pub fn log_tail(&self, lines: usize) -> String {
        let text = self.log().unwrap_or_default();
        let all: Vec<&str> = text.lines().collect();
        all[all.len().saturating_sub(lines)..].join("\n")
    }

    /// Keeps the worker running; returns its log file.
    pub fn leave_running(mut self) -> PathBuf {
        self.outlives_us = true;
        self.log.clone()
    }
}

fn spawn(program: &Path, config: &Path, log: &Path) -> anyhow::Result<Child> {
    let log = File::options().create(true).append(true).open(log)?;
    Command::new(program)
        .args(["worker", "--config"])
        .arg(config)
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log)
        .spawn()
        .with_context(|| format!("cannot start {}", program.display()))
}

impl Drop for Worker {
    fn drop(&mut self) {
        if !self.outlives_us {
            drop(self.child.kill());
            drop(self.child.wait());
        }
    }
}
