//! Which steps of different components run at the same time. A replaced node has to join every
//! service, and most of that time is spent waiting.

use super::job::JobKind;
use super::look::ComponentLook;
use crate::ids::ComponentName;

/// Is offered the next step of each component, in the components' order.
#[derive(Debug, Default)]
pub struct StepBatch {
    /// Those with a step, whether it was admitted or not.
    pending: Vec<ComponentName>,
    exclusive: bool,
}

impl StepBatch {
    /// The first step always runs. Only joining and forgetting overlap: they restart no member
    /// that serves, and no gate judges them.
    pub fn admit(&mut self, look: &ComponentLook<'_>, kind: &JobKind) -> bool {
        let overlaps = matches!(kind, JobKind::Join | JobKind::Forget(_));
        let admitted = if self.pending.is_empty() {
            self.exclusive = !overlaps;
            true
        } else {
            overlaps && !self.exclusive && !self.pending.iter().any(|it| look.comes_after(it))
        };
        self.pending.push(look.component.clone());
        admitted
    }
}

impl ComponentLook<'_> {
    fn comes_after(&self, other: &ComponentName) -> bool {
        let mut held = self.heard.values().filter_map(|heard| heard.held);
        held.any(|held| {
            held.needs.contains(other) || held.members.iter().any(|it| it.after.contains(other))
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::JobKind::{Apply, Bootstrap, Forget, Join, Remove};
    use super::*;
    use crate::members::Machines;
    use crate::observed::{NodeObservation, Observed};
    use crate::plan::fixtures::{self, member, node, now};

    /// `index` comes after `db`.
    fn admitted(steps: &[(&str, JobKind)]) -> String {
        let mut index = member("index");
        index.needs = vec!["db".parse().unwrap()];
        let components = vec![member("cache"), member("db"), index];
        let release = fixtures::release("a", "c", &[], components, vec![]);
        let state = NodeObservation::State(Box::new(fixtures::state(Some(&release))));
        let observed = Observed {
            nodes: [(node("a"), state)].into(),
            found: BTreeMap::new(),
        };
        let machines = Machines {
            cluster: vec![fixtures::cluster()],
            ..Machines::default()
        };
        let mut batch = StepBatch::default();
        let admitted = steps.iter().filter(|(name, kind)| {
            let name = name.parse().unwrap();
            let look = ComponentLook::new(&name, (&machines, &observed), None, now());
            batch.admit(&look, kind)
        });
        Vec::from_iter(admitted.map(|(name, _)| *name)).join(" ")
    }

    #[test]
    fn independent_services_are_joined_together() {
        let steps = [("cache", Forget(node("b"))), ("db", Join), ("index", Join)];
        assert_eq!(admitted(&steps), "cache db");
        assert_eq!(admitted(&[("cache", Join), ("index", Join)]), "cache index");
    }

    #[test]
    fn other_steps_run_alone_and_hold_up_their_dependants() {
        for kind in [Apply, Bootstrap, Remove] {
            assert_eq!(admitted(&[("cache", kind.clone()), ("db", Join)]), "cache");
            let steps = [("cache", Join), ("db", kind), ("index", Join)];
            assert_eq!(admitted(&steps), "cache");
        }
    }
}
