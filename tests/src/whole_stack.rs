//! The example `stack` on six machines: three VPSs, and three at home behind NAT.
//!
//! The steps are shell functions in `lab/stack`. All their state is in the lab, so that another
//! process, or a person, can go on with a lab that was kept.

use std::env;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};

use crate::cluster::{Said, program};
use crate::lab::{Base, Disk, Lab, LabSpec, NodeSpec};

/// In the order of their turns.
pub const NODES: [&str; 6] = ["gateway", "homelab", "vps1", "vps2", "vps3", "control"];
pub const VPSS: [&str; 3] = ["vps1", "vps2", "vps3"];
/// The last byte of each node's address in the lab.
const HOSTS: [u8; 6] = [40, 60, 11, 12, 13, 80];
const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/lab/stack");

pub struct WholeStack {
    pub lab: Lab,
}

impl WholeStack {
    /// The kept lab that `WINDLASS_STACK_LAB` names, or else a new one with everything deployed.
    pub fn up() -> Result<Self> {
        if let Ok(number) = env::var("WINDLASS_STACK_LAB") {
            let lab = Lab::attach(number.parse().context("WINDLASS_STACK_LAB")?)?;
            return Ok(Self { lab });
        }
        let stack = Self::boot()?;
        stack.show("deploy")?;
        Ok(stack)
    }

    /// Empty machines, the repository and an installed worker. Nothing is pushed yet.
    pub fn boot() -> Result<Self> {
        let machines = NODES.into_iter().zip(HOSTS);
        let mut lab = Lab::boot(&LabSpec {
            base: Base::Stack,
            disk: Disk::Host,
            nodes: machines
                .map(|(name, host)| NodeSpec::new(name, host))
                .collect(),
        })?;
        if env::var_os("WINDLASS_KEEP_LAB").is_some() {
            lab.keep()?;
            eprintln!("lab {} is kept", lab.number());
        }
        let mut prepare = Command::new(format!("{SCRIPTS}/prepare.sh"));
        prepare.arg(lab.number().to_string()).arg(program()?);
        let prepared = Said::of(&mut prepare)?;
        ensure!(prepared.code == Some(0), "{prepared}");
        Ok(Self { lab })
    }

    /// A Bash script in the owner's checkout, in the LAN, with the functions of `lab/stack`.
    pub fn desk(&self, script: &str) -> Command {
        let mut command = Command::new(format!("{SCRIPTS}/desk.sh"));
        command.arg(self.lab.number().to_string()).arg(script);
        command.stdin(Stdio::null());
        command
    }

    /// Runs such a script, and returns its standard output.
    pub fn sh(&self, script: &str) -> Result<String> {
        let said = Said::of(&mut self.desk(script))?;
        ensure!(said.code == Some(0), "{script}: {said}");
        Ok(said.out.trim().to_owned())
    }

    /// Runs such a script with our own output.
    pub fn show(&self, script: &str) -> Result<()> {
        let status = self.desk(script).status()?;
        ensure!(status.success(), "{script}: {status}");
        Ok(())
    }

    /// Runs the program in the owner's checkout.
    pub fn says(&self, arguments: &[&str]) -> Result<Said> {
        Said::of(self.desk(r#"exec windlass "$@""#).args(arguments))
    }

    pub fn checkout(&self) -> PathBuf {
        self.lab.dir().join("cluster")
    }

    /// Replaces a VPS with an empty one, and enters its host key without committing.
    pub fn reinstall(&mut self, name: &str) -> Result<()> {
        self.lab.reinstall(name)?;
        self.sh(&format!("prepare_replacement {name}")).map(drop)
    }
}
