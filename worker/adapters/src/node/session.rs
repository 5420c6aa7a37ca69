//! One SSH connection to a node: an OpenSSH master that several commands share. A node that hangs,
//! a link that dies silently and a command that never ends all become errors in bounded time.

use std::io;
use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

use openssh::{ControlPersist, KnownHosts, Session, SessionBuilder};
use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader, DuplexStream};
use tokio::process::Command;
use tokio::sync::Semaphore;
use windlass_model::ids::NodeName;
use windlass_model::shell::shell_quote;

use super::command_loop::{CommandLoop, LOOP_COMMAND, Printed};
use super::jump::JumpDial;
use super::master::Master;
use super::refusal::{refused, with_sources};
use super::ssh_config::{SshLogin, SshTarget};
use crate::ports::NodeError;

/// sshd's `MaxSessions` is 10, and sessions above it fail without a reason.
const COMMANDS_AT_ONCE: usize = 6;
/// They count as sessions too, until sshd has seen them end.
const SPARE_SHELLS: usize = 4;
/// With `ServerAliveCountMax 3`, a dead link is noticed after 15 seconds.
const ALIVE_EVERY: Duration = Duration::from_secs(5);
/// A connection that was idle for longer is checked before use.
const FRESH_FOR: Duration = Duration::from_secs(5);
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// A shell that waits for a command keeps the master from being idle. It lasts from one health check
/// to the next.
const SPARE_FOR: Duration = Duration::from_secs(75);
/// An idle master ends by itself, so that a killed worker leaves none behind.
const IDLE: NonZeroUsize = NonZeroUsize::MIN.saturating_add(89);

/// Connects to `$1`, port `$2`, prints `$3`, and copies both ways until one side ends. Unlike
/// forwarding by sshd it needs no permission there, and it reports that the connection was accepted.
const RELAY: &str = r#"LC_ALL=C; exec 2>&1; exec 3<>"/dev/tcp/$1/$2" || exit; exec 2>/dev/null; echo "$3"; cat <&3 & cat <&0 >&3 & wait -n; kill $(jobs -p)"#;
const OPEN: &str = "windlass: open";
/// Longer than any probe, so that only a relay whose worker is gone meets it.
const RELAY_SECONDS: &str = "30";
const RELAY_BUFFER: usize = 16 * 1024;

pub(super) struct Connection {
    /// Shells that wait for a command, each with the time at which its last one ended.
    spare: Arc<Mutex<Vec<(CommandLoop, Instant)>>>,
    session: Arc<Master>,
    permits: Arc<Semaphore>,
    used: Mutex<Instant>,
}

/// Why the end of a command is unknown.
#[derive(Debug, thiserror::Error)]
pub(super) enum CommandError {
    #[error("no answer within {} seconds", .0.as_secs())]
    Late(Duration),
    #[error("{0}")]
    Broken(String),
}

impl Connection {
    pub(super) async fn dial(
        dir: &Path,
        config: &Path,
        node: &NodeName,
        target: &SshTarget,
        login: &SshLogin,
        key_owner: impl Fn(&str) -> Option<NodeName>,
    ) -> Result<Self, NodeError> {
        let session = match target.jump.as_deref() {
            None => connect(dir, config, target, login)
                .await
                .map_err(|error| refused(node, target, login, &with_sources(&error), key_owner))?,
            Some(jump) => {
                let options = [
                    "BatchMode=yes".to_owned(),
                    "StrictHostKeyChecking=yes".to_owned(),
                    format!("ControlPersist={IDLE}s"),
                    format!("ServerAliveInterval={}", ALIVE_EVERY.as_secs()),
                ];
                let dial = JumpDial {
                    node,
                    target,
                    jump,
                    login,
                };
                dial.connect(dir, config, &options, key_owner).await?
            }
        };
        Ok(Self {
            spare: Arc::default(),
            session: Arc::new(Master::new(session)),
            permits: Arc::new(Semaphore::new(COMMANDS_AT_ONCE)),
            used: Mutex::new(Instant::now()),
        })
    }

    /// Whether the node still answers. It is only asked if the connection was idle for a while.
    pub(super) async fn is_alive(&self) -> bool {
        let idle = self.used.lock().elapsed();
        // A spare shell ends with the master.
        if idle < FRESH_FOR
            || self
                .spare
                .lock()
                .last_mut()
                .is_some_and(|(shell, _)| shell.is_running())
        {
            return true;
        }
        matches!(
            tokio::time::timeout(CHECK_TIMEOUT, self.session.check()).await,
            Ok(Ok(()))
        )
    }

    /// Runs a command with `stdin` as its standard input.
    pub(super) async fn run(
        &self,
        argv: &[&str],
        stdin: &[u8],
        limit: Duration,
    ) -> Result<Printed, CommandError> {
        let run = self.run_unbounded(argv, stdin);
        let output = tokio::time::timeout(limit, run)
            .await
            .map_err(|_| CommandError::Late(limit))?
            .map_err(|error| CommandError::Broken(with_sources(&error)))?;
        *self.used.lock() = Instant::now();
        Ok(output)
    }

