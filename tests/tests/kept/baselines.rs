//! A worker of an earlier release died between two turns. Today's worker ends the roll, and compares
//! the remaining nodes with the baseline that was stored at its start.

use anyhow::{Context as _, Result, ensure};
use rusqlite::Connection;
use windlass_tests::broker::Broker;

use super::archive::Archive;
use super::fixture::StoredClusterFixture;
use super::queues::Vhost;
use super::recorded::{KEY_FOLDERS, facts, use_broker};

pub(super) const IN_JOURNAL: &str = "baseline-in-journal";
pub(super) const IN_MESSAGE: &str = "baseline-in-message";

#[test]
#[ignore = "lab: needs root"]
fn what_b94cd864_left_in_the_journal_is_the_baseline() -> Result<()> {
    in_journal(&Archive::of("b94cd864"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_b94cd864_left_in_a_message_is_the_baseline() -> Result<()> {
    in_message(&Archive::of("b94cd864"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_1459791f_left_in_the_journal_is_the_baseline() -> Result<()> {
    in_journal(&Archive::of("1459791f"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_1459791f_left_in_a_message_is_the_baseline() -> Result<()> {
    in_message(&Archive::of("1459791f"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_f563fb27_left_in_the_journal_is_the_baseline() -> Result<()> {
    in_journal(&Archive::of("f563fb27"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_f563fb27_left_in_a_message_is_the_baseline() -> Result<()> {
    in_message(&Archive::of("f563fb27"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_721128ce_left_in_the_journal_is_the_baseline() -> Result<()> {
    in_journal(&Archive::of("721128ce"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_721128ce_left_in_a_message_is_the_baseline() -> Result<()> {
    in_message(&Archive::of("721128ce"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_dd6744a6_left_in_the_journal_is_the_baseline() -> Result<()> {
    in_journal(&Archive::of("dd6744a6"))
}

#[test]
#[ignore = "lab: needs root"]
fn what_dd6744a6_left_in_a_message_is_the_baseline() -> Result<()> {
    in_message(&Archive::of("dd6744a6"))
}

pub(super) fn in_journal(archive: &Archive) -> Result<()> {
    let mut place = StoredClusterFixture::restore_from(archive, IN_JOURNAL)?;
    place.configure_with("demo", KEY_FOLDERS)?;
    let database = Connection::open(place.path("state/windlass.db"))?;
    let unfinished = "SELECT plan FROM roll WHERE outcome IS NULL";
    let mut plan: String = database.query_row(unfinished, [], |row| row.get(0))?;
    date_today(&mut plan)?;
    database.execute("UPDATE roll SET plan = ?1 WHERE outcome IS NULL", [plan])?;
    drop(database);
    expect_comparison(&mut place, IN_JOURNAL)
}

pub(super) fn in_message(archive: &Archive) -> Result<()> {
    let broker = Broker::start()?;
    let mut place = StoredClusterFixture::restore_from(archive, IN_MESSAGE)?;
    let mut vhost = Vhost::read(&place.archived(IN_MESSAGE).join("broker.json"))?;
    let mut messages = vhost.messages.values_mut().flatten();
    let turn = messages.find(|message| message.body.contains("windlass.roll.turn.v1"));
    date_today(&mut turn.context("no turn was recorded")?.body)?;
    vhost.import(&broker)?;
    let _proxy = use_broker(&place, &broker)?;
    expect_comparison(&mut place, IN_MESSAGE)
}

/// A worker discards a baseline after 30 minutes. It is JSON within a string of `json`.
fn date_today(json: &mut String) -> Result<()> {
    let key = r#"\"taken\":\""#;
    let start = json.find(key).context("no baseline was recorded")? + key.len();
    let length = json[start..].find('\\').context("the time has no end")?;
    json.replace_range(start..start + length, &jiff::Timestamp::now().to_string());
    Ok(())
}

fn expect_comparison(place: &mut StoredClusterFixture, snapshot: &str) -> Result<()> {
    let facts = facts(place, snapshot)?;
    // Before the worker starts, so only the archived baseline knows that admin had this right.
    place.node("vps3").sh("rm /etc/sudoers.d/admin")?;
    place.start_worker()?;
    let roll = place.outcome("demo", facts["commit"].as_str().context("no commit")?)?;
    let log = place.log();
    ensure!(roll["outcome"] == "rolled-out", "{roll:#}\n{log}");
    ensure!(log.contains("vps3: admin can no longer use sudo"), "{log}");
    Ok(())
}
