//! Each incident raises exactly one alert, which names its cause, its impact and a command, and ends
//! with exactly one recovery message. A first start and a roll raise none.

use std::process::Command;

use anyhow::{Result, ensure};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec};

use super::fixture::{THREE, bare, connect, give, members_lab};
use super::on_call::Act::{On, With};
use super::on_call::{Incident, OnCall};

const EDGES: &[&str] = &["vps1", "vps2"];
const HEALTHY: &str = "All healthy: 3 nodes, galera 3/3";
/// Each drift check also queries the members, and more of them would slow the bootstrap down.
const DATABASE_SWEEP: &str = "15s";
const GALERA: &str = "components/galera/component.yaml";
const TOY_FILE: &str = "components/toy/component.yaml";
const TOY: &str = r#"name: toy
on: all
units: [toy]
files:
  - { path: /etc/toy, content: good }
  - path: /etc/systemd/system/toy.service
    content: |
      [Unit]
      StartLimitIntervalSec=0
      [Service]
      ExecStart=/bin/sh -c 'test ! -e /run/crash && exec sleep infinity'
      Restart=always
      RestartSec=2
      [Install]
      WantedBy=multi-user.target
apply:
  - restart: toy
gates:
  - { command: grep -q good /etc/toy, deadline: 2s }
watch:
  - { application: shop, command: '[ ! -e /run/down ] || { echo "1.4: hunter2"; exit 1; }; echo 1.4' }
  - { value: updates, alert: false, command: 'echo "3: <b>openssl</b>"; false' }
  - { value: elsewhere, command: exit 75 }
  - value: last backup
    unit: timestamp
    command: '[ ! -e /run/old ] || { date -d "-73 hours" "+%s: hunter2"; exit 1; }; date -d "-5 hours" +%s'
    impact: A restore would lose days.
    advice: windlass run toy backup --node {{ node.name }}
"#;

const OF_ONE_NODE: &[Incident] = &[
    Incident {
        name: "disk fills",
        cause: On(
            &["vps1"],
            "set -- $(df -k --output=size,used / | tail -n 1); fallocate -l $(($1 * 925 / 1000 - $2))K /big",
        ),
        repair: On(&["vps1"], "rm /big"),
        urgent: false,
        alert: &["vps1: the disk / is 9", "will fail", "ssh root@", " du -xh"],
        recovery: "vps1: the disk / has room again.",
    },
    Incident {
        name: "crash loop",
        cause: On(&["vps1"], "touch /run/crash; systemctl kill toy"),
        repair: On(&["vps1"], "rm /run/crash"),
        urgent: false,
        alert: &["toy is not running on vps1.", "journalctl -n 50 -u toy"],
        recovery: "toy is running again on vps1.",
    },
    Incident {
        name: "old backup",
        cause: On(&["vps1"], "touch /run/old"),
        repair: On(&["vps1"], "rm /run/old"),
        urgent: false,
        alert: &[
            "toy: the check \"last backup\" fails on vps1 (3 days ago).",
            "A restore would lose days.",
            "windlass run toy backup --node vps1",
        ],
        recovery: "\"last backup\" passes again.",
    },
    Incident {
        name: "unhealthy application",
        cause: On(&["vps1"], "touch /run/down"),
        repair: On(&["vps1"], "rm /run/down"),
        urgent: false,
        alert: &["shop is unhealthy on vps1.", "journalctl"],
        recovery: "shop is healthy again.",
    },
    Incident {
        name: "rollback and revert",
        cause: With(|_, cluster| change(cluster, "content: good", "content: bad")),
        repair: With(|_, cluster| change(cluster, "content: bad", "content: good")),
        urgent: false,
        alert: &["Rolled back", "in this roll", "windlass retry demo"],
        recovery: "Resolved.",
    },
];

/// `www` resolves to both edges, `api` only to vps1.
const OF_SITES: &[Incident] = &[
    Incident {
        name: "proxy stopped",
        cause: On(&["vps2"], "systemctl stop haproxy"),
        repair: On(&["vps2"], "systemctl start haproxy"),
        urgent: false,
        alert: &[
            "haproxy is not running on vps2.",
            "As a result, www.example.org is degraded, but not down.",
            "systemctl restart haproxy",
        ],
        recovery: "haproxy is running again on vps2.",
    },
    Incident {
        name: "https blocked",
        cause: On(&["vps1"], "iptables -I INPUT -p tcp --dport 443 -j REJECT"),
        repair: On(&["vps1"], "iptables -D INPUT 1"),
        urgent: true,
        alert: &[
            "api.example.org is DOWN: refused at vps1.",
            "www.example.org is degraded",
            "firewall",
            "ssh root@",
        ],
        recovery: "api.example.org is up again.",
    },
    Incident {
        name: "application stopped",
        cause: On(EDGES, "systemctl stop hello@www"),
        repair: On(EDGES, "systemctl start hello@www"),
        urgent: true,
        alert: &[
            "www.example.org is DOWN: hello@www.service is not running on vps1 and vps2.",
            "503",
            "systemctl restart hello@www",
            "Start it on vps2",
        ],
        recovery: "www.example.org is up again.",
    },
];

