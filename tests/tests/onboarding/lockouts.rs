//! With the worker on the only node, no commit locks the owner out. The cases are in lockouts.sh,
//! and `WINDLASS_CASES` selects others.

use anyhow::{Result, ensure};
use windlass_tests::lab::{Disk, LabSpec};

use super::owner::Owner;

fn run(cases: &str) -> Result<()> {
    let owner = Owner::boot(&LabSpec {
        disk: Disk::Memory { mib: 2048 },
        ..LabSpec::only(&["vps1"])
    })?;
    let node = owner.lab.node("vps1");
    node.offer_packages(&["age", "bubblewrap", "git", "nftables"])?;
    // nspawn covers this file, which keeps the checks' sandbox from starting.
    node.sh("umount /proc/kmsg")?;
    let chosen = std::env::var("WINDLASS_CASES").map(|list| list.replace(',', " "));
    let script = format!(
        "NODE={} DESK={} bash '{}/tests/onboarding/lockouts.sh' {} nothing_is_left",
        node.ip(),
        owner.lab.outside_ip(),
        env!("CARGO_MANIFEST_DIR"),
        chosen.as_deref().unwrap_or(cases)
    );
    ensure!(owner.command(&script).status()?.success(), "a case failed");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn the_network_cannot_lock_the_owner_out() -> Result<()> {
    run(
        "first_roll deny_everyone deny_the_owner interface_rule replies_dropped port_redirected \
         own_nftables worker_too ipv6_only route_lost hosts_deny new_address port_in_one_step new_port",
    )
}

#[test]
#[ignore = "lab: needs root"]
fn sshd_cannot_lock_the_owner_out() -> Result<()> {
    run(
        "takeover_names_key_file first_roll_drops_key_file first_roll allow_users match_address \
         revoked_key forced_command broken_configuration disabled_at_boot key_file_mode \
         exposed_key writable_crontab new_key accepted_key new_user wrong_key",
    )
}
