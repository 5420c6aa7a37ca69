//! PostgreSQL and its etcd on three nodes without Docker, used through the proxy.

use std::fs;
use std::process::Command;

use anyhow::{Result, ensure};
use windlass_tests::cluster::program;
use windlass_tests::lab::{Disk, Lab, LabSpec, Node};

use super::etcd::with_role;
use super::fixture::{THREE, status_says};
use super::lifecycle::{self, Setting, System};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/lab/postgresql");

/// Each write goes to both systems, and each change restarts both.
const BOTH: System = System {
    component: "postgresql",
    unit: "windlass-patroni",
    prepare: "sh /root/client.sh prepare",
    write: "sh /root/client.sh write $1",
    read: "sh /root/client.sh read",
    catches_up: lifecycle::PROMPTLY,
    setting: Setting {
        file: "cluster.yaml",
        line: "  etcd: { vars: { heartbeat_ms: {} } }\n  \
               postgresql: { vars: { settings: { max_files_per_process: {} } } }\n",
        values: ["300", "310", "320"],
        in_effect: "sh /root/client.sh setting",
    },
};

fn provision(node: &Node) -> Result<()> {
    let client = node.root().join("root/client.sh");
    fs::copy(format!("{SCRIPTS}/client.sh"), client)?;
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn lifecycle() -> Result<()> {
    let (mut lab, cluster) = with_role("postgresql")?;
    let settings = BOTH.setting.line.replace("{}", BOTH.setting.values[0]);
    let components = format!("components:\n{settings}");
    let definition = fs::read_to_string(cluster.checkout().join("cluster.yaml"))?;
    cluster.write("cluster.yaml", &(definition + &components))?;
    let database = "engine: postgresql\npassword: notes_db\n";
    cluster.write("databases/notes.yaml", database)?;
    cluster.says(&["secret", "make"])?.ended(0);
    lifecycle::run_provisioned(&mut lab, &cluster, &BOTH, provision)?;
    status_says(&cluster, "etcd is up on vps1, vps2 and vps3.")?;
    let status = Command::new("bash")
        .arg(format!("{SCRIPTS}/access.sh"))
        .current_dir(cluster.dir())
        .env("PROGRAM", format!("{:?}", cluster.windlass(&[])))
        .env("LAB", env!("CARGO_BIN_EXE_lab"))
        .env("WINDLASS_LAB", lab.number().to_string())
        .status()?;
    ensure!(status.success(), "access.sh failed");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn faults_advice_and_changes_of_members_keep_the_data() -> Result<()> {
    let lab = Lab::boot(&LabSpec {
        disk: Disk::Host,
        ..LabSpec::only(&THREE)
    })?;
    let status = Command::new(format!("{SCRIPTS}/run-members.sh"))
        .arg(lab.number().to_string())
        .arg(program()?)
        .arg(env!("CARGO_BIN_EXE_lab"))
        .status()?;
    ensure!(status.success(), "a step failed: {status}");
    Ok(())
}

/// The script boots the lab, because it needs Debian 13 whatever the other tests use.
#[test]
#[ignore = "lab: needs root"]
fn major_version_changes_and_returns() -> Result<()> {
    let status = Command::new(format!("{SCRIPTS}/run-versions.sh"))
        .arg(program()?)
        .arg(env!("CARGO_BIN_EXE_lab"))
        .status()?;
    ensure!(status.success(), "a step failed: {status}");
    Ok(())
}
