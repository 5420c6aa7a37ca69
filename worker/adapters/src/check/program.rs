//! Runs a program of ours on untrusted input, in the same sandbox as checks but with less: no
//! capability, no writable file, nothing of this machine but its libraries. It returns data of a
//! limited size.
//!
//! The program is passed as an open file, so that the sandbox sees neither its folder nor another
//! version that an upgrade has installed there.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Child;

use super::cgroup::CheckCgroup;
use super::enter::{Lifeline, entering};
use super::sandbox::{OPENED, Sandbox};

const STDERR_BYTES: u64 = 4096;
/// A shell adds this to the number of the signal that ended its program.
const SIGNALLED: i32 = 128;
const SIGXCPU: i32 = 24;
const SIGXCPU_HARD: i32 = 9;
const SIGABRT: i32 = 6;

#[derive(Debug, Clone)]
pub struct Program {
    pub file: PathBuf,
    pub argument: &'static str,
    pub cpu_seconds: u32,
    pub wall: Duration,
    /// Heap of the program.
    pub data_bytes: u64,
    pub processes: u32,
    /// Output after which it is killed.
    pub output_bytes: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProgramError {
    #[error("programs cannot be run safely on this machine: {0}")]
    NoSandbox(String),
    /// "10 s of processor time".
    #[error("it takes more than {0}")]
    Limit(String),
    #[error("it ended without a result: {0}")]
    Broken(String),
}

/// A program that waits in its sandbox for its input. Dropping it kills it.
#[derive(Debug)]
pub struct RunningProgram {
    program: Program,
    child: Child,
    lifeline: Lifeline,
    cage: Option<CheckCgroup>,
}

#[cfg(test)]
impl RunningProgram {
    pub(super) fn id(&self) -> Option<u32> {
        self.child.id()
    }
}

impl Sandbox {
    /// Starts the program before its input is known, because making a sandbox often takes longer
    /// than the run itself.
    pub async fn begin(&self, program: Program) -> Result<RunningProgram, ProgramError> {
        let failed = |error: std::io::Error| ProgramError::Broken(error.to_string());
        let cage = self.cage();
        let (mut child, lifeline) = self.spawn(&program, cage.as_ref()).map_err(failed)?;
        if let Some(stdin) = &mut child.stdin {
            // If the program has ended already, `run_with_input` reports why.
            let _ = stdin.write_all(b"\n").await;
        }
        Ok(RunningProgram {
            program,
            child,
            lifeline,
            cage,
        })
    }

    /// Gives the program its input, waits for its end and returns its output. Dropping the future
    /// kills the program.
    pub async fn run_with_input(
        &self,
        begun: RunningProgram,
        input: &[u8],
    ) -> Result<Vec<u8>, ProgramError> {
        let RunningProgram {
            program,
            mut child,
            lifeline,
            cage,
        } = begun;
        let exchange = exchange(&mut child, &program, input);
        let result = tokio::time::timeout(program.wall, exchange).await;
        let _ = child.kill().await;
        drop(lifeline);
        let ran_out = cage.as_ref().is_some_and(CheckCgroup::ran_out);
        if let Some(cage) = cage {
            cage.close().await;
        }
        if ran_out {
            return Err(ProgramError::Limit("its share of memory".to_owned()));
        }
        let seconds = program.wall.as_secs();
        let result = result.unwrap_or_else(|_| Err(ProgramError::Limit(format!("{seconds} s"))));
        if matches!(result, Err(ProgramError::Broken(_))) {
            self.doubt();
        }
        result
    }

    fn spawn(
        &self,
        program: &Program,
        cage: Option<&CheckCgroup>,
    ) -> std::io::Result<(Child, Lifeline)> {
        let (mut command, lifeline) = entering(self.entry, Some(&program.file))?;
        self.describe(&mut command, |_| true, &[]);
        let limits = format!(
            "exec setsid prlimit --cpu={}:{} --data={} --nproc={} --fsize=0 --core=0 -- {OPENED} {}",
            program.cpu_seconds,
            program.cpu_seconds + 1,
            program.data_bytes,
            program.processes,
            program.argument
        );
        command.args([
            "--disable-userns",
            "--remount-ro",
            "/",
            "/bin/sh",
            "-c",
            &limits,
        ]);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .kill_on_drop(true);
        let child = command.spawn()?;
        if let (Some(cage), Some(pid)) = (cage, child.id()) {
            cage.admit(pid)?;
        }
        Ok((child, lifeline))
    }
}

async fn exchange(
    child: &mut Child,
    program: &Program,
    input: &[u8],
) -> Result<Vec<u8>, ProgramError> {
    let (stdin, stdout, stderr) = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let feed = async {
        if let Some(mut stdin) = stdin {
            // A program that ends early breaks the pipe; its status says why.
            let _ = stdin.write_all(input).await;
        }
        std::future::pending::<()>().await;
    };
    // The pipe closes at the limit, so that a program that would write for ever ends.
    let read = async {
        let mut bytes = Vec::new();
        if let Some(stdout) = stdout {
            let mut limited = stdout.take(program.output_bytes + 1);
            limited.read_to_end(&mut bytes).await?;
        }
        std::io::Result::Ok(bytes)
    };
    let read_stderr = async {
        let mut bytes = Vec::new();
        if let Some(stderr) = stderr {
            let _ = stderr.take(STDERR_BYTES).read_to_end(&mut bytes).await;
        }
        String::from_utf8_lossy(&bytes).into_owned()
    };
    let failed = |error: std::io::Error| ProgramError::Broken(error.to_string());
    let (output, stderr_text) = tokio::select! {
        both = async { tokio::join!(read, read_stderr) } => both,
        () = feed => (Ok(Vec::new()), String::new()),
    };
    let output = output.map_err(failed)?;
    if output.len() as u64 > program.output_bytes {
        let mib = program.output_bytes >> 20;
        return Err(ProgramError::Limit(format!("{mib} MiB of output")));
    }
    let status = child.wait().await.map_err(failed)?;
    match status.code() {
        Some(0) => Ok(output),
        code => Err(exit_error(program, code, &stderr_text)),
    }
}

fn exit_error(program: &Program, code: Option<i32>, stderr_text: &str) -> ProgramError {
    let signal = code.map(|code| code - SIGNALLED);
    match signal {
        Some(SIGXCPU | SIGXCPU_HARD) => {
            ProgramError::Limit(format!("{} s of processor time", program.cpu_seconds))
        }
        Some(SIGABRT) => ProgramError::Limit(format!("{} MiB of memory", program.data_bytes >> 20)),
        _ => {
            let last = stderr_text.lines().last().unwrap_or("it printed no reason");
            let code = code.map_or_else(|| "killed".to_owned(), |code| format!("status {code}"));
            ProgramError::Broken(format!("{code}, {last}"))
        }
    }
}

#[cfg(test)]
#[path = "program_tests.rs"]
mod tests;
