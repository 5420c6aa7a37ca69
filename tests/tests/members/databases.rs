//! Databases and users from Git, and the proxy in front of Galera: planned changes fail no request.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result};
use windlass_tests::cluster::{Cluster, Said};
use windlass_tests::lab::{Lab, Node, wait_until};

use super::fixture::{THREE, add, bare, connect, give, roll, runs, stack_lab};

const LOAD: &str = include_str!("database_load.py");
const SHOP: &str = "password: shop_db\n";
const ONE: &str = "198.19.33.1";
const PATIENCE: Duration = Duration::from_secs(90);
/// What would break quoting in SQL, a shell, JSON or an option file.
const AWKWARD: &str = "a'b\"c\\d $(e) #f;ü%\n--g";

/// Like a container, the load changes its password in its node's turn.
const APPLICATION: &str = r#"name: shop
on: { role: galera }
after: [databases]
secrets: [shop_db]
files: [{ path: /etc/shop/password, content: "{{ secrets.shop_db }}", secret: true }]
apply: [{ run: cp /etc/shop/password /var/tmp/new && mv /var/tmp/new /var/tmp/password && sleep 2 }]
"#;

fn defined(lab: &Lab, network: &str) -> Result<Cluster> {
    let kept = ["base", "firewall", "netfilter", "wireguard", "galera"];
    let cluster = bare(lab, &kept)?;
    add(&cluster, &["databases", "db-proxy"])?;
    cluster.replace(
        "components/galera/component.yaml",
        "settle: 60s",
        "settle: 5s",
    )?;
    let variables = format!(
        "components:
  galera: {{ vars: {{ network: {network}, memory: 32M, settings: {{ innodb_log_file_size: 8M }} }} }}
  db-proxy: {{ vars: {{ network: {network}, drain_grace: 3s }} }}
  databases: {{ vars: {{ revoke_delay: 1h }} }}\n"
    );
    cluster.append("cluster.yaml", &variables)?;
    set_secret(&cluster, "shop_db", "first-password")?;
    set_secret(&cluster, "report_db", AWKWARD)?;
    Ok(cluster)
}

fn set_secret(cluster: &Cluster, name: &str, value: &str) -> Result<()> {
    std::fs::create_dir_all(cluster.secrets())?;
    std::fs::write(cluster.secrets().join(name), value)?;
    // The worker's secrets are not in Git, and a commit needs a change.
    cluster.append("README.md", "\n")
}

/// A roll that must succeed.
fn rolled(lab: &Lab, cluster: &Cluster, subject: &str) -> Result<Said> {
    println!("{:.0} {subject}", now()?);
    let said = roll(cluster, subject)?;
    assert!(said.code == Some(0), "{said}\n{}", journals(lab));
    Ok(said)
}

fn journals(lab: &Lab) -> String {
    let command = "hostname; journalctl --no-pager -n 40 -o short-unix -u 'windlass-db*' -u 'windlass-databases*'";
    lab.nodes()
        .iter()
        .filter_map(|node| node.sh(command).ok())
        .collect()
}

fn now() -> Result<f64> {
    Ok(SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs_f64())
}

fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

fn as_root(node: &Node, sql: &str) -> Result<String> {
    let sql = quoted(&format!("SET wsrep_sync_wait = 1; {sql}"));
    Ok(node.sh(&format!("mariadb -NBe {sql}"))?.trim().to_owned())
}

/// The rows or the error, through the proxy.
fn as_user(node: &Node, user: &str, password: &str, sql: &str) -> Result<String> {
    let (password, sql) = (quoted(password), quoted(sql));
    let client = format!("MYSQL_PWD={password} mariadb -h {ONE} -u {user} -NBe {sql} 2>&1 || true");
    Ok(node.sh(&client)?.trim().to_owned())
}

#[track_caller]
fn assert_has(text: &str, words: &str) {
    assert!(text.contains(words), "no {words:?} in {text:?}");
}

/// A request whose commit was acknowledged.
struct Written {
    at: f64,
    from: String,
    writer: String,
    row: String,
    member: String,
}

fn logged(lab: &Lab, outcome: &str) -> Result<String> {
    let command = format!("grep -s '^{outcome} ' /var/tmp/requests || true");
    let running = lab.nodes().iter().filter(|node| node.is_running());
    running.map(|node| node.sh(&command)).collect()
}

