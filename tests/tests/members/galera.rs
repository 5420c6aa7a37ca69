//! MariaDB with Galera over the mesh: no transaction that was acknowledged is ever missing.

use std::collections::BTreeSet;
use std::process::Command;

use anyhow::{Context, Result};
use windlass_tests::cluster::{Cluster, Said, Worker};
use windlass_tests::lab::{Lab, Node, wait_until};

use super::fixture::{
    PATIENCE, THREE, add, bare, connect, give, lab, logs, members_lab, roll, runs, stack_lab,
    status_says, step, take,
};
use super::lifecycle::{self, Setting, System};

const GALERA: &str = "components/galera/component.yaml";
const ALL_IN: &str = "galera is up on vps1, vps2 and vps3.";

/// Writes rows with numbers from `$1` on, and notes each one that was acknowledged.
const WRITE: &str = r#"while :; do
    last=$(tail -n 1 /var/tmp/tried 2>/dev/null) && n=$((last + 1)) || n=$1
    echo "$((n + 200))" >>/var/tmp/tried
    for i in $(seq "$n" "$((n + 199))"); do echo "INSERT INTO shop.orders VALUES ($i); SELECT $i; DO SLEEP(0.01);"; done |
        mariadb -NB --unbuffered >>/var/tmp/acknowledged || sleep 0.5
done"#;

fn defined(lab: &Lab) -> Result<Cluster> {
    defined_on(lab, &THREE)
}

fn defined_on(lab: &Lab, members: &[&str]) -> Result<Cluster> {
    let mut cluster = bare(
        lab,
        &["base", "firewall", "netfilter", "wireguard", "galera"],
    )?;
    connect(&mut cluster, lab)?;
    give(&cluster, "galera", members)?;
    cluster.replace(GALERA, "settle: 60s", "settle: 10s")?;
    cluster.replace(GALERA, "memory: 256M", "memory: 32M")?;
    cluster.replace(
        GALERA,
        "settings: {}",
        "settings: { innodb_log_file_size: 8M }",
    )?;
    cluster.says(&["secret", "make"])?.ended(0);
    Ok(cluster)
}

pub(super) fn founded(lab: &Lab) -> Result<Cluster> {
    let cluster = defined(lab)?;
    let said = roll(&cluster, "Add a database")?.ended(0);
    said.names(&[ALL_IN, "bootstrapped on vps1; vps2 joined; vps3 joined."]);
    sql(
        lab.node("vps2"),
        "CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY)",
    )?;
    Ok(cluster)
}

pub(super) fn sql(node: &Node, text: &str) -> Result<String> {
    Ok(node
        .sh(&format!("mariadb -NBe '{text}'"))?
        .trim()
        .to_owned())
}

fn acknowledged(lab: &Lab) -> Result<BTreeSet<String>> {
    let mut all = BTreeSet::new();
    for name in THREE {
        let own = lab
            .node(name)
            .sh("cat /var/tmp/acknowledged 2>/dev/null || true")?;
        all.extend(own.lines().map(str::to_owned));
    }
    Ok(all)
}

/// Starts a writer on each node, and returns once so many more rows are acknowledged.
fn write_on_all(lab: &Lab, rows: usize) -> Result<()> {
    let before = acknowledged(lab)?.len();
    for (number, name) in (1..).zip(THREE) {
        lab.node(name).sh(&format!(
            "cat >/run/write.sh <<'END'\n{WRITE}\nEND\n\
             systemctl is-active write || systemd-run --quiet --unit=write sh /run/write.sh {number}00000000"
        ))?;
    }
    wait_until(PATIENCE, || {
        acknowledged(lab).is_ok_and(|all| all.len() >= before + rows)
    })
}

fn nothing_is_missing(lab: &Lab, on: &[&str]) -> Result<()> {
    let promised = acknowledged(lab)?;
    assert!(promised.len() >= 100);
    for name in on {
        let held = sql(
            lab.node(name),
            "SET wsrep_sync_wait = 1; SELECT id FROM shop.orders",
        )?;
        let held: BTreeSet<String> = held.lines().map(str::to_owned).collect();
        let missing: Vec<&String> = promised.difference(&held).collect();
        assert!(missing.is_empty(), "{name} lacks {missing:?}");
    }
    Ok(())
}