const OF_DNS: &[Incident] = &[
    Incident {
        name: "name servers stopped",
        cause: On(EDGES, "systemctl stop named"),
        repair: On(EDGES, "systemctl start named"),
        urgent: true,
        alert: &[
            "DNS is DOWN: named is not running on vps1 and vps2.",
            "no name server answers for example.org",
            "www.example.org is DOWN",
            "systemctl restart named",
        ],
        recovery: "DNS is up again for example.org.",
    },
    Incident {
        name: "hidden primary stopped",
        cause: On(&["homelab"], "systemctl stop named"),
        repair: On(&["homelab"], "systemctl start named"),
        urgent: false,
        alert: &[
            "named is not running on homelab.",
            "All sites are up.",
            "systemctl restart named",
        ],
        recovery: "named is running again on homelab.",
    },
    Incident {
        name: "dns blocked",
        cause: On(&["vps1"], "iptables -I INPUT -p udp --dport 53 -j REJECT"),
        repair: On(&["vps1"], "iptables -D INPUT 1"),
        urgent: false,
        alert: &[
            "DNS is degraded: vps1 does not answer for example.org.",
            "All sites are up.",
            "dig @",
        ],
        recovery: "DNS is up again for example.org.",
    },
    Incident {
        name: "edge unplugged",
        cause: With(|lab, _| lab.node("vps2").cut()),
        repair: With(|lab, _| lab.node("vps2").join()),
        urgent: false,
        alert: &[
            "vps2 is unreachable.",
            "As a result, DNS and www.example.org are degraded",
            "ssh root@",
        ],
        recovery: "vps2 is reachable again.",
    },
];

