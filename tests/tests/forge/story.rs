//! A pull request from its opening to its outcome, at each forge.

use anyhow::Result;
use windlass_tests::forge::{ForgeKind, Word};

use super::fixture::{APP, ForgeFixture, component};

fn story(flavour: ForgeKind) -> Result<()> {
    // Only webhooks wake the worker here.
    let mut place = ForgeFixture::with_poll(flavour, "on_divergence: roll", "1h")?;
    place.reconfigure("poll: 3s", "poll: 1h")?;
    place.reconfigure("sweep: 60s", "sweep: 1h")?;
    let version = |version: &str| component(version, "true");
    let first = place.fake.open(12, "alice", &[(APP, &version("2"))]);
    assert_eq!(place.deliver("opened", Word::Opened(12)), 202);
    let comment = place.says(12, "Merging changes `/etc/app.conf` on vps1")?;
    place.has_status(&first, "success", "changes /etc/app.conf on vps1")?;

    // A push edits the same comment.
    let second = place.fake.push(12, &[(APP, &version("3"))]);
    assert_eq!(place.deliver("pushed", Word::Pushed(12)), 202);
    assert_eq!(place.says(12, "+3")?, comment);
    place.has_status(&second, "success", "changes /etc/app.conf on vps1")?;

    let merged = place.fake.merge(12);
    // The forge may report the push before or after the merge.
    assert_eq!(place.deliver("merged", Word::Merged(12)), 202);
    assert_eq!(place.deliver("push", Word::Push), 202);
    assert_eq!(place.says(12, "Rolled out to vps1")?, comment);
    place.has_status(&second, "success", "rolled out to vps1")?;
    place.has_status(&merged, "success", "rolled out to vps1")?;
    assert!(place.holds("3"));

    // A pull request that changes no node gets no comment.
    let head = place.fake.open(14, "alice", &[("README.md", "words\n")]);
    assert_eq!(place.deliver("opened-14", Word::Opened(14)), 202);
    place.has_status(&head, "success", "changes no node")?;
    assert!(place.fake.state().own(14).is_empty());

    // The comment reports a roll that goes back, with node and step.
    let broken = component("4", "false");
    let head = place.fake.open(13, "alice", &[(APP, &broken)]);
    assert_eq!(place.deliver("opened-13", Word::Opened(13)), 202);
    let comment = place.says(13, "Merging changes `/etc/app.conf` on vps1")?;
    place.fake.merge(13);
    assert_eq!(place.deliver("push-13", Word::Push), 202);
    assert_eq!(place.deliver("merged-13", Word::Merged(13)), 202);
    assert_eq!(place.says(13, "Rolled back: ")?, comment);
    place.has_status(&head, "failure", "rolled back: ")?;
    assert!(place.holds("3"));
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn a_pull_request_is_previewed_merged_and_told_at_github() -> Result<()> {
    story(ForgeKind::GitHub)
}

#[test]
#[ignore = "lab: needs root"]
fn a_pull_request_is_previewed_merged_and_told_at_gitea() -> Result<()> {
    story(ForgeKind::Gitea)
}

#[test]
#[ignore = "lab: needs root"]
fn a_pull_request_is_previewed_merged_and_told_at_forgejo() -> Result<()> {
    story(ForgeKind::Forgejo)
}

#[test]
#[ignore = "lab: needs root"]
fn a_pull_request_is_previewed_merged_and_told_at_gitlab() -> Result<()> {
    story(ForgeKind::GitLab)
}