fn watching(cluster: &Cluster) -> Result<Worker> {
    cluster.push()?;
    let earlier_log = std::fs::read(cluster.dir().join("worker.log")).unwrap_or_default();
    let worker = cluster.worker()?;
    logs(&worker, earlier_log.len(), ALL_IN)?;
    Ok(worker)
}

/// With the file by which Galera finds its last company gone, it cannot come back without help.
fn cut_the_power(lab: &Lab, first: usize, helpless: bool) -> Result<()> {
    for name in THREE.iter().cycle().skip(first).take(3) {
        lab.node(name).kill()?;
    }
    for name in THREE.iter().filter(|_| helpless) {
        let root = lab.node(name).root();
        let places = ["srv", "var/lib"].map(|below| root.join(below).join("mysql/gvwstate.dat"));
        let company = places.iter().find(|file| file.exists());
        let company = company.context("it has no last company")?;
        std::fs::remove_file(company).context("its last company")?;
    }
    Ok(())
}

/// A server that its owner has set up: with another data directory, a log file and a MyISAM table.
const IN_USE: &str = "set -e
cp -a /var/lib/mysql /srv/mysql
install -d -o mysql /var/log/mysql
printf '[mysqld]\\ndatadir = /srv/mysql\\nlog_error = /var/log/mysql/error.log\\n' >/etc/mysql/mariadb.conf.d/70-mine.cnf
systemctl start mariadb
mariadb -e 'CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY); INSERT INTO shop.orders VALUES (7);
    CREATE TABLE shop.visits (id INT PRIMARY KEY) ENGINE=MyISAM'";

/// vps2 is not the first in the order, but the only one with tables.
fn founded_on_a_database_in_use(lab: &Lab) -> Result<Cluster> {
    let vps2 = lab.node("vps2");
    vps2.sh(IN_USE)?;
    let cluster = defined(lab)?;
    let gtid = "settings: { wsrep_gtid_mode: 'ON', wsrep_gtid_domain_id: 7, log_bin: binlog, log_slave_updates: 'ON',";
    cluster.replace(GALERA, "settings: {", gtid)?;
    let unreplicated = "Galera does not replicate the rows of shop.visits:";
    let said = roll(&cluster, "Add a database")?.ended(0);
    said.names(&[ALL_IN, "on vps2; vps1 joined; vps3 joined.", unreplicated]);
    for name in THREE {
        assert_eq!(sql(lab.node(name), "SELECT id FROM shop.orders")?, "7");
    }
    assert_eq!(sql(vps2, "SELECT @@datadir")?, "/srv/mysql/");
    cluster.says(&["status"])?.names(&[unreplicated]);
    cluster
        .says(&["run", "galera", "convert", "--yes"])?
        .ended(0);
    cluster.says(&["status"])?.ended(0).hides("shop.visits");
    Ok(cluster)
}

/// No worker runs, and the binary log makes MariaDB wait for room.
fn full_disks_stop_one_member_at_most(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let [vps1, vps2, vps3] = THREE.map(|name| lab.node(name));
    step(vps1, "write_many")?;
    vps2.fill_disk()?;
    step(vps1, "write_many")?;
    status_says(cluster, "galera is degraded")?
        .names(&["vps2: the disk / is 100% full"])
        .hides("ERASES");
    vps2.free_disk()?;
    step(vps2, "synced")?;
    assert_eq!(sql(vps2, "SELECT COUNT(*) FROM shop.notes")?, "400");

    let on_both = |command| {
        [vps2, vps3]
            .iter()
            .try_for_each(|node| step(node, command).map(drop))
    };
    on_both("use_up_temporary_inodes")?;
    step(vps1, "eventually wsrep_is cluster_size 2")?;
    on_both("guard_has_looked")?;
    step(vps1, "two_have_the_quorum")?;
    eprintln!("{}", cluster.says(&["status"])?.names(&["the disk /tmp"]));
    on_both("umount --lazy /tmp")?;
    on_both("synced")
}

