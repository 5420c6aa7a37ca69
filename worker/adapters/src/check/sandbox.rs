//! The sandbox for programs that a commit names: bubblewrap with its own file system, network,
//! process table and user table, nothing of the worker's environment, a filter of system calls, and
//! limits on time, memory, processes, files and output. It guards against a hostile commit, and as
//! much against an honest check that hangs or floods.
//!
//! A worker that runs as root enters the sandbox as `nobody`. Root inside is then `nobody` outside,
//! so that even a way out of the mounts would only lead to files of other users.

use std::os::fd::OwnedFd;
use std::process::{Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::io::AsyncWriteExt as _;
use tokio::net::unix::pipe;
use tokio::process::{Child, Command};
use windlass_render::check::ProgramExit;

use super::capture::Capture;
use super::cgroup::{CheckCgroup, Total, cages};
use super::enter::{Lifeline, OWN_PROCESSES, entering};
use super::rootfs::{AUTHORITIES, COMMAND, CheckInput, SCRIPTS, SYSTEM_FILES};
use super::seccomp;

const PATH: &str =
    "/run/windlass/scripts:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// Enough to load a firewall or bind a port in the sandbox's own network, and nothing that reaches
/// beyond it.
const CAPABILITIES: [&str; 3] = ["CAP_NET_ADMIN", "CAP_NET_RAW", "CAP_NET_BIND_SERVICE"];
/// The opened program, as the sandbox sees it.
pub(super) const OPENED: &str = "/proc/self/fd/9";
/// The exit status of a shell and of `setpriv` if the program does not exist.
const NOT_FOUND: i32 = 127;
/// How messages begin that say why there is no sandbox. A check may print the same for another
/// reason.
const REFUSALS: [&str; 3] = ["bwrap: ", "setpriv: ", "sh: "];
/// What the inner shell prints if the candidate did not fit in.
const NOT_PLACED: &str = "windlass: the candidate could not be placed in the sandbox";

#[derive(Debug, Clone)]
pub struct SandboxLimits {
    /// Address space of each process.
    pub memory_bytes: u64,
    /// Memory of all processes and files together, if the worker may make a cgroup.
    pub total_memory_bytes: u64,
    pub processes: u32,
    /// Largest file that may be written.
    pub file_bytes: u64,
    /// All files together.
    pub disk_bytes: u64,
    /// Output after which a program is killed; at most 64 KiB of it are kept.
    pub output_bytes: u64,
}

impl Default for SandboxLimits {
    fn default() -> Self {
        Self {
            memory_bytes: 2 << 30,
            total_memory_bytes: 768 << 20,
            processes: 128,
            file_bytes: 128 << 20,
            disk_bytes: 256 << 20,
            output_bytes: 16 << 20,
        }
    }
}

#[derive(Debug, Clone)]
pub struct Sandbox {
    limits: SandboxLimits,
    /// Bubblewrap, found in `PATH`.
    pub(super) entry: &'static str,
    /// A sandbox has worked, and none has failed since.
    works: Arc<AtomicBool>,
}

impl Default for Sandbox {
    fn default() -> Self {
        Self::new(SandboxLimits::default())
    }
}

#[derive(Debug, thiserror::Error)]
pub enum SandboxUnavailable {
    #[error("bubblewrap is not installed")]
    NotInstalled,
    #[error("{0}")]
    Failed(String),
}

impl Sandbox {
    pub fn new(limits: SandboxLimits) -> Self {
        Self {
            limits,
            entry: "bwrap",
            works: Arc::default(),
        }
    }

    /// Uses another program than `bwrap`.
    #[must_use]
    pub fn entered_by(self, entry: &'static str) -> Self {
        Self {
            entry,
            works: Arc::default(),
            ..self
        }
    }

    /// Whether all processes of a check share one limit, or why not.
    pub fn caged() -> Result<(), &'static str> {
        cages().map(drop)
    }

    /// Whether programs can run here, or why not. It tries a sandbox only until one has worked.
    pub async fn available(&self) -> Result<(), String> {
        self.diagnose().await.map_err(|error| error.to_string())
    }

    /// Makes `available` try again, because a sandbox may have ended before its program began.
    pub(super) fn doubt(&self) {
        self.works.store(false, Ordering::Relaxed);
    }

    async fn try_out(&self) -> Result<(), SandboxUnavailable> {
        let output = self.run_trial().await;
        let output = output.map_err(|error| {
            SandboxUnavailable::Failed(format!("bubblewrap cannot be started: {error}"))
        })?;
        if output.status.success() {
            return Ok(());
        }
        let stderr = String::from_utf8_lossy(&output.stderr);
        let why = stderr.lines().last().unwrap_or("bubblewrap failed");
        // A program that is missing inside the sandbox, or that may not run here, ends the same
        // way.
        let missing = output.status.code() == Some(NOT_FOUND)
            && why.contains(self.entry)
            && (why.ends_with("not found") || why.contains("No such file"));
        Err(if missing {
            SandboxUnavailable::NotInstalled
        } else {
            SandboxUnavailable::Failed(why.to_owned())
        })
    }

    async fn run_trial(&self) -> std::io::Result<Output> {
        let (mut command, _lifeline) = entering(self.entry, None)?;
        self.describe(&mut command, |_| true, &CAPABILITIES);
        command.args(["/bin/sh", "-c", "exec setsid prlimit --nproc=1 true"]);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .kill_on_drop(true);
        let mut child = command.spawn()?;
        if let Some(stdin) = &mut child.stdin {
            // If the program has ended already, its output says why.
            let _ = stdin.write_all(b"\n").await;
        }
        child.wait_with_output().await
    }

    /// Runs one check to its end. An error says why the sandbox stopped working. Dropping the
    /// future kills everything that the check started.
    pub(super) async fn run(
        &self,
        candidate: &CheckInput,
        timeout: Duration,
    ) -> Result<(ProgramExit, String), String> {
        let (ended, output) = self.run_to_its_end(candidate, timeout).await;
        let failed = matches!(ended, ProgramExit::Exit(status) if status != 0);
        let refused = REFUSALS.iter().any(|words| output.starts_with(words));
        if failed && (refused || ended == ProgramExit::Exit(NOT_FOUND)) {
            self.doubt();
            self.available().await?;
            // What kept the sandbox from starting may have passed. A check that printed the line
            // itself prints it again.
            return Ok(self.run_to_its_end(candidate, timeout).await);
        }
        Ok((ended, output))
    }

    async fn run_to_its_end(
        &self,
        candidate: &CheckInput,
        timeout: Duration,
    ) -> (ProgramExit, String) {
        let mut capture = Capture::default();
        let cage = self.cage();
        let ended = match self.start(candidate, timeout, cage.as_ref()) {
            Ok((mut child, mut reader, lifeline)) => {
                let exchange = exchange(
                    &mut child,
                    &mut reader,
                    candidate,
                    &mut capture,
                    &self.limits,
                );
                let ended = tokio::time::timeout(timeout, exchange).await;
                let _ = child.kill().await;
                // Kills what the check left running.
                drop(lifeline);
                match ended {
                    _ if cage.as_ref().is_some_and(CheckCgroup::ran_out) => self.too_much_memory(),
                    Ok(Ok(ended)) => ended,
                    Ok(Err(error)) => ProgramExit::Killed(error.to_string()),
                    Err(_) => ProgramExit::TimedOut,
                }
            }
            Err(error) => ProgramExit::Killed(error.to_string()),
        };
        if let Some(cage) = cage {
            cage.close().await;
        }
        let output = capture.text();
        if ended == ProgramExit::Exit(125) && output.contains(NOT_PLACED) {
            return (
                ProgramExit::Killed("its files could not be placed".to_owned()),
                output,
            );
        }
        (ended, output)
    }

    pub(super) fn cage(&self) -> Option<CheckCgroup> {
        let total = Total {
            memory_bytes: self.limits.total_memory_bytes,
            processes: self.limits.processes + OWN_PROCESSES,
        };
        let opened = cages().ok()?.open(total);
        opened
            .inspect_err(|error| tracing::warn!(%error, "cannot make a cgroup; a check runs without a limit for all its processes together"))
            .ok()
    }

    fn too_much_memory(&self) -> ProgramExit {
        let limit = self.limits.total_memory_bytes >> 20;
        ProgramExit::Killed(format!(
            "its processes and files together took more than {limit} MiB of memory"
        ))
    }

    fn start(
        &self,
        candidate: &CheckInput,
        timeout: Duration,
        cage: Option<&CheckCgroup>,
    ) -> std::io::Result<(Child, pipe::Receiver, Lifeline)> {
        // One pipe for both streams, because the order of a program's lines matters.
        let (reader, writer) = std::io::pipe()?;
        let (mut command, lifeline) = entering(self.entry, None)?;
        let is_shown = |path: &str| !candidate.has_below(path);
        self.describe(&mut command, is_shown, &CAPABILITIES);
        if candidate.names_authorities() && is_shown(AUTHORITIES) {
            command.args(["--ro-bind-try", AUTHORITIES, AUTHORITIES]);
        }
        command.args(["/bin/sh", "-c", &self.launcher(timeout)]);
        command
            .stdin(Stdio::piped())
            .stdout(writer.try_clone()?)
            .stderr(writer)
            .kill_on_drop(true);
        let child = command.spawn()?;
        if let (Some(cage), Some(pid)) = (cage, child.id()) {
            cage.admit(pid)?;
        }
        let reader = pipe::Receiver::from_owned_fd(OwnedFd::from(reader))?;
        Ok((child, reader, lifeline))
    }

    /// Adds bubblewrap's arguments: the sandbox without the program in it.
    pub(super) fn describe(
        &self,
        command: &mut Command,
        is_shown: impl Fn(&str) -> bool,
        capabilities: &[&str],
    ) {
        let disk = self.limits.disk_bytes.to_string();
        command.env_clear().env("PATH", PATH).current_dir("/");
        command.args([
            "--unshare-all",
            "--unshare-user",
            "--uid",
            "0",
            "--gid",
            "0",
        ]);
        // No `--new-session`: it would take the sandbox's first process out of the group that the
        // watcher kills. The program inside begins a session itself, with `setsid`.
        command.args(["--die-with-parent", "--hostname", "check"]);
        command.args(["--clearenv", "--setenv", "PATH", PATH]);
        command.args(["--setenv", "LC_ALL", "C.UTF-8", "--setenv", "HOME", "/root"]);
        command.args(["--size", &disk, "--tmpfs", "/", "--ro-bind", "/usr", "/usr"]);
        for top in ["bin", "sbin", "lib", "lib32", "lib64"] {
            let path = format!("/{top}");
            match std::fs::read_link(&path) {
                Ok(target) => command.arg("--symlink").arg(target).arg(&path),
                Err(_) => command.args(["--ro-bind-try", &path, &path]),
            };
        }
        command.args(["--size", &disk, "--tmpfs", "/usr/local"]);
        for path in SYSTEM_FILES.into_iter().filter(|path| is_shown(path)) {
            command.args(["--ro-bind-try", path, path]);
        }
        for path in ["/root", "/run", "/tmp", "/var/tmp", "/var/log"] {
            command.args(["--dir", path]);
        }
        command.args(["--proc", "/proc", "--dev", "/dev", "--remount-ro", "/dev"]);
        if seccomp::exists() {
            command.args(["--seccomp", seccomp::NUMBER]);
        }
        command.args(["--cap-drop", "ALL"]);
        for capability in capabilities {
            command.args(["--cap-add", capability]);
        }
    }

    /// The first command inside: places the candidate, sets the limits and becomes the check. The
    /// limits are set here because only here are processes counted apart from those of the machine.
    fn launcher(&self, timeout: Duration) -> String {
        let SandboxLimits {
            memory_bytes,
            processes,
            file_bytes,
            ..
        } = &self.limits;
        let seconds = timeout.as_secs() + 1;
        format!(
            "umask 022\n\
             echo 1000 > /proc/self/oom_score_adj\n\
             tar --extract --file=- --directory=/ --preserve-permissions --no-same-owner --touch || {{ echo '{NOT_PLACED}'; exit 125; }}\n\
             cd /{SCRIPTS}\n\
             exec setsid prlimit --as={memory_bytes} --nproc={processes} --fsize={file_bytes} --cpu={seconds} --core=0 \
             -- sh -eu /{COMMAND} < /dev/null\n"
        )
    }

    pub async fn diagnose(&self) -> Result<(), SandboxUnavailable> {
        if self.works.load(Ordering::Relaxed) {
            return Ok(());
        }
        let result = self.try_out().await;
        self.works.store(result.is_ok(), Ordering::Relaxed);
        result
    }
}

async fn exchange(
    child: &mut Child,
    reader: &mut pipe::Receiver,
    candidate: &CheckInput,
    capture: &mut Capture,
    limits: &SandboxLimits,
) -> std::io::Result<ProgramExit> {
    let stdin = child.stdin.take();
    let feed = async {
        let Some(mut stdin) = stdin else { return };
        let Ok(archive) = candidate.archive() else {
            return;
        };
        // A sandbox that ends early breaks the pipe; its output and status say why.
        let _ = stdin.write_all(b"\n").await;
        let _ = stdin.write_all(&archive).await;
    };
    let ((), complete) = tokio::join!(feed, capture.read(reader, limits.output_bytes));
    if !complete? {
        let limit = limits.output_bytes >> 20;
        return Ok(ProgramExit::Killed(format!(
            "it printed more than {limit} MiB"
        )));
    }
    let status = child.wait().await?;
    Ok(match status.code() {
        Some(code) => ProgramExit::Exit(code),
        None => ProgramExit::Killed(status.to_string()),
    })
}
