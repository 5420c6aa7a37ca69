//! A whole application is restored, and a lost cluster rebuilt. The owner's steps are the functions
//! of `rebuild.sh` and of the scripts that it includes.

use std::fs;
use std::net::SocketAddr;
use std::process::Command;

use anyhow::{Result, ensure};
use windlass_tests::cluster::{Authority, Cluster, DOMAIN};
use windlass_tests::lab::{Lab, Node};

use super::fixture::file;
use crate::members::fixture::{connect, stack_lab};

struct Scene {
    cluster: Cluster,
    lab: Lab,
}

impl Scene {
    fn new(names: &[&str]) -> Result<Self> {
        let lab = stack_lab(names)?;
        let mut cluster = Cluster::make(&lab)?;
        connect(&mut cluster, &lab)?;
        Ok(Self { cluster, lab })
    }

    fn play(&self, step: &str) -> Result<()> {
        let windlass = self.cluster.windlass(&[]);
        let keys = windlass.get_envs();
        let nodes = || self.lab.nodes().iter();
        let new = |node: &Node| {
            (
                format!("{}_new", node.name()),
                node.secondary_ip().to_string(),
            )
        };
        let status = Command::new("bash")
            .args([&file("rebuild.sh"), step])
            .current_dir(self.cluster.checkout())
            .envs(keys.filter_map(|(name, value)| Some((name, value?))))
            .envs(nodes().map(|node| (node.name(), node.ip().to_string())))
            .envs(nodes().map(new))
            .env("PROGRAM", windlass.get_program())
            .env("DOMAIN", DOMAIN)
            .status()?;
        ensure!(status.success(), "{step} failed");
        Ok(())
    }
}

fn allow_worker(node: &Node) -> Result<()> {
    node.offer_packages(&["age", "bubblewrap", "git"])?;
    // nspawn covers this file, which keeps the checks' sandbox from starting.
    node.sh("umount /proc/kmsg").map(drop)
}

/// Leaves an empty machine with only its second address, and only this SSH key.
fn rent_anew(lab: &mut Lab, name: &str, key: &str) -> Result<()> {
    lab.reinstall(name)?;
    let node = lab.node(name);
    let (old, new) = (node.ip(), node.secondary_ip());
    node.sh(&format!(
        "set -e; echo '{key}' >/root/.ssh/authorized_keys
        sed -i '/={old}\\//d' /etc/systemd/network/10-host0.network
        hosts=$(sed 's/^{old}\\b/{new}/' /etc/hosts); echo \"$hosts\" >/etc/hosts
        ip address flush dev host0; systemctl restart systemd-networkd"
    ))
    .map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn a_stack_on_two_nodes_is_restored_as_a_whole() -> Result<()> {
    Scene::new(&["vps1", "vps2"])?.play("restore_a_stack")
}

#[test]
#[ignore = "lab: needs root"]
fn a_site_returns_with_its_data_images_worker_and_certificate() -> Result<()> {
    let mut scene = Scene::new(&["vps1", "homelab"])?;
    let name_server = SocketAddr::from((scene.lab.node("vps1").secondary_ip(), 53));
    let authority = Authority::asking(&scene.lab, name_server)?;
    let key = scene.cluster.dir().join("new-key");
    let mut keygen = Command::new("ssh-keygen");
    keygen.args(["-qt", "ed25519", "-N", "", "-f"]).arg(&key);
    ensure!(keygen.status()?.success(), "ssh-keygen failed");
    scene.cluster.order_from(&authority, &scene.lab)?;
    allow_worker(scene.lab.node("vps1"))?;
    scene.play("run_a_site")?;
    let public = fs::read_to_string(key.with_extension("pub"))?;
    for name in ["vps1", "homelab"] {
        rent_anew(&mut scene.lab, name, public.trim())?;
    }
    allow_worker(scene.lab.node("vps1"))?;
    scene.play("rebuild_the_site")
}

#[test]
#[ignore = "lab: needs root"]
fn a_site_moves_to_a_machine_with_another_address() -> Result<()> {
    let mut scene = Scene::new(&["vps1", "homelab"])?;
    scene.play("stop_for_the_move")?;
    let key = scene
        .lab
        .node("vps1")
        .sh("cat /root/.ssh/authorized_keys")?;
    rent_anew(&mut scene.lab, "vps1", key.trim())?;
    scene.play("move_the_node")
}

#[test]
#[ignore = "lab: needs root"]
fn a_site_starts_empty_once_its_only_store_is_given_up() -> Result<()> {
    let mut scene = Scene::new(&["vps1"])?;
    scene.play("run_a_single_node")?;
    scene.lab.reinstall("vps1")?;
    scene.play("start_without_data")
}

#[test]
#[ignore = "lab: needs root"]
fn galera_is_rebuilt_only_when_all_members_are_lost() -> Result<()> {
    let mut scene = Scene::new(&["vps1", "vps2", "homelab"])?;
    scene.play("run_galera")?;
    scene.lab.reinstall("vps1")?;
    scene.play("refuse_while_a_member_is_left")?;
    scene.lab.reinstall("vps2")?;
    scene.play("rebuild_galera")
}

#[test]
#[ignore = "lab: needs root"]
fn commands_serve_old_components_differing_members_and_a_lost_writer() -> Result<()> {
    let scene = Scene::new(&["vps1", "vps2", "vps3"])?;
    allow_worker(scene.lab.node("vps3"))?;
    scene.play("while_all_are_up")?;
    scene.lab.node("vps1").kill()?;
    scene.play("while_the_writer_is_down")
}

#[test]
#[ignore = "lab: needs root"]
fn a_stack_serves_while_keys_are_revoked() -> Result<()> {
    let scene = Scene::new(&["vps1", "vps2"])?;
    allow_worker(scene.lab.node("vps1"))?;
    scene.play("revoke_keys")
}

#[test]
#[ignore = "lab: needs root"]
fn minio_keeps_the_copy_and_the_kit_is_proven() -> Result<()> {
    let found = Command::new("minio").arg("--version").status();
    ensure!(found.is_ok(), "minio is not in PATH: see tests/README.md");
    let scene = Scene::new(&["vps1"])?;
    allow_worker(scene.lab.node("vps1"))?;
    scene.play("copy_to_s3")
}
