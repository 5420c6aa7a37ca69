//! Gates that another node probes, and a node with several jump nodes.

use anyhow::Result;
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec};

use super::fixture::{change, roll};

const HOME: &str = "nodes/homelab.yaml";
const RULES: &str = "components/rules/component.yaml";

/// Each node loads `vars.rule` into a chain of its own, which sees every packet first.
const COMPONENT: &str = r#"name: rules
on: all
vars: { rule: -j RETURN, port: 7002 }
files:
  - path: /etc/rules
    content: |
      *mangle
      :INPUT ACCEPT
      -A INPUT {{ vars.rule }}
      COMMIT
apply:
  - when: /etc/rules
    run: iptables-restore /etc/rules
"#;

const GATES: &str = r#"gates:
  - { when: node.name == "vps1", from: homelab, closed: { tcp: "{{ vars.port }}" }, deadline: 5s }
  - { when: node.name == "vps1", from: homelab, tcp: { port: 80 } }
  - { when: node.name == "vps1", from: homelab, http: { site: every } }
  - when: node.name == "vps1"
    from: homelab
    dns: { zone: every, expect: serial }
"#;

fn set_rule(cluster: &Cluster, node: &str, rule: &str) -> Result<()> {
    let path = format!("nodes/{node}.yaml");
    let text = std::fs::read_to_string(cluster.checkout().join(&path))?;
    let others = text.split("vars:").next().unwrap_or_default();
    let vars = format!("vars: {{ firewall: {{ open: [7002] }}, rules: {{ rule: {rule:?} }} }}");
    cluster.write(&path, &format!("{others}{vars}\n"))?;
    cluster.commit("Change a rule").map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn a_gate_sees_what_the_node_in_from_sees() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let (vps1, home) = (lab.node("vps1"), lab.node("homelab"));
    let cluster = Cluster::make(&lab)?;
    cluster.write(RULES, &format!("{COMPONENT}{GATES}"))?;
    vps1.sh("systemd-run --quiet socat TCP-LISTEN:7002,fork,reuseaddr SYSTEM:true")?;
    let drop_from = |source| format!("-s {source} -p tcp --dport 7002 -j DROP");

    // The port is open to the worker, and silent to homelab.
    set_rule(&cluster, "vps1", &drop_from(home.ip()))?;
    roll(&cluster)?;

    set_rule(&cluster, "vps1", &drop_from(lab.host_ip()))?;
    cluster.says(&["roll", "--yes"])?.names(&[
        "Rolled back",
        "7002 is closed from homelab",
        "a connection was accepted",
    ]);

    // Without homelab the roll goes on, and says what it did not probe.
    home.sh("systemctl stop ssh")?;
    set_rule(&cluster, "vps1", "-p udp -j RETURN")?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.names(&["homelab is skipped", "gates are not probed"])
        .hides("failing already");
    assert!(vps1.sh("cat /etc/rules")?.contains("udp"));
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn the_next_jump_node_takes_over_and_the_last_must_not_cut_the_way() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "vps2", "homelab"]))?;
    let (vps1, vps2, home) = (lab.node("vps1"), lab.node("vps2"), lab.node("homelab"));
    let cluster = Cluster::make(&lab)?;
    cluster.write(RULES, COMPONENT)?;
    let jumps = (HOME, "user: root,", "jump: [vps1, vps2], user: root,");
    change(&cluster, "Reach homelab through both", &[jumps])?;
    let worker = lab.host_ip();
    home.sh(&format!(
        "iptables -t raw -A PREROUTING -s {worker} -j DROP"
    ))?;
    roll(&cluster)?;

    // Only new connections fail, so the one that the worker has open proves nothing.
    let cut = format!(
        "-s {} -p tcp --sport 22 --tcp-flags SYN SYN -j DROP",
        home.ip()
    );
    set_rule(&cluster, "vps1", &cut)?;
    roll(&cluster)?;
    set_rule(&cluster, "vps2", &cut)?;
    cluster.says(&["roll", "--yes"])?.names(&[
        "Rolled back",
        "homelab stays reachable",
        "ssh from vps1",
        "ssh from vps2",
        "nodes/vps2.yaml",
    ]);
    assert!(!vps2.sh("iptables -t mangle -S")?.contains("DROP"));

    vps1.cut()?;
    set_rule(&cluster, "vps2", "-j RETURN")?;
    set_rule(&cluster, "homelab", "-p udp -j RETURN")?;
    cluster.says(&["roll", "--yes"])?.names(&["vps1 is behind"]);
    assert!(home.sh("cat /etc/rules")?.contains("udp"));
    Ok(())
}
