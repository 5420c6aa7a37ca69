//! A dual-stack cluster with sites, a zone, users and a database's port, and edits to its repository.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};
use windlass_tests::cluster::{Cluster, Said};
use windlass_tests::lab::{Lab, LabSpec};

pub struct Trial {
    pub cluster: Cluster,
    pub lab: Lab,
}

/// Read when the test runs, so that a new case needs no build.
pub fn data(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/regressions")
        .join(name)
}

impl Trial {
    pub fn rolled_out() -> Result<Self> {
        let lab = Lab::boot(&LabSpec::only(&["homelab", "vps1", "vps2"]))?;
        let number = lab.number();
        let (address, link) = (format!("fd81:{number}::2/64"), format!("wl{number}"));
        Said::of(Command::new("ip").args(["address", "add", &address, "dev", &link, "nodad"]))?
            .ended(0);
        let script = std::fs::read_to_string(data("machine.sh"))?;
        for node in lab.nodes() {
            let host = node.ip().octets()[3];
            node.sh(&format!("set -- fd81:{number}::{host}\n{script}"))?;
        }
        let cluster = Cluster::make(&lab)?;
        let trial = Self { cluster, lab };
        trial.edit("start")?;
        trial.roll()?.ended(0);
        trial.keep_as_base()?;
        Ok(trial)
    }

    /// Commits what a shell text changes; it has the functions of edits.sh.
    pub fn edit(&self, script: &str) -> Result<String> {
        let said = Said::of(
            Command::new("sh")
                .args(["-euc", &format!(". \"$0\"\n{script}")])
                .arg(data("edits.sh"))
                .env("LAB", self.lab.number().to_string())
                .current_dir(self.cluster.checkout()),
        )?;
        ensure!(said.code == Some(0), "{script}: {said}");
        self.cluster.commit("Change the cluster")
    }

    pub fn keep_as_base(&self) -> Result<()> {
        self.cluster.git(&["tag", "--force", "base"]).map(drop)
    }

    /// The same as `edit`, after undoing all edits since the base.
    pub fn edit_base(&self, script: &str) -> Result<String> {
        self.cluster.git(&["read-tree", "--reset", "-u", "base"])?;
        self.edit(script)
    }

    pub fn roll(&self) -> Result<Said> {
        self.cluster.says(&["roll", "--yes"])
    }
}
