//! Counts what a roll of an application leaves out, and what it keeps.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use windlass_adapters::ports::Prober;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::fixtures::{self, PlanFixture};
use windlass_engine::regression::{ProbeAnswer, ProbeQuery};
use windlass_model::gate::{Gate, Probe, ProbeResult};
use windlass_model::release::{Check, CheckOn, Release};

use super::fixture::RollFixture;
use super::fleet::Fleet;
use crate::roll::Driver;
use crate::roll::observer::NoObserver;
use crate::roll::turns::MessageJournal;

const NODES: [&str; 3] = ["a", "b", "c"];

/// With a vantage, the driver repeats the owner's login.
struct SeeingProber;

impl Prober for SeeingProber {
    async fn probe(&self, _: &Gate) -> ProbeResult {
        let seen = String::new();
        ProbeResult { ok: true, seen }
    }

    fn vantage(&self) -> Option<String> {
        Some("worker".to_owned())
    }

    async fn observe(&self, _: &ProbeQuery, _: Duration) -> ProbeAnswer {
        ProbeAnswer::NoRoute
    }

    async fn serial(&self, _: SocketAddr, _: &str) -> Option<u32> {
        None
    }
}

/// Twelve components with a checker each. `member` is the database's gate.
fn release(name: &str, (image, rules): (&str, &str), member: &str) -> Release {
    let others = (0..9).map(|number| format!("other{number}"));
    let names = ["stacks", "firewall", "database"].map(str::to_owned);
    let components = names.into_iter().chain(others).map(|name| {
        let mut component = fixtures::component(&name, &[]);
        (component.drain, component.undrain) = (Vec::new(), Vec::new());
        component.checks.push(Check {
            command: component.remove[0].clone(),
            fail_on: None,
            finding: None,
            on: CheckOn::Node,
            scripts: [].into(),
        });
        component
    });
    let gates = [("instance", "stacks"), (member, "database")].map(|(run, component)| Gate {
        probe: Probe::Command {
            run: run.to_owned(),
            timeout: 30,
        },
        hold: 0,
        ..fixtures::gate(run, component)
    });
    let files = [
        ("/etc/stacks/shop", "stacks", image),
        ("/etc/rules", "firewall", rules),
    ];
    let mut release = fixtures::release(name, image, &files, components.collect(), gates.into());
    release.meta.application_files =
        serde_json::from_str(r#"[{"prefix": "/etc/stacks/"}]"#).unwrap();
    release
}

/// `rules` are the last node's.
async fn roll(rules: &str, member: &str) -> (Outcome, Arc<Fleet>) {
    let old = |name| fixtures::state(Some(&release(name, ("old", "old"), member)));
    let new = |name| {
        release(
            name,
            ("new", if name == "c" { rules } else { "old" }),
            member,
        )
    };
    let bundle = fixtures::bundle("new", NODES.map(new).into());
    let states = NODES.map(|name| (name, old(name)));
    let plan = PlanFixture::new(bundle.clone(), states.to_vec()).plan();
    let fleet = Arc::new(Fleet::of(
        states.map(|(name, state)| (fixtures::node(name), state)),
    ));
    let (prober, journal) = (Arc::new(SeeingProber), MessageJournal::new(usize::MAX));
    let driver = Driver::new(Arc::clone(&fleet), prober, journal, Arc::new(NoObserver));
    let world = RollFixture::new(None);
    let permit = world.permit();
    let rolling = Box::pin(driver.drive(&permit, plan, Arc::new(bundle), "worker"));
    (rolling.await.unwrap(), fleet)
}

#[tokio::test(start_paused = true)]
async fn one_other_file_brings_back_all_that_an_application_roll_leaves_out() {
    for (rules, checkers, members, logs_in) in [("old", 3, 6..21, false), ("new", 36, 60..99, true)]
    {
        let (outcome, fleet) = roll(rules, "member").await;
        assert_eq!(outcome.word(), "rolled out");
        let scripts = fleet.scripts();
        let count = |script: &str| scripts.iter().filter(|it| *it == script).count();
        let (instance, member) = (count("instance"), count("member"));
        assert_eq!(fleet.checkers(), checkers);
        assert!(members.contains(&member), "{member} probes of members");
        assert!(instance >= 60, "{instance} probes of instances");
        assert_eq!(scripts.len() > instance + member, logs_in);
        let extended = fleet
            .log()
            .into_iter()
            .filter(|it| it.starts_with("extend"));
        assert_eq!(extended.count(), NODES.len());
    }
}

#[tokio::test(start_paused = true)]
async fn a_database_that_fails_under_the_new_release_rolls_it_back() {
    assert_eq!(roll("old", "crash").await.0.word(), "rolled back");
}
