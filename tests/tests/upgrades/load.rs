//! Visitors write to the shop while HAProxy, Docker and MariaDB are upgraded and every node reboots.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::mpsc::{self, Sender};
use std::time::Duration;

use anyhow::{Result, ensure};
use windlass_tests::applications::Platform;
use windlass_tests::cluster::DOMAIN;

use super::fixture::{
    Background, THREE, add_upgrades, boot_ids, explained, firmware, on_all, rebooted_since, says,
};
use super::mirror::Mirror;

const SHOP: &str = "x-database: shop
x-app: &app
  image: REGISTRY/shop:1
  environment: { DATABASE_URL: 'mysql://shop:${shop_db}@db/shop' }
services:
  migrate: { <<: *app, command: /usr/bin/python3 /shop.py migrate }
  web:
    <<: *app
    ports: ['9001:8000']
    depends_on: { migrate: { condition: service_completed_successfully } }
";
/// apt takes a package of the same version for an update if its installed size differs.
const OUTDATE: &str = r"sed -i -E '/^Package: (haproxy|docker.io|mariadb-server)$/,/^$/ s/^Installed.*/&0/' /var/lib/dpkg/status";

/// Prefers one edge. Like a browser, curl tries the next address only if it cannot connect.
fn visitor(platform: &Platform, first: usize, answers: Sender<String>) -> Background {
    let mut addresses = THREE.map(|name| platform.lab.node(name).ip().to_string());
    addresses.rotate_left(first);
    let resolve = format!("shop.{DOMAIN}:443:{}", addresses.join(","));
    let (curl, mut round) = (platform.curl(THREE[first], "shop"), 0);
    Background::every(Duration::from_millis(10), move || {
        round += 1;
        let output = Command::new(curl.get_program())
            .args(curl.get_args())
            .args([
                "--resolve",
                &resolve,
                "--connect-timeout",
                "12",
                "--rate",
                "4/s",
                "--data",
                "",
            ])
            .args(["--output", "/dev/null", "--write-out"])
            .arg("%{http_code} %{remote_ip} %{errormsg}%header{x-error} %{url}\n")
            .arg(format!("https://shop.{DOMAIN}/{first}-{round}-[1-16]"))
            .output();
        let text = output.map_or_else(
            |error| error.to_string(),
            |it| String::from_utf8_lossy(&it.stdout).into_owned(),
        );
        for line in text.lines() {
            if !line.starts_with("200 ") {
                println!("{}: {line}", jiff::Timestamp::now());
            }
            drop(answers.send(line.to_owned()));
        }
    })
}

#[test]
#[ignore = "lab: needs root"]
fn no_request_fails_while_every_node_is_upgraded_and_rebooted() -> Result<()> {
    let platform = Platform::new(&THREE, &["galera"], &["databases", "db-proxy"])?;
    let (lab, cluster) = (&platform.lab, &platform.cluster);
    let (_firmware, mirror) = (firmware(lab), Mirror::start(lab)?);
    add_upgrades(cluster)?;
    cluster.replace("cluster.yaml", "deadline: 25s", "deadline: 2m")?;
    platform.write_stack("shop", SHOP, "{ path: /health }")?;
    cluster.write("databases/shop.yaml", "password: shop_db\n")?;
    cluster.append("nodes/vps1.yaml", "vars: { upgrades: { reboot: false } }\n")?;
    platform.rolled_out("Start the shop")?;
    platform.push_shop(&["1"])?;
    on_all(lab, OUTDATE)?;
    mirror.fetch(
        "bookworm",
        lab.node("vps1"),
        "install haproxy docker.io mariadb-server",
    )?;
    platform.serves("1")?;
    on_all(lab, "touch /run/reboot-required")?;

    let logged = platform.worker.log()?.len();
    let (before, (sender, answers)) = (boot_ids(lab)?, mpsc::channel());
    let visitors = [0, 1, 2].map(|first| visitor(&platform, first, sender.clone()));
    explained(
        lab,
        says(cluster, "run upgrades now", 0, &["needs a reboot"]),
    )?;
    ensure!(rebooted_since(lab, &before)? == [false, true, true]);
    explained(
        lab,
        says(cluster, "run upgrades reboot --node vps1 --yes", 0, &[]),
    )?;
    drop(visitors);
    ensure!(rebooted_since(lab, &before)? == [true; 3]);
    on_all(
        lab,
        "for name in haproxy docker.io mariadb-server; do tail -n 200 /var/log/dpkg.log | grep \" upgrade $name:\" || exit; done",
    )?;

    let (good, failed): (Vec<String>, Vec<String>) =
        answers.try_iter().partition(|it| it.starts_with("200 "));
    println!("{} requests succeeded, {} failed", good.len(), failed.len());
    ensure!(failed.is_empty() && good.len() > 300, "{failed:#?}");
    for node in THREE {
        let rows = platform.sql(node, "SELECT name FROM shop.visits")?;
        let rows = BTreeSet::from_iter(rows.lines());
        let mut names = good.iter().filter_map(|line| line.rsplit('/').next());
        assert_eq!(
            names.find(|name| !rows.contains(name)),
            None,
            "lost on {node}"
        );
    }
    let log = platform.worker.log()?.split_off(logged);
    ensure!(!log.contains("alert: "), "{log}");
    says(cluster, "drift", 0, &[])
}
