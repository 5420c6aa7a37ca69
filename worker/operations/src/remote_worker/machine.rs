//! Runs the steps of `packaging/install.sh` on one machine.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context as _, Result};

use super::workers::WorkerHost;
use crate::setup::login::Login;
use crate::setup::platform::{self, LinuxPlatform};
use crate::setup::worker_program::WorkerProgram;
use crate::shell_word::quoted;

const SCRIPT: &str = include_str!("../../packaging/install.sh");

pub(super) struct WorkerMachine {
    pub(super) host: WorkerHost,
    pub(super) login: Login,
    pub(super) program: WorkerProgram,
    /// For every step. None is secret, since a process list shows them.
    pub(super) variables: Vec<(&'static str, String)>,
}

/// What a step printed: lines of a key and its value.
pub(super) struct StepReply(pub(super) String);

impl StepReply {
    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.0
            .lines()
            .find_map(|line| line.strip_prefix(key)?.strip_prefix(' '))
    }
}

impl WorkerMachine {
    pub(super) fn run(&self, step: &str, input: &[u8]) -> Result<StepReply> {
        run_step(&self.login, step, &self.variables, input)
            .with_context(|| format!("cannot install the worker on {}", self.host.name()))
    }
}

pub(super) fn program_for(login: &Login, given: Option<&Path>) -> Result<WorkerProgram> {
    let machine = LinuxPlatform::of_machine(&login.as_user(platform::SCRIPT, &[])?);
    WorkerProgram::choose(given, &machine.context("its architecture is unknown")?)
}

pub(super) fn run_step(
    login: &Login,
    step: &str,
    variables: &[(&str, String)],
    input: &[u8],
) -> Result<StepReply> {
    let mut script = format!("step={step}\n");
    for (name, value) in variables {
        writeln!(script, "{name}={}", quoted(value))?;
    }
    login.as_root(&(script + SCRIPT), input).map(StepReply)
}
