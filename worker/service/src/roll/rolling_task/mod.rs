//! Carries out rolling tasks: tasks with `turn: true`, such as upgrades and reboots. The nodes hold
//! the whole state of a run, and a lease that keeps rolls and other drivers out.

mod client;
mod driver;
mod outcome;
mod waiting;

use std::time::Duration;

pub use client::RollingClient;
pub use driver::{BOOT_ID, RollingDriver};
pub use outcome::{RollingError, RollingProgress, RollingSupervisor};

/// How often a roll that waits for a rolling task is tried again.
pub(crate) const ROLL_RETRY: Duration = Duration::from_secs(20);
