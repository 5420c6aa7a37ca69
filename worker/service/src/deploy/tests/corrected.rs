//! After a rollback: a correction is rolled, whichever part it changes, and the same combination is
//! not.

use std::collections::BTreeSet;

use windlass_adapters::queue::EventKind::{Asked, Moved, Sweep};
use windlass_engine::outcome::Outcome;

use super::fixture::{CLUSTER, DeployFixture};
use super::pair::Pair;

/// A component of the second node alone, beside the one that both nodes have.
const SITE: &str = "\
name: site
description: What only the second node has.
on: { nodes: [two] }
files:
  - { path: /etc/site.conf, content: \"port PORT\\n\" }
gates:
  - { command: GATE, hold: 0s, deadline: 1s }
";

impl DeployFixture {
    fn site(&self, port: &str, gate: &str) {
        let site = SITE.replace("PORT", port).replace("GATE", gate);
        self.write("components/site/component.yaml", &site);
    }

    /// Both nodes are changed, and the second one fails.
    fn fails(&self) {
        self.app("second", "good", "1m");
        self.site("8085", "bad");
    }

    async fn moved(&self, subject: &str) -> &'static str {
        self.commit(subject);
        self.outcome().await
    }

    async fn outcome(&self) -> &'static str {
        self.run(Moved)
            .await
            .map_or("nothing", |it| it.outcome.word())
    }

    async fn failed() -> Self {
        let world = Self::new();
        world.run(Moved).await.unwrap();
        world.fails();
        assert_eq!(world.moved("Add a site").await, "rolled back");
        assert_eq!(world.fleet.activations(), ["one", "two", "one", "two"]);
        world
    }

    async fn forget_all(&self) {
        let forget =
            "DELETE FROM report; DELETE FROM quarantine; DELETE FROM cluster; DELETE FROM roll";
        let done = self.deploy.store.call(move |db| db.execute_batch(forget));
        done.await.unwrap();
    }
}

#[tokio::test]
async fn a_correction_of_any_part_is_tried() {
    // The first node's part is the same in all of them.
    let world = DeployFixture::failed().await;
    world.site("8081", "good");
    assert_eq!(world.moved("Correct the port").await, "rolled out");

    let world = DeployFixture::failed().await;
    world.site("8085", "good");
    assert_eq!(world.moved("Correct the gate").await, "rolled out");

    let world = DeployFixture::failed().await;
    let policy = CLUSTER.replace("healthy_deadline: 1m", "healthy_deadline: 2m");
    world.write("cluster.yaml", &policy);
    assert_eq!(world.moved("Wait for longer").await, "rolled back");

    let world = DeployFixture::failed().await;
    world.app("third", "good", "1m");
    assert_eq!(world.moved("Change another part").await, "rolled back");
}

#[tokio::test]
async fn the_same_is_held_and_says_where_it_failed() {
    let world = DeployFixture::failed().await;
    let activations = world.fleet.activations().len();
    world.write("README.md", "Nothing that is rolled.\n");
    world.commit("Explain");
    for forget in [false, true] {
        if forget {
            world.forget_all().await;
        }
        let report = world.run(Sweep).await.unwrap();
        assert_eq!(DeployFixture::refusal(&report), BTreeSet::from(["WL407"]));
        let Outcome::Refused { findings } = report.outcome else {
            unreachable!("it has findings")
        };
        let held = findings.iter().next().unwrap();
        let message = &held.message;
        assert!(
            message.starts_with("the same release was rolled back: ")
                && message.contains(": two: "),
            "{message}"
        );
        let hint = held.hint.as_deref().unwrap();
        assert!(hint.contains("`windlass retry CLUSTER`"), "{hint}");
    }
    assert_eq!(world.fleet.activations().len(), activations);
    assert_eq!(
        world.run(Asked).await.unwrap().outcome.word(),
        "rolled back"
    );
}

#[tokio::test]
async fn the_revert_of_a_revert_is_tried_once() {
    let world = DeployFixture::failed().await;
    for forget in [false, true] {
        world.git(&["revert", "--no-edit", "HEAD"]);
        assert_eq!(world.outcome().await, "unchanged");
        if forget {
            world.forget_all().await;
        }
        world.git(&["revert", "--no-edit", "HEAD"]);
        assert_eq!(world.outcome().await, "rolled back");
        assert_eq!(world.moved("Say more").await, "refused");
        world.git(&["reset", "--quiet", "--hard", "HEAD~"]);
    }
    // Another commit is rolled out in between.
    world.site("8081", "good");
    assert_eq!(world.moved("Correct the port").await, "rolled out");
    world.git(&["revert", "--no-edit", "HEAD"]);
    assert_eq!(world.outcome().await, "rolled back");
}

#[tokio::test]
async fn what_a_version_without_combinations_rolled_back_holds_only_its_commit() {
    let world = DeployFixture::failed().await;
    let activations = world.fleet.activations().len();
    world.fleet.forget_combinations();
    let report = world.run(Sweep).await.unwrap();
    assert_eq!(DeployFixture::refusal(&report), BTreeSet::from(["WL407"]));
    assert_eq!(world.fleet.activations().len(), activations);
    world.site("8085", "good");
    assert_eq!(world.moved("Correct the gate").await, "rolled out");

    // The new database does not say which commit it was, so it is tried once more.
    let world = DeployFixture::failed().await;
    world.fleet.forget_combinations();
    world.forget_all().await;
    assert_eq!(
        world.run(Sweep).await.unwrap().outcome.word(),
        "rolled back"
    );
    world.forget_all().await;
    assert_eq!(world.run(Sweep).await.unwrap().outcome.word(), "refused");
}

#[tokio::test]
async fn two_workers_try_a_correction_and_the_revert_of_a_revert() {
    let mut pair = Pair::new();
    pair.publish(Moved).await;
    pair.drain().await;
    pair.world.fails();
    pair.world.commit("Add a site");
    let steps: [fn(&DeployFixture); 5] = [
        |_| (),
        // The same, by the other worker.
        |world| {
            world.write("README.md", "Nothing that is rolled.\n");
            world.commit("Explain");
        },
        |world| drop(world.git(&["revert", "--no-edit", "HEAD~"])),
        |world| drop(world.git(&["revert", "--no-edit", "HEAD"])),
        |world| {
            world.site("8081", "good");
            world.commit("Correct the port");
        },
    ];
    let mut words = Vec::new();
    for step in steps {
        step(&pair.world);
        pair.publish(Moved).await;
        let reports = pair.drain().await;
        words.extend(reports.iter().map(|report| report.outcome.word()));
    }
    let wanted = [
        "rolled back",
        "refused",
        "unchanged",
        "rolled back",
        "rolled out",
    ];
    assert_eq!(words, wanted);
}

#[tokio::test]
async fn an_earlier_failure_is_named_only_while_its_change_is_kept() {
    for (port, is_named) in [("8085", true), ("8086", false)] {
        let world = DeployFixture::failed().await;
        world.site(port, "bad");
        let other = "{ name: other, on: all, files: [{ path: /etc/other, content: x }] }";
        world.write("components/other/component.yaml", other);
        world.commit("Add another component");
        let outcome = world.run(Moved).await.unwrap().outcome;
        let causes = format!("{:?}", outcome.failure().unwrap().causes);
        assert_eq!(causes.contains("in the same way"), is_named, "{causes}");
    }
}