#[test]
#[ignore = "lab: needs root"]
fn it_is_founded_and_comes_back_from_a_power_cut_under_load() -> Result<()> {
    let lab = lab()?;
    let cluster = founded_on_a_database_in_use(&lab)?;
    let before = runs(&lab, "mariadb")?;
    cluster.replace(
        GALERA,
        "max_connections: 151",
        r#"max_connections: 77, sort_buffer_size: 1M, max_allowed_packet: 64m, lc_messages: '"de_DE"'"#,
    )?;
    roll(&cluster, "Allow fewer connections")?.ended(0);
    let live = sql(
        lab.node("vps3"),
        "SELECT @@max_connections, @@sort_buffer_size, @@max_allowed_packet, @@lc_messages",
    )?;
    assert_eq!(live, "77\t1048576\t67108864\tde_DE");
    cluster.replace(GALERA, " max_allowed_packet: 64m,", "")?;
    roll(&cluster, "Return to the component's value")?.ended(0);
    assert_eq!(
        sql(lab.node("vps3"), "SELECT @@max_allowed_packet >> 20")?,
        "1024"
    );
    assert_eq!(runs(&lab, "mariadb")?, before);
    full_disks_stop_one_member_at_most(&lab, &cluster)?;

    let worker = watching(&cluster)?;
    write_on_all(&lab, 300)?;
    let seen = worker.log()?.len();
    cut_the_power(&lab, 0, true)?;
    lab.node("vps1").start()?;
    lab.node("vps2").start()?;
    let waits = status_says(&cluster, "writes that only vps3 has are lost:")?;
    waits.ended(1).names(&[
        "galera has been DOWN since",
        "and waits for vps3.",
        "galera stays down until vps3 responds",
        "vps1: out id=",
        "vps2: out id=",
        "vps3: not responding",
        "windlass bootstrap galera vps",
    ]);
    lab.node("vps3").start()?;
    logs(&worker, seen, "galera: bootstrapped again on vps")?;
    status_says(&cluster, ALL_IN)?;
    nothing_is_missing(&lab, &THREE)
}

fn a_fourth_comes_and_goes(lab: &Lab, cluster: &Cluster) -> Result<()> {
    write_on_all(lab, 100)?;
    let before = runs(lab, "mariadb")?;
    give(cluster, "galera", &["homelab"])?;
    roll(cluster, "Add a fourth")?
        .ended(0)
        .names(&["homelab joined"]);
    nothing_is_missing(lab, &["homelab"])?;
    take(cluster, "galera", "homelab")?;
    roll(cluster, "Take it out")?
        .ended(0)
        .names(&["homelab left", ALL_IN]);
    assert_eq!(runs(lab, "mariadb")?, before);
    Ok(())
}

/// Where Galera needs the worker's help, the worker crashes too.
fn power_cuts_lose_nothing(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let mut worker = watching(cluster)?;
    for (dies_first, returns_first, helpless) in [(1, 0, false), (2, 1, true)] {
        println!("{} loses power first", THREE[dies_first]);
        write_on_all(lab, 300)?;
        let seen = worker.log()?.len();
        cut_the_power(lab, dies_first, helpless)?;
        for name in THREE.iter().cycle().skip(returns_first).take(3) {
            lab.node(name).start()?;
        }
        if helpless {
            logs(&worker, seen, " bootstraps")?;
            worker.kill()?;
            worker.restart()?;
        }
        status_says(cluster, ALL_IN)?;
        nothing_is_missing(lab, &THREE)?;
    }
    worker.terminate().map(drop)
}

