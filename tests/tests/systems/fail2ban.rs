//! fail2ban bans strangers at the ports that the owner chose, and never the cluster.

use anyhow::{Context as _, Result, ensure};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Base, Lab, LabSpec, Node, wait_until};

use super::fixture::{SOON, roll, set, without_services};

/// Clients on the internet: one for each jail, and one that does nothing wrong.
const GUESSER: &str = "203.0.113.7";
const SCANNER: &str = "203.0.113.8";
const FORWARDED: &str = "203.0.113.9";
const VISITOR: &str = "203.0.113.10";

const SSH_PORT: u16 = 41022;
const TINC_PORT: u16 = 41655;

/// A forward that keeps the client's address, as GRE does.
const FORWARD: &str = r#"name: forward
on: { nodes: [vps1] }
offers:
  ports: [{ port: 2222, for: everyone }]
  rules: [{ table: nat, chain: PREROUTING, rule: "-p tcp --dport 2222 -j DNAT --to-destination HOME:22" }]
"#;

fn boot(names: &[&str]) -> Result<(Lab, Cluster)> {
    let mut spec = LabSpec::only(names);
    spec.base = Base::Stack;
    let lab = Lab::boot(&spec)?;
    for client in [GUESSER, SCANNER, FORWARDED, VISITOR] {
        let added = outside(&lab, &format!("ip address add {client}/32 dev lo"));
        ensure!(added, "{client}");
    }
    let cluster = without_services(&lab)?;
    cluster.says(&["component", "add", "fail2ban"])?.ended(0);
    for name in names {
        let file = format!("nodes/{name}.yaml");
        cluster.replace(&file, "roles: [", "roles: [fail2ban, ")?;
    }
    let vars =
        format!("fail2ban: {{ vars: {{ tries: 2 }} }}, tinc: {{ vars: {{ port: {TINC_PORT} }} }}");
    cluster.append("cluster.yaml", &format!("components: {{ {vars} }}\n"))?;
    let listen = format!("ssh: {{ listen: [22, {SSH_PORT}],");
    cluster.replace("nodes/vps1.yaml", "ssh: {", &listen)?;
    cluster.commit("Add fail2ban")?;
    Ok((lab, cluster))
}

fn outside(lab: &Lab, script: &str) -> bool {
    let output = lab.run_in_net("sh").args(["-c", script]).output();
    output.is_ok_and(|output| output.status.success())
}

fn connects(lab: &Lab, client: &str, node: &Node, port: u16) -> bool {
    let to = format!("TCP:{}:{port},bind={client},connect-timeout=2", node.ip());
    outside(lab, &format!("socat -u /dev/null {to}"))
}

/// Two logins as root without a key.
fn failed_logins(from: &str, node: &Node, port: u16) -> String {
    format!(
        "for try in 1 2; do ssh -F /dev/null -b {from} -p {port} -o BatchMode=yes -o PubkeyAuthentication=no -o ConnectTimeout=5 \
         -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null root@{} true 2>&1; done | grep -c 'Permission denied' | grep -qx 2",
        node.ip()
    )
}

fn banned(node: &Node, jail: &str) -> Result<String> {
    node.sh(&format!("fail2ban-client get {jail} banip"))
}

fn wait_for_ban(node: &Node, jail: &str, client: &str) -> Result<()> {
    let test = format!("ipset test wban4-{jail} {client}");
    wait_until(SOON, || node.sh(&test).is_ok())
        .with_context(|| format!("{:?}", node.sh("tail -n 30 /var/log/fail2ban.log")))
}

