//! Pull requests where several workers share the work: what one has learnt counts at another,
//! whichever of them received the event.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use windlass_tests::forge::{ForgeKind, Weather, Word};
use windlass_tests::lab::wait_until;

use super::fixture::SOON;
use super::forge::{APP, Forge, component};
use super::worker::Worker;

const OTHER: &str = "components/other/component.yaml";
const ANOTHER: &str = "name: other\ndescription: Another.\non: all\nfiles:\n  - { path: /etc/other.conf, content: \"other\\n\" }\n";

/// The end of the full preview's address.
fn page(comment: &str) -> Result<String> {
    let (_, rest) = comment.split_once("/previews/").context("a link")?;
    let end = rest.find(['>', ')']).context("its end")?;
    Ok(format!("/previews/{}", &rest[..end]))
}

/// The name of the report about this commit's roll.
fn rolled(worker: &Worker, commit: &str) -> Option<String> {
    let reports = worker.reports().unwrap_or_default();
    let mut reports = reports.iter();
    let report = reports.find(|it| it["commit"] == commit && it["outcome"] == "rolled-out")?;
    report["roll"].as_str().map(str::to_owned)
}

/// Each worker dies with what it has not yet replicated, and the next one knows only what the forge
/// has.
#[test]
#[ignore = "lab: needs root"]
fn a_merge_is_judged_by_a_worker_that_never_heard_of_the_pull_request() -> Result<()> {
    let place = Forge::make(ForgeKind::Gitea)?;
    let mut a = place.worker("a")?;
    wait_until(SOON, || place.holds("1")).with_context(|| a.log())?;
    let head = place.fake.open(12, "alice", &[(APP, &component("2"))]);
    // It dies in the middle of the preview: the forge answers the last requests slowly.
    place.deliver(&a, "opened", Word::Opened(12))?;
    place.has_status(&a, &head, "pending", "checking")?;
    place.fake.state().weather = vec![Weather::Slow(Duration::from_secs(2)); 3].into();
    a.kill()?;
    let mut b = place.worker("b")?;
    let (comment, _) = place.says(&b, "Merging changes `/etc/app.conf` on vps1")?;
    place.types(&b, "windlass hold")?;
    place.has_status(&b, &head, "success", "on hold by alice")?;
    b.kill()?;

    // No delivery reports the merge either.
    place.fake.push_main(&[(OTHER, ANOTHER)]);
    place.fake.merge(12);
    let c = place.worker("c")?;
    let held = place.says(&c, "Merged, but on hold by `alice`")?;
    ensure!(held.0 == comment && place.holds("1"), "{}", held.1);
    ensure!(held.1.contains("shown before the merge"), "{}", held.1);
    place.types(&c, "windlass release")?;
    place.has_status(&c, &head, "success", "rolled out to vps1")?;
    ensure!(place.says(&c, "Rolled out to vps1")?.0 == comment);
    ensure!(place.holds("2"));
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn what_one_worker_previewed_and_rolled_all_show() -> Result<()> {
    let place = Forge::make(ForgeKind::GitHub)?;
    let mut workers = vec![place.worker("a")?, place.worker("b")?];
    wait_until(SOON, || place.holds("1")).with_context(|| workers[0].log())?;
    let head = place.fake.open(12, "alice", &[(APP, &component("2"))]);
    // Both get a delivery, as from two webhooks and two polls.
    place.deliver(&workers[0], "one", Word::Opened(12))?;
    place.deliver(&workers[1], "other", Word::Opened(12))?;
    let (comment, text) = place.says(&workers[0], "Merging changes `/etc/app.conf` on vps1")?;
    let page = page(&text)?;
    for worker in &workers {
        let shown = || worker.get(&page).is_ok_and(|status| status == 200);
        wait_until(SOON, shown).with_context(|| format!("{page}\n{}", worker.log()))?;
    }
    let commit = place.fake.merge(12);
    place.deliver(&workers[0], "merged", Word::Merged(12))?;
    place.deliver(&workers[1], "push", Word::Push)?;
    place.has_status(&workers[0], &head, "success", "rolled out to vps1")?;
    ensure!(place.says(&workers[1], "Rolled out to vps1")?.0 == comment);
    // A worker that starts later gets what happened before.
    workers.push(place.worker("c")?);
    for worker in &workers {
        let known = || rolled(worker, &commit).is_some() && worker.get(&page).ok() == Some(200);
        wait_until(SOON, known).with_context(|| worker.log())?;
        ensure!(rolled(worker, &commit) == rolled(&workers[0], &commit));
        ensure!(!worker.log().contains("panicked"), "{}", worker.log());
    }
    Ok(())
}
