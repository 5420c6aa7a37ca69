//! Every service of our components comes back after a crash, also where the unit is Debian's.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use windlass_tests::lab::wait_until;

use super::fixture::{PATIENCE, bare, connect, private, roll, stack_lab};

/// Whether a unit's text, or what `systemctl show` prints, covers a deadly signal.
fn restarts(unit: &str) -> bool {
    let mut policies = unit
        .lines()
        .filter_map(|line| line.trim().strip_prefix("Restart="));
    let policy = policies.next_back();
    matches!(
        policy,
        Some("always" | "on-failure" | "on-abnormal" | "on-abort")
    )
}

/// A drop-in has no command, or first clears that of Debian's unit.
fn is_drop_in(section: &str) -> bool {
    !section.contains("ExecStart=") || section.contains("ExecStart=\n")
}

/// The names in `units: [a, { name: b, when: c }]`.
fn units(definition: &str) -> Vec<&str> {
    definition
        .lines()
        .filter_map(|line| line.strip_prefix("units: [")?.strip_suffix(']'))
        .flat_map(|list| list.split(", "))
        .map(|item| item.trim_start_matches("{ name: "))
        .filter(|item| !item.starts_with("when: "))
        .collect()
}

/// The `[Service]` sections in a component's files.
fn sections(folder: &Path) -> Result<Vec<String>> {
    let mut sections = Vec::new();
    for entry in fs::read_dir(folder)? {
        let text = fs::read_to_string(entry?.path()).unwrap_or_default();
        sections.extend(text.split("[Service]\n").skip(1).map(str::to_owned));
    }
    Ok(sections)
}

#[test]
#[ignore = "lab: needs root"]
fn every_unit_has_a_restart_policy() -> Result<()> {
    let lab = stack_lab(&["vps1"])?;
    let components = Path::new(env!("CARGO_MANIFEST_DIR")).join("../repo-template/components");
    let (mut lacking, mut debians) = (Vec::new(), vec!["containerd".to_owned()]);
    for entry in fs::read_dir(components)? {
        let folder = entry?.path();
        let sections = sections(&folder)?;
        for section in &sections {
            let is_daemon = section.contains("ExecStart=") && !section.contains("Type=oneshot");
            // Its socket starts a new instance for each connection.
            let is_per_connection = section.contains("StandardInput=socket");
            if is_daemon && !is_per_connection && !restarts(section) {
                lacking.push(format!("{}: {section}", folder.display()));
            }
        }
        let definition = fs::read_to_string(folder.join("component.yaml"))?;
        for unit in units(&definition) {
            let path = format!("/etc/systemd/system/{unit}.service");
            let is_set = if definition.contains(&format!("{path}.d/")) {
                sections
                    .iter()
                    .any(|section| is_drop_in(section) && restarts(section))
            } else {
                definition.contains(&path) || unit.ends_with(".timer") || unit.ends_with(".socket")
            };
            debians.extend((!is_set).then(|| unit.to_owned()));
        }
    }
    assert!(debians.iter().any(|unit| unit == "mariadb"), "{debians:?}");
    for unit in debians {
        let shown = lab
            .node("vps1")
            .sh(&format!("systemctl show -p Restart,LoadState {unit}"))?;
        lacking.extend((!restarts(&shown)).then(|| format!("{unit}: {shown}")));
    }
    assert!(lacking.is_empty(), "{lacking:#?}");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn the_mesh_returns_after_a_crash() -> Result<()> {
    let lab = stack_lab(&["vps1", "vps2"])?;
    let mut cluster = bare(&lab, &["base", "wireguard"])?;
    connect(&mut cluster, &lab)?;
    cluster.says(&["secret", "make"])?.ended(0);
    roll(&cluster, "Connect the nodes")?.ended(0);
    let vps1 = lab.node("vps1");
    let ping = format!("ping -c 1 -W 1 {}", private(lab.node("vps2")));
    let index = || vps1.sh("cat /sys/class/net/wg-mesh/ifindex");
    // With the kernel's WireGuard there is no process to kill.
    let crash = "kill -KILL $(pidof wireguard-go) || ip link delete wg-mesh";
    for fault in [crash, crash, "ip link delete wg-mesh"] {
        let before = index()?;
        vps1.sh(fault)?;
        wait_until(PATIENCE / 5, || {
            index().is_ok_and(|now| now != before) && vps1.sh(&ping).is_ok()
        })
        .with_context(|| format!("{fault}: {:?}", vps1.sh("journalctl -n 30")))?;
    }
    Ok(())
}
