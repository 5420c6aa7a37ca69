//! The second archive of a release: one machine with stacks, Galera, PostgreSQL and tasks, which is
//! its own backup store. It has no MariaDB files and no programs; see the scripts in `applications/`.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use windlass_tests::cluster::Said;
use windlass_tests::lab::{Node, wait_until};

use super::archive::{Archive, run};
use super::fixture::StoredClusterFixture;
use super::packing;
use super::recorded::KEY_FOLDERS;
use crate::backups::fixture::{BackedUp, eventually, file};

const SNAPSHOT: &str = "at-rest";
const PATIENCE: Duration = Duration::from_secs(120);
const DATA: &str = "var/lib/docker/swarm var/lib/docker/volumes/notes_pages var/lib/mysql/grastate.dat \
    var/backups/windlass srv/backups srv/letters root/registry-5000* root/built.* root/before-live \
    root/frames.json var/lib/postgresql/windlass var/backups/windlass-postgresql";
/// The backups never become too old for `status`.
const STORE: &str = "max_age: 20000d, max_restored_age: 20000d, logs_at: 2099-01-01, drill_at:";
const PSQL: &str = r#"windlass-stacks exec wiki db sh -c 'PGPASSWORD=wiki psql -qAt -v ON_ERROR_STOP=1 -h 127.0.0.1 -U wiki postgres'"#;
const PAGE: &str = "curl --silent --fail --max-time 5 http://127.0.0.1:8090";

