//! Connects to a node through its jump node. Each connection has a first hop of its own, so that a
//! new connection is new on both hops; and each hop has a log of its own, so that an error names the
//! machine to check.

use std::io;
use std::path::Path;
use std::process::Stdio;

use openssh::Session;
use tokio::process::Command;
use windlass_model::ids::NodeName;

use super::refusal::{has_answered, refused};
use super::ssh_config::{JumpNode, SshLogin, SshTarget, write_config};
use crate::ports::NodeError;

/// `ProxyJump` would give the first hop neither the worker's key nor its own pinned host keys. All
/// values come from the environment, so that neither `ssh` nor the shell expands them.
const FIRST_HOP: &str = r#"ProxyCommand=ssh -F "$JUMP_CONFIG" -E "$JUMP_LOG" -o BatchMode=yes -o StrictHostKeyChecking=yes -o "ConnectTimeout=$JUMP_TIMEOUT" -o ServerAliveInterval=5 ${JUMP_KEY:+-o IdentitiesOnly=yes -i "$JUMP_KEY"} -l "$JUMP_USER" -p "$JUMP_PORT" -W "$JUMP_TO" -- "$JUMP_HOST""#;

/// One attempt to connect.
pub(super) struct JumpDial<'a> {
    pub(super) node: &'a NodeName,
    pub(super) target: &'a SshTarget,
    pub(super) jump: &'a JumpNode,
    pub(super) login: &'a SshLogin,
}

/// What `ssh` logged on each hop of an attempt that failed.
struct HopLogs {
    first: String,
    second: String,
}

impl JumpDial<'_> {
    /// `options` are those of every master.
    pub(super) async fn connect(
        &self,
        dir: &Path,
        config: &Path,
        options: &[String],
        key_owner: impl Fn(&str) -> Option<NodeName>,
    ) -> Result<Session, NodeError> {
        match self.launch(dir, config, options).await {
            Ok(Ok(session)) => Ok(session),
            Ok(Err(logs)) => Err(self.explain(&logs, key_owner)),
            Err(error) => Err(self.unreachable(format!("cannot start ssh: {error}"))),
        }
    }

    /// Starts the master as `SessionBuilder` does, which cannot set its environment.
    async fn launch(
        &self,
        dir: &Path,
        config: &Path,
        options: &[String],
    ) -> io::Result<Result<Session, HopLogs>> {
        let (target, jump) = (self.target, &self.jump.target);
        let own = tempfile::Builder::new().prefix("jump-").tempdir_in(dir)?;
        let (first, second) = (own.path().join("jump-log"), own.path().join("log"));
        let timeout = self.login.connect_timeout;
        let key = self.login.key.as_deref();
        let mut ssh = Command::new("ssh");
        // `ssh` runs the first hop with $SHELL, which is nologin for the worker's own user.
        ssh.env("SHELL", "/bin/sh")
            .env(
                "JUMP_CONFIG",
                write_config(own.path(), &self.jump.name, jump, &[])?,
            )
            .env("JUMP_LOG", &first)
            .env("JUMP_TIMEOUT", timeout.as_secs().to_string())
            .env("JUMP_KEY", key.unwrap_or_else(|| Path::new("")))
            .env("JUMP_USER", &jump.user)
            .env("JUMP_HOST", &jump.host)
            .env("JUMP_PORT", jump.port.to_string())
            .env("JUMP_TO", format!("[{}]:{}", target.host, target.port));
        ssh.args(["-M", "-f", "-N", "-o", FIRST_HOP]);
        ssh.arg("-F").arg(config).arg("-E").arg(&second);
        ssh.arg("-S").arg(own.path().join("master"));
        ssh.args(options.iter().flat_map(|option| ["-o", option]));
        // This time includes the first hop's, which must end first to log its reason.
        ssh.args(["-o", &format!("ConnectTimeout={}", timeout.as_secs() * 2)]);
        if let Some(key) = key {
            ssh.args(["-o", "IdentitiesOnly=yes", "-i"]).arg(key);
        }
        ssh.args([
            "-l",
            &target.user,
            "-p",
            &target.port.to_string(),
            "--",
            &target.host,
        ]);
        // The first hop starts before `-f` leaves the terminal, so Ctrl-C would end it.
        ssh.process_group(0);
        ssh.stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        // `ssh` limits only the time for connecting, but the login may hang as well.
        let ended = tokio::time::timeout(timeout * 4, ssh.kill_on_drop(true).status()).await;
        if ended
            .ok()
            .transpose()?
            .is_some_and(|status| status.success())
        {
            return Ok(Ok(Session::new_process_mux(own)));
        }
        let read = |log| std::fs::read_to_string(log).unwrap_or_default();
        Ok(Err(HopLogs {
            first: read(first),
            second: read(second),
        }))
    }

    fn explain(&self, logs: &HopLogs, key_owner: impl Fn(&str) -> Option<NodeName>) -> NodeError {
        if has_answered(&logs.second) {
            return refused(self.node, self.target, self.login, &logs.second, key_owner);
        }
        let (jump, host, port) = (&self.jump.name, &self.target.host, self.target.port);
        if logs.first.contains("administratively prohibited") {
            return self.unreachable(format!(
                "its jump node {jump} does not forward to {host} port {port}: allow it for the user {} there, in sshd \
                 (AllowTcpForwarding, DisableForwarding, PermitOpen) and in authorized_keys (restrict, no-port-forwarding)",
                self.jump.target.user
            ));
        }
        let mut first = logs.first.lines().filter(|line| is_error(line));
        let forwarding = first
            .clone()
            .find_map(|line| line.split_once("open failed: "));
        if forwarding.is_none() && first.next().is_some() {
            let error = refused(jump, &self.jump.target, self.login, &logs.first, key_owner);
            return self.unreachable(format!("its jump node {error}"));
        }
        let why = match forwarding {
            Some((_, why)) => why.trim_start_matches("connect failed: "),
            None => logs.second.lines().next().unwrap_or("the login timed out"),
        };
        self.unreachable(format!(
            "{why} (ssh from {jump} to {host} port {port}: check that the machine is up, the address is right and the \
             port is open for {jump})"
        ))
    }

    fn unreachable(&self, why: String) -> NodeError {
        let node = self.node.clone();
        NodeError::Unreachable { node, why }
    }
}

/// `ssh` also logs advice on key exchanges, and that the second hop ended it.
fn is_error(line: &str) -> bool {
    let others = ["**", "Warning:", "Killed by signal"];
    !line.trim().is_empty() && !others.iter().any(|other| line.starts_with(other))
}
