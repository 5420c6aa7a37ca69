//! An SSH connection to the first worker that answers.

use std::collections::BTreeMap;
use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use tokio::process::Command;
use tokio::runtime::Runtime;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::timeout;
use windlass_adapters::node::{Nodes, SshLogin};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_report::report::escape::clean;
use windlass_service::config::SERVICE_CONFIG;

use super::payload::REPLICATE;
use super::workers::{self, BARE_REPOSITORY, ROLE, WorkerHost};
use crate::checkout::Checkout;
use crate::console::Console;
use crate::runtime::runtime;
use crate::setup::login::with_touch_hint;

/// `$1` is the cluster. `$2` is empty, or a name under which the command finds standard input.
const AS_WORKER: &str = r#"set -e; cd /; export WINDLASS_CLUSTER="$1" HOME=/var/lib/windlass-worker
if [ -n "$2" ]; then
    folder=$(mktemp -d -p /run); trap 'rm -rf "$folder"' EXIT
    cd "$folder"; (umask 077; cat >"./$2"); chown -R windlass .
fi
shift 2; unset TMPDIR
setpriv --reuid=windlass --regid=windlass --init-groups /usr/local/bin/windlass "$@""#;
/// `$1` is the bare repository, `$2` the text of `replicate.sh`, and `$3` the checkout's remote.
const REPAIR: &str = r#"if cd "$1" 2>/dev/null && [ -n "$(git config windlass.peers)" ]; then
    exec bash -c "$2" replicate --repair "$3"
fi
echo 'The worker has no replicated repository, so there is nothing to repair.'"#;
const SERVICE_STATE: &str =
    "if [ -x /usr/local/bin/windlass ]; then systemctl is-active windlass || true; fi";
const MOVE_WORKER: &str = "To deploy while its machine is down, move the worker to another node: see `windlass help recovery`. For an empty machine in its place, run `windlass node replace NAME`.";
/// As `ssh` reports it.
const CONNECTION_LOST: u8 = 255;

pub struct WorkerLink {
    nodes: Arc<Nodes>,
    node: NodeName,
    pub cluster: String,
    is_interactive: bool,
    /// How long a command may take whose output is read.
    patience: Option<Duration>,
    runtime: Runtime,
}

impl WorkerLink {
    /// Prefers a worker whose service runs.
    pub fn open(session: &Checkout) -> Result<Self> {
        Self::open_with(session, None)
    }

    pub(crate) fn open_with(session: &Checkout, patience: Option<Duration>) -> Result<Self> {
        let model = workers::usable_model(session)?;
        let hosts = workers::defined(&model)?;
        ensure!(
            !hosts.is_empty(),
            "this cluster has no worker: `windlass worker install` sets one up"
        );
        let (mut stopped, mut reasons) = (None, Vec::new());
        for host in &hosts {
            let (mut link, name) = (Self::new(session, &model, host)?, host.name());
            link.patience = patience;
            match with_touch_hint(session.console(), name, || link.read(SERVICE_STATE, &[])) {
                Ok(state) if state.trim() == "active" => return Ok(link),
                Ok(state) if state.is_empty() => {
                    reasons.push(format!(
                        "{name} has no worker: run `windlass worker install`"
                    ));
                }
                Ok(state) => {
                    let text = format!("The worker on {name} is {}.", state.trim());
                    session.console().error(&clean(&text));
                    stopped.get_or_insert(link);
                }
                Err(error) => reasons.push(format!("{error:#}")),
            }
        }
        stopped.with_context(|| {
            let advice = workers::unpushed_port(session, &hosts);
            format!(
                "no worker answers\n{}\n{}",
                reasons.join("\n"),
                advice.as_deref().unwrap_or(MOVE_WORKER)
            )
        })
    }

    fn new(session: &Checkout, model: &Model, host: &WorkerHost) -> Result<Self> {
        let (nodes, node) = match &host.node {
            Some(node) => (session.nodes(model)?, node.clone()),
            None => {
                let node: NodeName = ROLE.parse()?;
                let login = SshLogin {
                    key: session.ssh_identity().map(Path::to_path_buf),
                    ..SshLogin::default()
                };
                let targets = BTreeMap::from([(node.clone(), host.target.clone())]);
                (Arc::new(Nodes::new(login, targets)?), node)
            }
        };
        Ok(Self {
            nodes,
            node,
            cluster: model.cluster.name.to_string(),
            is_interactive: session.console().is_interactive(),
            patience: None,
            runtime: runtime()?,
        })
    }

    /// Returns the command's exit status.
    pub fn windlass(&self, words: &[String]) -> Result<u8> {
        let terminal = self.is_interactive;
        let mut ssh = self.ssh(AS_WORKER, &self.arguments("", words), terminal)?;
        if !terminal {
            // `ssh` would swallow the rest of a script that a shell reads from there.
            ssh.stdin(Stdio::null());
        }
        self.wait(ssh)
    }

