//! Builds the command that becomes bubblewrap, and the watcher that kills everything it starts.
//!
//! Bubblewrap alone does not do that: if it is killed before it has set up its child, the child
//! waits for ever, because `--die-with-parent` does not work yet. So a watcher runs beside it, in
//! one process group with all that it starts, and reads a pipe into which no process writes. Only
//! the worker's process holds the other end. It closes when the check has ended or was aborted, or
//! when the worker was killed. Then the watcher kills the group, and with the first process of the
//! sandbox its whole process table.

use std::io::{PipeReader, PipeWriter};
use std::os::fd::AsRawFd as _;
use std::path::Path;

use tokio::process::Command;

use super::cgroup_parents::is_root;
use super::seccomp;

const NOBODY: u32 = 65534;
/// These open files whose paths the sandbox must not see.
const OPEN_LIFELINE: &str = "exec 7<\"$1\"; shift; ";
const OPEN_FILTER: &str = "exec 8<\"$1\"; shift; ";
const OPEN_PROGRAM: &str = "exec 9<\"$1\"; shift; ";
/// Waits for a line before anything of the sandbox begins, so that the process is in its cgroup by
/// then.
const HOLD: &str = "read -r go && \
    { { read -r over <&7; kill -s KILL 0; } </dev/null >/dev/null 2>&1 & exec \"$@\" 7<&-; }";
/// Processes in addition to the check's own: the watcher, and two of bubblewrap.
pub(super) const OWN_PROCESSES: u32 = 3;

/// Keeps a sandbox alive. When it is dropped, the watcher kills the sandbox.
#[derive(Debug)]
pub(super) struct Lifeline {
    reader: PipeReader,
    _writer: PipeWriter,
}

impl Lifeline {
    fn new() -> std::io::Result<Self> {
        let (reader, writer) = std::io::pipe()?;
        Ok(Self {
            reader,
            _writer: writer,
        })
    }

    /// The path at which the watcher opens the pipe.
    fn path(&self) -> String {
        let number = self.reader.as_raw_fd();
        format!("/proc/{}/fd/{number}", std::process::id())
    }
}

/// The command itself opens the files and drops root. Passing on files and users from here would
/// first copy this whole process, which in a large worker takes longer than the sandbox.
pub(super) fn entering(
    entry: &str,
    program: Option<&Path>,
) -> std::io::Result<(Command, Lifeline)> {
    let (lifeline, filter) = (Lifeline::new()?, seccomp::path()?);
    let opens = [
        Some(OPEN_LIFELINE),
        filter.as_ref().map(|_| OPEN_FILTER),
        program.map(|_| OPEN_PROGRAM),
    ];
    let script: String = opens.into_iter().flatten().chain([HOLD]).collect();
    let mut command = Command::new("/bin/sh");
    // The group that the watcher kills.
    command.process_group(0);
    command.args(["-c", &script, "sh", &lifeline.path()]);
    command.args(filter).args(program);
    if is_root() {
        let nobody = NOBODY.to_string();
        command.args(["setpriv", "--reuid", &nobody, "--regid", &nobody]);
        command.arg("--clear-groups");
    }
    command.arg(entry);
    Ok((command, lifeline))
}

#[cfg(test)]
#[path = "left_tests.rs"]
mod tests;
