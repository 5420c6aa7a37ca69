//! A worker on a machine that is no node, watching a repository elsewhere.

use std::fs;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result};

use windlass_tests::forge::{Fake, ForgeKind};
use windlass_tests::lab::wait_until;

use super::fixture::{Owner, PATIENCE};

#[test]
#[ignore = "lab: needs root"]
fn another_machine_watches_a_forge() -> Result<()> {
    let mut owner = Owner::new(&["vps1", "homelab"], &[])?;
    owner.cluster.replace("cluster.yaml", "homelab, ", "")?;
    fs::remove_file(owner.cluster.checkout().join("nodes/homelab.yaml"))?;
    owner.cluster.commit("Keep one node")?;
    over_https_with_a_token(&mut owner)?;
    over_ssh_with_a_deploy_key(&owner)
}

fn over_https_with_a_token(owner: &mut Owner) -> Result<()> {
    let forge = Fake::start(ForgeKind::Gitea);
    let machine = owner.lab.node("homelab");
    // The forge listens on loopback. The tunnel ends with its standard input.
    let address = forge.address().replace("https://", "");
    let mut tunnel = Command::new("ssh")
        .arg(format!("-R{address}:{address}"))
        .args(machine.ssh_command("root").get_args())
        .arg("touch /run/tunnel; cat")
        .stdin(Stdio::piped())
        .spawn()?;
    wait_until(PATIENCE, || machine.sh("test -e /run/tunnel").is_ok())?;
    let login = format!("admin@{}", machine.ip());
    let repository = format!("--repository={}/ops/cluster.git", forge.address());
    let ca = format!("--ca-file={}", forge.ca_file().display());
    let token = format!("--token-file={}", forge.token_file().display());
    let arguments = ["--accept-host-key", &login, &repository, &ca, &token];
    owner.refused(&arguments[..4], "--token-file")?;
    owner
        .install(&arguments)?
        .ended(0)
        .hides(fs::read_to_string(forge.token_file())?.trim());
    owner.cluster.move_to(&forge)?;
    owner.cluster.says(&["event", "send", "demo"])?.ended(0);
    owner.deployed("first", &["vps1"])?;
    tunnel.wait()?;
    Ok(())
}

/// The machine has lost its disk meanwhile, so its old key must stop working.
fn over_ssh_with_a_deploy_key(owner: &Owner) -> Result<()> {
    let (cluster, server) = (&owner.cluster, owner.lab.node("vps1"));
    server.sh(
        "apt-get -q update && apt-get -qy --no-install-recommends install git &&
        cd /home/admin && runuser -u admin -- git init --bare --initial-branch=main cluster.git",
    )?;
    let url = format!("admin@{}:cluster.git", server.ip());
    let arguments = [
        "--repository",
        &url,
        "--repository-host-key",
        server.host_key(),
    ];
    owner.refused(&arguments[..2], "--repository-host-key")?;
    owner.refused(&arguments, "edit that file first")?;
    let machine = owner.lab.node("homelab");
    machine.sh("systemctl stop windlass && rm -r /etc/windlass /var/lib/windlass-worker")?;
    let said = owner.refused(&arguments, "Add this deploy key")?;
    let key = said.err.lines().find_map(|line| line.split_once("again: "));
    let (_, key) = key.context("no deploy key")?;
    server.sh(&format!("echo {key} >>/home/admin/.ssh/authorized_keys"))?;
    owner.install(&arguments)?.ended(0);
    let current = fs::read_to_string(cluster.checkout().join("keys/worker.pub"))?;
    assert_eq!(
        server
            .sh("grep windlass-worker@ /root/.ssh/authorized_keys")?
            .trim(),
        current.trim()
    );

    let head = owner.commit_note("second")?;
    let ssh = format!(
        "core.sshCommand=ssh -F none -i {} -o UserKnownHostsFile={}",
        owner.lab.ssh_key().display(),
        owner.lab.known_hosts().display()
    );
    cluster.git(&["-c", &ssh, "push", &url, "main"])?;
    // The first forge had a history of its own.
    cluster.says(&["accept-rewind", "demo", &head])?.ended(0);
    owner.deployed("second", &["vps1"])
}