fn abandoned_members_follow_the_chosen_one(lab: &Lab, cluster: &Cluster) -> Result<()> {
    write_on_all(lab, 100)?;
    let id = "SHOW STATUS LIKE \"wsrep_cluster_state_uuid\"";
    let old = sql(lab.node("vps1"), id)?;
    cut_the_power(lab, 0, false)?;
    lab.node("vps1").start()?;
    status_says(cluster, "vps1: out id=")?;
    let chosen = cluster.says(&["bootstrap", "galera", "vps1", "--confirm", "galera"])?;
    chosen.ended(0).names(&[
        "exist only on vps2 and vps3 are lost",
        "bootstrapped again on vps1",
    ]);
    assert_ne!(sql(lab.node("vps1"), id)?, old);
    sql(lab.node("vps1"), "INSERT INTO shop.orders VALUES (1)")?;
    lab.node("vps2").start()?;
    lab.node("vps3").start()?;
    let _worker = watching(cluster)?;
    let sum = |name| sql(lab.node(name), "CHECKSUM TABLE shop.orders");
    assert_eq!([sum("vps2")?, sum("vps3")?], [sum("vps1")?, sum("vps1")?]);
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn whole_life_with_a_new_member_power_cuts_and_abandoned_members() -> Result<()> {
    let lab = lab()?;
    let cluster = founded(&lab)?;
    a_fourth_comes_and_goes(&lab, &cluster)?;
    power_cuts_lose_nothing(&lab, &cluster)?;
    abandoned_members_follow_the_chosen_one(&lab, &cluster)
}

#[test]
#[ignore = "lab: needs root"]
fn lifecycle() -> Result<()> {
    let system = System {
        component: "galera",
        unit: "mariadb",
        prepare: "mariadb -e 'CREATE DATABASE shop; CREATE TABLE shop.orders (id BIGINT PRIMARY KEY)'",
        write: r#"mariadb -e "INSERT INTO shop.orders VALUES ($1)""#,
        read: "mariadb -NBe 'SET wsrep_sync_wait = 1; SELECT id FROM shop.orders'",
        catches_up: lifecycle::PROMPTLY,
        setting: Setting {
            file: GALERA,
            line: "memory: {}M",
            values: ["32", "48", "64"],
            in_effect: "mariadb -NBe 'SELECT @@innodb_buffer_pool_size >> 20'",
        },
    };
    let mut lab = members_lab(&THREE)?;
    let cluster = defined(&lab)?;
    lifecycle::run(&mut lab, &cluster, &system)
}

/// Runs a function of `galera-data.sh` in the checkout of three members that are not rolled out yet.
fn scenario(name: &str) -> Result<()> {
    let lab = members_lab(&THREE)?;
    let cluster = defined(&lab)?;
    let program = cluster.windlass(&[]);
    let mut script = Command::new("bash");
    script
        .arg(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/members/galera-data.sh"
        ))
        .arg(name)
        .arg(program.get_program())
        .args(program.get_args())
        .envs(
            program
                .get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        )
        .current_dir(cluster.checkout());
    for node in lab.nodes() {
        let ssh = node.ssh_command("root");
        let words = std::iter::once(ssh.get_program()).chain(ssh.get_args());
        let words: Vec<String> = words.map(|word| format!("'{}'", word.display())).collect();
        script.env(format!("SSH_{}", node.name()), words.join(" "));
    }
    anyhow::ensure!(script.status()?.success(), "{name} failed");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn advice_loses_no_rows() -> Result<()> {
    scenario("advice")
}

#[test]
#[ignore = "lab: needs root"]
fn defaults_spare_an_existing_cluster() -> Result<()> {
    scenario("existing_cluster")
}

#[test]
#[ignore = "lab: needs root"]
fn conversions_pass_with_real_servers() -> Result<()> {
    let mut unittest = Command::new("/usr/bin/python3");
    unittest.args(["-B", "-m", "unittest", "--buffer", "galera_conversions"]);
    Said::of(unittest.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/components")))?.ended(0);
    Ok(())
}

/// Two members that 0.3.0's component has set up, and a roll has updated.
fn updated(lab: &Lab) -> Result<Cluster> {
    let (cluster, vps1) = (defined_on(lab, &["vps1", "vps2"])?, lab.node("vps1"));
    cluster.replace(GALERA, "stall_timeout: 15m", "stall_timeout: 20s")?;
    cluster.commit("Define a database")?;
    let earlier = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../worker/catalog/releases/05-0.3.0.tar.gz"
    );
    let components = cluster.checkout().join("components");
    Said::of(
        Command::new("tar")
            .args(["-xf", earlier, "galera"])
            .current_dir(components),
    )?
    .ended(0);
    cluster.replace(GALERA, "settle: 60s", "settle: 10s")?;
    roll(&cluster, "Use the earlier component")?.ended(0);
    step(vps1, "create_shop; create_routines 2>&1 | grep 1419")?;

    cluster.git(&["checkout", "HEAD~", "--", "components"])?;
    cluster.commit("Update the component")?;
    let plan = cluster.says(&["plan"])?;
    plan.names(&["Add a primary key", "shop.log"]);
    cluster.says(&["roll", "--yes"])?.ended(0);
    cluster
        .says(&["status"])?
        .ended(0)
        .names(&["tables without a primary key: shop.log\n"]);
    step(vps1, "create_routines")?;
    Ok(cluster)
}

#[test]
#[ignore = "lab: needs root"]
fn transfers_end_only_when_they_stall_and_work_between_releases() -> Result<()> {
    let lab = members_lab(&["vps1", "vps2"])?;
    let (cluster, vps1, vps2) = (updated(&lab)?, lab.node("vps1"), lab.node("vps2"));
    let checksum = |node| sql(node, "CHECKSUM TABLE shop.orders");
    let original = checksum(vps1)?;
    step(vps2, "stop_and_invalidate")?;
    step(vps1, "halt_next_transfer")?;
    let resync = ["resync", "galera", "vps2", "--confirm", "vps2"];
    cluster.says(&resync)?.names(&["made no progress"]);
    step(vps1, "end_halted_transfer")?;

    // At this rate, 12 MB take longer than twice `stall_timeout`.
    vps2.limit_network(Some(2300))?;
    let before: u64 = step(vps2, "received_bytes")?.parse()?;
    cluster
        .says(&["roll", "--yes"])?
        .ended(0)
        .names(&["vps2 joined"]);
    let megabytes = (step(vps2, "received_bytes")?.parse::<u64>()? - before) / 1_000_000;
    eprintln!("{megabytes} MB were transferred");
    assert!((12..30).contains(&megabytes));
    assert_eq!(checksum(vps2)?, original);
    vps2.limit_network(None)?;

    cluster.says(&["rollback", "--yes", "vps2"])?.ended(0);
    vps2.sh("! my_print_defaults sst | grep . && ! systemctl is-active windlass-galera-guard")?;
    for joiner in [vps2, vps1] {
        step(joiner, "copy_from_donor")?;
        assert_eq!(checksum(joiner)?, original);
    }
    Ok(())
}

/// No worker runs. PostgreSQL and its etcd share the machine, because they must do the same.
#[test]
#[ignore = "lab: needs root"]
fn a_single_node_starts_its_databases_at_boot() -> Result<()> {
    let lab = stack_lab(&["vps1"])?;
    let (cluster, only) = (defined_on(&lab, &["vps1"])?, lab.node("vps1"));
    add(&cluster, &["postgresql", "db-proxy"])?;
    give(&cluster, "postgresql", &["vps1"])?;
    cluster.says(&["secret", "make"])?.ended(0);
    roll(&cluster, "Add the databases")?.ended(0);
    step(only, "create_boots")?;
    let id = || sql(only, r#"SHOW STATUS LIKE "wsrep_cluster_state_uuid""#);
    let before = id()?;
    only.restart()?;
    step(only, "count_boot 1")?;
    only.kill()?;
    only.start()?;
    step(only, "count_boot 2")?;
    assert_eq!(id()?, before);
    status_says(&cluster, "galera is up on vps1.").map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn the_only_member_starts_unaided_until_another_joins() -> Result<()> {
    let lab = members_lab(&["vps1", "vps2"])?;
    let (cluster, only) = (defined_on(&lab, &["vps1"])?, lab.node("vps1"));
    roll(&cluster, "Add a database")?.ended(0);
    let id = || sql(only, r#"SHOW STATUS LIKE "wsrep_cluster_state_uuid""#);
    let before = id()?;
    only.sh("systemctl stop mariadb")?;
    cluster
        .says(&["status"])?
        .names(&["galera stays stopped on vps1", "systemctl restart mariadb"]);
    only.sh("systemctl cat mariadb | grep among-nodes")?;
    only.sh("systemctl start mariadb || { journalctl -n 60 -u mariadb >&2; false; }")?;
    assert_eq!(id()?, before);
    status_says(&cluster, "galera is up on vps1.")?;

    let run = || only.sh("systemctl show --property=InvocationID mariadb");
    let first = run()?;
    step(
        only,
        "use_up_temporary_inodes; guard_has_looked; umount --lazy /tmp",
    )?;
    give(&cluster, "galera", &["vps2"])?;
    roll(&cluster, "Add a member")?
        .ended(0)
        .names(&["vps2 joined"]);
    assert_eq!(run()?, first);
    assert!(!only.sh("systemctl show mariadb")?.contains("only-member"));
    // As after a rollback to the release in which it was the only node.
    let script = cluster.checkout().join("components/galera/only-member.sh");
    std::fs::copy(script, only.root().join("root/only-member.sh"))?;
    only.sh("sh /root/only-member.sh /root only-node && test ! -e /root/windlass-galera.env")?;

    // Of two members, the other one keeps the quorum.
    step(only, "use_up_temporary_inodes")?;
    step(
        lab.node("vps2"),
        "eventually wsrep_is cluster_size 1; sql 'CREATE DATABASE shop'",
    )?;
    step(only, "umount --lazy /tmp; synced").map(drop)
}