fn written(lab: &Lab, since: f64) -> Result<Vec<Written>> {
    let parse = |line: &str| match line.split(' ').collect::<Vec<_>>()[..] {
        [_, at, from, writer, row, member] => Some(Written {
            at: at.parse().ok()?,
            from: from.to_owned(),
            writer: writer.to_owned(),
            row: row.to_owned(),
            member: member.to_owned(),
        }),
        _ => None,
    };
    let log = logged(lab, "ok")?;
    Ok(log
        .lines()
        .filter_map(parse)
        .filter(|request| request.at > since)
        .collect())
}

/// Waits until each of these nodes writes to `first` through `one`, and to itself through `local`.
fn writes_go_to(lab: &Lab, first: &str, nodes: &[&str]) -> Result<()> {
    let since = now()?;
    let arrived = |requests: Vec<Written>| {
        let has = |from: &str, writer: &str, member: &str| {
            requests
                .iter()
                .any(|r| r.from == from && r.writer == writer && r.member == member)
        };
        nodes
            .iter()
            .all(|node| has(node, "one", first) && has(node, "local", node))
    };
    wait_until(PATIENCE, || written(lab, since).is_ok_and(arrived)).with_context(|| {
        let failed = logged(lab, "failed").unwrap_or_default();
        format!("writes do not go to {first}:\n{failed}\n{}", journals(lab))
    })
}

fn nothing_failed(lab: &Lab) -> Result<()> {
    writes_go_to(lab, "vps1", &THREE)?;
    let failed = logged(lab, "failed")?;
    assert!(failed.is_empty(), "{failed}\n{}", journals(lab));
    Ok(())
}

fn under_load(lab: &Lab) -> Result<Cluster> {
    let mut cluster = defined(lab, "mesh")?;
    connect(&mut cluster, lab)?;
    give(&cluster, "galera", &THREE)?;
    cluster.write("databases/shop.yaml", SHOP)?;
    cluster.write("components/shop/component.yaml", APPLICATION)?;
    cluster.says(&["secret", "make"])?.ended(0);
    rolled(lab, &cluster, "Add a database")?;
    let table = "CREATE TABLE shop.orders (id CHAR(32) PRIMARY KEY)";
    assert_eq!(
        as_user(lab.node("vps3"), "shop", "first-password", table)?,
        ""
    );
    for node in lab.nodes() {
        node.sh(&format!(
            "cat >/run/load.py <<'END'\n{LOAD}\nEND\nsystemd-run --quiet --unit=load python3 /run/load.py"
        ))?;
    }
    nothing_failed(lab)?;
    Ok(cluster)
}

fn restart_every_member(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let before = runs(lab, "mariadb")?;
    cluster.replace("cluster.yaml", "memory: 32M", "memory: 48M")?;
    rolled(lab, cluster, "Give it more memory")?;
    let after = runs(lab, "mariadb")?;
    assert!(before.iter().zip(&after).all(|(old, new)| old != new));
    nothing_failed(lab)?;
    let journals = journals(lab);
    assert!(!journals.contains("stops anyway"), "{journals}");
    Ok(())
}

/// A share of one core, since the unit's main process and its children started.
fn processor_share(node: &Node, unit: &str) -> Result<f64> {
    let main = format!("$(systemctl show --property=MainPID --value {unit})");
    let shares = node.sh(&format!("ps -o %cpu= -p {main} --ppid {main}"))?;
    let percent = shares.split_whitespace().map(str::parse::<f64>);
    Ok(percent.sum::<Result<f64, _>>()? / 100.0)
}

/// Some of these clients are still connecting when the proxy finds the silent writer down. Each must be served or closed.
fn no_client_hangs(node: &Node) -> Result<()> {
    let statuses = node.sh(&format!(
        "for _ in $(seq 40); do
            (timeout 30 bash -c 'head -c 1 </dev/tcp/{ONE}/3306' >/dev/null 2>&1 && echo 0 || echo $?) &
            sleep 0.25
        done; wait"
    ))?;
    assert_eq!(statuses.lines().count(), 40);
    assert!(!statuses.contains("124"), "{statuses}");
    Ok(())
}

/// The writer's own clients must lose it too, and MariaDB must come back from a crash undelayed.
fn partition_and_crash_the_writer(lab: &Lab) -> Result<()> {
    let vps1 = lab.node("vps1");
    vps1.cut()?;
    no_client_hangs(lab.node("vps2"))?;
    writes_go_to(lab, "vps2", &["vps2", "vps3"])?;
    let told = "journalctl -u windlass-db-health | grep -q 'not in the Primary Component'";
    wait_until(PATIENCE, || vps1.sh(told).is_ok())?;
    vps1.join()?;
    writes_go_to(lab, "vps1", &THREE)?;
    vps1.sh("systemctl kill --signal=KILL mariadb")?;
    writes_go_to(lab, "vps2", &["vps2", "vps3"])?;
    writes_go_to(lab, "vps1", &THREE)
}

