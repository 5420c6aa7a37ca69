//! An application's failed release keeps no other change from rolling. A stack's tag is its gate.

use serde_json::json;
use windlass_adapters::queue::{Event, EventKind};
use windlass_engine::releases::RollCause;

use super::fake_nodes::Memory;
use super::fixture::DeployFixture;
use crate::app_history;
use crate::daemon::follow::application_lines::PushedApplications;
use crate::deploy::reconciler::Reconciler;
use crate::deploy::releases::UpcomingRoll;
use crate::overview::known::has_only_renewed;
use crate::web::release_builds;

const STACKS: &str = "\
name: stacks
description: Stands in for Docker.
on: all
files:
  - { each: stack in definitions.stacks, path: '/etc/stacks/{{ stack.key }}/version', content: '{{ stack.value.version }}' }
gates:
  - { each: stack in definitions.stacks, command: '{{ stack.value.version }}', hold: 0s, deadline: 1s }
";

pub(super) async fn two_applications() -> DeployFixture {
    let world = DeployFixture::new();
    world.write("components/stacks/component.yaml", STACKS);
    world.write(
        "components/stacks/kinds/stacks.json",
        r#"{ "reader": "compose", "features": ["builds"] }"#,
    );
    assert_eq!(push(&world, "shop:good1 wiki:good1").await, "rolled out");
    world
}

pub(super) fn commit(world: &DeployFixture, images: &str) -> String {
    for image in images.split_whitespace() {
        let (name, _) = image.split_once(':').unwrap();
        let text = format!("services: {{ web: {{ image: '{image}' }} }}\n");
        world.write(&format!("stacks/{name}/compose.yaml"), &text);
    }
    world.commit(&format!("Release {images}"))
}

pub(super) async fn push(world: &DeployFixture, images: &str) -> String {
    commit(world, images);
    outcome(world, EventKind::Moved).await
}

pub(super) async fn outcome(world: &DeployFixture, kind: EventKind) -> String {
    outcomes(&[&world.deploy], world.event(kind)).await
}

/// Of the event and all that follow it. The workers take turns.
async fn outcomes(workers: &[&Reconciler<Memory>], event: Event) -> String {
    let (mut next, mut words) = (Some(event), Vec::new());
    for worker in workers.iter().cycle().take(40) {
        let Some(event) = next else {
            return words.join(", ");
        };
        let result = Box::pin(worker.run(&event)).await.unwrap();
        println!("{:?}", result.report);
        words.extend(result.report.map(|report| report.outcome.word()));
        next = result.then;
    }
    panic!("the events do not end: {words:?}");
}

/// The versions on all nodes, and the stacks whose releases the worker shows as left out.
async fn state(world: &DeployFixture) -> String {
    state_at(world, &world.deploy).await
}

async fn state_at(world: &DeployFixture, worker: &Reconciler<Memory>) -> String {
    let mut words = Vec::new();
    for stack in ["shop", "wiki"] {
        let mut versions = world.fleet.texts(&format!("/etc/stacks/{stack}/version"));
        versions.dedup();
        words.push(versions.join("/"));
    }
    let state = Box::pin(worker.releases().current()).await.unwrap();
    words.extend(state.left_out.iter().flat_map(|change| change.stacks()));
    words.join(" ")
}

#[tokio::test]
async fn pushes_that_became_one_roll_stand_or_fall_alone() {
    for (first, second, expected) in [
        (
            "shop:bad2",
            "wiki:good2",
            "rolled back, rolled back, rolled out",
        ),
        (
            "wiki:good2",
            "shop:bad2",
            "rolled back, rolled out, rolled back",
        ),
    ] {
        let world = two_applications().await;
        commit(&world, first);
        assert_eq!(push(&world, second).await, expected);
        assert_eq!(state(&world).await, "good1 good2 shop");
        let reports = world.deploy.store.reports(None, 2).await.unwrap();
        for (report, images) in reports.iter().zip([second, first]) {
            assert_eq!(report.subject, format!("Release {images}"));
        }
    }
}

