//! Logs in to a machine as its owner. `~/.ssh/config` only resolves what was typed: the login itself
//! uses nothing that a node's file cannot express, so what works here also works in a roll.

use std::fmt::{self, Write as _};
use std::io::Write as _;
use std::net::Ipv6Addr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::str::FromStr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use std::{env, fs};

use anyhow::{Context as _, Result, anyhow, ensure};
use windlass_model::model::names::{Host, UserName};

use windlass_adapters::node::{SshTarget, own_node};
use windlass_adapters::secrets::keys;

use super::host_key::HostKeyTrust;
use super::shared_connection::SharedConnection;
use super::{host_key, owner_keys};
use crate::checkout::Checkout;
use crate::console::{Console, note_if_slow};
use crate::shell_word::quoted;

const NO_SSH: &str = "cannot run `ssh` (Debian package openssh-client)";
/// The exit status of `ssh` for its own failures.
const SSH_FAILED: i32 = 255;
/// Compression shrinks the upload of the worker's program to a third.
const OPTIONS: &str = "BatchMode yes\nStrictHostKeyChecking yes\nUpdateHostKeys no\nCheckHostIP no
GlobalKnownHostsFile /dev/null\nPreferredAuthentications publickey\nLogLevel ERROR
ConnectTimeout 15\nServerAliveInterval 15\nCompression yes\n";
const OWN_KEYS: &str = "umask 077; file=~/.ssh/authorized_keys";
const KEY_FOLDER: &str = "/etc/ssh/authorized_keys.d";
/// Adds the lines on standard input that `$file` lacks.
const AUTHORIZE: &str = r#"set -e; mkdir -p "${file%/*}"; touch "$file"
[ -z "$(tail -c 1 "$file")" ] || echo >>"$file"
while read -r key; do [ -z "$key" ] || grep -qxF -- "$key" "$file" || printf '%s\n' "$key" >>"$file"; done"#;
/// Removes the lines of `$file` that have one of the keys on standard input.
const REVOKE: &str = r#"set -e; [ -e "$file" ] || exit 0; file=$(readlink -f "$file"); cp -p "$file" "$file.new"
grep -vFf - "$file" >"$file.new" || [ $? = 1 ]; sync "$file.new"; mv "$file.new" "$file""#;

/// `[USER@]HOST[:PORT]`, where HOST may be an alias of `~/.ssh/config`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Destination {
    user: Option<UserName>,
    host: String,
    port: Option<u16>,
}

impl FromStr for Destination {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.strip_prefix("ssh://").unwrap_or(text);
        let (user, rest) = match text.split_once('@') {
            Some((user, rest)) => (Some(user.parse()?), rest),
            None => (None, text),
        };
        let is_ipv6 = rest.ends_with(']') || rest.parse::<Ipv6Addr>().is_ok();
        let (host, port) = match rest.rsplit_once(':').filter(|_| !is_ipv6) {
            Some((host, port)) => match port.parse::<u16>() {
                Ok(port @ 1..) => (host, Some(port)),
                _ => return Err(format!("{port:?} is not a port: write USER@HOST:PORT")),
            },
            None => (rest, None),
        };
        let host = host.trim_matches(['[', ']']).to_owned();
        host.parse::<Host>()?;
        Ok(Self { user, host, port })
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(user) = &self.user {
            write!(f, "{user}@")?;
        }
        match self.port {
            Some(port) if self.host.contains(':') => write!(f, "[{}]:{port}", self.host),
            Some(port) => write!(f, "{}:{port}", self.host),
            None => f.write_str(&self.host),
        }
    }
}

/// What `ssh -G` prints for a destination.
struct OwnerConfig(String);

impl OwnerConfig {
    fn read(to: &Destination, options: &[&str]) -> Result<Self> {
        let mut ssh = Command::new("ssh");
        ssh.arg("-G").args(options);
        ssh.args(to.user.iter().map(|user| format!("-l{user}")));
        ssh.args(to.port.map(|port| format!("-p{port}")));
        let ended = ssh.args(["--", &to.host]).output().context(NO_SSH)?;
        ensure!(ended.status.success(), "ssh: {}", complaint(&ended));
        Ok(Self(String::from_utf8(ended.stdout)?))
    }

    fn all(&self, key: &str) -> Vec<&str> {
        let lines = self.0.lines();
        lines
            .filter_map(|line| line.strip_prefix(key)?.strip_prefix(' '))
            .collect()
    }

