//! Consul from a URL, and the names that follow it, as two real resolvers see them.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, wait_until};

use super::fixture::{
    PATIENCE, THREE, bare, connect, give, lab, private, roll, runs, status_says, take,
};
use super::lifecycle::{self, Setting, System};

const CONSUL: &str = "components/consul/component.yaml";
const ALL_IN: &str = "consul is up on vps1, vps2 and vps3.";
/// Where BIND and Unbound resolve, on homelab.
const RESOLVERS: [&str; 2] = ["127.0.0.2", "127.0.0.3"];

/// Hands out Consul as its vendor does, and prints the archive's digest.
const HAND_OUT: &str = "cd /srv/handout && python3 -m zipfile -c /var/tmp/consul.zip consul
systemd-run --quiet python3 -m http.server 8099 --directory /var/tmp
until curl -fsI http://127.0.0.1:8099/consul.zip >/dev/null; do sleep 0.2; done
sha256sum /var/tmp/consul.zip | cut -c 1-64";

/// A root that knows the cluster's zone, and the resolvers with their defaults, except for that root.
const RESOLVE: &str = r#"mkdir -m 777 /run/dns && cd /run/dns
ip address add 127.0.0.2/8 dev lo
printf '. 3600 NS root.test.\nroot.test. 3600 A %s\n' "$root" >hints
{ echo '. 3600 SOA root.test. a.test. 1 1 1 1 1'; cat hints; echo "$delegation"; } >root.db
common='controls { }; options { directory "/run/dns"; pid-file none; session-keyfile none; listen-on-v6 { none; }; dnssec-validation no;'
echo "$common listen-on { $root; }; recursion no; }; zone \".\" { type primary; file \"root.db\"; };" >root.conf
echo "$common listen-on { 127.0.0.2; }; }; zone \".\" { type hint; file \"hints\"; };" >bind.conf
printf 'server:\n interface: 127.0.0.3\n root-hints: /run/dns/hints\n pidfile: ""\n' >unbound.conf
for own in root bind; do systemd-run --quiet named -f -n 1 -c "/run/dns/$own.conf"; done
systemd-run --quiet unbound -d -c /run/dns/unbound.conf"#;

fn six(lab: &Lab, name: &str) -> String {
    format!("2001:db8::{}", lab.node(name).ip().octets()[3])
}

fn defined(lab: &Lab, digest: &str) -> Result<Cluster> {
    let mut cluster = Cluster::make(lab)?;
    connect(&mut cluster, lab)?;
    give(&cluster, "consul, consul-dns", &THREE)?;
    let url = format!("http://{}:8099/consul.zip", lab.node("homelab").ip());
    let edge = "network: public, network6: public6, aliases: site.cluster.example.org }";
    cluster.replace("cluster.yaml", "network: public }", edge)?;
    cluster.replace(
        "cluster.yaml",
        "networks: { ",
        "networks: { public6: '2001:db8::/64', ",
    )?;
    cluster.append("cluster.yaml", &format!(
        "components:\n  consul: {{ vars: {{ url: '{url}', sha256: '{digest}' }} }}\n  consul-dns: {{ vars: {{ private: mesh }} }}\n"
    ))?;
    for name in THREE {
        lab.node(name).sh(&format!(
            "ip address add {}/64 dev host0 nodad",
            six(lab, name)
        ))?;
        let with = format!("addresses: {{ public6: '{}', ", six(lab, name));
        cluster.replace(&format!("nodes/{name}.yaml"), "addresses: { ", &with)?;
    }
    let open = "vars: { firewall: { open: [8099] } }\n";
    cluster.append("nodes/homelab.yaml", open)?;
    let servers = "[ns1.example.org., ns2.example.org., ns3.example.org.]";
    let delegation = format!("  - {{ name: cluster, type: NS, values: {servers} }}\n");
    cluster.append("zones/example.org.yaml", &delegation)?;
    cluster.replace(
        "sites/www.yaml",
        "[www.example.org]",
        "[www.example.org, example.org]",
    )?;
    let forward =
        "listen: 2222\non: { nodes: [vps2] }\nto: { node: homelab, network: mesh, port: 22 }\n";
    cluster.write("forwards/git.yaml", forward)?;
    cluster.replace(CONSUL, "settle: 60s", "settle: 20s")?;
    cluster.says(&["secret", "make"])?.ended(0);
    Ok(cluster)
}

