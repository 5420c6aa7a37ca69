//! The README's quick start, unchanged, on a machine that has only systemd and sshd. A restore,
//! a release, a scheduled reboot and a second machine follow.

use std::fs;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result};
use tempfile::TempDir;
use windlass_tests::cluster::{Authority, Said, program};
use windlass_tests::lab::{Base, Disk, LabSpec, Node, SlowLink, wait_until};
use windlass_tests::manual;

use super::application;
use super::owner::Owner;
use super::provider::Provider;
use super::vps::{BUSY_APT, PACKAGES, rent};

/// The README's machine. The owner's SSH configuration maps it to one of the lab.
const EXAMPLE: &str = "203.0.113.7";

fn quick_start() -> Result<Vec<String>> {
    let readme = manual::page("../README");
    let blocks = readme.split("```sh\n").skip(1);
    let mut blocks = blocks.filter_map(|rest| rest.split("```").next());
    let block = blocks.find(|block| block.contains("windlass init"));
    let lines = block.context("the README has no quick start")?.lines();
    Ok(lines.map(str::to_owned).collect())
}

fn await_https(owner: &Owner, host: &str, node: &Node) -> Result<()> {
    let (ip, name) = (node.ip(), node.name());
    let visit = format!(
        "sleep 2; curl -fsS -m 5 --cacert ~/roots.pem --resolve {host}:443:{ip} https://{host}/ | grep 'This is {name}'"
    );
    let is_confirmed = "cd /var/lib/windlass && grep -qx confirmed attempts/$(cat attempt)/phase";
    let served = wait_until(Duration::from_secs(300), || {
        Said::of(&mut owner.command(&visit)).is_ok_and(|said| said.code == Some(0))
            && node.sh(is_confirmed).is_ok()
    });
    served.with_context(|| {
        drop(owner.runs("windlass status; windlass cert list"));
        let log = owner
            .lab
            .node("vps1")
            .sh("journalctl -u windlass -n 80 -o cat");
        format!("{name} does not serve {host}:\n{}", log.unwrap_or_default())
    })
}

/// Gives `worker install` a CA and a program, which last until the result is dropped.
pub(super) fn prepare_worker(
    owner: &Owner,
    provider: &Provider<'_>,
) -> Result<(Authority, TempDir)> {
    let authority = Authority::issuing(&owner.lab, provider.dns, 90 * 24 * 3600)?;
    let roots = [fs::read(authority.own_root())?, fs::read(authority.root())?];
    fs::write(owner.home.join("roots.pem"), roots.concat())?;
    // Debug information would triple what is copied to the machine.
    let folder = tempfile::tempdir()?;
    let stripped = folder.path().join("windlass");
    Said::of(
        Command::new("strip")
            .arg("-o")
            .arg(&stripped)
            .arg(program()?),
    )?
    .ended(0);
    owner.add_to_profile(&format!(
        "export WINDLASS_ACME_DIRECTORY={} WINDLASS_CA_FILE=$HOME/roots.pem WINDLASS_WORKER_PROGRAM={}",
        authority.directory(),
        stripped.display()
    ))?;
    Ok((authority, folder))
}

#[test]
#[ignore = "lab: needs root"]
fn six_commands_lead_to_an_application_with_a_database_and_https() -> Result<()> {
    let owner = Owner::boot(&LabSpec {
        base: Base::Bare,
        disk: Disk::Host,
        ..LabSpec::only(&["vps1", "vps2"])
    })?;
    let first = owner.lab.node("vps1");
    let packages = format!("{PACKAGES} {}", application::PACKAGES);
    let link = rent(&owner, first, &packages)?;
    application::offer_base_image(first)?;
    first.sh(BUSY_APT)?;
    first.sh("echo Port 2222 >>/etc/ssh/sshd_config && systemctl restart ssh")?;
    let config = format!(
        "Host {EXAMPLE}\nHostName {}\nPort 2222\nIdentityFile ~/.ssh/servers\n",
        first.ip()
    );
    fs::write(owner.home.join(".ssh/config"), config)?;
    let provider = Provider::start(&owner)?;
    let _services = prepare_worker(&owner, &provider)?;

    type_commands(&owner, &provider, first)?;
    await_https(&owner, "example.org", first)?;
    await_https(&owner, "www.example.org", first)?;
    first.sh("! command -v named")?;
    assert_eq!(owner.succeeds("git status --short")?.out, "");
    application::step(&owner, "restore_deleted_row", first)?;
    assert_eq!(
        first.sh("mariadb -NBe 'SELECT item FROM shop.orders'")?,
        "tea"
    );
    application::step(&owner, "release", first)?;
    first.sh("! journalctl -u windlass | grep 'alert: '")?;
    a_scheduled_upgrade_reboots_the_only_node(&owner, first, link)?;
    a_push_sets_up_a_second_machine(&owner, &provider)
}