    fn one(&self, key: &str) -> &str {
        self.all(key).first().copied().unwrap_or_default()
    }

    fn target(&self) -> Result<SshTarget> {
        let host: Host = self.one("hostname").parse().map_err(anyhow::Error::msg)?;
        let user: UserName = self.one("user").parse().map_err(anyhow::Error::msg)?;
        Ok(SshTarget {
            host: host.to_string(),
            port: self.one("port").parse()?,
            user: user.to_string(),
            host_keys: Vec::new(),
            sudo: user.as_str() != "root",
            jump: None,
        })
    }

    /// The keys to try: those configured for the machine, then the agent and the default files.
    fn identities(&self, to: &Destination) -> Result<Vec<Option<PathBuf>>> {
        let mut files = self.all("identityfile");
        if files == Self::read(to, &["-F", "none"])?.all("identityfile") {
            files.clear();
        }
        let files = files.into_iter().map(expanded);
        let usable = files.filter(|file| keys::ssh_key(file, keys::has_agent()).is_ok());
        Ok(usable.map(Some).chain([None]).collect())
    }
}

fn expanded(path: &str) -> PathBuf {
    let below_home = path.strip_prefix("~/").or_else(|| path.strip_prefix("%d/"));
    match (below_home, env::home_dir()) {
        (Some(rest), Some(home)) => home.join(rest),
        _ => PathBuf::from(path),
    }
}

/// In batch mode `ssh` waits silently for a hardware key, or for an agent that asks its owner.
pub(crate) fn with_touch_hint<T>(
    console: &dyn Console,
    host: &str,
    log_in: impl FnOnce() -> T,
) -> T {
    let hint = format!("Logging in to {host}. If your SSH key needs a touch, touch it now.");
    note_if_slow(console, Duration::from_secs(3), &hint, log_in)
}

/// After the first successful login, it and its clones keep that connection.
#[derive(Clone)]
pub(crate) struct Login {
    pub(crate) target: SshTarget,
    /// `None`: the SSH agent and the default files.
    pub(crate) identity: Option<PathBuf>,
    connection: Arc<OnceLock<SharedConnection>>,
    console: Arc<dyn Console>,
}

impl Login {
    pub(crate) fn of_node(session: &Checkout, target: &SshTarget) -> Result<Self> {
        session.ssh_key().map_err(anyhow::Error::msg)?;
        Ok(Self {
            target: target.clone(),
            identity: session.ssh_identity().map(Path::to_owned),
            connection: Arc::default(),
            console: session.shared_console(),
        })
    }

    /// Has the host key confirmed, finds a key that logs in, and tests sudo.
    pub(crate) fn first_contact(
        session: &Checkout,
        to: &Destination,
        trust: &HostKeyTrust,
    ) -> Result<Self> {
        let config = OwnerConfig::read(to, &[])?;
        ensure!(
            config.one("proxyjump").is_empty() && config.one("proxycommand").is_empty(),
            "your SSH configuration reaches {to} through a proxy. Give an address that works \
             directly, or write the node's file with `ssh.jump`: see `windlass help nodes`"
        );
        let mut login = Self::of_node(session, &config.target()?)?;
        session.console().note(&format!("Connecting to {to}."));
        let key = login.shown_host_key()?;
        let files = config.one("userknownhostsfile").split(' ').map(expanded);
        let (host, port) = (&login.target.host, login.target.port);
        let known = host_key::known(&Vec::from_iter(files), host, port);
        host_key::confirm(session.console(), host, &key, &known, trust)?;
        login.target.host_keys.push(key);
        if !matches!(config.one("identityagent"), "" | "none" | "SSH_AUTH_SOCK") {
            session.console().note("Windlass ignores IdentityAgent: to use that agent, export its socket as SSH_AUTH_SOCK.");
        }
        // Only a key that the command line names rules out the others.
        let remembered = owner_keys::remembered_ssh_key(session.repo());
        if login.identity.is_none() || login.identity == remembered {
            let first = login.identity.take().map(Some);
            for identity in first.into_iter().chain(config.identities(to)?) {
                login.identity = identity;
                if login.identity.is_none() || login.as_user("true", b"").is_ok() {
                    break;
                }
            }
        }
        let script = r#"[ "$(id -u)" = 0 ] || sudo -n true || echo needs-password"#;
        ensure!(
            !login.as_user(script, b"")?.contains("needs-password"),
            "{to} cannot use sudo without a password. Log in as root, or add this line to a file \
             in /etc/sudoers.d there: {} ALL=(ALL) NOPASSWD: ALL",
            login.target.user
        );
        Ok(login)
    }

