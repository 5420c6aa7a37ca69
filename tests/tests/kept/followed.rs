//! The third archive of a release: one machine with pinned components and `notify.yaml`. Its worker
//! has released a followed application from stored sources, and the next release has failed.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::json;
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Node, wait_until};

use super::applications::{step, windlass};
use super::archive::{Archive, run};
use super::fixture::StoredClusterFixture;
use super::packing;
use super::recorded::{KEY_FOLDERS, facts};
use crate::backups::fixture::{BackedUp, eventually, file};

const SNAPSHOT: &str = "at-rest";
const PATIENCE: Duration = Duration::from_secs(240);
const DATA: &str = "var/lib/docker/swarm root/built.*";
const DOCKERFILE: &str = "FROM scratch\nCOPY index.html /pages/\n";
const SERVICE: &str = "--file compose.yaml --host built.example.org --port 80";
/// Nothing listens there during the recording.
const NOTIFIED_PORT: &str = "9";

#[test]
#[ignore = "lab: needs root"]
fn what_f563fb27_left_of_a_followed_application_is_followed_on() -> Result<()> {
    read(&Archive::of_followed("f563fb27"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_721128ce_left_of_a_followed_application_is_followed_on() -> Result<()> {
    read(&Archive::of_followed("721128ce"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_dd6744a6_left_of_a_followed_application_is_followed_on() -> Result<()> {
    read(&Archive::of_followed("dd6744a6"))
}

/// Without `RELEASE` it only proves that the next release can be recorded.
#[test]
#[ignore = "lab: needs root"]
fn a_followed_application_of_a_release_is_recorded() -> Result<()> {
    let dir = tempfile::tempdir()?;
    read(&Archive::record(Archive::of_followed, dir.path(), record)?)
}

fn git(repository: &Path, arguments: &[&str]) -> Result<String> {
    let author = ["-c", "user.name=You", "-c", "user.email=you@example.org"];
    let mut git = Command::new("git");
    run(git.current_dir(repository).args(author).args(arguments))
}

/// Commits a version of the application. Without a page, its build fails.
fn publish(application: &Path, page: Option<&str>) -> Result<()> {
    let file = application.join("index.html");
    page.map_or_else(|| fs::remove_file(&file), |page| fs::write(&file, page))?;
    git(application, &["add", "--all"])?;
    git(
        application,
        &["commit", "--message", page.unwrap_or("Break")],
    )
    .map(drop)
}

fn expect_page(node: &Node, page: &str) -> Result<()> {
    let get = format!("curl --silent --max-time 5 http://127.0.0.1:9001/ | grep -x {page}");
    wait_until(PATIENCE, || node.sh(&get).is_ok()).with_context(|| format!("no page {page}"))
}

fn define(cluster: &Cluster, application: &Path) -> Result<()> {
    git(application, &["init", "--initial-branch=main"])?;
    let compose = fs::read_to_string(file("../kept/applications/built.yaml"))?;
    fs::write(
        application.join("compose.yaml"),
        compose.replace("./app", "."),
    )?;
    fs::write(application.join("Dockerfile"), DOCKERFILE)?;
    publish(application, Some("first"))?;

    let url = cluster.dir().join("webhook");
    fs::write(&url, format!("http://127.0.0.1:{NOTIFIED_PORT}/"))?;
    cluster.git(&["config", "user.name", "You"])?;
    cluster.git(&["config", "user.email", "you@example.org"])?;
    let (source, url) = (application.display(), url.display());
    for line in [
        "secret make".to_owned(),
        "component pin".to_owned(),
        format!("app add file://{source} --name built --follow --no-guess {SERVICE}"),
        format!("notify add webhook --secret url={url} --no-test --unencrypted"),
    ] {
        cluster.says(&Vec::from_iter(line.split(' ')))?.ended(0);
        cluster.commit("Define the cluster")?;
    }
    // The machine has no edge, so the test asks the published port.
    fs::remove_file(cluster.checkout().join("sites/built.yaml"))?;
    cluster.commit("Remove the site")?;
    cluster.push()
}

fn record(out: &Path) -> Result<()> {
    let machine = BackedUp::without_backups(&["vps1"], "swarm", &["stacks"])?;
    let (cluster, node) = (&machine.cluster, machine.lab.node("vps1"));
    packing::begin(&machine.lab, cluster, out)?;
    machine.roll()?;
    step(node, "prepare_swarm")?;
    let application = tempfile::tempdir_in("/tmp")?;
    define(cluster, application.path())?;

    let mut worker = cluster.worker()?;
    let has_rolls = |outcome: &str, count: usize| {
        let rolls = worker.get("/api/v1/rolls?cluster=demo").unwrap_or_default();
        let rolls: Vec<serde_json::Value> = serde_json::from_str(&rolls).unwrap_or_default();
        let found = rolls.iter().filter(|roll| roll["outcome"] == outcome);
        found.count() >= count && worker.is_idle().unwrap_or(false)
    };
    wait_until(PATIENCE, || has_rolls("rolled-out", 1)).with_context(|| worker.log_tail(40))?;
    publish(application.path(), Some("second"))?;
    wait_until(PATIENCE, || has_rolls("rolled-out", 2)).with_context(|| worker.log_tail(40))?;
    publish(application.path(), None)?;
    wait_until(PATIENCE, || has_rolls("rolled-back", 1)).with_context(|| worker.log_tail(40))?;
    // From here on, only the worker's note keeps the failed release out of a roll.
    cluster.git(&["pull", "--quiet", "--ff-only"])?;
    cluster.replace(
        "cluster.yaml",
        "reconnect_deadline: 30s",
        "reconnect_deadline: 40s",
    )?;
    let commit = cluster.commit("Wait longer for a new login")?;
    cluster.push()?;
    wait_until(PATIENCE, || {
        worker.report(&commit).is_ok_and(|it| it.is_some())
    })?;
    expect_page(node, "second")?;
    worker.terminate()?;

    step(node, "stop_swarm")?;
    let snapshot = out.join(SNAPSHOT);
    fs::create_dir(&snapshot)?;
    let facts = json!({ "application": application.path().file_name().and_then(|it| it.to_str()) });
    fs::write(snapshot.join("facts.json"), facts.to_string())?;
    let bundle = snapshot.join("application.bundle").display().to_string();
    git(application.path(), &["bundle", "create", &bundle, "main"])?;
    packing::nodes(&machine.lab, DATA, &snapshot)?;
    packing::worker(cluster, "state", &cluster.bare(), &snapshot)
}

/// At its recorded path, because another URL would count as a correction of the failed release.
fn restore_application(place: &StoredClusterFixture) -> Result<tempfile::TempDir> {
    let facts = facts(place, SNAPSHOT)?;
    let application = tempfile::Builder::new()
        .prefix(facts["application"].as_str().context("no application")?)
        .rand_bytes(0)
        .tempdir_in("/tmp")?;
    let bundle = place.archived(SNAPSHOT).join("application.bundle");
    let bundle = bundle.display().to_string();
    git(application.path(), &["clone", "-b", "main", &bundle, "."])?;
    Ok(application)
}

/// Pushes the checkout's edits, which must be rolled out.
fn roll(place: &StoredClusterFixture, subject: &str) -> Result<()> {
    let roll = place.outcome("demo", &place.push(subject)?)?;
    ensure!(roll["outcome"] == "rolled-out", "{roll:#}\n{}", place.log());
    Ok(())
}

fn read(archive: &Archive) -> Result<()> {
    let mut place = StoredClusterFixture::restore_from(archive, SNAPSHOT)?;
    place.configure_with("demo", KEY_FOLDERS)?;
    let application = restore_application(&place)?;
    let boot =
        "systemctl restart systemd-journald; systemctl start windlass-firewall windlass-wireguard";
    place.node("vps1").sh(boot)?;
    step(place.node("vps1"), "boot_swarm")?;
    expect_page(place.node("vps1"), "second")?;
    eventually(place.node("vps1"), "docker node ls")?;

    // The server ends when its file is removed with the fixture's folder.
    let notified = place.path("notified");
    let mut server = place.lab().run_in_net("setsid");
    server.args(["--fork", &file("../../lab/webhook.py")]);
    server.args(["127.0.0.1", NOTIFIED_PORT]).arg(&notified);
    server.stdout(Stdio::null());
    server.stderr(Stdio::null()).status()?;
    place.start_worker()?;

    the_failed_release_stays_out(&place)?;
    publish(application.path(), Some("third"))?;
    expect_page(place.node("vps1"), "third").with_context(|| place.log())?;
    wait_until(PATIENCE, || {
        fs::read_to_string(&notified).is_ok_and(|lines| lines.contains("resolved roll "))
    })
    .with_context(|| format!("{:?}\n{}", fs::read_to_string(&notified), place.log()))?;
    the_first_sources_are_built_again(&place)
}

fn the_failed_release_stays_out(place: &StoredClusterFixture) -> Result<()> {
    let own = "name: own\non: all\nfiles: [{ path: /etc/own, content: today }]\n";
    fs::create_dir_all(place.path("cluster/components/own"))?;
    fs::write(place.path("cluster/components/own/component.yaml"), own)?;
    roll(place, "Add a component")?;
    step(place.node("vps1"), "runs_built_image")?;
    let page = place.get("/clusters/demo")?.to_string();
    ensure!(page.contains("is not live"), "{page}");
    Ok(())
}

/// With today's components. The archive has only the image of the second version.
fn the_first_sources_are_built_again(place: &StoredClusterFixture) -> Result<()> {
    let checkout = place.path("cluster");
    git(&checkout, &["pull", "--quiet", "--ff-only"])?;
    windlass(place, "component update")?;
    let stack = "stacks/built/compose.yaml";
    let added = git(&checkout, &["log", "--diff-filter=A", "--format=%H", stack])?;
    git(&checkout, &["checkout", added.trim(), "--", stack])?;
    roll(
        place,
        "Update the components, and return to the first version",
    )?;
    expect_page(place.node("vps1"), "first")
}