#[tokio::test]
async fn workers_without_state_share_the_rolls_and_repeat_no_failure() {
    let world = two_applications().await;
    world.stops_for_newer();
    assert_eq!(push(&world, "").await, "unchanged");
    let (second, third) = (world.another("second"), world.another("third"));
    commit(&world, "wiki:good2");
    commit(&world, "shop:bad2");
    outcomes(&[&second, &third], world.event(EventKind::Moved)).await;
    let (fourth, turns) = (world.another("fourth"), world.fleet.activations().len());
    let found = outcomes(&[&fourth], world.event(EventKind::Sweep)).await;
    assert_eq!(found, "unchanged");
    assert_eq!(world.fleet.activations().len(), turns);
    assert_eq!(state_at(&world, &fourth).await, "good1 good2 shop");

    let (fifth, head) = (world.another("fifth"), commit(&world, "wiki:good3"));
    let found = outcomes(&[&fifth], world.event(EventKind::Moved)).await;
    assert_eq!(found, "rolled out");
    assert_eq!(state_at(&world, &fifth).await, "good1 good3 shop");
    let written = fifth.pipeline.source.snapshot(&head).await.unwrap();
    let text = written.file("stacks/shop/compose.yaml").unwrap();
    assert!(String::from_utf8_lossy(text).contains("bad2"));
}

#[tokio::test]
async fn a_node_catches_up_although_the_newest_commit_has_failed() {
    let world = two_applications().await;
    world.fleet.set_away("two", true);
    assert_eq!(push(&world, "wiki:good2").await, "rolled out");
    assert_eq!(push(&world, "shop:bad2").await, "rolled back");
    assert_eq!(outcome(&world, EventKind::Sweep).await, "");
    world.fleet.set_away("two", false);
    assert_eq!(outcome(&world, EventKind::Sweep).await, "rolled out");
    assert_eq!(state(&world).await, "good1 good2 shop");
}

#[tokio::test]
async fn without_the_record_the_releases_still_say_what_they_lack() {
    let world = two_applications().await;
    assert_eq!(push(&world, "shop:bad2").await, "rolled back");
    assert_eq!(push(&world, "wiki:good2").await, "rolled out");
    world.fleet.lose_records();
    push(&world, "wiki:good3").await;
    assert_eq!(state(&world).await, "good1 good3 shop");
}

#[tokio::test]
async fn the_notes_of_an_earlier_version_are_read_once() {
    Box::pin(upgrade_with_notes(true)).await;
}

#[tokio::test]
async fn notes_count_after_a_rollback_has_cleared_their_commit() {
    Box::pin(upgrade_with_notes(false)).await;
}

async fn upgrade_with_notes(name_the_commit: bool) {
    let world = two_applications().await;
    let files = json!({ "stacks/shop/compose.yaml": world.git(&["rev-parse", "HEAD"]) });
    commit(&world, "shop:bad2");
    let failed = json!({ "report": world.run(EventKind::Moved).await, "files": files });
    let (rolled, source) = (commit(&world, "wiki:good2"), &world.deploy.pipeline.source);
    assert_eq!(outcome(&world, EventKind::Moved).await, "rolled out");
    world.fleet.lose_records();
    world.fleet.lose_rolled_files();
    source.cache(&rolled, &files);
    source.cache(
        "failed-releases",
        &json!({ "rolled": name_the_commit.then_some(rolled), "releases": [failed] }),
    );

    assert_eq!(outcome(&world, EventKind::Sweep).await, "unchanged");
    assert_eq!(push(&world, "wiki:good3").await, "rolled out");
    assert_eq!(state(&world).await, "good1 good3 shop");
    assert!(
        source
            .cached::<serde_json::Value>("failed-releases")
            .is_null()
    );
}

