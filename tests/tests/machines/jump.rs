//! A hidden primary at home that only vps1 can reach.

use anyhow::Result;
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec};

use super::fixture::{change, dig, roll};

const HOME: &str = "nodes/homelab.yaml";
const ZONE: &str = "zones/example.org.yaml";

/// A cluster whose waves have room for both nodes, and in which the worker cannot reach homelab.
fn behind_vps1(lab: &Lab) -> Result<Cluster> {
    let cluster = Cluster::make(lab)?;
    let edits = [
        (HOME, "user: root,", "jump: vps1, user: root,"),
        ("cluster.yaml", "serial: [1]", "serial: [2]"),
    ];
    change(&cluster, "Reach homelab through vps1", &edits)?;
    let (home, vps1) = (lab.node("homelab"), lab.node("vps1").ip());
    home.sh(&format!(
        "iptables -t raw -A PREROUTING ! -i lo ! -s {vps1} -j DROP"
    ))?;
    Ok(cluster)
}

fn add_record(cluster: &Cluster, name: &str) -> Result<()> {
    let record = format!("records:\n  - {{ name: {name}, type: A, value: 192.0.2.7 }}\n");
    change(cluster, "Add a record", &[(ZONE, "records:\n", &record)])
}

#[test]
#[ignore = "lab: needs root"]
fn a_node_behind_a_jump_node_is_rolled_probed_and_taken_back() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let (vps1, home) = (lab.node("vps1"), lab.node("homelab"));
    let cluster = behind_vps1(&lab)?;
    cluster.says(&["doctor", "--nodes"])?.ended(0);
    let plan = cluster.says(&["plan", "--format", "json"])?.json()?;
    let waves = plan.get("plan").unwrap_or(&plan)["waves"].to_string();
    assert_eq!(waves, r#"[["homelab"],["vps1"]]"#);

    // A gate whose response ends only with its connection.
    home.sh(
        r"printf 'HTTP/1.0 200 OK\r\n\r\nat home' >/run/page
        systemd-run --quiet socat TCP-LISTEN:7002,fork,reuseaddr 'SYSTEM:sed -n /^.$/q; cat /run/page'",
    )?;
    let primary = "components/bind-primary/component.yaml";
    let page = "\ngates:\n  - http: { url: \"http://home.example.org:7002/\", body: at home }\n";
    cluster.append(HOME, "vars: { firewall: { open: [7002] } }\n")?;
    change(&cluster, "Probe a page", &[(primary, "\ngates:\n", page)])?;

    // The gates of both nodes ask the primary, which does not answer the worker.
    roll(&cluster)?;
    assert!(!dig(&lab, home.ip(), "@", "SOA")?.contains("hostmaster"));
    add_record(&cluster, "first")?;
    roll(&cluster)?;
    assert_eq!(dig(&lab, vps1.ip(), "first", "A")?, "192.0.2.7");
    let status = cluster.says(&["status"])?;
    status.ended(0).names(&["No site is down."]);

    // A gate behind the jump node can fail.
    let gate = "gates:\n  - { tcp: { port: 7001 }, deadline: 2s }\n";
    cluster.replace(primary, "\ngates:\n", &format!("\n{gate}"))?;
    add_record(&cluster, "second")?;
    let seen = format!("refused ({}:7001, probed on homelab itself)", home.ip());
    cluster
        .says(&["roll", "--yes"])?
        .names(&["Rolled back", &seen]);
    cluster.replace(primary, gate, "gates:\n")?;

    // The jump node locks everyone out after homelab was confirmed. It goes back by itself, and then
    // homelab is taken back through it.
    let deny = format!(
        "vars: {{ firewall: {{ deny: [\"{}\"] }} }}\nroles:",
        lab.host_ip()
    );
    change(
        &cluster,
        "Deny the worker",
        &[("nodes/vps1.yaml", "roles:", &deny)],
    )?;
    cluster
        .says(&["roll", "--yes"])?
        .names(&["Rolled back", "vps1"]);
    let confirmed = home.sh("grep -c confirmed /var/lib/windlass/journal")?;
    assert_eq!(confirmed, "3");
    let zone = home.sh("cat /etc/bind/zones/example.org.db")?;
    assert!(zone.contains("first") && !zone.contains("second"), "{zone}");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn an_error_names_the_hop_that_failed() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let (vps1, home) = (lab.node("vps1"), lab.node("homelab"));
    let cluster = behind_vps1(&lab)?;
    let doctor = |words: &[&str]| -> Result<()> {
        let said = cluster.says(&["doctor", "--nodes"])?;
        said.ended(1).names(words);
        Ok(())
    };

    // A hardened image forwards nothing. The first roll changes that, and the second one has homelab.
    vps1.sh(
        "echo 'AllowTcpForwarding no' >/etc/ssh/sshd_config.d/10-hard.conf; systemctl reload ssh",
    )?;
    doctor(&["its jump node vps1 does not forward"])?;
    cluster.says(&["roll", "--yes"])?.names(&["homelab"]);
    cluster.says(&["doctor", "--nodes"])?.ended(0);
    // The secondary's gates fail until its primary has had its first turn.
    cluster.says(&["roll", "--yes", "--retry"])?.ended(0);

    // A jump node that would cut the other off gets no turn.
    let limit = "/etc/ssh/sshd_config.d/20-limit.conf";
    vps1.sh(&format!("echo 'PermitOpen localhost:80' >{limit}"))?;
    let open = "vars: { firewall: { open: [7000] } }\nroles:";
    change(
        &cluster,
        "Open a port",
        &[("nodes/vps1.yaml", "roles:", open)],
    )?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(1)
        .names(&["could not reach homelab", "PermitOpen"]);
    vps1.sh(&format!("rm {limit}"))?;

    for (file, node, other, words) in [
        (HOME, home, vps1, "homelab presents an SSH host key"),
        (
            "nodes/vps1.yaml",
            vps1,
            home,
            "its jump node vps1 presents an SSH host key",
        ),
    ] {
        change(
            &cluster,
            "Pin another key",
            &[(file, node.host_key(), other.host_key())],
        )?;
        doctor(&[words])?;
        change(
            &cluster,
            "Pin its key",
            &[(file, other.host_key(), node.host_key())],
        )?;
    }

    home.sh("systemctl stop ssh")?;
    doctor(&["Connection refused (ssh from vps1 to"])?;
    home.cut()?;
    doctor(&["(ssh from vps1 to"])?;
    vps1.cut()?;
    doctor(&["its jump node vps1 cannot be reached"])
}
