//! A worker meets releases and plans that a later version has written.

use std::sync::Arc;

use jiff::Timestamp;
use serde_json::json;
use windlass_adapters::queue::{Event, EventKind};
use windlass_engine::members::{Machines, MembershipCheck, StepKind};
use windlass_engine::plan::Plan;
use windlass_engine::plan::rolling_task::{Obstacle, RollingRequest, TurnConditions};
use windlass_engine::roll::TurnMessage;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::release::FormatVersion;
use windlass_render::component::Components;

use super::buttons::rollback;
use super::fixture::DeployFixture;
use crate::pipeline::error::EventError;
use crate::roll::rolling_task::{RollingClient, RollingDriver, RollingProgress, RollingSupervisor};
use crate::roll::{Journal as _, StoreJournal, observe};

const NEWER: FormatVersion = FormatVersion(2);
const REFUSAL: &str = "is too new for this version; upgrade Windlass";

struct Unattended;

impl RollingSupervisor for Unattended {
    fn progress(&self, _: &NodeName, _: RollingProgress<'_>) {}

    async fn objection(&self) -> Option<Obstacle> {
        None
    }
}

/// Rolls the first commit, then gives the release on `two` a newer format.
async fn roll_and_raise_format(world: &DeployFixture) -> Arc<Model> {
    let rolled = world.run(EventKind::Moved).await.unwrap();
    world.fleet.edit_release("two", |it| it.format = NEWER);
    world
        .deploy
        .pipeline
        .model_of(&rolled.commit)
        .await
        .unwrap()
}

async fn first_turn(world: &DeployFixture) -> Event {
    let (worker, push) = (world.another("later"), world.event(EventKind::Moved));
    worker.run(&push).await.unwrap().then.unwrap()
}

fn message(turn: &Event) -> TurnMessage {
    serde_json::from_value(turn.data.clone().unwrap()).unwrap()
}

fn assert_stays_queued(error: &EventError) {
    assert!(
        matches!(error, EventError::Retry(why) if why.contains(REFUSAL)),
        "{error:?}"
    );
}

#[tokio::test]
async fn a_newer_format_on_a_node_stops_rolls_and_rollbacks() {
    let world = DeployFixture::new();
    let rolled = world.run(EventKind::Moved).await.unwrap();
    world.fleet.edit_release("two", |it| it.format = NEWER);
    let before = (world.fleet.commits(), world.fleet.fences());
    world.app("second", "good", "1m");
    world.commit("Second");
    for event in [
        rollback(&world, &rolled, None),
        world.event(EventKind::Moved),
    ] {
        let report = world.deploy.run(&event).await.unwrap().report.unwrap();
        assert!(DeployFixture::refusal(&report).contains("WL416"));
        assert!(json!(report.outcome).to_string().contains(REFUSAL));
        assert_eq!((world.fleet.commits(), world.fleet.fences()), before);
    }
}

#[tokio::test]
async fn a_queued_turn_is_refused_with_a_newer_format_and_taken_with_an_unknown_field() {
    let world = DeployFixture::new();
    let (turn, worker) = (first_turn(&world).await, world.another("earlier"));
    let fences = world.fleet.fences();
    let mut newer = message(&turn);
    newer.plan.format = NEWER;
    let refused = worker.run(&turn.clone().with(json!(newer))).await;
    assert_stays_queued(&refused.unwrap_err());
    assert_eq!(world.fleet.fences(), fences);

    let mut data = json!(message(&turn));
    data["plan"]["later"] = json!(5);
    let taken = worker.run(&turn.clone().with(data)).await;
    assert!(taken.unwrap().then.is_some());
    assert_eq!(world.fleet.activations(), ["one"]);
}

#[tokio::test]
async fn an_unfinished_roll_with_a_newer_format_stays_in_the_journal() {
    let world = DeployFixture::new();
    let mut plan: Plan = message(&first_turn(&world).await).plan;
    plan.format = NEWER;
    let journal = StoreJournal::new(world.deploy.store.clone());
    journal.begin(&plan).await.unwrap();
    assert_stays_queued(&world.deploy.recover().await.unwrap_err());
    assert_stays_queued(&world.trouble(EventKind::Moved).await);

    // As `windlass roll` resumes it.
    let (roller, nodes) = (&world.deploy.roller, Arc::new(world.fleet.clone()));
    let driver = roller.driver(nodes, journal.clone(), &roller.signals());
    let permit = roller.permit(&plan.cluster).unwrap();
    let error = driver.resume(&permit, &plan.cluster).await.unwrap_err();
    assert!(format!("{:#}", anyhow::Error::from(error)).contains(REFUSAL));

    let open = journal.unfinished(&plan.cluster).await.unwrap();
    assert_eq!(open.unwrap().plan, plan);
    assert!(world.fleet.activations().is_empty());
}

#[tokio::test]
async fn a_node_with_a_newer_format_gets_no_membership_step() {
    let world = DeployFixture::new();
    let machines = Machines::from_model(&*roll_and_raise_format(&world).await);
    let observed = observe::glance(&world.fleet, &machines.order).await;
    let app = "app".parse().unwrap();
    let check = MembershipCheck::new(&app, (&machines, &observed), None, Timestamp::now());
    let has_step = |node: &str| {
        check
            .step(&node.parse().unwrap(), StepKind::Apply)
            .is_some()
    };
    assert_eq!(["one", "two"].map(has_step), [true, false]);
}

#[tokio::test]
async fn a_rolling_task_is_neither_opened_nor_resumed() {
    let world = DeployFixture::new();
    let model = roll_and_raise_format(&world).await;
    let conditions = TurnConditions::new(&model, &Components::default());
    let driver = RollingDriver {
        client: RollingClient {
            nodes: &world.fleet,
            holder: "earlier",
        },
        prober: &world.fleet,
        conditions: &conditions,
        supervisor: &Unattended,
    };
    let opening = driver.open(&RollingRequest::default()).await.unwrap_err();
    for error in [opening, driver.resume("run").await.unwrap_err()] {
        assert!(error.to_string().contains(REFUSAL), "{error}");
    }
}

#[tokio::test]
async fn the_label_of_an_owners_gate_stays_a_source() {
    let world = DeployFixture::new();
    let component = r#"name: app
description: What the test rolls.
on: all
files: [{ path: /etc/app.conf, content: text }]
gates: [{ command: good, label: "\0extension forged" }]
"#;
    world.write("components/app/component.yaml", component);
    world.commit("Name a gate like an extension");
    let plan = message(&first_turn(&world).await).plan;
    assert!(plan.sources.keys().any(|key| key.ends_with("forged")));
}
