//! Counts processor time by cgroup, so that daemons and processes that have ended count too.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};

use super::cgroup::NodeCgroup;
use super::lifecycle::Lab;

pub struct CpuMeter(PathBuf);

impl CpuMeter {
    /// Of the node with this name. Any other name gets a new cgroup, which ends with the lab.
    pub fn new(lab: &Lab, name: &str) -> Result<Self> {
        let dir = NodeCgroup::of(lab.number(), name)?.accounting_dir()?;
        fs::create_dir_all(&dir)?;
        Ok(Self(dir))
    }

    /// Runs the program in the cgroup.
    pub fn command(&self, program: &Path) -> Command {
        let mut command = Command::new("sh");
        command
            .args(["-c", r#"echo $$ >"$0" && exec "$@""#])
            .arg(self.0.join("cgroup.procs"))
            .arg(program);
        command
    }

    pub fn used(&self) -> Result<Duration> {
        if let Ok(nanos) = fs::read_to_string(self.0.join("cpuacct.usage")) {
            return Ok(Duration::from_nanos(nanos.trim().parse()?));
        }
        let stat = fs::read_to_string(self.0.join("cpu.stat"))?;
        let micros = stat
            .lines()
            .find_map(|line| line.strip_prefix("usage_usec "))
            .context("cpu.stat has no usage")?;
        Ok(Duration::from_micros(micros.parse()?))
    }
}