fn add_mesh_and_forward(lab: &Lab, cluster: &mut Cluster) -> Result<()> {
    let (vps1, homelab) = (lab.node("vps1"), lab.node("homelab"));
    cluster.encrypt_secrets()?;
    cluster.replace(
        "cluster.yaml",
        "networks: {",
        "networks: { mesh: 10.8.0.0/24,",
    )?;
    for (file, host) in [("nodes/vps1.yaml", 1), ("nodes/homelab.yaml", 2)] {
        cluster.replace(file, "roles: [", "roles: [tinc, ")?;
        let addresses = format!("addresses: {{ mesh: 10.8.0.{host},");
        cluster.replace(file, "addresses: {", &addresses)?;
    }
    let forward = FORWARD.replace("HOME", &homelab.ip().to_string());
    cluster.write("components/forward/component.yaml", &forward)?;
    vps1.sh("sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.host0.send_redirects=0")?;
    homelab.sh(&format!("ip route add {FORWARDED} via {}", vps1.ip()))?;
    cluster.says(&["secret", "make"])?.ended(0);
    cluster.commit("Add a mesh and a forward").map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn strangers_are_banned_and_the_cluster_is_not() -> Result<()> {
    let (lab, mut cluster) = boot(&["vps1", "homelab"])?;
    let (vps1, homelab) = (lab.node("vps1"), lab.node("homelab"));
    add_mesh_and_forward(&lab, &mut cluster)?;
    roll(&cluster)?;

    // The stranger comes last, so its ban shows that the others' failures have been read.
    let as_worker = failed_logins(&lab.host_ip().to_string(), vps1, SSH_PORT);
    let status = std::process::Command::new("sh")
        .args(["-c", &as_worker])
        .status()?;
    assert!(status.success());
    let as_node = failed_logins(&homelab.ip().to_string(), vps1, SSH_PORT);
    homelab.sh(&as_node)?;
    assert!(outside(&lab, &failed_logins(GUESSER, vps1, SSH_PORT)));
    wait_for_ban(vps1, "sshd", GUESSER)?;
    assert_eq!(banned(vps1, "sshd")?, GUESSER);
    assert!(!connects(&lab, GUESSER, vps1, SSH_PORT) && !connects(&lab, GUESSER, vps1, 22));
    assert!(connects(&lab, VISITOR, vps1, SSH_PORT) && connects(&lab, GUESSER, vps1, TINC_PORT));

    let to = format!("TCP:{}:{TINC_PORT},bind={SCANNER}", vps1.ip());
    let scan = format!("for try in 1 2; do echo 'GET / HTTP/1.0' | socat - {to}; done");
    outside(&lab, &scan);
    wait_for_ban(vps1, "tinc", SCANNER)?;
    assert!(!connects(&lab, SCANNER, vps1, TINC_PORT));
    let peers = vps1.sh("cat /var/lib/windlass-fail2ban/tinc")?;
    assert_eq!(peers, homelab.ip().to_string());

    assert!(outside(&lab, &failed_logins(FORWARDED, vps1, 2222)));
    wait_for_ban(homelab, "sshd", FORWARDED)?;
    assert!(!connects(&lab, FORWARDED, vps1, 2222));

    let worker = lab.host_ip();
    vps1.sh(&format!("fail2ban-client set tinc banip {worker}"))?;
    wait_for_ban(vps1, "tinc", &worker.to_string())?;
    vps1.sh("windlass-bans check tinc")?;
    assert_eq!(banned(vps1, "tinc")?, SCANNER, "the gate lifts such a ban");
    assert!(
        vps1.sh("sshd -T | grep '^persourcepenalties crash'")
            .is_err()
    );

    bans_survive(&lab, vps1)
}

fn bans_survive(lab: &Lab, node: &Node) -> Result<()> {
    let is_enforced =
        || connects(lab, VISITOR, node, SSH_PORT) && !connects(lab, GUESSER, node, SSH_PORT);
    node.sh("systemctl reload windlass-firewall && systemctl restart windlass-firewall")?;
    assert!(is_enforced(), "after a reload of the firewall");
    node.sh("iptables -t raw -F && iptables -t raw -X")?;
    assert!(!is_enforced());
    node.sh("systemctl reload windlass-firewall")?;
    assert!(is_enforced(), "after a flush");

    let pid = || node.sh("systemctl show --property=MainPID --value fail2ban");
    let killed = pid()?;
    node.sh(&format!("kill -9 {killed}"))?;
    wait_until(SOON, || {
        pid().is_ok_and(|pid| pid != killed && pid != "0") && is_enforced()
    })
    .context("after a crash")?;
    node.kill()?;
    node.start()?;
    node.wait_ssh(SOON)?;
    wait_until(SOON, is_enforced).context("after a power cut")
}

#[test]
#[ignore = "lab: needs root"]
fn a_broken_jail_fails_the_roll() -> Result<()> {
    let (lab, cluster) = boot(&["vps1"])?;
    let vps1 = lab.node("vps1");
    vps1.sh(
        "printf '[DEFAULT]\\nignoreip = 127.0.0.1/8\\n  198.51.100.7\\n' >/etc/fail2ban/jail.local",
    )?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(1).names(&["ignoreip 198.51.100.7"]);
    vps1.sh("rm /etc/fail2ban/jail.local")?;

    let jail = |keys: &str| {
        let vars = format!("{{ fail2ban: {{ jails: [{{ name: git, ports: 3000, {keys} }}] }} }}");
        set(&cluster, "vps1", &vars)?;
        cluster.says(&["roll", "--yes"])
    };
    vps1.sh("touch /var/log/git.log")?;
    jail("log: /var/log/git.log, failure: '^\\s*100% wrong ; from <ADDR>'")?.ended(0);
    vps1.sh("for try in 1 2; do echo \"$(date '+%F %T') 100% wrong ; from 2001:db8::7\"; done >>/var/log/git.log")?;
    let is_banned = || vps1.sh("ipset test wban6-git 2001:db8::7").is_ok();
    wait_until(SOON, is_banned).context("a jail of the owner's, over IPv6")?;

    for (keys, words) in [
        (
            "unit: ssh, failure: 'wrong (from <ADDR>'",
            "Unable to compile",
        ),
        ("filter: postfx", "postfx"),
        ("filter: postfix, log: /var/log/mial.log", "log file"),
    ] {
        jail(keys)?.ended(1).names(&[words]).hides("Rolled back");
    }
    let said = jail("unit: gitae, failure: 'wrong from <ADDR>'")?.ended(1);
    said.names(&["Rolled back", "the jail git works", "no such unit"]);
    wait_until(SOON, is_banned).context("after the rollback")?;

    cluster.replace("nodes/vps1.yaml", "fail2ban, ", "")?;
    set(&cluster, "vps1", "{}")?;
    roll(&cluster)?;
    assert_eq!(
        vps1.sh("ipset list -name; iptables-save | grep BANS; pgrep fail2ban; true")?,
        ""
    );
    Ok(())
}