#[tokio::test]
async fn others_roll_until_the_application_is_corrected() {
    let world = two_applications().await;
    for (images, expected, then) in [
        ("shop:bad2", "rolled back", "good1 good1 shop"),
        ("wiki:good2", "rolled out", "good1 good2 shop"),
        ("shop:bad3", "rolled back", "good1 good2 shop"),
        ("wiki:bad3", "rolled back", "good1 good2 shop wiki"),
        ("wiki:good4", "rolled out", "good1 good4 shop"),
        ("shop:good5", "rolled out", "good5 good4"),
    ] {
        assert_eq!(push(&world, images).await, expected, "{images}");
        assert_eq!(state(&world).await, then, "{images}");
    }
}

#[tokio::test]
async fn changes_of_one_commit_stay_together() {
    let world = two_applications().await;
    assert_eq!(push(&world, "shop:bad2 wiki:good2").await, "rolled back");
    world.app("second", "good", "1m");
    assert_eq!(push(&world, "").await, "rolled out");
    assert_eq!(state(&world).await, "good1 good1 shop wiki");
    assert_eq!(push(&world, "shop:good3").await, "rolled out");
    assert_eq!(state(&world).await, "good3 good2");
}

#[tokio::test]
async fn only_the_owner_retries_a_failure() {
    let world = two_applications().await;
    assert_eq!(push(&world, "shop:slow").await, "rolled back");
    assert_eq!(outcome(&world, EventKind::Certificate).await, "unchanged");
    assert_eq!(push(&world, "wiki:good2").await, "rolled out");
    assert_eq!(outcome(&world, EventKind::Asked).await, "rolled back");
    world.fleet.finish_starting();
    assert_eq!(outcome(&world, EventKind::Sweep).await, "unchanged");
    assert_eq!(state(&world).await, "good1 good2 shop");
    assert_eq!(outcome(&world, EventKind::Asked).await, "rolled out");
    assert_eq!(state(&world).await, "slow good2");
}

#[tokio::test]
async fn a_release_that_another_roll_has_made_live_stays() {
    let world = two_applications().await;
    assert_eq!(push(&world, "shop:slow").await, "rolled back");
    world.fleet.finish_starting();
    world.fleet.confirm_rejected();
    assert_eq!(push(&world, "wiki:good2").await, "rolled out");
    assert_eq!(state(&world).await, "slow good2");
}

/// What the web UI lists, the newest first: each fate, with the services whose builds are linked.
async fn releases(world: &DeployFixture, stack: &str) -> Vec<String> {
    let (store, source) = (&world.deploy.store, &world.deploy.pipeline.source);
    let history = app_history::of_worker(store, source, &world.deploy.cluster, stack);
    let mut rows = Vec::new();
    for release in history.await.unwrap().releases.into_iter().rev() {
        let report = store.report(release.roll.unwrap().report).await;
        let report = report.unwrap().unwrap();
        let builds = release_builds::of_report(source, &report, stack).await;
        let mut words = vec![format!("{:?}", release.fate)];
        words.extend(builds.unwrap().into_values().flatten());
        rows.push(words.join(" "));
    }
    rows
}

#[tokio::test]
async fn each_release_is_listed_once_with_its_own_outcome() {
    let world = two_applications().await;
    assert_eq!(push(&world, "shop:slow").await, "rolled back");
    assert_eq!(outcome(&world, EventKind::Certificate).await, "unchanged");
    assert_eq!(push(&world, "wiki:good2").await, "rolled out");
    assert_eq!(releases(&world, "shop").await, ["Failed", "RolledOut"]);
    assert_eq!(releases(&world, "wiki").await, ["RolledOut"; 2]);
    world.fleet.finish_starting();
    assert_eq!(outcome(&world, EventKind::Asked).await, "rolled out");
    let listed = releases(&world, "shop").await;
    assert_eq!(listed, ["RolledOut", "Failed", "RolledOut"]);
    assert!(releases(&world, "blog").await.is_empty());
}

async fn press_rollback(world: &DeployFixture) {
    let latest = world.deploy.store.reports(None, 1).await.unwrap().remove(0);
    let event = super::buttons::rollback(world, &latest, None);
    assert_eq!(outcomes(&[&world.deploy], event).await, "taken back");
}

