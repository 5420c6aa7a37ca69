//! Runs the program `git` without the machine's or the user's settings, and ends it when it stalls.

use std::io::{self, Read};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::time::Duration;

/// A small pack can hold a tree with endless names.
const MOST_OUTPUT: usize = 64 << 20;
/// The reason for a failure comes last, after the progress.
const KEPT_ERRORS: usize = 16 << 10;

pub(super) struct GitExit {
    pub(super) status: ExitStatus,
    pub(super) output: String,
    pub(super) errors: String,
}

enum Printed {
    Output(Vec<u8>),
    Errors(Vec<u8>),
}

/// No file that it writes may exceed `most_bytes`. It may use no protocol, and has no secret.
pub(super) fn isolated(most_bytes: usize) -> Command {
    let mut git = Command::new("git");
    if most_bytes < usize::MAX {
        git = Command::new("prlimit");
        git.args([format!("--fsize={most_bytes}").as_str(), "--core=0", "git"]);
    }
    git.env_clear()
        .envs(std::env::var_os("PATH").map(|path| ("PATH", path)))
        .envs([
            ("HOME", "/nonexistent"),
            ("GIT_CONFIG_NOSYSTEM", "1"),
            ("GIT_TERMINAL_PROMPT", "0"),
            ("GIT_ALLOW_PROTOCOL", ""),
        ])
        .current_dir("/");
    git
}

/// Fails unless `git` can be run, without which a worker can fetch nothing.
pub fn require_program() -> io::Result<()> {
    let exit = run(
        isolated(usize::MAX).arg("--version"),
        Duration::from_mins(1),
    )?;
    if exit.status.success() {
        return Ok(());
    }
    let why = format!("`git --version` fails: {}", exit.errors.trim());
    Err(io::Error::other(why))
}

/// Fails if the command prints nothing for `patience`.
pub(super) fn run(git: &mut Command, patience: Duration) -> io::Result<GitExit> {
    git.stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = git.process_group(0).spawn().map_err(|error| {
        io::Error::other(format!("cannot run `git` (Debian package git): {error}"))
    })?;
    let (sender, printed) = mpsc::sync_channel(16);
    let collected = forward(child.stdout.take(), Printed::Output, sender.clone())
        .and_then(|()| forward(child.stderr.take(), Printed::Errors, sender))
        .and_then(|()| collect(&printed, patience));
    if collected.is_err() {
        kill_group(&child);
    }
    let status = child.wait()?;
    let (output, errors) = collected?;
    Ok(GitExit {
        status,
        output: String::from_utf8_lossy(&output).into_owned(),
        errors: String::from_utf8_lossy(&errors).into_owned(),
    })
}

fn forward(
    pipe: Option<impl Read + Send + 'static>,
    kind: fn(Vec<u8>) -> Printed,
    sender: SyncSender<Printed>,
) -> io::Result<()> {
    let mut pipe = pipe.ok_or(io::ErrorKind::BrokenPipe)?;
    let reader = std::thread::Builder::new().spawn(move || {
        let mut buffer = [0; 8192];
        while let Ok(length @ 1..) = pipe.read(&mut buffer)
            && sender.send(kind(buffer[..length].to_vec())).is_ok()
        {}
    });
    reader.map(drop)
}

fn collect(printed: &Receiver<Printed>, patience: Duration) -> io::Result<(Vec<u8>, Vec<u8>)> {
    let (mut output, mut errors) = (Vec::new(), Vec::new());
    while output.len() <= MOST_OUTPUT {
        match printed.recv_timeout(patience) {
            Ok(Printed::Output(bytes)) => output.extend(bytes),
            Ok(Printed::Errors(bytes)) => {
                errors.extend(bytes);
                errors.drain(..errors.len().saturating_sub(KEPT_ERRORS));
            }
            Err(RecvTimeoutError::Disconnected) => return Ok((output, errors)),
            Err(RecvTimeoutError::Timeout) => {
                let seconds = patience.as_secs();
                return Err(io::Error::other(format!(
                    "no progress for {seconds} seconds"
                )));
            }
        }
    }
    Err(io::Error::other("the answer is too long"))
}

/// Git's connections belong to its children, which outlive it.
#[expect(unsafe_code, reason = "the standard library signals only one process")]
fn kill_group(child: &Child) {
    // SAFETY: it takes only numbers. The child is not reaped yet, so the group is still its own.
    unsafe { libc::killpg(child.id().cast_signed(), libc::SIGKILL) };
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_silent_server_loses_its_connection() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/a.git", server.local_addr().unwrap());
        let mut git = isolated(usize::MAX);
        git.env("GIT_ALLOW_PROTOCOL", "http")
            .args(["ls-remote", &url]);
        let error = run(&mut git, Duration::from_secs(2)).err().unwrap();
        assert_eq!(error.to_string(), "no progress for 2 seconds");
        server.set_nonblocking(true).unwrap();
        // On a busy machine, Git may have been ended before it connected.
        if let Ok((mut connection, _)) = server.accept() {
            let patience = Some(Duration::from_secs(30));
            connection.set_read_timeout(patience).unwrap();
            connection.read_to_end(&mut Vec::new()).unwrap();
        }
    }
}