    pub(super) fn console(&self) -> &dyn Console {
        &*self.console
    }

    /// Runs a script of `sh`, and returns its standard output.
    pub(crate) fn as_user(&self, script: &str, stdin: &[u8]) -> Result<String> {
        self.run(&format!("sh -c {}", quoted(script)), stdin)
    }

    pub(crate) fn as_root(&self, script: &str, stdin: &[u8]) -> Result<String> {
        let sudo = if self.target.sudo { "sudo -n " } else { "" };
        self.run(&format!("{sudo}sh -c {}", quoted(script)), stdin)
    }

    /// Takes lines of authorized_keys.
    pub(crate) fn authorize_workers(&self, public_keys: &str) -> Result<()> {
        let lines = format!("{public_keys}\n");
        self.as_user(&format!("{OWN_KEYS}\n{AUTHORIZE}"), lines.as_bytes())?;
        // Some providers rewrite that file at every boot. sshd reads this one from the first roll on.
        let file = quoted(&format!("{KEY_FOLDER}/{}+workers", self.target.user));
        let script = format!("umask 022; file={file}\n{AUTHORIZE}");
        self.as_root(&script, lines.as_bytes()).map(drop)
    }

    /// Takes a key in base64 on each line.
    pub(crate) fn revoke_workers(&self, keys: &str) -> Result<()> {
        self.as_user(&format!("{OWN_KEYS}\n{REVOKE}"), keys.as_bytes())?;
        // Also the files of earlier logins.
        let script = format!(
            "keys=$(cat); for file in {KEY_FOLDER}/*+workers; do echo \"$keys\" | file=$file sh -c {} || exit; done",
            quoted(REVOKE)
        );
        self.as_root(&script, keys.as_bytes()).map(drop)
    }

    /// The fingerprint of the key with which a new connection logs in.
    pub(crate) fn accepted_key(&self) -> Result<String> {
        let dir = tempfile::tempdir()?;
        let mut ssh = self.ssh(dir.path())?;
        ssh.args(["-v", "machine", "true"]).stdin(Stdio::null());
        let ended = with_touch_hint(&*self.console, &self.target.host, || ssh.output());
        let ended = ended.context(NO_SSH)?;
        let log = String::from_utf8_lossy(&ended.stderr);
        // A jump node's lines come first.
        let line = log
            .lines()
            .rfind(|line| line.contains("Server accepts key: "));
        let line = line.filter(|_| ended.status.success()).unwrap_or_default();
        let key = line
            .split_whitespace()
            .find(|word| word.starts_with("SHA256:"));
        key.map(str::to_owned)
            .with_context(|| format!("a second login to {} has failed", self.target.host))
    }

    /// Connects without offering any credential.
    pub(crate) fn shown_host_key(&self) -> Result<String> {
        let dir = tempfile::tempdir()?;
        let mut ssh = self.ssh(dir.path())?;
        ssh.args(["-o", "StrictHostKeyChecking=accept-new"]);
        ssh.args(["-o", "PubkeyAuthentication=no", "machine", "true"]);
        let ended = ssh.output().context(NO_SSH)?;
        let stored = fs::read_to_string(dir.path().join("known_hosts"))?;
        let key = host_key::listed(&stored).pop();
        key.ok_or_else(|| self.failure(&ended))
    }

    /// Whether the target is the machine that runs this program.
    pub(crate) fn is_local(&self) -> bool {
        own_node::has_host_key(self.target.host_keys.iter().map(String::as_str))
    }

    fn connection(&self) -> Result<&SharedConnection> {
        if let Some(open) = self.connection.get() {
            return Ok(open);
        }
        // The path of a socket must be short, which TMPDIR may not be.
        let mut private = tempfile::Builder::new();
        private.permissions(fs::Permissions::from_mode(0o700));
        let dir = private.tempdir_in("/tmp").or_else(|_| private.tempdir())?;
        let ssh = self.ssh(dir.path())?;
        let open = || SharedConnection::open(ssh, "machine", dir);
        let opened = with_touch_hint(&*self.console, &self.target.host, open).context(NO_SSH)?;
        let connection = opened.map_err(|ended| self.failure(&ended))?;
        Ok(self.connection.get_or_init(|| connection))
    }