fn kill_the_writer(lab: &Lab) -> Result<()> {
    let killed = now()?;
    lab.node("vps1").kill()?;
    writes_go_to(lab, "vps2", &["vps2", "vps3"])?;
    let requests = written(lab, killed)?;
    let moved = requests
        .iter()
        .filter(|r| r.writer == "one" && r.member == "vps2");
    let gap = moved.map(|r| r.at - killed).fold(f64::MAX, f64::min);
    println!("writes resumed after {gap:.1} s");
    assert!(gap < 20.0);
    lab.node("vps1").start()?;
    writes_go_to(lab, "vps1", &["vps2", "vps3"])
}

#[test]
#[ignore = "lab: needs root"]
fn restarts_and_a_new_password_fail_no_request_and_a_crash_loses_no_row() -> Result<()> {
    let lab = stack_lab(&THREE)?;
    let vps2 = lab.node("vps2");
    let cluster = under_load(&lab)?;
    restart_every_member(&lab, &cluster)?;

    set_secret(&cluster, "shop_db", "second-password")?;
    rolled(&lab, &cluster, "Change the password")?;
    for node in lab.nodes() {
        node.sh("systemctl reload windlass-db-proxy windlass-db-health")?;
    }
    nothing_failed(&lab)?;
    assert_has(
        &as_user(vps2, "shop", "first-password", "DO 1")?,
        "Access denied",
    );

    partition_and_crash_the_writer(&lab)?;
    kill_the_writer(&lab)?;
    let share = processor_share(vps2, "windlass-db-health")?;
    println!("the health report takes {share:.4} of a core");
    assert!(share < 0.01);
    let acknowledged = written(&lab, 0.0)?;
    println!("{} requests", acknowledged.len());
    cluster.git(&["rm", "--quiet", "databases/shop.yaml"])?;
    rolled(&lab, &cluster, "Remove the database")?;
    assert_has(
        &as_user(vps2, "shop", "second-password", "DO 1")?,
        "account is locked",
    );
    cluster.write("databases/shop.yaml", SHOP)?;
    rolled(&lab, &cluster, "Restore the database")?;
    let rows = as_user(
        vps2,
        "shop",
        "second-password",
        "SELECT id FROM shop.orders",
    )?;
    let rows: BTreeSet<&str> = rows.lines().collect();
    let lost = acknowledged
        .iter()
        .filter(|request| !rows.contains(&*request.row));
    assert_eq!(lost.count(), 0);
    Ok(())
}

const MY_SHOP: &str = "password: shop_db
collation: utf8mb4_bin
users: [{ name: report, password: report_db, access: read-write }]\n";

