//! An ordinary day: a push to empty machines, a pull request that adds a site, a site with the
//! wrong port and its correction, a merge that is held, and requests that change one thing each.

use anyhow::{Result, ensure};
use windlass_tests::forge::ForgeKind;

use super::fixture::{Day, NAME, site};
use super::pull_requests;

/// What people see of a new site without opening a fold is shorter than this.
const LONGEST: usize = 700;

#[test]
#[ignore = "lab: needs root"]
fn an_ordinary_day_at_a_forge() -> Result<()> {
    let day = Day::begin(ForgeKind::Gitea)?;
    a_site_is_added(&day)?;
    a_wrong_port_is_corrected(&day)?;
    a_merge_is_held(&day)?;
    pull_requests::open(&day)?;
    pull_requests::are_told(&day)?;
    // Later rolls and merges repeat no notice.
    ensure!(day.notices(2) == 1 && day.notices(4) == 0);
    Ok(())
}

fn a_site_is_added(day: &Day) -> Result<()> {
    let head = day.adds(1, site("blog", 8082));
    let status = "puts blog.example.org online";
    let first = "Merging puts `blog.example.org` online.** Nothing is removed.\n";
    day.tells(1, first, ("success", status))?;
    day.shows(1, "\n+ site  https://blog.example.org/\n")?;
    let shown = day.above_the_fold(1)?;
    // The same roll starts its application.
    ensure!(!shown.contains("Start the application"), "{shown}");
    ensure!(shown.len() < LONGEST, "{} bytes:\n{shown}", shown.len());

    let merged = day.fake.merge(1);
    ensure!(day.outcome(&merged)?.outcome == "rolled-out");
    let status = "rolled out: blog.example.org is online";
    let first = "Rolled out: `blog.example.org` is online.**";
    day.tells(1, first, ("success", status))?;
    // Meanwhile it said that the merge is not rolled out yet.
    day.until("a status between merge and roll", |state| {
        let mut statuses = state.statuses.iter().filter(|it| it.commit == head);
        statuses.any(|it| it.state == "pending" && it.description.starts_with("merged; "))
    })?;
    ensure!(day.serves("blog")?, "{}", day.worker.log_tail(30));
    Ok(())
}

/// The correction changes only the VPSs: the zone has the new name in both.
fn a_wrong_port_is_corrected(day: &Day) -> Result<()> {
    day.adds(2, site("shop", 8085));
    day.tells_that_merging(2, "puts `shop.example.org` online")?;
    let merged = day.fake.merge(2);
    let report = day.outcome(&merged)?;
    ensure!(report.outcome == "rolled-back", "{}", report.text);
    let first = "Rolled back: `https://shop.example.org/health` answered ";
    let status = "rolled back: https://shop.example.org/health answered ";
    day.tells(2, first, ("failure", status))?;
    day.shows(
        2,
        "**Start the application:** nothing answered on port 8085 of vps1",
    )?;
    day.until("a notice", |state| !state.notices(2, NAME).is_empty())?;
    ensure!(day.serves("blog")? && !day.serves("shop")?);

    // Two people correct it, and one of them is faster.
    day.adds(3, site("shop", 8086));
    let report = day.push(site("shop", 8083))?;
    ensure!(report.outcome == "rolled-out", "{}", report.text);
    ensure!(day.serves("shop")?, "{}", day.worker.log_tail(30));
    let first = "Cannot be merged: `sites/shop.yaml` was changed on `main` too.**";
    let status = "in conflict with main: sites/shop.yaml";
    day.tells(3, first, ("failure", status))?;
    day.shows(3, "Merge `main` into your branch, or rebase it")
}

/// A hold lasts until it is released.
fn a_merge_is_held(day: &Day) -> Result<()> {
    day.adds(4, site("wiki", 8084));
    day.tells_that_merging(4, "puts `wiki.example.org` online")?;
    day.fake.state().comment(4, "alice", "windlass hold");
    let first = "On hold by `alice`: merging rolls nothing out until someone comments `windlass release`.**";
    let status = "on hold by alice; puts wiki.example.org online";
    day.tells(4, first, ("success", status))?;
    let merged = day.fake.merge(4);
    let report = day.outcome(&merged)?;
    ensure!(report.text.contains("on hold by alice"), "{}", report.text);
    let first = "Merged, but on hold by `alice`: nothing is rolled out until someone comments `windlass release`.**";
    day.tells(4, first, ("pending", "merged, on hold by alice"))?;
    ensure!(!day.serves("wiki")?);

    day.fake.state().comment(4, "alice", "windlass release");
    let status = "rolled out: wiki.example.org is online";
    let first = "Rolled out: `wiki.example.org` is online.**";
    day.tells(4, first, ("success", status))?;
    ensure!(day.serves("wiki")?, "{}", day.worker.log_tail(30));
    Ok(())
}