    fn run(&self, command: &str, stdin: &[u8]) -> Result<String> {
        let dir = tempfile::tempdir()?;
        let mut ssh = self.ssh(dir.path())?;
        ssh.arg("-S").arg(self.connection()?.socket());
        ssh.args(["machine", command]).stdin(Stdio::piped());
        ssh.stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = ssh.spawn().context(NO_SSH)?;
        let pipe = child.stdin.take();
        // A command that ends without reading everything reports the reason itself.
        let ended = std::thread::scope(|scope| {
            scope.spawn(move || pipe.map(|mut pipe| pipe.write_all(stdin)));
            child.wait_with_output()
        })?;
        if !ended.status.success() {
            return Err(self.failure(&ended));
        }
        Ok(String::from_utf8_lossy(&ended.stdout).into_owned())
    }

    /// An `ssh` that knows the target as `machine`, with its configuration in `dir`.
    fn ssh(&self, dir: &Path) -> Result<Command> {
        let (mut config, mut known_hosts) = (String::new(), String::new());
        let jump = self.target.jump.iter().map(|jump| ("jump", &jump.target));
        for (alias, target) in jump.chain([("machine", &self.target)]) {
            let SshTarget {
                host, port, user, ..
            } = target;
            writeln!(config, "Host {alias}\nHostKeyAlias {alias}")?;
            writeln!(config, "HostName {host}\nPort {port}\nUser {user}")?;
            if target.jump.is_some() {
                config += "ProxyJump jump\n";
            }
            for key in &target.host_keys {
                let key: Vec<&str> = key.split_whitespace().take(2).collect();
                writeln!(known_hosts, "{alias} {}", key.join(" "))?;
            }
        }
        let file = |path: &Path| format!("\"{}\"", path.display()).replace('%', "%%");
        let pinned = dir.join("known_hosts");
        writeln!(
            config,
            "Host *\n{OPTIONS}UserKnownHostsFile {}",
            file(&pinned)
        )?;
        if let Some(key) = &self.identity {
            writeln!(config, "IdentitiesOnly yes\nIdentityFile {}", file(key))?;
        }
        fs::write(pinned, known_hosts)?;
        fs::write(dir.join("config"), config)?;
        let mut ssh = Command::new("ssh");
        ssh.args(["-T", "-F"]).arg(dir.join("config"));
        Ok(ssh)
    }

    fn failure(&self, ended: &Output) -> anyhow::Error {
        let SshTarget {
            host, port, user, ..
        } = &self.target;
        let said = complaint(ended);
        if ended.status.code().is_none() {
            anyhow!("the connection to {host} was interrupted")
        } else if ended.status.code() != Some(SSH_FAILED) {
            anyhow!("on {host}: {said}")
        } else if said.contains("Host key verification failed") {
            anyhow!("{host} shows another host key than the pinned one")
        } else if said.contains("Permission denied (") || said.contains("authentication failures") {
            let key = match &self.identity {
                Some(key) => format!("the SSH key {}", key.display()),
                None => "your SSH keys".to_owned(),
            };
            let is_remote = self.is_local() || env::var_os("SSH_CONNECTION").is_some();
            let forward = if is_remote && !keys::has_agent() {
                ". To use your own computer's key, log in here with `ssh -A`"
            } else {
                ""
            };
            anyhow!(
                "{host} refuses {key} for user {user}. Install a key with `ssh-copy-id`, unlock \
                 one with `ssh-add`, or name one with --identity{forward}"
            )
        } else {
            anyhow!("cannot reach {host} on port {port}: {said}")
        }
    }
}

/// Cloud images that forbid a login as root say so on standard output.
fn complaint(ended: &Output) -> String {
    let streams = [&ended.stderr, &ended.stdout];
    match streams.into_iter().find(|bytes| !bytes.is_empty()) {
        Some(bytes) => String::from_utf8_lossy(bytes).trim().replace('\r', ""),
        None => ended.status.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_destination_is_never_an_option_or_a_command() {
        for good in ["vps", "root@192.0.2.1:2222", "2001:db8::22", "a@[::1]:22"] {
            assert_eq!(good.parse::<Destination>().unwrap().to_string(), good);
        }
        for bad in [
            "",
            "root@",
            "-oProxyCommand=x",
            "a b",
            "a;b@c",
            "a:0",
            "a:x",
        ] {
            assert!(bad.parse::<Destination>().is_err(), "{bad}");
        }
    }
}