fn founded(lab: &Lab) -> Result<Cluster> {
    let homelab = lab.node("homelab");
    let digest = homelab.sh(HAND_OUT)?.trim().to_owned();
    let other = "0a".repeat(32);
    let cluster = defined(lab, &other)?;
    let refused = roll(&cluster, "Add Consul")?.ended(1);
    refused.names(&[&format!("has the sha256 {digest}")]);
    assert!(lab.node("vps1").sh("ls /usr/local/bin/consul").is_err());
    cluster.replace("cluster.yaml", &other, &digest)?;
    roll(&cluster, "Correct the digest")?.ended(0).names(&[
        "example.org keeps its addresses and does not fail over",
        "bootstrapped on vps1; vps2 joined; vps3 joined;",
        ALL_IN,
    ]);
    let servers = (1..).zip(THREE).map(|(number, name)| {
        let address = lab.node(name).ip();
        format!("example.org. 3600 NS ns{number}.example.org.\nns{number}.example.org. 3600 A {address}\n")
    });
    let (root, delegation) = (homelab.secondary_ip(), String::from_iter(servers));
    homelab.sh(&format!("root={root} delegation='{delegation}'\n{RESOLVE}"))?;
    Ok(cluster)
}

fn answer(lab: &Lab, server: &str, question: &str) -> BTreeSet<String> {
    let said = lab
        .node("homelab")
        .sh(&format!("dig +short +time=2 +tries=1 @{server} {question}"));
    let said = said.unwrap_or_default();
    let addresses = said.lines().filter(|line| !line.ends_with('.'));
    addresses.map(str::to_owned).collect()
}

/// Both resolvers come to give the addresses of these nodes for the site.
fn site_is_on(lab: &Lab, nodes: &[&str]) -> Result<()> {
    let four = nodes.iter().map(|name| lab.node(name).ip().to_string());
    let kinds: [(_, BTreeSet<String>); 2] = [
        ("www.example.org A", four.collect()),
        (
            "www.example.org AAAA",
            nodes.iter().map(|name| six(lab, name)).collect(),
        ),
    ];
    for resolver in RESOLVERS {
        for (question, wanted) in &kinds {
            wait_until(PATIENCE, || answer(lab, resolver, question) == *wanted).with_context(
                || {
                    format!(
                        "{resolver}, {question}: {:?}",
                        answer(lab, resolver, question)
                    )
                },
            )?;
        }
    }
    Ok(())
}

fn keys(lab: &Lab) -> Result<Vec<String>> {
    let ask = "cat /var/lib/private/consul/serf/local.keyring";
    let mut all = THREE
        .iter()
        .map(|name| lab.node(name).sh(ask))
        .collect::<Result<Vec<_>>>()?;
    all.dedup();
    Ok(all)
}

fn names_resolve(lab: &Lab) -> Result<()> {
    site_is_on(lab, &THREE)?;
    let vps2 = lab.node("vps2");
    for resolver in RESOLVERS {
        // After this question, a resolver would find no name that Consul itself serves.
        lab.node("homelab").sh(&format!(
            "dig +short @{resolver} cluster.example.org NS | grep ns1"
        ))?;
        let git = |prefix| {
            answer(
                lab,
                resolver,
                &format!("{prefix}git.forward.cluster.example.org A"),
            )
        };
        wait_until(PATIENCE, || git("") == [vps2.ip().to_string()].into())?;
        wait_until(PATIENCE, || git("private.") == [private(vps2)].into())?;
    }
    let renamed = || answer(lab, RESOLVERS[0], "former.site.cluster.example.org A");
    wait_until(PATIENCE, || renamed().len() == THREE.len())?;
    let own = "dig +short -p 8600 @127.0.0.1 private.site-www.service.consul";
    wait_until(PATIENCE, || {
        vps2.sh(own).is_ok_and(|said| said.contains(&private(vps2)))
    })
}

fn a_new_key_restarts_nobody(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (before, old) = (runs(lab, "consul")?, keys(lab)?);
    cluster.says(&["secret", "renew", "gossip"])?.ended(0);
    roll(cluster, "Change the gossip key")?.ended(0);
    let new = keys(lab)?;
    assert!(new.len() == 1 && new != old && !new[0].contains(','));
    assert_eq!(runs(lab, "consul")?, before);
    Ok(())
}

/// Until the others' answer lacks the node, and then for as long as resolvers may keep it.
fn time_to_leave(
    lab: &Lab,
    name: &str,
    asked: &str,
    blow: impl FnOnce() -> Result<()>,
) -> Result<Duration> {
    let (gone, server) = (
        lab.node(name).ip().to_string(),
        lab.node(asked).ip().to_string(),
    );
    let began = Instant::now();
    blow()?;
    wait_until(PATIENCE, || {
        let answer = answer(lab, &server, "www.site.cluster.example.org A");
        answer.len() == 2 && !answer.contains(&gone)
    })?;
    Ok(began.elapsed() + Duration::from_secs(1))
}

