//! Many pull requests at once, whoever their authors are: one whose preview takes minutes delays no
//! other, and the worker's configuration decides which are previewed unasked.

use std::process::Command;

use anyhow::{Result, ensure};
use windlass_tests::forge::{ForgeKind, Word};
use windlass_tests::lab::wait_until;

use super::fixture::{APP, ForgeFixture, SOON, component};

/// Pull requests whose previews never end by themselves.
const ENDLESS: [u64; 3] = [20, 21, 22];
/// Longer than any wait of the test, and a number that no other process on this machine sleeps for.
const SLEEP: &str = "sleep 28517";

fn endless(version: &str) -> String {
    let app = component(version, "true");
    format!("{app}checks:\n  - {{ label: endless, run: \"exec {SLEEP}\", timeout: 10m }}\n")
}

/// How many of their checks are running.
fn running() -> Result<usize> {
    let found = Command::new("pgrep")
        .args(["--full", "--exact", SLEEP])
        .output()?;
    Ok(String::from_utf8_lossy(&found.stdout).lines().count())
}

/// One delivery for each head.
fn deliver(place: &ForgeFixture, word: Word, head: &str) -> u16 {
    place.deliver(head, word)
}

#[test]
#[ignore = "lab: needs root"]
fn endless_looks_hold_up_no_other_and_a_newer_push_ends_them() -> Result<()> {
    let place = ForgeFixture::make(ForgeKind::Gitea)?;
    let heads = ENDLESS.map(|number| {
        let app = endless(&number.to_string());
        let head = place.fake.open(number, "alice", &[(APP, &app)]);
        assert_eq!(deliver(&place, Word::Opened(number), &head), 202);
        head
    });
    wait_until(SOON, || running().is_ok_and(|count| count == heads.len()))?;

    for number in 13..18 {
        let app = component(&number.to_string(), "true");
        let head = place.fake.open(number, "alice", &[(APP, &app)]);
        assert_eq!(deliver(&place, Word::Opened(number), &head), 202);
        place.has_status(&head, "success", "changes /etc/app.conf on vps1")?;
        place.says(number, &format!("+{number}"))?;
    }
    for head in &heads {
        place.has_status(head, "pending", "")?;
    }
    ensure!(
        running()? == heads.len(),
        "they were to go on all the while"
    );

    for number in ENDLESS {
        let head = place.fake.push(number, &[(APP, &component("3", "true"))]);
        assert_eq!(deliver(&place, Word::Pushed(number), &head), 202);
        place.has_status(&head, "success", "changes /etc/app.conf on vps1")?;
        place.says(number, "+3")?;
    }
    wait_until(SOON, || running().is_ok_and(|count| count == 0))
}

#[test]
#[ignore = "lab: needs root"]
fn who_is_looked_at_unasked_is_as_the_configuration_says() -> Result<()> {
    let mut place = ForgeFixture::make(ForgeKind::GitHub)?;
    let forge = "kind: github,";
    let with = |previews: &str| format!("{forge} previews: {previews},");
    let named = with("{ from: nobody, authors: [Dora] }");
    place.reconfigure(forge, &named)?;
    let opened = |place: &ForgeFixture, number: u64, author: &str| {
        let app = component(&number.to_string(), "true");
        let head = place.fake.open(number, author, &[(APP, &app)]);
        assert_eq!(deliver(place, Word::Opened(number), &head), 202);
        head
    };
    // Logins ignore case.
    let dora = opened(&place, 12, "dora");
    place.has_status(&dora, "success", "changes /etc/app.conf on vps1")?;
    // `nobody` excludes even those who may merge.
    let alice = opened(&place, 13, "alice");
    place.has_status(&alice, "pending", "if you may merge")?;
    place.says(
        13,
        "Not checked until someone with merge permission requests",
    )?;

    place.reconfigure(&named, &with("{ from: everyone }"))?;
    let mallory = opened(&place, 14, "mallory");
    place.has_status(&mallory, "success", "changes /etc/app.conf on vps1")?;
    place.says(14, "+14").map(drop)
}