#[tokio::test]
async fn a_release_keeps_its_build_log_after_a_rollback() {
    let world = two_applications().await;
    let compose = "services:
  web: { image: 'shop:good2' }
  worker: { build: { dockerfile_inline: FROM scratch } }
";
    world.write(
        "components/stacks/component.yaml",
        &STACKS.replace("command: '{{ stack.value.version }}'", "command: good"),
    );
    world.write("stacks/shop/compose.yaml", compose);
    assert_eq!(push(&world, "").await, "rolled out");
    press_rollback(&world).await;
    let listed = releases(&world, "shop").await;
    assert_eq!(listed, ["Restored", "Undone worker", "RolledOut"]);
}

#[tokio::test]
async fn a_retry_is_announced_with_the_release_that_it_rolls() {
    let world = two_applications().await;
    let undone = commit(&world, "shop:good2");
    assert_eq!(outcome(&world, EventKind::Moved).await, "rolled out");
    press_rollback(&world).await;
    // Its report names the commit that runs.
    assert_eq!(outcome(&world, EventKind::Certificate).await, "unchanged");
    let source = &world.deploy.pipeline.source;
    let upcoming = async |cause| {
        let roll = UpcomingRoll::of(source, Vec::new(), cause).await;
        roll.unwrap().unwrap()
    };
    let retry = upcoming(RollCause::Retry).await;
    assert_eq!(retry.commit, undone);
    assert_eq!(retry.subject(&undone), "Release shop:good2");
    assert!(upcoming(RollCause::Push).await.is_upkeep);

    assert_eq!(push(&world, "wiki:good2").await, "rolled out");
    assert_eq!(upcoming(RollCause::Retry).await.commit, undone);
    assert_eq!(outcome(&world, EventKind::Asked).await, "rolled out");
    assert_eq!(state(&world).await, "good2 good2");
}

#[tokio::test]
async fn a_roll_for_a_certificate_alone_is_not_offered_for_a_rollback() {
    let world = two_applications().await;
    let (store, cluster) = (&world.deploy.store, &world.deploy.cluster);
    let is_renewal = async || has_only_renewed(&store.latest_roll(cluster).await.unwrap().unwrap());
    assert_eq!(push(&world, "shop:good2").await, "rolled out");
    assert!(!is_renewal().await);
    let mut report = store.reports(None, 1).await.unwrap().remove(0);
    (report.roll, report.trigger) = (None, EventKind::Certificate.word().to_owned());
    store.add_report(report).await.unwrap();
    assert!(is_renewal().await);
}

#[tokio::test]
async fn a_push_of_several_applications_ends_with_a_line_for_each() {
    let world = two_applications().await;
    let applications = PushedApplications {
        store: &world.deploy.store,
        source: &world.deploy.pipeline.source,
        cluster: &world.deploy.cluster,
        health: None,
    };
    commit(&world, "shop:bad2");
    let head = commit(&world, "wiki:good2");
    outcome(&world, EventKind::Moved).await;
    let lines = applications.lines(&head, false).await.unwrap();
    assert!(
        lines[0].starts_with("shop: bad2 is not live: "),
        "{lines:?}"
    );
    assert!(lines[0].ends_with(" It stays at good1."), "{lines:?}");
    assert_eq!(lines[1..], ["wiki: good2 is rolled out."]);

    let head = commit(&world, "wiki:good3");
    outcome(&world, EventKind::Moved).await;
    assert!(applications.lines(&head, false).await.unwrap().is_empty());

    let head = commit(&world, "wiki:bad4");
    outcome(&world, EventKind::Moved).await;
    let lines = applications.lines(&head, true).await.unwrap();
    let starts = Vec::from_iter(
        lines
            .iter()
            .filter_map(|line| line.split(" is not live").next()),
    );
    assert_eq!(starts, ["shop: bad2", "wiki: bad4"]);

    let head = commit(&world, "shop:good1 wiki:good5");
    outcome(&world, EventKind::Moved).await;
    let lines = applications.lines(&head, false).await.unwrap();
    assert_eq!(
        lines,
        ["shop: good1 is rolled out.", "wiki: good5 is rolled out."]
    );
}