/// Every service runs and answers, but some visitors are sent astray.
const OF_ADDRESSES: &[Incident] = &[
    Incident {
        name: "ipv6 blocked",
        cause: On(
            &["vps2"],
            "ip6tables -I INPUT -p tcp --dport 443 -j REJECT --reject-with tcp-reset",
        ),
        repair: On(&["vps2"], "ip6tables -D INPUT 1"),
        urgent: false,
        alert: &[
            "www.example.org is degraded: refused over IPv6 at vps2.",
            "firewall",
            "ssh root@",
        ],
        recovery: "www.example.org is up again.",
    },
    Incident {
        name: "wrong address",
        cause: With(|lab, _| edit_zone_copy(lab, r#"/^www/ && $4 == "A" { sub(/12$/, "99") }"#)),
        repair: On(&["vps1"], "rndc retransfer example.org"),
        urgent: false,
        alert: &[
            "www.example.org is degraded: its name resolves to the wrong address",
            ".99 at vps1.",
            "dig @",
        ],
        recovery: "www.example.org is up again.",
    },
    Incident {
        name: "outdated serial",
        cause: With(|lab, _| {
            lab.node("vps1").sh(
                "for t in iptables ip6tables; do $t -I OUTPUT -p tcp --dport 53 -j REJECT; done",
            )?;
            edit_zone_copy(lab, r#"$4 == "SOA" { $7 = sprintf("%.0f", $7 - 1) }"#)
        }),
        repair: On(
            &["vps1"],
            "iptables -D OUTPUT 1; ip6tables -D OUTPUT 1; systemctl restart named; rndc refresh example.org",
        ),
        urgent: false,
        alert: &[
            "DNS is degraded: vps1 serves an outdated copy of example.org.",
            "All sites are up.",
            "journalctl -n 50 -u named",
        ],
        recovery: "All name servers have the current serial of example.org.",
    },
];

/// Changes what vps1 has transferred. That file is not managed, so this is no drift.
fn edit_zone_copy(lab: &Lab, awk: &str) -> Result<()> {
    let script = format!(
        "set -e; copy=/var/cache/bind/example.org.db
        named-compilezone -q -i none -o - example.org $copy | awk '{awk} 1' >/run/zone
        cat /run/zone >$copy
        systemctl restart named"
    );
    lab.node("vps1").sh(&script).map(drop)
}

/// `www` runs only on vps3, and the edges reach it through the mesh.
const OF_THE_MESH: &[Incident] = &[Incident {
    name: "dead mesh",
    cause: On(
        &["vps3"],
        "iptables -t raw -I PREROUTING -p udp --dport 51820 -j DROP",
    ),
    repair: On(&["vps3"], "iptables -t raw -D PREROUTING 1"),
    urgent: true,
    alert: &[
        "www.example.org fails for most visitors: vps3 is cut off from the wireguard network.",
        "As a result, galera is degraded, but not down.",
        "journalctl -n 50 -u windlass-wireguard",
    ],
    recovery: "The wireguard network works again. www.example.org is up again.",
}];

const OF_MEMBERS: &[Incident] = &[Incident {
    name: "member stopped",
    cause: On(&["vps2"], "systemctl stop mariadb"),
    repair: On(&["vps2"], "systemctl start mariadb"),
    urgent: false,
    alert: &[
        "galera is degraded: 2 of 3 members are up, vps2 is down",
        "mariadb is not running on vps2.",
        "journalctl -n 50 -u mariadb",
        "systemctl restart mariadb",
    ],
    recovery: "galera is up again, with all members.",
}];

/// It fails on a full disk, so Galera invalidates that member's data.
const LARGE_WRITE: &str = "mariadb -e 'CREATE DATABASE shop; USE shop;
    CREATE TABLE orders (id INT PRIMARY KEY, body LONGTEXT);
    INSERT INTO orders SELECT seq, SPACE(1000000) FROM seq_1_to_10'";

const OF_DATA: &[Incident] = &[
    Incident {
        name: "full disk",
        cause: With(|lab, _| {
            lab.node("vps2").fill_disk()?;
            lab.node("vps1").sh(LARGE_WRITE).map(drop)
        }),
        repair: With(|lab, _| lab.node("vps2").free_disk()),
        urgent: true,
        alert: &[
            "vps2: the disk / is 100% full.",
            "galera is degraded",
            " du -xh",
            "Once there is room",
        ],
        recovery: "vps2: the disk / has room again.",
    },
    Incident {
        name: "power cut",
        cause: With(|lab, _| {
            THREE.iter().try_for_each(|node| lab.node(node).kill())?;
            EDGES.iter().try_for_each(|node| lab.node(node).start())
        }),
        repair: With(|lab, _| lab.node("vps3").start()),
        urgent: true,
        alert: &[
            "galera is DOWN: vps3 is unreachable.",
            "galera is down on vps1 and vps2; vps3 is unreachable",
            "stays down until vps3 responds",
            "Warning: writes that only vps3 has are lost",
            "windlass bootstrap galera vps",
        ],
        recovery: "vps3 is reachable again. galera is up again",
    },
];

fn change(cluster: &Cluster, from: &str, to: &str) -> Result<()> {
    cluster.replace(TOY_FILE, from, to)?;
    cluster.commit(to)?;
    cluster.push()
}

#[test]
#[ignore = "lab: needs root"]
fn of_one_node() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1"]))?;
    let cluster = bare(&lab, &[])?;
    cluster.write(TOY_FILE, TOY)?;
    let mut on_call = OnCall::start(&lab, &cluster, "3s")?;
    on_call.rolls_quietly("Add a toy", "No alerts: 1 node")?;
    on_call.web_ui_shows("<bdi>3</bdi>")?;
    let page = on_call.worker.get("/")?;
    assert!(
        !page.contains("openssl"),
        "a remark needs a sign-in: {page}"
    );
    cluster
        .says(&["status", "--full"])?
        .names(&["5 h ago", "3 (!)"])
        .hides("elsewhere");
    let metrics = on_call.worker.get("/metrics")?;
    let sample =
        r#"windlass_watch_value{cluster="demo",component="toy",name="updates",node="vps1"} 3"#;
    ensure!(metrics.contains(sample), "{metrics}");
    on_call.handles(OF_ONE_NODE)?;
    let reverted = format!("vps1 runs {}", &cluster.head()?[..7]);
    cluster.says(&["status"])?.names(&[&reverted]);
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn of_addresses() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "vps2", "homelab"]))?;
    let cluster = starter(&lab)?;
    let (prefix, link) = (
        format!("fd81:{}::", lab.number()),
        format!("wl{}", lab.number()),
    );
    let add = [
        "address",
        "add",
        &format!("{prefix}2/64"),
        "dev",
        &link,
        "nodad",
    ];
    ensure!(Command::new("ip").args(add).status()?.success());
    for name in EDGES {
        let address = format!("{prefix}{}", lab.node(name).ip().octets()[3]);
        lab.node(name).sh(&format!("sysctl -qw net.ipv6.conf.host0.disable_ipv6=0; ip address add {address}/64 dev host0 nodad"))?;
        let addresses = format!("addresses: {{ public6: '{address}',");
        cluster.replace(&format!("nodes/{name}.yaml"), "addresses: {", &addresses)?;
    }
    let networks = format!("networks: {{ public6: '{prefix}/64',");
    cluster.replace("cluster.yaml", "networks: {", &networks)?;
    cluster.replace(
        "cluster.yaml",
        "network: public",
        "network: public, network6: public6",
    )?;
    let mut on_call = OnCall::start(&lab, &cluster, "5s")?;
    on_call.rolls_quietly("Publish on IPv6", "All healthy: 3 nodes, 1 site")?;
    on_call.handles(OF_ADDRESSES)
}

