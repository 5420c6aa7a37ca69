//! Entries of `watch` that report on an application. `Gate` cannot get a new field, so the first
//! line of the command names the application.

use crate::gate::{Gate, Probe};

const NAME: &str = "# application: ";
/// The agent merges both outputs of a command, so this marks the last line of its standard output.
const VERSION: &str = "version ";

/// The command of an entry of `watch` that has `application`.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct ApplicationProbe<'a> {
    pub name: &'a str,
    pub run: &'a str,
    pub timeout: u32,
}

impl<'a> ApplicationProbe<'a> {
    pub fn of(gate: &'a Gate) -> Option<Self> {
        let Probe::Command { run, timeout } = &gate.probe else {
            return None;
        };
        let name = run.strip_prefix(NAME)?.lines().next()?;
        let timeout = *timeout;
        Some(Self { name, run, timeout })
    }

    /// `name` must be one line.
    pub fn script(name: &str, command: &str) -> String {
        format!(
            "{NAME}{name}\nprobe() (\nset -e\n{command}\n)\nset +e\noutput=$(probe)\nstatus=$?\n\
             [ -z \"$output\" ] || printf '\\n{VERSION}%s\\n' \"$(printf '%s\\n' \"$output\" | tail -n 1)\"\n\
             exit \"$status\"\n"
        )
    }

    /// The version and the reason in what the script printed; each may be empty.
    pub fn read(output: &str) -> (&str, &str) {
        let last = output.lines().rfind(|line| !line.trim().is_empty());
        let last = last.unwrap_or_default();
        match last.strip_prefix(VERSION) {
            Some(line) => line.split_once(": ").unwrap_or((line, "")),
            None => ("", last),
        }
    }
}
