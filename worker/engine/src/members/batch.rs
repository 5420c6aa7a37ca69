//! Which steps of different components run at the same time. A new cluster or node needs steps
//! for every service, and most of that time is spent waiting.

use std::collections::BTreeSet;

use windlass_model::ids::ComponentName;
use windlass_model::release::Directives;

use super::answer::AnswerWord;
use super::check::{Heard, MembershipCheck};
use super::step::StepKind;

/// Is offered the next step of each component, in the components' order.
#[derive(Debug, Default)]
pub struct StepBatch {
    /// Those with a step, whether it was admitted or not.
    pending: Vec<ComponentName>,
    first: Option<StepKind>,
    /// The first step may not overlap with any other.
    exclusive: bool,
}

impl StepBatch {
    /// The first step always runs. A join or a bootstrap may take long, so it is not added to a
    /// `forget`, whose own join would have to wait for it.
    pub fn admit(&mut self, check: &MembershipCheck<'_>, kind: &StepKind) -> bool {
        let is_forget = |kind: &StepKind| matches!(kind, StepKind::Forget(_));
        let admitted = self.first.as_ref().is_none_or(|first| {
            !self.exclusive
                && check.may_overlap(kind)
                && (is_forget(kind) || !is_forget(first))
                && !self.pending.iter().any(|other| check.comes_after(other))
        });
        if self.first.is_none() {
            self.exclusive = !check.may_overlap(kind);
        }
        self.first.get_or_insert_with(|| kind.clone());
        self.pending.push(check.component.clone());
        admitted
    }
}

impl MembershipCheck<'_> {
    /// Only steps that restart no serving member and that no gate judges, and only if every
    /// release that has the component opts in. Recovery from an outage runs alone.
    pub(super) fn may_overlap(&self, kind: &StepKind) -> bool {
        let is_empty = self.table.saying(AnswerWord::None).count() == self.table.answers.len();
        let allows = |directives: &Directives| match kind {
            StepKind::Join | StepKind::Invite(_) | StepKind::Forget(_) => directives.parallel,
            StepKind::Bootstrap => directives.parallel_bootstrap && is_empty,
            _ => false,
        };
        let mut members = self.heard.values().filter_map(Heard::members).peekable();
        members.peek().is_some() && members.all(|members| allows(&members.state.directives))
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
pub(super) mod tests {
    use std::collections::BTreeMap;

    use super::StepKind::{Apply, Bootstrap, Forget, Join, Remove};
    use super::*;
    use crate::members::Machines;
    use crate::observed::{NodeObservation, Observed, StateReply};
    use crate::plan::fixtures::{self, member, node, now};

    fn admitted(steps: &[(&str, StepKind)]) -> String {
        admitted_if("out id=x position=1", true, steps)
    }

    fn admitted_if(said: &str, parallel_bootstrap: bool, steps: &[(&str, StepKind)]) -> String {
        let names = Vec::from_iter(steps.iter().map(|step| step.0));
        with_checks(said, parallel_bootstrap, &names, |checks| {
            let mut batch = StepBatch::default();
            let offered = steps.iter().zip(checks);
            let admitted = offered.filter(|((_, kind), check)| batch.admit(check, kind));
            Vec::from_iter(admitted.map(|((name, _), _)| *name)).join(" ")
        })
    }

    /// `index` comes after `proxy`, and that after `db`. All but `serial` set `members.parallel`.
    pub(in crate::members) fn with_checks(
        said: &str,
        parallel_bootstrap: bool,
        names: &[&str],
        decide: impl FnOnce(&[MembershipCheck<'_>]) -> String,
    ) -> String {
        let (mut proxy, mut index) = (member("proxy"), member("index"));
        proxy.needs = vec!["db".parse().unwrap()];
        index.needs = vec![proxy.name.clone()];
        let mut components = vec![member("cache"), member("db"), proxy, index];
        for members in components.iter_mut().filter_map(|it| it.members.as_mut()) {
            members.state.directives.parallel = true;
            members.state.directives.parallel_bootstrap = parallel_bootstrap;
        }
        components.push(member("serial"));
        let release = fixtures::release("a", "c", &[], components, vec![]);
        let mut state = fixtures::state(Some(&release));
        for name in names {
            let component = state.components.entry(name.parse().unwrap()).or_default();
            component.reply = Some(StateReply {
                said: Ok(said.to_owned()),
                runs: false,
                by_hand: false,
                busy: false,
                awaits_turn: false,
            });
        }
        let state = NodeObservation::State(Box::new(state));
        let observed = Observed {
            nodes: [(node("a"), state)].into(),
            found: BTreeMap::new(),
        };
        let machines = Machines {
            cluster: vec![fixtures::cluster()],
            ..Machines::default()
        };
        let names: Vec<ComponentName> = names.iter().map(|it| it.parse().unwrap()).collect();
        let check = |name| MembershipCheck::new(name, (&machines, &observed), None, now());
        decide(&Vec::from_iter(names.iter().map(check)))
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
    fn only_empty_services_that_opt_in_are_bootstrapped_together() {
        let steps = ["cache", "db", "index", "serial"].map(|name| (name, Bootstrap));
        assert_eq!(admitted_if("none", true, &steps), "cache db");
        assert_eq!(admitted_if("none", false, &steps), "cache");
        assert_eq!(admitted_if("out id=x position=1", true, &steps), "cache");
        assert_eq!(admitted_if("no answer", true, &steps), "cache");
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