fn lost_nodes_leave_the_answers(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (vps1, vps3) = (lab.node("vps1"), lab.node("vps3"));
    // With this file, Consul from 1.15 on would refuse to start.
    let last_seen = "/var/lib/private/consul/server_metadata.json";
    vps1.sh(&format!("echo '{{\"last_seen_unix\":1}}' >{last_seen}"))?;
    site_is_on(lab, &THREE)?;
    let killed = time_to_leave(lab, "vps1", "vps2", || vps1.kill())?;
    site_is_on(lab, &["vps2", "vps3"])?;
    vps1.start()?;
    status_says(cluster, ALL_IN)?;
    vps1.sh(&format!("test ! -e {last_seen}"))?;
    site_is_on(lab, &THREE)?;
    let cut = time_to_leave(lab, "vps3", "vps2", || vps3.cut())?;
    vps3.join()?;
    println!("a killed node left the answers after {killed:?}, one that was cut off after {cut:?}");
    assert!(killed.as_secs() < 40 && cut.as_secs() < 40);
    // Gossip recovers later than raft. Until then, the next loss would count as the second of three.
    let sees_all = |name: &&str| {
        let alive = lab.node(name).sh("consul members | grep -c ' alive '");
        alive.is_ok_and(|count| count.trim() == "3")
    };
    wait_until(PATIENCE, || THREE.iter().all(sees_all))?;
    status_says(cluster, ALL_IN).map(drop)
}

fn members_are_replaced_added_and_removed(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let vps2 = lab.node("vps2");
    vps2.sh("systemctl disable --now consul && rm -r /var/lib/private/consul /var/lib/windlass/components")?;
    vps2.restart()?;
    let replaced = cluster.says(&["roll", "--yes"])?.ended(0);
    replaced.names(&["vps1 forgot vps2; vps2 joined", ALL_IN]);
    give(cluster, "consul", &["homelab"])?;
    roll(cluster, "Add a fourth")?
        .ended(0)
        .names(&["homelab joined"]);
    take(cluster, "consul", "homelab")?;
    roll(cluster, "Take it out")?
        .ended(0)
        .names(&["forgot homelab", ALL_IN]);
    Ok(())
}

fn a_lone_survivor_restores_the_quorum(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (vps2, vps3) = (lab.node("vps2"), lab.node("vps3"));
    vps2.kill()?;
    vps3.kill()?;
    status_says(cluster, "and has no quorum.")?;
    let chosen = cluster.says(&["bootstrap", "consul", "vps1", "--confirm", "consul"])?;
    chosen.ended(0).names(&["bootstrapped again on vps1"]);
    vps2.start()?;
    vps3.start()?;
    cluster.push()?;
    let _worker = cluster.worker()?;
    status_says(cluster, ALL_IN).map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn whole_life_with_names_a_new_key_lost_nodes_and_a_lost_majority() -> Result<()> {
    let lab = lab()?;
    let cluster = founded(&lab)?;
    cluster.says(&["drift"])?.ended(0);
    lab.node("vps1").sh("consul kv put kept yes")?;
    names_resolve(&lab)?;
    a_new_key_restarts_nobody(&lab, &cluster)?;
    lost_nodes_leave_the_answers(&lab, &cluster)?;
    members_are_replaced_added_and_removed(&lab, &cluster)?;
    a_lone_survivor_restores_the_quorum(&lab, &cluster)?;
    assert_eq!(lab.node("vps3").sh("consul kv get kept")?.trim(), "yes");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn lifecycle() -> Result<()> {
    let system = System {
        component: "consul",
        unit: "consul",
        prepare: "true",
        write: r#"curl -fsS --max-time 10 -X PUT "http://127.0.0.1:8500/v1/kv/$1" | grep -q true"#,
        // `stale` makes this server answer from its own copy.
        read: r"curl -fsS 'http://127.0.0.1:8500/v1/kv/?keys&stale' | grep -o '[0-9]\+'",
        catches_up: lifecycle::PROMPTLY,
        setting: Setting {
            file: "components/consul/server.json.tera",
            line: r#""retry_interval": "{}s""#,
            values: ["2", "3", "4"],
            in_effect: r#"curl -fsS http://127.0.0.1:8500/v1/agent/self | sed -n 's/.*"RetryJoinIntervalLAN": *"\([0-9]*\)s".*/\1/p'"#,
        },
    };
    let mut lab = lab()?;
    let homelab = lab.node("homelab");
    let (digest, host) = (homelab.sh(HAND_OUT)?, homelab.ip());
    let mut cluster = bare(
        &lab,
        &["base", "firewall", "netfilter", "wireguard", "consul"],
    )?;
    connect(&mut cluster, &lab)?;
    give(&cluster, "consul", &THREE)?;
    let download = format!(
        "url: 'http://{host}:8099/consul.zip', sha256: '{}'",
        digest.trim()
    );
    cluster.append(
        "cluster.yaml",
        &format!("components: {{ consul: {{ vars: {{ {download} }} }} }}\n"),
    )?;
    cluster.append(
        "nodes/homelab.yaml",
        "vars: { firewall: { open: [8099] } }\n",
    )?;
    cluster.replace(CONSUL, "settle: 60s", "settle: 20s")?;
    cluster.says(&["secret", "make"])?.ended(0);
    lifecycle::run(&mut lab, &cluster, &system)
}