    /// An `ssh` that runs a command over this connection with the caller's input and output.
    /// `openssh` cannot ask for a terminal.
    pub(super) fn client(&self, argv: &[&str], terminal: bool) -> Command {
        // sshd may allow very few sessions.
        self.spare.lock().clear();
        let mut ssh = Command::new("ssh");
        ssh.arg("-S").arg(self.session.control_socket());
        // If the master is gone, `ssh` must fail and not dial without the pinned keys.
        ssh.args(["-F", "/dev/null", "-o", "ProxyCommand=false"]);
        ssh.args(["-o", "BatchMode=yes", "-o", "LogLevel=QUIET", "-e", "none"]);
        ssh.args([if terminal { "-t" } else { "-T" }, "--", "node"]);
        ssh.args(argv.iter().map(|word| shell_quote(word)));
        ssh
    }

    /// Returns the output of a command that reads `input`.
    pub(super) async fn feed(
        &self,
        argv: &[&str],
        input: Option<std::fs::File>,
    ) -> io::Result<String> {
        let mut ssh = self.client(argv, false);
        ssh.stdin(input.map_or_else(Stdio::null, Into::into));
        let ended = ssh.kill_on_drop(true).output().await?;
        if !ended.status.success() {
            let errors = String::from_utf8_lossy(&ended.stderr);
            let why = errors.lines().next().unwrap_or("the connection was lost");
            return Err(io::Error::other(why));
        }
        Ok(String::from_utf8_lossy(&ended.stdout).into_owned())
    }

    pub(super) async fn forward_port(
        &self,
        local: SocketAddr,
        remote: SocketAddr,
    ) -> Result<(), openssh::Error> {
        let kind = openssh::ForwardType::Local;
        self.session.request_port_forward(kind, local, remote).await
    }

    /// A TCP connection that the node makes. The inner error is the node's reason against it.
    pub(super) async fn relay(
        &self,
        to: SocketAddr,
    ) -> Result<Result<DuplexStream, String>, CommandError> {
        let broken = |error: &dyn std::error::Error| CommandError::Broken(with_sources(error));
        let permit = Arc::clone(&self.permits).acquire_owned().await;
        let (ip, port) = (to.ip().to_string(), to.port().to_string());
        let argv = [
            "timeout",
            RELAY_SECONDS,
            "bash",
            "-c",
            RELAY,
            "windlass",
            &ip,
            &port,
            OPEN,
        ];
        let mut child = self
            .client(&argv, false)
            .process_group(0)
            .kill_on_drop(true)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .map_err(|error| broken(&error))?;
        let (Some(mut input), Some(output)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(CommandError::Broken("ssh has no pipes".to_owned()));
        };
        let mut output = BufReader::new(output);
        // The user's shell may print something first.
        let mut head = (&mut output).take(RELAY_BUFFER as u64).lines();
        let mut last = None;
        loop {
            match head.next_line().await.map_err(|error| broken(&error))? {
                Some(line) if line.ends_with(OPEN) => break,
                Some(line) => last = Some(line),
                None => {
                    let lost = || {
                        CommandError::Broken(
                            "the connection ended, or the node has no bash".to_owned(),
                        )
                    };
                    return last.map(Err).ok_or_else(lost);
                }
            }
        }
        *self.used.lock() = Instant::now();
        let (ours, theirs) = tokio::io::duplex(RELAY_BUFFER);
        let master = Arc::clone(&self.session);
        tokio::spawn(async move {
            let _held = (permit, child, master);
            let (mut from_worker, mut to_worker) = tokio::io::split(ours);
            tokio::select! {
                _ = tokio::io::copy(&mut from_worker, &mut input) => {}
                _ = tokio::io::copy(&mut output, &mut to_worker) => {}
            }
        });
        Ok(Ok(theirs))
    }

    async fn run_unbounded(&self, argv: &[&str], stdin: &[u8]) -> io::Result<Printed> {
        let _permit = self.permits.acquire().await;
        let spare = self.spare.lock().pop_if(|(shell, _)| shell.is_running());
        let shell = match spare {
            Some((shell, _)) => shell,
            None => CommandLoop::start(self.client(&LOOP_COMMAND, false))?,
        };
        let (printed, shell) = Box::pin(shell.run(argv, stdin)).await?;
        self.keep(shell);
        Ok(printed)
    }

    fn keep(&self, shell: CommandLoop) {
        let now = Instant::now();
        let mut shells = self.spare.lock();
        shells.truncate(SPARE_SHELLS - 1);
        shells.push((shell, now));
        drop(shells);
        let spare = Arc::downgrade(&self.spare);
        tokio::spawn(async move {
            tokio::time::sleep(SPARE_FOR).await;
            if let Some(spare) = spare.upgrade() {
                spare.lock().retain(|(_, since)| *since != now);
            }
        });
    }
}

async fn connect(
    dir: &Path,
    config: &Path,
    target: &SshTarget,
    login: &SshLogin,
) -> Result<Session, openssh::Error> {
    let mut builder = SessionBuilder::default();
    builder
        .user(target.user.clone())
        .port(target.port)
        .known_hosts_check(KnownHosts::Strict)
        .config_file(config)
        .control_directory(dir)
        .clean_history_control_directory(false)
        .control_persist(ControlPersist::IdleFor(IDLE))
        .connect_timeout(login.connect_timeout)
        .server_alive_interval(ALIVE_EVERY);
    if let Some(key) = &login.key {
        builder.keyfile(key);
    }
    // `ssh` limits only the time for connecting, but the login may hang as well.
    let limit = login.connect_timeout * 2 + CHECK_TIMEOUT;
    tokio::time::timeout(limit, builder.connect(&target.host))
        .await
        .unwrap_or_else(|_| Err(openssh::Error::Connect(io::ErrorKind::TimedOut.into())))
}
