//! How long deferred actions wait for their gates and for each other.

use windlass_engine::observed::DueMark;
use windlass_model::gate::Probe;
use windlass_model::reason::NotYet;

use super::*;

const NAMES: [&str; 4] = ["w", "x", "y", "z"];
const ALL_ON_A: [(&str, &str); 4] = [("a", "w"), ("a", "x"), ("a", "y"), ("a", "z")];

#[derive(Default)]
pub(super) struct Behaviour {
    /// This component's gate passes only its first probe.
    crashes: Option<&'static str>,
    /// The action of `w` reports "not yet" while another is due.
    waits_for_others: bool,
}

/// Each component has one gate.
pub(super) fn status(node: &NodeName, recorded: &Recorded) -> NodeState {
    let components = NAMES.map(|name| ReleaseComponent {
        watch: vec![fixtures::gate("unused", name)],
        ..fixtures::component(name, &[])
    });
    let gates = NAMES.map(|name| Gate {
        probe: Probe::Command {
            run: format!("probe {name}"),
            timeout: 5,
        },
        ..fixtures::gate(name, name)
    });
    let release = fixtures::release(node.as_str(), "c", &[], components.into(), gates.into());
    let mut state = fixtures::state(Some(&release));
    for (_, name) in recorded.due.iter().filter(|(own, _)| own == node) {
        let marks = &mut state.components.entry(name.clone()).or_default().due;
        marks.insert(DueMark::Apply);
    }
    state
}

impl Behaviour {
    pub(super) fn carry_out(
        &self,
        step: &MembershipStep,
        recorded: &mut Recorded,
    ) -> Result<Vec<u8>, NodeError> {
        let name = step.component.as_str();
        if step
            .commands
            .iter()
            .any(|it| it.label.starts_with("reload"))
        {
            recorded.steps.push(name.to_owned());
            if self.waits_for_others && name == "w" && recorded.due.len() > 1 {
                return Err(NodeError::Failed {
                    node: step.node.clone(),
                    step: NotYet::STEP.to_owned(),
                    why: "not yet".to_owned(),
                    log: Vec::new(),
                });
            }
        }
        if !step.clears.is_empty() {
            let member = (step.node.clone(), step.component.clone());
            recorded.due.remove(&member);
        }
        Ok(Vec::new())
    }

    pub(super) fn probe(&self, name: &str, recorded: &mut Recorded) -> (Option<i32>, String) {
        let fails = self.crashes == Some(name) && recorded.probed.iter().any(|it| it == name);
        recorded.probed.push(name.to_owned());
        (Some(i32::from(fails)), String::new())
    }
}

/// Runs rounds until one finds no step, and returns how many seconds they took.
async fn settle(behaviour: Behaviour, due: &[(&str, &str)]) -> (World, u64) {
    let world = World {
        deferred: Some(behaviour),
        ..World::default()
    };
    let due = due.iter().map(|(at, it)| (node(at), it.parse().unwrap()));
    world.recorded.lock().due = due.collect();
    let (began, mut memory) = (
        Instant::now(),
        Memory::beside_health_monitor(Arc::default()),
    );
    while world.round_with(None, &mut memory).await.is_busy {}
    (world, began.elapsed().as_secs())
}

#[tokio::test(start_paused = true)]
async fn four_actions_wait_only_for_the_last_ones_second_probe() {
    let (world, seconds) = settle(Behaviour::default(), &ALL_ON_A).await;
    assert_eq!((world.steps().as_str(), seconds), ("w, x, y, z", 2));
    let recorded = world.recorded.lock();
    assert!(recorded.due.is_empty());
    assert_eq!(
        recorded.probed.concat(),
        ["w", "wx", "wxy", "wxyz", "wxyz"].concat()
    );
}

#[tokio::test(start_paused = true)]
async fn a_service_that_crashes_after_its_first_probe_fails_the_next_action() {
    let behaviour = Behaviour {
        crashes: Some("x"),
        ..Behaviour::default()
    };
    let (world, _) = settle(behaviour, &ALL_ON_A).await;
    assert_eq!(world.steps(), "w, x, y");
    let recorded = world.recorded.lock();
    let failure = recorded.shown.last().unwrap();
    assert!(failure.starts_with("y has failed"), "{failure}");
    assert!(failure.contains("these gates fail: x"), "{failure}");
    assert_eq!(recorded.due.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn not_yet_is_retried_once_after_each_success() {
    let behaviour = Behaviour {
        waits_for_others: true,
        ..Behaviour::default()
    };
    let (world, _) = settle(behaviour, &[("a", "w"), ("b", "x"), ("b", "y")]).await;
    assert_eq!(world.steps(), "w, x, w, y, w");
    assert!(world.recorded.lock().due.is_empty());
}
