//! Members of Galera under write load, and a store.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::Said;

use super::fixture::{BackedUp, eventually, file};
use crate::members::fixture::THREE;

const CHAINS: &str = "ls /var/backups/windlass/galera | wc -l";
const NODES: [&str; 4] = ["vps1", "vps2", "vps3", "homelab"];
const NEW_SHOP: &str = "CREATE DATABASE shop; CREATE USER shop; GRANT ALL ON shop.* TO shop";
const ODD_VALUES: &str = "USE shop; SELECT id, HEX(bytes), fraction, ST_AsText(place), address, old, twice FROM `odd ``näme`; \
    SELECT name, doubled(2), total FROM customers, totals; SELECT cents FROM prices FOR SYSTEM_TIME ALL; \
    USE awkward; SELECT MD5(content) FROM attachments; SELECT * FROM wide, a_total, `a.b/c`.`d.e/f`";

fn open_shop(it: &BackedUp) -> Result<()> {
    it.sql("vps1", &fs::read_to_string(file("shop.sql"))?)?;
    let writer = it.lab.node("vps2");
    fs::copy(file("load.sh"), writer.root().join("root/load.sh"))?;
    writer.sh("systemd-run --unit=load sh /root/load.sh")?;
    more_orders(it)
}

fn more_orders(it: &BackedUp) -> Result<()> {
    let (writer, count) = (it.lab.node("vps2"), "touch /run/orders; wc -l </run/orders");
    let before: u32 = writer.sh(count)?.parse()?;
    eventually(writer, &format!("[ $({count}) -gt {} ]", before + 20))
}

/// The acknowledged orders that meet a condition of awk.
fn acknowledged(it: &BackedUp, condition: &str) -> Result<BTreeSet<String>> {
    let ids = it
        .lab
        .node("vps2")
        .sh(&format!("awk '{condition} {{ print $1 }}' /run/orders"))?;
    assert!(!ids.is_empty(), "no order with {condition}");
    Ok(ids.lines().map(str::to_owned).collect())
}

fn orders(it: &BackedUp, node: &str) -> Result<BTreeSet<String>> {
    let ids = it.sql(node, "SELECT id FROM shop.orders")?;
    Ok(ids.lines().map(str::to_owned).collect())
}

#[test]
#[ignore = "lab: needs root"]
fn a_dropped_table_comes_back_as_of_the_second_before() -> Result<()> {
    let it = BackedUp::without_backups(&NODES, "galera", &[])?;
    it.roll()?;
    it.sql("vps1", NEW_SHOP)?;
    open_shop(&it)?;
    it.add_backups()?;
    it.roll()?;
    let writer = it.lab.node("vps2");
    for node in THREE {
        eventually(it.lab.node(node), &format!("[ $({CHAINS}) -gt 0 ]"))?;
    }
    it.sql(
        "vps3",
        "ALTER USER shop ACCOUNT UNLOCK; ALTER TABLE shop.customers ADD mail TEXT",
    )?;
    it.ok("backups checksums")?;
    more_orders(&it)?;
    let accident =
        "SELECT UNIX_TIMESTAMP() - 1; SET foreign_key_checks = 0; DROP TABLE shop.orders";
    let second = it.sql("vps1", accident)?;
    let until = writer.sh(&format!("date -u -d @{second} +%FT%T"))?;
    it.ok("backups logs")?;
    writer.sh("systemctl stop load")?;
    it.ok("backup-store pull")?;

    it.run("backups restore shop.orders --yes")?
        .ended(1)
        .names(&["DROP TABLE `shop`.`orders` at"])
        .hides("incomplete");
    let visits = it.sql("vps1", "SELECT COUNT(*) FROM shop.visits")?;
    it.ok(&format!(
        "backups restore shop.orders {until} from=vps3 --yes"
    ))?
    .names(&["shop.orders: missing now"]);
    let before = acknowledged(&it, &format!("$3 < {second}"))?;
    for node in THREE {
        assert!(orders(&it, node)?.is_superset(&before), "{node}");
        let later =
            format!("SELECT COUNT(*) FROM shop.orders WHERE made >= FROM_UNIXTIME({second})");
        assert_eq!(it.sql(node, &later)?, "0");
    }
    assert_eq!(it.sql("vps1", "SELECT COUNT(*) FROM shop.visits")?, visits);
    a_live_table_is_kept(&it, &until)?;
    the_drill_reports_what_it_compared(&it)?;

    // A state transfer.
    let refilled = it.lab.node("vps3");
    let chains = refilled.sh(CHAINS)?;
    refilled
        .sh("systemctl stop mariadb; rm /var/lib/mysql/grastate.dat; systemctl start mariadb")?;
    eventually(refilled, &format!("[ $({CHAINS}) -gt {chains} ]"))
}

