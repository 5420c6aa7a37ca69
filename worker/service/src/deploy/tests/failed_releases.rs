//! An application's failed release keeps no other change from rolling. A stack's tag is its gate.

use windlass_adapters::queue::EventKind;

use super::fixture::DeployFixture;
use crate::pipeline::error::EventError;
use crate::web::application_releases;

const STACKS: &str = "\
name: stacks
description: Stands in for Docker.
on: all
files:
  - { each: stack in definitions.stacks, path: '/etc/stacks/{{ stack.key }}/version', content: '{{ stack.value.version }}' }
gates:
  - { each: stack in definitions.stacks, command: '{{ stack.value.version }}', hold: 0s, deadline: 1s }
";

async fn two_applications() -> DeployFixture {
    let world = DeployFixture::new();
    world.write("components/stacks/component.yaml", STACKS);
    world.write(
        "components/stacks/kinds/stacks.json",
        r#"{ "reader": "compose", "features": ["builds"] }"#,
    );
    assert_eq!(push(&world, "shop:good1 wiki:good1").await, "rolled out");
    world
}

async fn push(world: &DeployFixture, images: &str) -> &'static str {
    for image in images.split_whitespace() {
        let (name, _) = image.split_once(':').unwrap();
        let text = format!("services: {{ web: {{ image: '{image}' }} }}\n");
        world.write(&format!("stacks/{name}/compose.yaml"), &text);
    }
    world.commit("Release");
    outcome(world, EventKind::Moved).await
}

async fn outcome(world: &DeployFixture, kind: EventKind) -> &'static str {
    let report = world.run(kind).await.unwrap();
    println!("{:?}", report.outcome);
    report.outcome.word()
}

/// The versions of the commit that is rolled out, and the stacks whose releases are left out.
async fn state(world: &DeployFixture) -> String {
    let failed = world.deploy.failed_releases().await.unwrap();
    let model = world
        .deploy
        .pipeline
        .defined(failed.rolled.as_ref().unwrap())
        .await
        .unwrap();
    let versions = model.definitions["stacks"]
        .values()
        .map(|stack| stack["version"].as_str().unwrap());
    Vec::from_iter(versions.chain(failed.releases.iter().flat_map(|release| release.stacks())))
        .join(" ")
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
async fn changes_of_one_push_stay_together() {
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
    assert_eq!(push(&world, "wiki:good2").await, "rolled out");
    world.fleet.finish_starting();
    let mut other = world.another("manual");
    other.sharing.mode = world.deploy.sharing.mode;
    let manual = Box::pin(other.run(&world.event(EventKind::Asked))).await;
    assert_eq!(manual.unwrap().report.unwrap().outcome.word(), "rolled out");
    assert!(matches!(
        world.trouble(EventKind::Sweep).await,
        EventError::Retry(_)
    ));
    assert_eq!(outcome(&world, EventKind::Sweep).await, "unchanged");
    assert_eq!(state(&world).await, "slow good2");
}

async fn releases(world: &DeployFixture, stack: &str) -> Vec<String> {
    let reports = world.deploy.store.reports(None, 100).await.unwrap();
    let stack = stack.parse().unwrap();
    let found = application_releases::recent(&world.deploy.pipeline.source, &reports, &stack)
        .await
        .unwrap();
    let rows = found.into_iter().map(|(report, code)| {
        let mut words = vec![report.outcome.word().to_owned()];
        words.extend(code.commit.map(|text| text.plain()));
        words.extend(code.builds.into_values().flatten());
        words.join(" ")
    });
    rows.collect()
}

#[tokio::test]
async fn each_release_is_listed_once_with_its_own_outcome() {
    let world = two_applications().await;
    assert_eq!(push(&world, "shop:slow").await, "rolled back");
    assert_eq!(outcome(&world, EventKind::Certificate).await, "unchanged");
    assert_eq!(push(&world, "wiki:good2").await, "rolled out");
    assert_eq!(
        releases(&world, "shop").await,
        ["rolled back", "rolled out"]
    );
    assert_eq!(releases(&world, "wiki").await, ["rolled out"; 2]);
    world.fleet.finish_starting();
    assert_eq!(outcome(&world, EventKind::Asked).await, "rolled out");
    world.deploy.failed_releases().await.unwrap();
    assert_eq!(releases(&world, "shop").await, ["rolled out"; 2]);
    assert!(releases(&world, "blog").await.is_empty());

    world.write(
        "stacks/blog/compose.yaml",
        "x-source: { commit: abcdef012345, subject: Add tags }
services: { web: { build: { dockerfile_inline: FROM scratch } } }
",
    );
    let outcome = push(&world, "").await;
    assert_eq!(
        releases(&world, "blog").await,
        [format!("{outcome} abcdef0 \"Add tags\" web")]
    );
}