/// `report` was made by hand, with rights elsewhere.
fn adopt_a_user(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let vps1 = lab.node("vps1");
    as_root(vps1, "CREATE DATABASE other; CREATE DATABASE `my-shop`; CREATE TABLE `my-shop`.t (id INT PRIMARY KEY);
         CREATE USER report IDENTIFIED BY 'by-hand'; GRANT SELECT ON other.* TO report")?;
    cluster.write("databases/my-shop.yaml", MY_SHOP)?;
    let refused = roll(cluster, "Add a database")?.ended(1);
    refused.names(&["the user report of the database my-shop already exists"]);
    assert_eq!(as_user(vps1, "report", "by-hand", "USE other")?, "");

    set_secret(cluster, "report_db", "by-hand")?;
    rolled(lab, cluster, "Adopt the user")?;
    set_secret(cluster, "report_db", AWKWARD)?;
    cluster.write("databases/old.yaml", "name: Old_db\npassword: shop_db\n")?;
    rolled(lab, cluster, "Change its password")?;
    assert_eq!(as_user(vps1, "Old_db", "first-password", "USE Old_db")?, "");
    let write =
        "USE other; INSERT INTO `my-shop`.t VALUES (7); USE `my-shop`; SELECT @@collation_database";
    assert_eq!(as_user(vps1, "report", AWKWARD, write)?, "utf8mb4_bin");
    assert_has(
        &as_user(vps1, "report", AWKWARD, "DROP TABLE `my-shop`.t")?,
        "denied",
    );
    assert_has(
        &as_user(vps1, "my-shop", "first-password", "USE other")?,
        "denied",
    );
    Ok(())
}

/// vps2 comes after the only member, so its containers would still need what the roll takes away.
fn revoke_later(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (vps1, vps2) = (lab.node("vps1"), lab.node("vps2"));
    give(cluster, "swarm", &["vps2"])?;
    set_secret(cluster, "shop_db", "second-password")?;
    cluster.replace("databases/my-shop.yaml", "read-write", "read-only")?;
    rolled(lab, cluster, "Add a node without Galera")?;
    let old = || {
        as_user(
            vps2,
            "my-shop",
            "first-password",
            "SELECT id FROM `my-shop`.t",
        )
    };
    let fire = "systemctl start windlass-databases-revoke.service";
    let is_over = "! systemctl is-active windlass-databases-revoke.service";
    assert_eq!(old()?, "7");

    // As if the next roll had begun on another member.
    as_root(vps1, "CREATE USER newer")?;
    vps1.sh(fire)?;
    wait_until(PATIENCE, || vps1.sh(is_over).is_ok())?;
    let log = "journalctl -u windlass-databases-revoke.service | grep 'nothing is revoked'";
    wait_until(PATIENCE, || vps1.sh(log).is_ok())?;
    assert_eq!(old()?, "7");

    cluster.replace("cluster.yaml", "revoke_delay: 1h", "revoke_delay: 1s")?;
    rolled(lab, cluster, "Revoke sooner")?;
    wait_until(PATIENCE, || {
        old().is_ok_and(|said| said.contains("Access denied"))
    })?;
    let write = || {
        as_user(
            vps2,
            "report",
            AWKWARD,
            "DELETE FROM `my-shop`.t WHERE id = 8",
        )
    };
    wait_until(PATIENCE, || {
        write().is_ok_and(|said| said.contains("DELETE command denied"))
    })
}

/// Whether the proxy greets a client behind an interface of this name.
fn greets_through(node: &Node, interface: &str) -> Result<bool> {
    let said = node.sh(&format!(
        "set -e; ip netns add client
         ip link add {interface} type veth peer name eth0 netns client
         ip address add 172.30.0.1/24 dev {interface}; ip link set {interface} up
         ip -n client address add 172.30.0.2/24 dev eth0; ip -n client link set eth0 up
         ip -n client route add default via 172.30.0.1
         nsenter --net=/run/netns/client socat -u -T 1 TCP:{ONE}:3306,connect-timeout=3 - | grep -ac MariaDB || true
         ip link delete {interface}; ip netns delete client"
    ))?;
    Ok(said.trim() == "1")
}

#[test]
#[ignore = "lab: needs root"]
fn one_member_without_a_mesh_adopts_users_and_serves_another_node() -> Result<()> {
    let lab = stack_lab(&["vps1", "vps2"])?;
    let (vps1, vps2) = (lab.node("vps1"), lab.node("vps2"));
    let cluster = defined(&lab, "public")?;
    give(&cluster, "galera", &["vps1"])?;
    rolled(&lab, &cluster, "Add Galera")?;
    adopt_a_user(&lab, &cluster)?;
    revoke_later(&lab, &cluster)?;

    let position = "SHOW STATUS LIKE 'wsrep_last_committed'";
    let before = as_root(vps1, position)?;
    vps1.sh("windlass-databases grant && windlass-databases revoke")?;
    assert_eq!(as_root(vps1, position)?, before);

    assert!(greets_through(vps2, "docker_gwbridge")?);
    vps2.sh(
        "iptables -t mangle -F WINDLASS-DB; systemctl reload windlass-firewall
         iptables -t mangle -C WINDLASS-DB -j DROP",
    )?;
    assert!(!greets_through(vps2, "eth7")?);
    vps2.sh(&format!(
        "for i in $(seq 150); do socat -u /dev/null TCP:{ONE}:3306; done"
    ))?;
    assert_eq!(
        as_user(vps2, "my-shop", "second-password", "SELECT 1")?,
        "1"
    );
    let task = [
        "run",
        "databases",
        "sql",
        "my-shop",
        "--",
        "-Ne",
        "SELECT CURRENT_USER()",
    ];
    cluster.says(&task)?.ended(0).names(&["my-shop@%"]);
    cluster.says(&["status"])?.ended(0);
    Ok(())
}