/// vps1 records checksums after the restores. Those of the others were taken under load.
fn the_drill_reports_what_it_compared(it: &BackedUp) -> Result<()> {
    let before: u64 = it.sql("vps1", "SELECT UNIX_TIMESTAMP()")?.parse()?;
    it.sql(
        "vps1",
        "CREATE TABLE shop.coupons (id INT PRIMARY KEY); INSERT INTO shop.coupons VALUES (1)",
    )?;
    it.ok("backups logs --node vps1")?;
    // As during a dump: the logs have the new table, and the checksums do not.
    it.lab
        .node("vps2")
        .sh("flock /run/windlass-backups.dump windlass-backups logs")?;
    it.ok("backup-store pull")?;
    let drill = it.ok("backup-store drill")?;
    for (node, compared, is_recent, has_gap) in [
        ("vps1", "match for 8 tables", true, false),
        ("vps2", "match for 6 tables", false, true),
        ("vps3", "match for 6 tables", false, false),
    ] {
        let start = format!("galera/{node}: ");
        let line = drill.out.lines().find(|line| line.starts_with(&start));
        let line = line.unwrap_or_default();
        assert!(line.contains(compared), "{drill}");
        assert_eq!(
            line.contains("2 newer tables, such as shop.coupons"),
            has_gap,
            "{drill}"
        );
        let record = it
            .lab
            .node("homelab")
            .sh(&format!("cat /srv/backups/galera/{node}/drill.json"))?;
        let record: serde_json::Value = serde_json::from_str(&record)?;
        assert_eq!(
            record["data"].as_u64() >= Some(before),
            is_recent,
            "{node}: {record}"
        );
    }
    Ok(())
}

fn a_live_table_is_kept(it: &BackedUp, until: &str) -> Result<()> {
    let restore = format!("backups restore shop.orders {until} --node vps1 --yes");
    let node = it.lab.node("vps1");
    let lose_connection = |when| {
        fs::copy(
            file("lossy-client.sh"),
            node.root().join("usr/local/bin/mariadb"),
        )?;
        node.sh(&format!("echo {when} >/run/lose"))
    };
    lose_connection("before")?;
    it.run(&restore)?.ended(1).names(&["no table was replaced"]);
    assert_eq!(it.sql("vps3", "SHOW DATABASES LIKE 'windlass_re%'")?, "");
    it.sql("vps1", "INSERT INTO shop.orders (id) VALUES (-1)")?;

    lose_connection("after")?;
    it.ok(&restore)?.names(&["The replaced tables are in"]);
    node.sh("test ! -e /run/lose")?;
    assert!(!orders(it, "vps3")?.contains("-1"));
    let kept = it.sql("vps3", "SHOW DATABASES LIKE 'windlass_re%'")?;
    assert_eq!(
        it.sql(
            "vps3",
            &format!("SELECT note FROM {kept}.orders WHERE id = -1")
        )?,
        "order -1"
    );
    let keys = "SELECT CONCAT_WS(' ', constraint_schema, table_name, unique_constraint_schema, delete_rule) \
                FROM information_schema.referential_constraints ORDER BY 1";
    assert_eq!(
        it.sql("vps3", keys)?,
        "shop items shop CASCADE\nshop orders shop RESTRICT"
    );
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn awkward_tables_return_on_every_member_that_has_room() -> Result<()> {
    let members = ["vps1", "vps2"];
    let it = BackedUp::new(&["vps1", "vps2", "homelab"], "galera", &[])?;
    it.roll()?;
    let script = |name| it.sql("vps1", &fs::read_to_string(file(name))?);
    it.sql("vps1", NEW_SHOP)?;
    script("shop.sql")?;
    script("awkward.sql")?;
    it.ok("backups dump")?;
    script("awkward-later.sql")?;
    let expected = it.sql("vps1", ODD_VALUES)?;
    it.ok("backups logs")?;
    it.ok("backup-store pull")?;

    let full = it.lab.node("vps2");
    let settings = "/etc/windlass/backups/node.json";
    full.sh(&format!(
        r#"sed -i.old 's/"reserve": /&9999999/' {settings}"#
    ))?;
    it.run("backups restore shop --node vps1 --yes")?
        .ended(1)
        .names(&["but vps2 has 0 B"]);
    full.sh(&format!("mv {settings}.old {settings}"))?;

    it.sql("vps1", "DROP DATABASE shop; TRUNCATE awkward.attachments")?;
    it.ok("backups restore awkward.attachments dump --yes")?
        .names(&["0 rows now, 1 row in the backup"]);
    for what in ["shop", "awkward", "`a.b/c`.d.e/f"] {
        it.ok(&format!("backups restore {what} from=vps2 --yes"))?;
    }
    for node in members {
        assert_eq!(it.sql(node, ODD_VALUES)?, expected);
    }

    // Replaced tables do not depend on the live database, so later dumps can be loaded without it.
    // vps2's logs have the restores.
    it.sql("vps1", "DROP DATABASE `a.b/c`; DROP DATABASE awkward")?;
    it.ok("backups dump --node vps1")?;
    it.ok("backups checksums --node vps2")?;
    it.ok("backup-store pull")?;
    it.ok("backup-store drill")?.hides("NOT compared");
    Ok(())
}

/// Without machines, the cases of this Python file take seconds each.
#[test]
#[ignore = "lab: needs root"]
fn awkward_cases_pass_with_real_servers() -> Result<()> {
    unittest("galera_restores")
}

pub(super) fn unittest(module: &str) -> Result<()> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/components");
    let mut unittest = Command::new("/usr/bin/python3");
    unittest.args(["-B", "-m", "unittest", "--buffer", module]);
    Said::of(unittest.current_dir(folder))?
        .ended(0)
        .hides("Ran 0 tests");
    Ok(())
}
