//! The snapshots `at-rest` and `queued` of a release, restored and used by today's program.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use windlass_tests::broker::{Broker, PASSWORD, Proxy, USER};
use windlass_tests::cluster::button;
use windlass_tests::lab::wait_until;

use super::archive::Archive;
use super::fixture::{MACHINES, StoredClusterFixture};
use super::queues::{VHOST, Vhost};

pub(super) const ALL_IN: &str = "club is up on vps1, vps2 and vps3.";
pub(super) const HOLD: &str = "moving house";
pub(super) const ROLLS: &str = "/api/v1/rolls?cluster=demo&limit=100";
const PATIENCE: Duration = Duration::from_secs(120);
pub(super) const KEY_FOLDERS: &str = "certificates: certificates\nsecrets: secrets\n";
const MEMBERS: [&str; 3] = ["vps1", "vps2", "vps3"];

#[test]
#[ignore = "lab: needs root"]
fn what_5c432d35_left_at_rest_is_read_and_rolled_on() -> Result<()> {
    at_rest(&Archive::of("5c432d35"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_5c432d35_left_at_the_broker_is_carried_out() -> Result<()> {
    queued(&Archive::of("5c432d35"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_b94cd864_left_at_rest_is_read_and_rolled_on() -> Result<()> {
    at_rest(&Archive::of("b94cd864"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_b94cd864_left_at_the_broker_is_carried_out() -> Result<()> {
    queued(&Archive::of("b94cd864"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_1459791f_left_at_rest_is_read_and_rolled_on() -> Result<()> {
    at_rest(&Archive::of("1459791f"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_1459791f_left_at_the_broker_is_carried_out() -> Result<()> {
    queued(&Archive::of("1459791f"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_f563fb27_left_at_rest_is_read_and_rolled_on() -> Result<()> {
    at_rest(&Archive::of("f563fb27"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_f563fb27_left_at_the_broker_is_carried_out() -> Result<()> {
    queued(&Archive::of("f563fb27"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_721128ce_left_at_rest_is_read_and_rolled_on() -> Result<()> {
    at_rest(&Archive::of("721128ce"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_721128ce_left_at_the_broker_is_carried_out() -> Result<()> {
    queued(&Archive::of("721128ce"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_dd6744a6_left_at_rest_is_read_and_rolled_on() -> Result<()> {
    at_rest(&Archive::of("dd6744a6"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_dd6744a6_left_at_the_broker_is_carried_out() -> Result<()> {
    queued(&Archive::of("dd6744a6"))
}

pub(super) fn at_rest(archive: &Archive) -> Result<()> {
    let mut place = StoredClusterFixture::restore_from(archive, "at-rest")?;
    let proxy = place.lab().host_ip();
    let web = format!(
        "public_url: http://127.0.0.1:8320\npage: {{ user_header: Remote-User, proxies: [{proxy}] }}\n"
    );
    place.configure_with("demo", &format!("{KEY_FOLDERS}{web}"))?;
    let facts = facts(&place, "at-rest")?;
    place
        .says("state", &["status"])?
        .names(&[ALL_IN, "WL407", HOLD]);
    place.says("state", &["drift"])?.ended(0);
    place
        .says("state", &["secret", "check", "--secrets", "../secrets"])?
        .ended(0);
    place
        .says("state", &["cert", "list"])?
        .ended(0)
        .names(&["shop", "pebble", "All 3 nodes"]);
    ensure!(waiting_event(&place, &facts)? == "ready");

    // With the data gone, only the archived membership records prevent a second bootstrap.
    on_members(&place, "mv /var/lib/club/id /var/tmp/id")?;
    place.start_worker()?;
    wait_until(PATIENCE, || {
        place
            .log()
            .contains("its data is missing or invalid on vps1, vps2 and vps3")
    })
    .with_context(|| place.log())?;
    on_members(
        &place,
        "test ! -e /var/lib/club/id && mv /var/tmp/id /var/lib/club/id",
    )?;

    wait_until(PATIENCE, || {
        waiting_event(&place, &facts).is_ok_and(|state| state == "done")
    })?;
    worker_has_its_history(&place, &facts)?;
    rolls_on_once_the_hold_is_released(&place)?;
    place.stop_worker()?;
    place.says("state", &["rollback", "--yes"])?.ended(0);
    expect_version(&place, "two")
}

fn waiting_event(place: &StoredClusterFixture, facts: &Value) -> Result<Value> {
    let id = facts["event"].as_str().context("no event")?;
    let shown = place.says("state", &["event", "show", id, "--format", "json"])?;
    Ok(shown.ended(0).json()?["state"].take())
}

fn worker_has_its_history(place: &StoredClusterFixture, facts: &Value) -> Result<()> {
    expect_included(&facts["rolls"], &place.get(ROLLS)?)?;
    expect_included(
        &facts["quarantine"],
        &place.get("/api/v1/clusters/demo")?["quarantine"],
    )?;
    expect_preview(place, &facts["preview"])?;
    let metrics = place.get("/metrics")?;
    let metrics = metrics.as_str().unwrap_or_default();
    let counters = facts["counters"].as_array().context("no counters")?;
    let counters = counters.iter().filter_map(Value::as_str);
    let rolled: Vec<&str> = counters
        .filter(|line| line.contains("outcome=\"rolled"))
        .collect();
    let is_kept = |counter: &&str| metrics.lines().any(|line| line == *counter);
    ensure!(
        !rolled.is_empty() && rolled.iter().all(is_kept),
        "{rolled:?}\n{metrics}"
    );
    Ok(())
}

fn rolls_on_once_the_hold_is_released(place: &StoredClusterFixture) -> Result<()> {
    let secrets = "cat /etc/app.token /etc/haproxy/certs/shop.pem /var/lib/club/id | sha256sum";
    let before = place.node("vps1").sh(secrets)?;
    place.replace(
        "components/app/component.yaml",
        "content: broken",
        "content: three",
    )?;
    place.replace("components/app/component.yaml", "test broken", "test three")?;
    place.replace(
        "components/club/component.yaml",
        "motto: hello",
        "motto: hi",
    )?;
    let commit = place.push("Correct the application, and restart the members")?;
    let held = place.outcome("demo", &commit)?;
    ensure!(
        held["outcome"] == "refused" && held.to_string().contains(HOLD),
        "{held:#}"
    );
    let worker = place.lab().outside_ip();
    button::press(
        &format!("http://{worker}:8320/clusters/demo/confirm/release"),
        "",
    )?;
    place.report("demo", "the roll", |roll| {
        roll["commit"] == *commit && roll["outcome"] == "rolled-out"
    })?;
    expect_version(place, "three")?;
    ensure!(
        place.node("vps1").sh(secrets)? == before,
        "a secret or the club's id changed"
    );
    Ok(())
}

fn on_members(place: &StoredClusterFixture, script: &str) -> Result<()> {
    MEMBERS
        .iter()
        .try_for_each(|name| place.node(name).sh(script).map(drop))
}

fn expect_preview(place: &StoredClusterFixture, id: &Value) -> Result<()> {
    let page = place.get(&format!("/previews/{}", id.as_str().context("no preview")?))?;
    ensure!(page.to_string().contains("wiki.example.org"), "{page}");
    Ok(())
}

pub(super) fn queued(archive: &Archive) -> Result<()> {
    let broker = Broker::start()?;
    let mut place = StoredClusterFixture::restore_from(archive, "queued")?;
    let facts = facts(&place, "queued")?;
    let mut vhost = Vhost::read(&place.archived("queued/broker.json"))?;
    let preview = date_previews_today(&mut vhost)?;
    vhost.import(&broker)?;
    let _proxy = use_broker(&place, &broker)?;

    // vps2 rolled back at its boot, so the queued turn fails. Only the retry lifts the quarantine.
    place.start_worker()?;
    for outcome in ["rolled-back", "rolled-out"] {
        place.report("demo", outcome, |roll| {
            roll["commit"] == facts["commit"] && roll["outcome"] == outcome
        })?;
    }
    expect_version(&place, "two")?;
    expect_included(&facts["rolls"], &place.get(ROLLS)?)?;
    place.stop_worker()?;

    // The second worker can learn of the preview only from the messages that waited for it.
    fs::remove_dir_all(place.path("state"))?;
    fs::rename(place.path("var/lib/second-worker"), place.path("state"))?;
    place.start_worker()?;
    wait_until(PATIENCE, || expect_preview(&place, &preview).is_ok())
        .with_context(|| place.log())?;
    place.stop_worker()?;

    // A message that today's worker cannot read would be one more.
    let dead = place
        .says("state", &["event", "dead", "list", "--format", "json"])?
        .json()?;
    expect_included(&facts["dead"], &dead)?;
    ensure!(dead.as_array().map(Vec::len) == Some(1), "{dead:#}");
    Ok(())
}

/// Configures the worker, which reaches the broker for as long as the proxy lives.
pub(super) fn use_broker(place: &StoredClusterFixture, broker: &Broker) -> Result<Proxy> {
    let proxy = Proxy::at(place.lab().host_ip(), broker.node(0).address())?;
    fs::write(place.path("password"), PASSWORD)?;
    let url = format!(
        "amqp://{USER}@{}:{}/{VHOST}",
        place.lab().host_ip(),
        proxy.port()
    );
    let queue = format!("{KEY_FOLDERS}queue: {url}\nbroker: {{ password_file: password }}\n");
    place.configure_with("demo", &queue)?;
    Ok(proxy)
}

/// A worker discards previews after 30 days. Returns the id of the last one.
fn date_previews_today(vhost: &mut Vhost) -> Result<Value> {
    let mut id = None;
    for message in vhost.messages.values_mut().flatten() {
        let mut event: Value = serde_json::from_str(&message.body).unwrap_or_default();
        if event["type"] == "windlass.told.preview.v1" {
            event["data"]["stored"] = jiff::Timestamp::now().as_millisecond().into();
            message.body = event.to_string();
            id = Some(event["data"]["id"].take());
        }
    }
    id.context("no preview was recorded")
}

pub(super) fn facts(place: &StoredClusterFixture, snapshot: &str) -> Result<Value> {
    Ok(serde_json::from_slice(&fs::read(
        place.archived(snapshot).join("facts.json"),
    )?)?)
}

fn expect_version(place: &StoredClusterFixture, version: &str) -> Result<()> {
    for (name, _) in MACHINES {
        let found = place.node(name).sh("cat /etc/app.conf")?;
        ensure!(found == version, "{name} runs {found:?}, not {version:?}");
    }
    Ok(())
}

fn expect_included(then: &Value, now: &Value) -> Result<()> {
    ensure!(
        then.as_array().is_some_and(|all| !all.is_empty()),
        "nothing was recorded"
    );
    ensure!(is_included(then, now), "recorded: {then:#}\ntoday: {now:#}");
    Ok(())
}

/// Today's answer may have more fields and more entries.
fn is_included(then: &Value, now: &Value) -> bool {
    match (then, now) {
        (Value::Object(then), Value::Object(_)) => then
            .iter()
            .all(|(key, value)| is_included(value, &now[key])),
        (Value::Array(then), Value::Array(now)) => then
            .iter()
            .all(|old| now.iter().any(|new| is_included(old, new))),
        _ => then == now,
    }
}