    /// Ends the command early once `is_over` returns true, which is asked every few seconds.
    pub(crate) fn windlass_until(
        &self,
        words: &[String],
        is_over: impl Fn() -> bool,
    ) -> Result<()> {
        let mut ssh = self
            .ssh(AS_WORKER, &self.arguments("", words), false)?
            .into_std();
        let mut child = ssh.stdin(Stdio::null()).spawn()?;
        loop {
            std::thread::sleep(Duration::from_secs(5));
            if let Some(status) = child.try_wait()? {
                return self.exit_status(status).map(drop);
            }
            if is_over() {
                child.kill()?;
                return Ok(child.wait().map(drop)?);
            }
        }
    }

    /// The command finds the file as `name` in its working directory.
    pub fn windlass_with_file(&self, words: &[String], name: &str, file: File) -> Result<u8> {
        let mut ssh = self.ssh(AS_WORKER, &self.arguments(name, words), false)?;
        ssh.stdin(file);
        self.wait(ssh)
    }

    pub fn windlass_output(&self, words: &[String]) -> Result<String> {
        self.read(AS_WORKER, &self.arguments("", words))
    }

    pub fn git(&self, service: &str) -> Result<u8> {
        self.wait(self.ssh(r#"exec git "$@""#, &[service, BARE_REPOSITORY], false)?)
    }

    /// Brings its own script, because workers cannot be upgraded while their repositories differ.
    pub fn repair_replicas(&self, checkout: &Path) -> Result<u8> {
        let words = [BARE_REPOSITORY, REPLICATE, super::remote(checkout)];
        let mut ssh = self.ssh(REPAIR, &words, false)?;
        ssh.stdin(Stdio::null());
        self.wait(ssh)
    }

    pub fn serve_ui(&self, output: &dyn Console, port: u16, show_token: bool) -> Result<u8> {
        let config: serde_json::Value =
            windlass_model::yaml::from_str(&self.read(r#"cat "$1""#, &[SERVICE_CONFIG])?)?;
        let listen = config["listen"].as_str();
        let remote: SocketAddr = listen.context("worker.yaml has no `listen`")?.parse()?;
        let local = TcpListener::bind((Ipv4Addr::LOCALHOST, port))
            .and_then(|listener| listener.local_addr())
            .with_context(|| format!("cannot use port {port}; choose another with --port"))?;
        if show_token {
            let token = self.read("cat /etc/windlass/worker/api.token", &[])?;
            output.text(&format!("Token: {}\n", clean(token.trim())));
        }
        // An idle connection would end, and this command also ends when the connection is lost.
        let mut ssh = self.ssh("cat", &[], false)?;
        ssh.stdin(Stdio::piped())
            .process_group(0)
            .kill_on_drop(true);
        self.runtime.block_on(Box::pin(async {
            let mut interrupt = signal(SignalKind::interrupt())?;
            let mut terminate = signal(SignalKind::terminate())?;
            let mut hangup = signal(SignalKind::hangup())?;
            let mut child = ssh.spawn()?;
            let _input = child.stdin.take();
            Box::pin(self.nodes.forward_port(&self.node, local, remote)).await?;
            output.text(&format!("http://{local}/\n"));
            output.note("Ctrl-C closes the tunnel.");
            let is_lost = tokio::select! {
                _ = child.wait() => true,
                _ = interrupt.recv() => false,
                _ = terminate.recv() => false,
                _ = hangup.recv() => false,
            };
            ensure!(!is_lost, "the connection to {} was lost", self.node);
            anyhow::Ok(0)
        }))
    }

    fn arguments<'a>(&'a self, file: &'a str, words: &'a [String]) -> Vec<&'a str> {
        let words = words.iter().map(String::as_str);
        [self.cluster.as_str(), file]
            .into_iter()
            .chain(words)
            .collect()
    }

    fn ssh(&self, script: &str, arguments: &[&str], terminal: bool) -> Result<Command> {
        let command = self
            .nodes
            .root_command(&self.node, script, arguments, terminal);
        Ok(self.runtime.block_on(command)?)
    }

    fn wait(&self, ssh: Command) -> Result<u8> {
        self.exit_status(ssh.into_std().status()?)
    }

    fn read(&self, script: &str, arguments: &[&str]) -> Result<String> {
        let mut ssh = self.ssh(script, arguments, false)?;
        let ended = match self.patience {
            None => ssh.into_std().output()?,
            Some(limit) => {
                ssh.stdin(Stdio::null()).kill_on_drop(true);
                let reading = Box::pin(async { timeout(limit, ssh.output()).await });
                let late = || format!("{} has not responded in time", self.node);
                self.runtime.block_on(reading).with_context(late)??
            }
        };
        let why = String::from_utf8_lossy(&ended.stderr);
        ensure!(
            self.exit_status(ended.status)? == 0,
            "{}: {}",
            self.node,
            why.trim()
        );
        Ok(String::from_utf8(ended.stdout)?)
    }

    fn exit_status(&self, status: ExitStatus) -> Result<u8> {
        match status.code().and_then(|code| u8::try_from(code).ok()) {
            None | Some(CONNECTION_LOST) => bail!("the connection to {} was lost", self.node),
            Some(code) => Ok(code),
        }
    }
}
