//! One Debian node with ssh.socket, needrestart, ufw and systemd-resolved, set up as on Ubuntu 24.04.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use windlass_tests::cluster::{Cluster, DOMAIN};
use windlass_tests::lab::{Lab, LabSpec, Node, wait_until};

const NODE: &str = "nodes/vps1.yaml";

fn roll(cluster: &Cluster, code: i32, words: &str) -> Result<()> {
    cluster.git(&["add", "--all"])?;
    cluster.git(&["commit", "--allow-empty", "--message", "Change the node"])?;
    let said = cluster.says(&["roll", "--yes"])?;
    let text = format!("{} {}", said.out, said.err);
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    ensure!(
        said.code == Some(code) && text.contains(words),
        "expected {code} and {words:?}: {said}"
    );
    Ok(())
}

/// SSH, DNS and the site answer from outside, and the node's own stub resolver answers beside BIND.
fn serves(lab: &Lab, node: &Node, ssh_ports: &str) -> Result<()> {
    let ip = node.ip();
    let script = format!(
        "for port in {ssh_ports}; do ssh-keyscan -t ed25519 -p $port {ip} | grep ed25519; done
         dig +short @{ip} www.{DOMAIN} | grep -xF {ip}
         curl -fsS -m 5 --noproxy '*' -H 'Host: www.{DOMAIN}' http://{ip}/"
    );
    let probe = || lab.run_in_net("sh").args(["-exc", &script]).output();
    let answered = wait_until(Duration::from_secs(90), || {
        probe().is_ok_and(|output| output.status.success())
    });
    ensure!(answered.is_ok(), "{:?}", probe());
    node.sh("dig +short @127.0.0.53 localhost | grep -xF 127.0.0.1 && ufw status | grep -x 'Status: active'")?;
    let listening =
        node.sh(r"ss -Hltnp | grep sshd | sed -E 's/^[^:]*:([0-9]+) .*/\1/' | sort -n | xargs")?;
    ensure!(listening.trim() == ssh_ports, "sshd listens on {listening}");
    Ok(())
}

fn first_roll(lab: &Lab, node: &Node) -> Result<Cluster> {
    let cluster = Cluster::make(lab)?;
    cluster.replace("cluster.yaml", "deadline: 12s", "deadline: 60s")?;
    cluster.replace("cluster.yaml", "deadline: 8s", "deadline: 30s")?;
    cluster.replace(NODE, "dns-secondary", "dns-primary")?;
    let zone = format!(
        "contact: root@{DOMAIN}\nprimary: {{ role: dns-primary }}\nnameservers: [vps1.{DOMAIN}]\n"
    );
    cluster.write(&format!("zones/{DOMAIN}.yaml"), &zone)?;
    cluster.replace(
        "components/sshd/component.yaml",
        "[openssh-server]",
        "[openssh-server, tree]",
    )?;
    roll(&cluster, 1, "ufw allow 53/udp")?;
    node.sh("ufw allow 53 && ufw allow 80,443,2222,2223/tcp")?;
    let outdated = || node.sh("systemctl show --property=MainPID outdated");
    let before = outdated()?;
    roll(&cluster, 0, "")?;
    ensure!(outdated()? == before, "needrestart ran during the roll");
    node.sh(
        "tree --version && DEBIAN_FRONTEND=noninteractive apt-get install -y --reinstall tree",
    )?;
    ensure!(outdated()? != before, "needrestart does not run at all");
    serves(lab, node, "22")?;
    Ok(cluster)
}

fn ssh_ports(lab: &Lab, node: &Node, cluster: &Cluster) -> Result<()> {
    cluster.replace(NODE, "user: root", "user: root, listen: [22, 2222]")?;
    roll(cluster, 0, "")?;
    serves(lab, node, "22 2222")?;
    node.restart()?;
    serves(lab, node, "22 2222")?;
    cluster.replace(NODE, "listen: [22, 2222]", "port: 2222")?;
    roll(cluster, 0, "")?;
    serves(lab, node, "2222")?;

    // The socket cannot start at all, and the rollback must bring it back.
    node.sh(
        "systemd-run --service-type=exec --unit=occupant socat TCP-LISTEN:2223,fork /dev/null",
    )?;
    cluster.replace(NODE, "port: 2222", "port: 2222, listen: [2222, 2223]")?;
    roll(cluster, 1, "reload ssh")?;
    serves(lab, node, "2222")?;

    // An owner's drop-in overrides the generated ports.
    node.sh(
        r"cd /etc/systemd/system && mkdir ssh.socket.d && ufw allow 2224/tcp &&
        printf '[Socket]\nListenStream=\nListenStream=2222\n' >ssh.socket.d/override.conf",
    )?;
    cluster.replace(NODE, "2223]", "2224]")?;
    roll(cluster, 1, "ssh.socket does not listen on port 2224")?;
    serves(lab, node, "2222")
}

#[test]
#[ignore = "lab: needs root"]
fn a_node_with_the_defaults_of_ubuntu() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1"]))?;
    let node = lab.node("vps1");
    let tests = Path::new(env!("CARGO_MANIFEST_DIR"));
    let fetched = Command::new(tests.join("lab/packages.sh"))
        .arg(node.root())
        .args(["needrestart", "systemd-resolved", "tree", "ufw"])
        .status()?;
    ensure!(fetched.success(), "cannot fetch the packages");
    node.sh(&std::fs::read_to_string(
        tests.join("tests/ubuntu/setup.sh"),
    )?)?;
    let result = first_roll(&lab, node).and_then(|cluster| ssh_ports(&lab, node, &cluster));
    if result.is_err() {
        println!(
            "{}",
            node.sh("ss -ltnp; iptables -S INPUT; journalctl -n 120; true")?
        );
    }
    result
}
