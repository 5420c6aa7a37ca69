//! Runs checks by real programs on the worker, before any node is touched. A commit decides what a
//! check runs, so nothing runs outside the sandbox. Without a sandbox nothing runs, and a finding
//! says so.

mod cache;
mod capture;
mod cgroup;
mod cgroup_parents;
mod enter;
mod program;
mod rootfs;
mod runner;
mod sandbox;
mod seccomp;

pub use cache::CheckCache;
pub use program::{Program, ProgramError, RunningProgram};
pub use runner::{Cancelled, Checker, Progress};
pub use sandbox::{Sandbox, SandboxLimits, SandboxUnavailable};
