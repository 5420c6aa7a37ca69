//! Windlass adopts machines that have served for years, and releases them again, without a failed
//! request.

use std::time::Duration;

use anyhow::{Result, ensure};
use windlass_tests::cluster::{Client, Cluster, DOMAIN};
use windlass_tests::lab::{Lab, LabSpec, Node, wait_until};

const VPSS: [&str; 3] = ["vps1", "vps2", "vps3"];

const HAPROXY: &str = "global
    log /dev/log local0
    stats socket /run/haproxy/admin.sock mode 660 level admin
    user haproxy
    group haproxy
    daemon
defaults
    mode http
    timeout connect 5s
    timeout client 50s
    timeout server 50s
frontend web
    bind :80
    bind :443 ssl crt /etc/haproxy/all.pem
    acl www hdr(host) -i www.DOMAIN
    acl wiki hdr(host) -i wiki.DOMAIN
    use_backend www if www
    use_backend wiki if wiki
backend www
    server app 127.0.0.1:8081
backend wiki
    server app 127.0.0.1:8082
";

const RULES: &str = "*filter
:INPUT DROP [0:0]
:FORWARD ACCEPT [0:0]
:OUTPUT ACCEPT [0:0]
-A INPUT -i lo -j ACCEPT
-A INPUT -p icmp -j ACCEPT
-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A INPUT -p tcp -m multiport --dports 22,53,80,443,8081,8082,9100 -j ACCEPT
-A INPUT -p udp --dport 53 -j ACCEPT
COMMIT
";

const ZONE: &str = "$TTL 60
@ IN SOA ns1 hostmaster 2024010101 3600 900 1209600 300
@ IN NS ns1
ns1 IN A 127.0.0.1
www IN A 127.0.0.1
";

fn put(node: &Node, path: &str, text: &str) -> Result<()> {
    let text = text.replace("DOMAIN", DOMAIN);
    node.sh(&format!(
        "mkdir -p \"$(dirname {path})\" && cat >{path} <<'TEXT'\n{text}TEXT"
    ))
    .map(drop)
}

/// Starts a service that the owner wrote for this machine.
fn serve(node: &Node, name: &str, run: &str) -> Result<()> {
    let unit = format!("[Service]\nExecStart={run}\n[Install]\nWantedBy=multi-user.target\n");
    put(node, &format!("/etc/systemd/system/{name}.service"), &unit)?;
    node.sh(&format!("systemctl enable --quiet --now {name}"))
        .map(drop)
}

/// HAProxy, name server, firewall and applications as people set them up by hand.
fn set_up_by_hand(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let pem = std::fs::read_to_string(cluster.certificates().join("wildcard.pem"))?;
    let program = std::fs::read_to_string(cluster.checkout().join("components/hello/serve.py"))?;
    let primary = lab.node("homelab");
    // The primary first: a secondary that does not reach it waits for a long time.
    let secondaries = lab.nodes().iter().filter(|node| node.name() != "homelab");
    for node in std::iter::once(primary).chain(secondaries) {
        put(node, "/etc/iptables/rules.v4", RULES)?;
        let load = "/bin/sh -c 'iptables-restore </etc/iptables/rules.v4; sleep infinity'";
        serve(node, "own-firewall", load)?;
        let zones = ["DOMAIN", "old.example"].map(|zone| match node.name() {
            "homelab" => format!(
                "zone \"{zone}\" {{ type master; file \"/var/lib/bind/own.db\"; allow-transfer {{ any; }}; }};\n"
            ),
            _ => format!(
                "zone \"{zone}\" {{ type slave; masters {{ {}; }}; file \"{zone}.db\"; }};\n",
                primary.ip()
            ),
        });
        put(node, "/var/lib/bind/own.db", ZONE)?;
        put(node, "/etc/bind/named.conf.local", &zones.concat())?;
        node.sh("systemctl enable --quiet --now named")?;
    }
    for vps in VPSS.map(|vps| lab.node(vps)) {
        put(vps, "/etc/hello/sites/www", "8081\n")?;
        put(vps, "/etc/hello/sites/wiki", "8082\n")?;
        put(vps, "/opt/serve.py", &program)?;
        for site in ["www", "wiki"] {
            let run = format!("/usr/bin/python3 -u /opt/serve.py {site}");
            serve(vps, &format!("app-{site}"), &run)?;
        }
        serve(vps, "metrics", "/usr/bin/python3 -m http.server 9100")?;
        put(vps, "/etc/haproxy/all.pem", &pem)?;
        put(vps, "/etc/haproxy/haproxy.cfg", HAPROXY)?;
        vps.sh("systemctl enable --quiet --now haproxy && systemctl is-active haproxy")?;
    }
    Ok(())
}