/// The worker goes down with its node, and must then start the database and end the run.
fn a_scheduled_upgrade_reboots_the_only_node(
    owner: &Owner,
    node: &Node,
    link: SlowLink,
) -> Result<()> {
    const PATIENCE: Duration = Duration::from_secs(300);
    let journal = || {
        node.sh("journalctl -u windlass -n 40 -o cat")
            .unwrap_or_default()
    };
    node.sh("touch /run/reboot-required")?;
    application::step(owner, "upgrade_now", node)?;
    wait_until(PATIENCE, || !node.is_running()).with_context(journal)?;
    // nspawn exits when its machine reboots, and the delayed link goes with it.
    drop(link);
    node.kill()?;
    node.power_on()?;
    let uncover = "test -e /var/lib/windlass/rolling && umount /proc/kmsg";
    wait_until(PATIENCE, || node.sh(uncover).is_ok())?;
    let is_closed = "sleep 1; grep -qx closed /var/lib/windlass/rolling/run/phase";
    wait_until(PATIENCE, || node.sh(is_closed).is_ok()).with_context(journal)?;
    node.sh("! cat /var/lib/windlass/rolling/*.failed")?;
    application::step(owner, "has_order", node)
}

fn type_commands(owner: &Owner, provider: &Provider<'_>, first: &Node) -> Result<()> {
    let lines = quick_start()?;
    assert!(lines.len() <= 6, "{lines:#?}");
    for line in lines {
        let command = line.split('#').next().unwrap_or_default();
        assert!(
            !command.contains(['&', ';', '|']),
            "several commands: {line}"
        );
        if line.starts_with("cd ") {
            owner.add_to_profile(&line)?;
        } else if command.trim() == "git push" {
            owner.succeeds("git push")?.names(&[
                "ordering the certificate",
                "Rolled out",
                "https://shop.example.org",
            ]);
            application::step(owner, "order", first)?;
        } else {
            let said = owner.types(&line, "y")?.ended(0);
            provider.enter(&said.out)?;
            if line.starts_with("windlass init") {
                said.names(&["Sundays", "04:00", "reboot"]);
            }
        }
    }
    Ok(())
}

fn a_push_sets_up_a_second_machine(owner: &Owner, provider: &Provider<'_>) -> Result<()> {
    let second = owner.lab.node("vps2");
    let _link = rent(owner, second, PACKAGES)?;
    second.sh(BUSY_APT)?;
    application::step(owner, "accept_roles", second)?;
    let add = format!("windlass node add admin@{}", second.ip());
    // Yes to the host key, no to the roles.
    let added = owner.types(&add, r"'y\nn'")?.ended(0);
    assert!(added.out.contains("also run galera and swarm"), "{added}");
    owner.succeeds("git push")?;
    await_https(owner, "example.org", second)?;
    application::step(owner, "has_order", second)?;
    // The CA may now ask this node, which must reach the worker.
    let challenge = format!(
        "curl -sS -o /dev/null -w '%{{http_code}}' -H 'Host: example.org' http://{}/.well-known/acme-challenge/none",
        second.ip()
    );
    assert_eq!(owner.succeeds(&challenge)?.out, "404");
    owner.runs("windlass doctor --dns")?.ended(1);
    provider.enter(&added.out)?;
    owner.succeeds("windlass doctor --dns")?;
    owner
        .runs("windlass node remove vps1")?
        .ended(2)
        .names(&["worker"]);
    owner.succeeds("windlass node remove vps2")?;
    owner
        .runs("windlass node remove vps2")?
        .ended(2)
        .names(&["not pushed"]);
    Ok(())
}
