//! Which steps of different components run at the same time. A replaced node has to join every
//! service, and most of that time is spent waiting.

use std::collections::BTreeSet;

use windlass_model::ids::ComponentName;
use windlass_model::stored::ScriptView;

use super::job::JobKind;
use super::look::{ComponentLook, Heard};

/// Is offered the next step of each component, in the components' order.
#[derive(Debug, Default)]
pub struct StepBatch {
    /// Those with a step, whether it was admitted or not.
    pending: Vec<ComponentName>,
    first: Option<JobKind>,
    /// The first step's component does not set `members.parallel`.
    exclusive: bool,
}

impl StepBatch {
    /// The first step always runs. Only joining and forgetting overlap: they restart no member
    /// that serves, and no gate judges them. A join may take long, so it is not added to a
    /// `forget`, whose own join would have to wait for it.
    pub fn admit(&mut self, look: &ComponentLook<'_>, kind: &JobKind) -> bool {
        if self.first.is_none() {
            self.exclusive = !look.is_parallel();
        }
        let allowed = self.first.is_none() || (!self.exclusive && look.is_parallel());
        let overlaps = matches!(
            (&self.first, kind),
            (None, _)
                | (Some(JobKind::Join), JobKind::Join | JobKind::Forget(_))
                | (Some(JobKind::Forget(_)), JobKind::Forget(_))
        );
        let admitted = allowed && overlaps && !self.pending.iter().any(|it| look.comes_after(it));
        self.first.get_or_insert_with(|| kind.clone());
        self.pending.push(look.component.clone());
        admitted
    }
}

impl ComponentLook<'_> {
    /// Whether every release that has the component sets `members.parallel`.
    pub(super) fn is_parallel(&self) -> bool {
        let mut members = self.heard.values().filter_map(Heard::members).peekable();
        members.peek().is_some() && members.all(|it| ScriptView::of(&it.state).directives.parallel)
    }

    /// Directly or through others, as far as the releases record it.
    pub(super) fn comes_after(&self, other: &ComponentName) -> bool {
        let mut releases = self.heard.values().flat_map(|heard| &heard.state.current);
        releases.any(|release| {
            let mut earlier = BTreeSet::new();
            for held in release.components.iter().rev() {
                if held.name == *self.component || earlier.contains(&held.name) {
                    earlier.extend(&held.needs);
                    earlier.extend(held.members.iter().flat_map(|it| &it.after));
                }
            }
            earlier.contains(other)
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

    /// `index` comes after `proxy`, and that after `db`. All but `serial` set `members.parallel`.
    fn admitted(steps: &[(&str, JobKind)]) -> String {
        let (mut proxy, mut index) = (member("proxy"), member("index"));
        proxy.needs = vec!["db".parse().unwrap()];
        index.needs = vec![proxy.name.clone()];
        let mut components = vec![member("cache"), member("db"), proxy, index];
        for members in components.iter_mut().filter_map(|it| it.members.as_mut()) {
            let mut script = ScriptView::of(&members.state);
            script.directives.parallel = true;
            members.state = script.stored();
        }
        components.push(member("serial"));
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
        let steps = [("cache", Join), ("db", Join), ("index", Join)];
        assert_eq!(admitted(&steps), "cache db");
        assert_eq!(admitted(&[("cache", Join), ("index", Join)]), "cache index");
    }

    #[test]
    fn steps_overlap_only_if_both_components_opt_in() {
        for kind in [Join, Forget(node("b"))] {
            let steps = |names: [&'static str; 3]| names.map(|name| (name, kind.clone()));
            assert_eq!(admitted(&steps(["serial", "cache", "db"])), "serial");
            assert_eq!(admitted(&steps(["cache", "serial", "db"])), "cache db");
        }
    }

    #[test]
    fn forgetting_waits_for_no_join() {
        let forget = |name| (name, Forget(node("b")));
        assert_eq!(admitted(&[forget("cache"), ("db", Join)]), "cache");
        assert_eq!(admitted(&[forget("cache"), forget("db")]), "cache db");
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