#[test]
#[ignore = "lab: needs root"]
fn what_b94cd864_left_of_stacks_and_backups_runs_and_is_restored() -> Result<()> {
    read(&Archive::of_applications("b94cd864"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_1459791f_left_of_stacks_and_backups_runs_and_is_restored() -> Result<()> {
    read(&Archive::of_applications("1459791f"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_f563fb27_left_of_stacks_and_backups_runs_and_is_restored() -> Result<()> {
    read(&Archive::of_applications("f563fb27"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_721128ce_left_of_stacks_and_backups_runs_and_is_restored() -> Result<()> {
    read(&Archive::of_applications("721128ce"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_dd6744a6_left_of_stacks_and_backups_runs_and_is_restored() -> Result<()> {
    read(&Archive::of_applications("dd6744a6"))
}

/// Without `RELEASE` it only proves that the next release can be recorded.
#[test]
#[ignore = "lab: needs root"]
fn the_applications_of_a_release_are_recorded() -> Result<()> {
    let dir = tempfile::tempdir()?;
    read(&Archive::record(
        Archive::of_applications,
        dir.path(),
        record,
    )?)
}

fn text(name: &str) -> Result<String> {
    fs::read_to_string(file(&format!("../kept/applications/{name}"))).context(name.to_owned())
}

/// Runs a function of `steps.sh`.
pub(super) fn step(node: &Node, name: &str) -> Result<()> {
    for script in ["steps.sh", "programs.py", "frames.py"] {
        fs::write(node.root().join("root").join(script), text(script)?)?;
    }
    node.sh(&format!("sh /root/steps.sh {name}")).map(drop)
}

/// Pushes the image and returns the Compose file. Each build has another digest, so needs a new tag.
fn wiki(node: &Node, tag: &str) -> Result<String> {
    let image = run(&mut Command::new(file("../../lab/images/postgres.sh")))?;
    fs::copy(image.trim(), node.root().join("root/postgres.tar"))?;
    step(node, &format!("push_postgres {tag}"))?;
    Ok(text("wiki.yaml")?.replace("TAG", tag))
}

fn record(out: &Path) -> Result<()> {
    let machine = BackedUp::new(
        &["vps1"],
        "swarm, galera, postgresql",
        &["stacks", "postgresql"],
    )?;
    let (cluster, node) = (&machine.cluster, machine.lab.node("vps1"));
    packing::begin(&machine.lab, cluster, out)?;
    cluster.replace("cluster.yaml", "drill_at:", STORE)?;
    let folders = "folders: { letters: /srv/letters }, dump_at:";
    cluster.replace("cluster.yaml", "dump_at:", folders)?;
    machine.roll()?;
    step(node, "prepare")?;
    cluster.write("stacks/notes/compose.yaml", &text("notes.yaml")?)?;
    cluster.write("stacks/built/compose.yaml", &text("built.yaml")?)?;
    cluster.write(
        "stacks/built/app/Dockerfile",
        "FROM scratch\nCOPY index.html /pages/\n",
    )?;
    cluster.write("stacks/built/app/index.html", "built\n")?;
    cluster.write(
        "databases/ledger.yaml",
        "engine: postgresql\npassword: ledger_db\n",
    )?;
    cluster.write("stacks/wiki/compose.yaml", &wiki(node, "recorded")?)?;
    machine.roll()?;
    back_up(&machine, node)?;

    // Its image is too large for the archive. Its snapshots stay in the store.
    fs::remove_dir_all(cluster.checkout().join("stacks/wiki"))?;
    machine.roll()?;
    machine.windlass("status")?.ended(0);
    step(node, "shut_down")?;
    let snapshot = out.join(SNAPSHOT);
    fs::create_dir(&snapshot)?;
    packing::nodes(&machine.lab, DATA, &snapshot)?;
    packing::worker(cluster, "cli-state", &cluster.checkout(), &snapshot)
}

/// The second order is only in a binary log, and the second snapshots link to files of the first.
fn back_up(machine: &BackedUp, node: &Node) -> Result<()> {
    eventually(node, &format!("{PSQL} </dev/null"))?;
    node.sh(&format!(
        "echo \"CREATE TABLE pages AS SELECT 'saved' AS body\" | {PSQL}"
    ))?;
    step(node, "write saved")?;
    step(node, "enter base")?;
    machine.sql(
        "vps1",
        "CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY, place TEXT);
         INSERT INTO shop.orders VALUES (1, 'dump')",
    )?;
    for task in ["backups dump", "backups dump-postgres", "backup-store pull"] {
        machine.ok(task)?;
    }
    machine.sql("vps1", "INSERT INTO shop.orders VALUES (2, 'log')")?;
    step(node, "enter log")?;
    machine.ok("backups checksums")?;
    // As their timers do, which leaves records of the runs.
    node.sh("systemctl start windlass-task-backup-store.pull")?;
    node.sh("systemctl start windlass-task-backup-store.drill")?;
    step(node, "enter live")?;
    step(node, "write live")
}

fn read(archive: &Archive) -> Result<()> {
    let place = StoredClusterFixture::restore_from(archive, SNAPSHOT)?;
    place.configure_with("demo", KEY_FOLDERS)?;
    let node = place.node("vps1");
    // Release 0.3.0 had neither a PostgreSQL cluster nor builds.
    let has_postgresql = place.path("cluster/databases/ledger.yaml").exists();
    if has_postgresql {
        step(node, "prepare_postgresql")?;
    }
    step(node, "boot")?;
    expect_health(&place)?;
    windlass(&place, "drift")?.names(&["No file was changed by hand"]);
    windlass(&place, "plan")?.names(&["Nothing to do"]);
    expect_page(node, "live")?;
    stored_tasks_run(&place, node)?;

    windlass(&place, "component update")?;
    fs::create_dir(place.path("cluster/stacks/wiki"))?;
    let compose = place.path("cluster/stacks/wiki/compose.yaml");
    fs::write(compose, wiki(node, "today")?)?;
    place.push("Update the components, and add the wiki again")?;
    windlass(&place, "roll --yes")?;
    expect_page(node, "live")?;
    let migrations = node.sh(&format!("{PAGE}/migrations"))?;
    ensure!(migrations == "done", "the finished job ran again");

    old_snapshots_are_restored(&place, node)?;
    if has_postgresql {
        step(node, "runs_recorded_image")?;
        step(node, "has_entries base,log,live")?;
        let time = node.sh("cat /root/before-live")?;
        windlass(&place, &format!("run backups restore ledger {time} --yes"))?;
        step(node, "has_entries base,log")?;
    }
    // The store continues each series, and takes none for started anew.
    for task in ["backups logs", "backup-store pull", "backup-store drill"] {
        windlass(&place, &format!("run {task}"))?;
    }
    expect_health(&place)
}

fn stored_tasks_run(place: &StoredClusterFixture, node: &Node) -> Result<()> {
    windlass(place, "run backup-store list")?.names(&[
        "galera/vps1: 2 snapshots",
        "postgres/wiki_db: 2 snapshots",
        "volume/notes_pages: 2 snapshots",
        "folder/vps1_letters: 2 snapshots",
    ]);
    windlass(place, "run stacks job notes report")?;
    node.sh(&format!("{PAGE}/report"))?;
    step(node, "fire_timer")
}

fn old_snapshots_are_restored(place: &StoredClusterFixture, node: &Node) -> Result<()> {
    windlass(place, "run backup-store drill")?.names(&["match for 1 table", "postgres/wiki_db"]);
    node.sh("mariadb -e 'CREATE DATABASE shop'")?;
    eventually(node, &format!("{PSQL} </dev/null"))?;
    let orders = "mariadb -NBe 'SELECT GROUP_CONCAT(place ORDER BY id) FROM shop.orders'";
    let pages = format!("echo 'SELECT body FROM pages' | {PSQL}");
    for (what, query, recorded) in [
        ("shop.orders", orders, "dump,log"),
        ("postgres/wiki_db", pages.as_str(), "saved"),
        ("folder/vps1_letters", "cat /srv/letters/first", "saved"),
    ] {
        windlass(place, &format!("run backups restore {what} --yes"))?;
        let found = node.sh(query)?;
        ensure!(found == recorded, "{what} has {found:?}, not {recorded:?}");
    }
    windlass(place, "run backups restore volume/notes_pages --yes")?;
    expect_page(node, "saved")
}

/// The command must succeed.
pub(super) fn windlass(place: &StoredClusterFixture, line: &str) -> Result<Said> {
    let said = place.says("state", &Vec::from_iter(line.split(' ')))?;
    println!("$ windlass {line}\n{said}");
    Ok(said.ended(0))
}

fn expect_health(place: &StoredClusterFixture) -> Result<()> {
    let is_healthy = || {
        let status = place.says("state", &["status"]);
        status.is_ok_and(|said| said.code == Some(0))
    };
    // If it never is, the last try shows why.
    drop(wait_until(PATIENCE, is_healthy));
    windlass(place, "status --full")?.names(&["swarm is up", "galera is up"]);
    Ok(())
}

fn expect_page(node: &Node, word: &str) -> Result<()> {
    eventually(node, &format!("{PAGE}/ | grep -x {word}"))
}
