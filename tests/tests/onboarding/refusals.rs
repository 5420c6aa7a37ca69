//! Whatever stops `init` or `node add` is named, and leaves the repository as it was.

use std::fs;

use anyhow::Result;
use windlass_tests::cluster::{Said, UnderWay};
use windlass_tests::lab::LabSpec;

use super::owner::Owner;
use super::provider::Provider;

/// The files, the index and the commit; empty while there is no folder.
fn state(owner: &Owner) -> Result<String> {
    let script =
        "cd ~/shop && { echo exists; git rev-parse HEAD; git status --short --ignored; git diff; }";
    Ok(Said::of(&mut owner.command(script))?.out)
}

fn refuses(owner: &Owner, command: &str, cause: &str) -> Result<()> {
    let before = state(owner)?;
    owner.runs(command)?.ended(2).names(&[cause]);
    assert_eq!(state(owner)?, before, "{command}");
    Ok(())
}

/// `command` lacks only the machine.
fn every_failure(owner: &Owner, command: &str) -> Result<()> {
    let (node, before) = (owner.lab.node("vps2"), state(owner)?);
    let (ip, absent) = (node.ip(), format!("10.81.{}.200", owner.lab.number()));
    let wrong = owner.fingerprint("vps1")?;
    for (rest, cause) in [
        (format!("root@{absent}"), "cannot reach"),
        (format!("root@{ip}:23"), "Connection refused"),
        (format!("root@{ip}"), "no terminal"),
        (format!("root@{ip} --fingerprint {wrong}"), "does not match"),
        (format!("nobody@{ip} --accept-host-key"), "refuses"),
        (format!("admin@{ip} --accept-host-key"), "NOPASSWD"),
        (
            format!("root@{} --accept-host-key", node.secondary_ip()),
            "known_hosts",
        ),
    ] {
        refuses(owner, &format!("{command} {rest}"), cause)?;
    }
    let declined = owner.types(&format!("{command} root@{ip}"), "n")?;
    declined
        .ended(2)
        .names(&[&owner.fingerprint("vps2")?, "not confirmed"]);

    let valid = format!("{command} root@{ip} --accept-host-key");
    node.freeze()?;
    let waiting = UnderWay::start(&mut owner.command(&format!("exec {valid}")), "Connecting")?;
    waiting.interrupt()?;
    waiting.finish()?.ended(130).names(&["Interrupted"]);
    node.thaw()?;

    // Git runs this hook when all files are written. `kill 0` is Ctrl-C for the new session alone.
    let hooks = tempfile::tempdir()?;
    let with_hook = |script: &str| {
        format!(
            r"printf '#!/bin/sh\n{script}\n' | install /dev/stdin {0}/pre-commit
            GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=core.hooksPath GIT_CONFIG_VALUE_0={0} setsid --wait {valid}",
            hooks.path().display()
        )
    };
    refuses(
        owner,
        &with_hook("echo no commits today; exit 1"),
        "no commits today",
    )?;
    let interrupted = owner.runs(&with_hook("kill -INT 0"))?;
    interrupted.ended(130).names(&["Interrupted", "unchanged"]);
    assert_eq!(state(owner)?, before);
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn a_failure_names_its_cause_and_changes_nothing() -> Result<()> {
    let owner = Owner::boot(&LabSpec::only(&["vps1", "vps2"]))?;
    let (first, second) = (owner.lab.node("vps1"), owner.lab.node("vps2"));
    second.sh("rm /etc/sudoers.d/admin")?;
    let known = format!(
        "{},{} {}\n",
        first.ip(),
        second.secondary_ip(),
        first.host_key()
    );
    fs::write(owner.home.join(".ssh/known_hosts"), known)?;
    every_failure(
        &owner,
        "windlass init shop --identity .ssh/servers --domain shop.test --node",
    )?;

    // known_hosts vouches for the machine, and only the agent has the key.
    owner.add_to_profile("mkdir -p shop; cd shop")?;
    let init = format!(
        "windlass init --domain shop.test --node admin@{}",
        first.ip()
    );
    let created = owner.succeeds(&format!(
        "ssh-agent sh -c 'ssh-add ~/.ssh/servers && {init}'"
    ))?;
    dns_is_verified(&owner, &created.out)?;

    owner.add_to_profile("export WINDLASS_IDENTITY=$HOME/.ssh/servers")?;
    every_failure(&owner, "windlass node add")?;
    refuses(
        &owner,
        &format!("windlass node add root@{}", first.ip()),
        "already the node vps1",
    )?;
    refuses(&owner, "windlass node remove vps1", "only node")?;
    let add = format!("windlass node add root@{} --accept-host-key", second.ip());
    owner.succeeds("echo '# unfinished' >>cluster.yaml")?;
    refuses(&owner, &add, "cluster.yaml")?;
    let before = state(&owner)?;
    owner.succeeds(&format!("{add} --no-commit"))?;
    assert_ne!(state(&owner)?, before);
    owner.succeeds("windlass node remove vps2 --gone --no-commit")?;
    assert_eq!(state(&owner)?, before);
    second.sh("mkdir /var/lib/windlass && echo other >/var/lib/windlass/cluster")?;
    refuses(&owner, &add, "belongs to the cluster other")
}

fn dns_is_verified(owner: &Owner, printed: &str) -> Result<()> {
    let doctor = || owner.runs("windlass doctor --dns");
    doctor()?.ended(1).names(&["could not be verified"]);
    let provider = Provider::start(owner)?;
    doctor()?.ended(1).names(&["does not match"]);
    provider.enter(printed)?;
    doctor()?.ended(0);
    provider.enter("add www.shop.test AAAA 2001:db8::1")?;
    provider.enter(&doctor()?.ended(1).out)?;
    let checks = owner
        .succeeds("windlass doctor --dns --format json")?
        .json()?;
    assert_eq!(checks.as_array().map(Vec::len), Some(4));
    Ok(())
}
