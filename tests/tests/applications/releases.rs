//! Good and bad releases, and changes of what lies below them, cost no request.

use anyhow::{Result, ensure};
use windlass_tests::applications::{Platform, Writers};

use super::fixture::{FOUR, SHOP, first_push, has_rows};
use super::{recovery, visitors};

#[test]
#[ignore = "lab: needs root"]
fn the_shop_survives_releases_and_a_power_cut() -> Result<()> {
    let components = ["databases", "db-proxy", "gluster"];
    let platform = Platform::new(&FOUR, &["galera", "gluster"], &components)?;
    first_push(&platform, SHOP)?;
    no_release_fails_a_request(&platform)?;
    visitors::their_failures_stop_or_undo_a_release(&platform, "2")?;
    recovery::two_sites_return_after_all_nodes_are_killed(&platform)
}

fn no_release_fails_a_request(platform: &Platform) -> Result<()> {
    let writers = Writers::start(platform, "a")?;
    a_new_tag_waits_for_its_image(platform)?;
    writers.unharmed(platform, "a new tag")?;
    bad_releases_roll_back(platform, &writers)?;
    let migrated = platform.sql("vps3", "SELECT version FROM shop.migrations ORDER BY id")?;
    let migrated: Vec<&str> = migrated.lines().collect();
    ensure!(migrated == ["1", "2", "crash", "error"], "{migrated:?}");

    platform.retag("2")?;
    let memory = "components:\n  galera: { vars: { memory: 128M } }\n";
    platform
        .cluster
        .replace("cluster.yaml", "components:\n", memory)?;
    platform.rolled_out("Restart Galera")?;
    let pool = platform.sql("vps1", "SELECT @@innodb_buffer_pool_size DIV 1048576")?;
    ensure!(pool.trim() == "128", "{pool}");
    writers.unharmed(platform, "a restart of Galera")?;

    std::fs::remove_file(platform.cluster.checkout().join("secrets/shop_db.age"))?;
    platform.rolled_out("Change the database's password")?;
    writers.unharmed(platform, "a new password")?;
    tasks_and_status(platform)?;
    writers.unharmed(platform, "a restart of the shop")?;
    has_rows(platform, &writers.acknowledged())
}

fn a_new_tag_waits_for_its_image(platform: &Platform) -> Result<()> {
    let commit = platform.retag("2")?;
    let diff = platform.cluster.says(&["diff", "HEAD~1"])?;
    diff.names(&["stack shop", "1 → 2"]);
    let waiting = platform.outcome(&commit)?;
    let is_named = waiting.text.contains("/shop:2 cannot be pulled");
    ensure!(is_named, "{}", waiting.text);
    ensure!(!platform.worker.is_quarantined(&waiting)?);
    platform.push_shop(&["2"])?;
    platform.serves("2")
}

fn bad_releases_roll_back(platform: &Platform, writers: &Writers) -> Result<()> {
    let releases = [
        ("crash", "exited with status 1: cannot parse mysql://shop:"),
        ("error", "answers /health with 500: KeyError('PAYMENT_URL')"),
        ("bad-migration", "Table 'shop.absent' doesn't exist"),
    ];
    platform.push_shop(&releases.map(|(tag, _)| tag))?;
    let ask = "sed -n 's/.*\"shop_db\", *\"\\([^\"\\\\]*\\).*/\\1/p' /etc/windlass/stacks/shop/secrets/web.json";
    let password = platform.lab.node("vps1").sh(ask)?;
    ensure!(password.trim().len() > 20, "{password}");
    for (tag, words) in releases {
        let report = platform.outcome(&platform.retag(tag)?)?;
        let text = report.text.split_whitespace().collect::<Vec<_>>().join(" ");
        ensure!(
            report.outcome == "rolled-back" && text.contains(words),
            "{}",
            report.text
        );
        ensure!(!(text + &platform.worker.log()?).contains(password.trim()));
        platform.serves("2")?;
        writers.unharmed(platform, tag)?;
    }
    Ok(())
}

fn tasks_and_status(platform: &Platform) -> Result<()> {
    let cluster = &platform.cluster;
    let logs = cluster.says(&["run", "stacks", "logs", "shop"])?.ended(0);
    logs.names(&["web@vps1 | shop 2 listens", "web@vps3 | shop 2 listens"]);
    let exec = [
        "run", "stacks", "exec", "shop", "--node", "vps2", "--", "env",
    ];
    let environment = cluster.says(&exec)?.ended(0);
    environment.names(&["WINDLASS_NODE=vps2", "VERSION=2"]);

    let container = || platform.lab.node("vps3").sh("docker ps --quiet");
    let before = container()?;
    cluster
        .says(&["run", "stacks", "restart", "shop"])?
        .ended(0);
    ensure!(container()? != before, "{before}");
    let status = cluster.says(&["status"])?.ended(0);
    let is_listed =
        |line: &str| line.trim_start().starts_with("shop ") && line.matches(" 2").count() == 3;
    ensure!(status.out.lines().any(is_listed), "{status}");

    let url = format!("http://{}:9001/", platform.lab.node("vps1").ip());
    let mut stranger = platform.lab.run_in_net("curl");
    let reached = stranger
        .args(["--silent", "--max-time", "2", &url])
        .output()?;
    ensure!(reached.status.code() == Some(28), "{reached:?}");
    Ok(())
}