/// A browser and frequent checks compete with the first roll for the processor.
fn starter(lab: &Lab) -> Result<Cluster> {
    let cluster = Cluster::make(lab)?;
    cluster.replace(
        "cluster.yaml",
        "healthy_deadline: 12s",
        "healthy_deadline: 40s",
    )?;
    cluster.replace(
        "cluster.yaml",
        "reconnect_deadline: 8s",
        "reconnect_deadline: 30s",
    )?;
    Ok(cluster)
}

#[test]
#[ignore = "lab: needs root"]
fn whole_series_of_sites_and_dns() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "vps2", "homelab"]))?;
    let cluster = starter(&lab)?;
    cluster.write_site("api", 8082)?;
    cluster.append("sites/api.yaml", "dns: { manage: false }\n")?;
    cluster.append(
        "zones/example.org.yaml",
        "  - { name: api, type: CNAME, value: ns1.example.org. }\n",
    )?;
    let mut on_call = OnCall::start(&lab, &cluster, "5s")?;
    on_call.rolls_quietly("Add two sites", "All healthy: 3 nodes, 2 sites")?;
    on_call.handles(OF_SITES.iter().chain(OF_DNS))
}

fn database(further: &[&str]) -> Result<(Lab, Cluster)> {
    let lab = members_lab(&THREE)?;
    let components = ["base", "firewall", "netfilter", "wireguard", "galera"];
    let mut cluster = bare(&lab, &[&components[..], further].concat())?;
    connect(&mut cluster, &lab)?;
    give(&cluster, "galera", &THREE)?;
    cluster.replace(GALERA, "settle: 60s", "settle: 10s")?;
    cluster.replace(GALERA, "memory: 256M", "memory: 32M")?;
    cluster.replace(
        GALERA,
        "settings: {}",
        "settings: { innodb_log_file_size: 8M }",
    )?;
    Ok((lab, cluster))
}

#[test]
#[ignore = "lab: needs root"]
fn of_the_mesh() -> Result<()> {
    let (lab, cluster) = database(&["haproxy", "hello"])?;
    cluster.append("cluster.yaml", "internal: mesh\n")?;
    cluster.replace(
        "components/hello/component.yaml",
        "role: web",
        "nodes: [vps3]",
    )?;
    let site =
        "hosts: [www.example.org]\non: { nodes: [vps3] }\nport: 8081\ndns: { manage: false }\n";
    cluster.write("sites/www.yaml", site)?;
    cluster.says(&["secret", "make"])?.ended(0);
    let mut on_call = OnCall::start(&lab, &cluster, DATABASE_SWEEP)?;
    on_call.rolls_quietly("Add a database", "All healthy: 3 nodes, 1 site, galera 3/3")?;
    on_call.handles(OF_THE_MESH)
}

#[test]
#[ignore = "lab: needs root"]
fn whole_series_of_members_and_data() -> Result<()> {
    let (lab, cluster) = database(&[])?;
    cluster.says(&["secret", "make"])?.ended(0);
    let mut on_call = OnCall::start(&lab, &cluster, DATABASE_SWEEP)?;
    on_call.rolls_quietly("Bootstrap", HEALTHY)?;
    cluster.replace(GALERA, "memory: 32M", "memory: 40M")?;
    on_call.rolls_quietly("Restart every member", HEALTHY)?;
    on_call.handles(OF_MEMBERS.iter().chain(OF_DATA))
}
