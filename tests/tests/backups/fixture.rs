//! Machines with backups. The last one is the store: homelab, unless a VPS is alone. Timers are
//! off, so that tests choose the moments.

use std::fs;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result};
use windlass_tests::cluster::{Cluster, Said};
use windlass_tests::lab::{Base, Disk, Lab, LabSpec, Node, wait_until};

use crate::members::fixture::{PATIENCE, add, bare, connect, give};

const GALERA: &str = "internal: mesh
components:
  galera: { vars: { memory: 32M, settings: { innodb_log_file_size: 16M, wsrep_provider_options: gcache.size=16M } } }
";
const BACKUPS: &str = "  backups: { vars: { reserve: 8M, dump_at: 2099-01-01, logs_at: 2099-01-01, checksums_at: 2099-01-01, postgres_at: 2099-01-01 } }
  backup-store: { vars: { reserve: 8M, pull_at: 2099-01-01, drill_at: 2099-01-01 } }
";

pub struct BackedUp {
    pub cluster: Cluster,
    pub lab: Lab,
}

impl BackedUp {
    /// The VPSs get `roles`. Nothing is rolled yet.
    pub fn new(names: &[&str], roles: &str, components: &[&str]) -> Result<Self> {
        let it = Self::without_backups(names, roles, components)?;
        it.add_backups()?;
        Ok(it)
    }

    pub fn without_backups(names: &[&str], roles: &str, components: &[&str]) -> Result<Self> {
        let disk = if roles.contains("swarm") {
            Disk::Host
        } else {
            Disk::Memory { mib: 2048 }
        };
        let lab = Lab::boot(&LabSpec {
            base: Base::Stack,
            disk,
            ..LabSpec::only(names)
        })?;
        let mut cluster = bare(
            &lab,
            &[
                "base",
                "firewall",
                "netfilter",
                "sshd",
                "wireguard",
                "galera",
            ],
        )?;
        connect(&mut cluster, &lab)?;
        add(&cluster, components)?;
        cluster.append("cluster.yaml", GALERA)?;
        let vpss = Vec::from_iter(names.iter().copied().filter(|name| *name != "homelab"));
        give(&cluster, roles, &vpss)?;
        Ok(Self { cluster, lab })
    }

    pub fn add_backups(&self) -> Result<()> {
        add(&self.cluster, &["backups"])?;
        self.cluster.append("cluster.yaml", BACKUPS)?;
        let store = self.lab.nodes().last().context("no machine")?;
        give(&self.cluster, "backup-store", &[store.name()])
    }

    pub fn roll(&self) -> Result<()> {
        self.cluster.says(&["secret", "make"])?.ended(0);
        self.cluster.commit("Change the cluster")?;
        self.windlass("roll --yes")?.ended(0);
        Ok(())
    }

    pub fn windlass(&self, line: &str) -> Result<Said> {
        let began = Instant::now();
        let said = self.cluster.says(&Vec::from_iter(line.split(' ')))?;
        println!("$ windlass {line}  # {:.0?}\n{said}", began.elapsed());
        Ok(said)
    }

    /// `windlass run` with these words.
    pub fn run(&self, line: &str) -> Result<Said> {
        self.windlass(&format!("run {line}"))
    }

    pub fn ok(&self, line: &str) -> Result<Said> {
        Ok(self.run(line)?.ended(0))
    }

    pub fn sql(&self, node: &str, statements: &str) -> Result<String> {
        let client = "mariadb --default-character-set=utf8mb4 -NB";
        self.lab.node(node).sh(&format!(
            "{client} <<'SQL'\nSET wsrep_sync_wait = 1; {statements}\nSQL"
        ))
    }

    fn keep(&mut self) -> Result<()> {
        let (from, copy) = (self.cluster.dir(), self.lab.dir().join("cluster"));
        Command::new("cp").arg("-a").arg(from).arg(&copy).status()?;
        let command = format!("{:?} \"$@\"\n", self.cluster.windlass(&[]));
        let command = command.replace(&*from.to_string_lossy(), &copy.to_string_lossy());
        fs::write(self.lab.dir().join("windlass.sh"), command)?;
        self.lab.keep()
    }
}

impl Drop for BackedUp {
    fn drop(&mut self) {
        if std::env::var_os("WINDLASS_KEEP_LAB").is_some() {
            eprintln!("kept in {}: {:?}", self.lab.dir().display(), self.keep());
        }
    }
}

pub fn eventually(node: &Node, script: &str) -> Result<()> {
    let slowly = format!("({script}) || {{ sleep 0.5; false; }}");
    wait_until(PATIENCE, || node.sh(&slowly).is_ok()).with_context(|| format!("never: {script}"))
}

pub fn file(name: &str) -> String {
    format!("{}/tests/backups/{name}", env!("CARGO_MANIFEST_DIR"))
}
