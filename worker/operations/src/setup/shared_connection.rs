//! One SSH login for all steps of a command, because a hardware key needs a touch for each login.

use std::io::{self, BufRead as _, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};

use tempfile::TempDir;

const READY: &str = "windlass-connected\n";

/// An OpenSSH master. It reads a pipe of ours, so it also ends when this process is killed.
pub(super) struct SharedConnection {
    master: Child,
    dir: TempDir,
}

impl SharedConnection {
    /// `dir` has the configuration of `ssh`. The inner error is the output of a failed login.
    pub(super) fn open(
        mut ssh: Command,
        host: &str,
        dir: TempDir,
    ) -> io::Result<Result<Self, Output>> {
        ssh.args(["-M", "-S"]).arg(dir.path().join("socket"));
        ssh.arg(host).arg(format!("echo {READY}exec cat"));
        ssh.stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut master = ssh.spawn()?;
        let mut stdout = Vec::new();
        let mut reader = BufReader::new(master.stdout.as_mut().ok_or(io::ErrorKind::BrokenPipe)?);
        while !stdout.ends_with(READY.as_bytes()) {
            if reader.read_until(b'\n', &mut stdout)? == 0 {
                return Ok(Err(Output {
                    stdout,
                    ..master.wait_with_output()?
                }));
            }
        }
        Ok(Ok(Self { master, dir }))
    }

    /// For `ssh -S`, which logs in itself if the master has ended or the server allows only one session.
    pub(super) fn socket(&self) -> PathBuf {
        self.dir.path().join("socket")
    }
}

impl Drop for SharedConnection {
    fn drop(&mut self) {
        drop(self.master.kill());
        drop(self.master.wait());
    }
}