fn serves(lab: &Lab, cluster: &Cluster, host: &str) -> bool {
    VPSS.iter().all(|vps| {
        let to = format!("{host}.{DOMAIN}:443:{}", lab.node(vps).ip());
        let mut curl = lab.run_in_net("curl");
        curl.args(["--silent", "--fail", "--max-time", "5", "--resolve", &to]);
        curl.arg("--cacert").arg(cluster.ca());
        let said = curl.arg(format!("https://{host}.{DOMAIN}/")).output();
        said.is_ok_and(|said| said.status.success())
    })
}

fn has_old_zone(node: &Node) -> bool {
    let asked = node.sh("dig +short +time=1 +tries=1 @127.0.0.1 old.example NS");
    asked.is_ok_and(|said| said.trim() == "ns1.old.example.")
}

fn is_as_it_was(vps: &Node) -> Result<()> {
    let now = vps.sh("cat /etc/haproxy/haproxy.cfg")?;
    ensure!(
        now.trim() == HAPROXY.replace("DOMAIN", DOMAIN).trim(),
        "{now}"
    );
    wait_until(Duration::from_secs(30), || has_old_zone(vps))?;
    let rules = vps.sh("iptables -t mangle -S")?;
    ensure!(!rules.contains("WINDLASS"), "{rules}");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn machines_made_by_hand_come_under_windlass_and_back_out() -> Result<()> {
    let lab = Lab::boot(&LabSpec::default())?;
    let cluster = Cluster::make(&lab)?;
    set_up_by_hand(&lab, &cluster)?;
    // The applications remain the owner's.
    cluster.git(&["rm", "--quiet", "-r", "components/hello"])?;
    cluster.commit("The application is not ours")?;
    let soon = Duration::from_secs(30);
    wait_until(soon, || {
        let sites = serves(&lab, &cluster, "www") && serves(&lab, &cluster, "wiki");
        sites && lab.nodes().iter().all(has_old_zone)
    })?;
    let mut clients = Client::start(&lab, &format!("www.{DOMAIN}"), &VPSS, cluster.ca())?;

    // The plan shows what exists and what each machine would lose, and no roll begins while any of
    // it is open.
    let wiki = format!("vps1, vps2, vps3 would stop serving site wiki.{DOMAIN}");
    let lost = [
        "on vps1, vps2, vps3 these files are unmanaged: /etc/haproxy/haproxy.cfg",
        &wiki,
        "vps1, vps2, vps3 would stop serving port 9100/tcp",
        "homelab, vps1, vps2, vps3 would stop serving zone old.example",
        "rules of iptables (INPUT) are asked as well",
    ];
    cluster.says(&["plan"])?.ended(1).names(&lost);
    let shown = format!("-    acl wiki hdr(host) -i wiki.{DOMAIN}");
    cluster.says(&["plan", "--diff"])?.ended(1).names(&[&shown]);
    cluster.says(&["roll", "--yes"])?.ended(1).names(&lost);
    let adopt = ["adopt", "--all", "--yes"];
    cluster
        .says(&adopt)?
        .ended(1)
        .hides("these files are unmanaged");
    for node in lab.nodes() {
        let state = node.sh("ls /var/lib/windlass/attempts 2>/dev/null || true")?;
        ensure!(state.trim().is_empty(), "{}: {state}", node.name());
    }

    // The definitions include the wiki and the port, but not the old zone.
    cluster.write_site("wiki", 8082)?;
    let (tls, file) = ("tls: { certificate: wildcard }\n", "sites/wiki.yaml");
    cluster.replace(file, tls, "")?;
    cluster.commit("The wiki, without its certificate")?;
    let lost = format!("would stop serving https of wiki.{DOMAIN}");
    cluster.says(&["plan"])?.ended(1).names(&[&lost]);
    cluster.append(file, tls)?;
    cluster.append(
        "cluster.yaml",
        "components: { firewall: { vars: { open: [9100] } } }\n",
    )?;
    cluster.commit("Take over what is served")?;
    let adopt = ["adopt", "--all", "--yes", "--end", "zone old.example"];
    cluster.says(&adopt)?.ended(0).names(&["Rolled out"]);
    clients.unharmed()?;
    ensure!(serves(&lab, &cluster, "wiki"), "the wiki is away");
    cluster.says(&["plan"])?.ended(0).hides("unmanaged");

    // After the rollback everything is as it was.
    cluster.says(&["rollback", "--yes"])?.ended(0);
    clients.unharmed()?;
    VPSS.iter()
        .try_for_each(|vps| is_as_it_was(lab.node(vps)))?;
    ensure!(serves(&lab, &cluster, "wiki"), "the wiki is away");
    Ok(())
}

const SIGNED: &str = "$TTL 60
. IN SOA ns hostmaster 1 3600 900 1209600 300
. IN NS ns.
ns. IN A 127.0.0.1
example.org. IN NS ns1.example.org.
example.org. IN DS 12345 13 2 49FD46E6C4B45C55D4AC69CBD3CD34AC1AFE51DE3C2F4D3C2F4D3C2F4D3C2F4D
";

/// Every validating resolver would refuse an unsigned zone then, and HAProxy would not start beside
/// another web server.
#[test]
#[ignore = "lab: needs root"]
fn a_zone_that_must_be_signed_and_a_port_that_is_taken_stop_the_plan() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = Cluster::make(&lab)?;
    let world = lab.node("vps1");
    put(world, "/var/lib/bind/world.db", SIGNED)?;
    let zone = "include \"/etc/bind/named.conf.options\";\n\
                zone \".\" { type primary; file \"/var/lib/bind/world.db\"; };\n";
    put(world, "/etc/bind/named.conf", zone)?;
    world.sh("systemctl start named && systemctl is-active named")?;
    let resolver = format!("nameserver {}\n", world.ip());
    put(lab.node("homelab"), "/etc/resolv.conf", &resolver)?;
    let signatures = "homelab would stop serving signatures of example.org";
    world.sh("systemd-run --quiet socat TCP-LISTEN:80,fork,reuseaddr EXEC:'echo hello'")?;
    let taken = "vps1: socat has port 80 (0.0.0.0), which HAProxy takes";
    cluster
        .says(&["plan"])?
        .ended(1)
        .names(&[signatures, taken]);

    // An unknown answer does not count as a no.
    let refusing = zone.replace("type primary;", "type primary; allow-query { none; };");
    put(world, "/etc/bind/named.conf", &refusing)?;
    for (verb, answer) in [("restart", "answers REFUSED"), ("stop", "does not answer")] {
        world.sh(&format!("systemctl {verb} named"))?;
        let unknown = format!("the resolver {} {answer}. Fix it first", world.ip());
        let said = cluster.says(&["plan"])?.ended(1);
        said.names(&[&unknown]).hides(signatures);
    }
    let known = "vars: { bind-primary: { unsigned: [example.org] } }\n";
    cluster.append("nodes/homelab.yaml", known)?;
    cluster.commit("The zone has no DS records")?;
    let said = cluster.says(&["plan"])?.ended(1);
    said.names(&[taken]).hides("DS records for");
    Ok(())
}
