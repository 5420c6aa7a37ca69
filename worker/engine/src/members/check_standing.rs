//! What a membership check has to tell: who says what, and which entries of `watch` are to be asked.

use std::collections::BTreeSet;

use windlass_model::gate::Gate;
use windlass_model::ids::NodeName;

use super::answer::AnswerWord;
use super::check::MembershipCheck;
use super::standing::{MachineStanding, Standing, Watched};
use super::step::StepKind;
use super::table::Wait;

impl<'a> MembershipCheck<'a> {
    /// The entries of `watch`, without those of members that are not in, and those to be asked from
    /// a node that is unreachable or in its turn.
    fn all_watched(&self) -> Vec<(&'a NodeName, &'a Gate)> {
        let asked = self.heard.iter().filter(|(node, own)| {
            (own.members().is_none() || self.is_in(node)) && !own.state.is_changing()
        });
        let can_ask = |node: &NodeName| {
            let heard = self.heard.get(node);
            heard.is_some_and(|it| it.state.current.is_some() && !it.state.is_changing())
        };
        let held = asked.filter_map(|(node, own)| Some((*node, own.held?)));
        held.flat_map(|(node, held)| held.watch.iter().map(move |gate| (node, gate)))
            .filter(|(_, gate)| gate.probe.origin().is_none_or(can_ask))
            .filter(|(_, gate)| !gate.watch.quiet)
            .collect()
    }

    /// Those of them that are to be probed.
    pub fn watch(&self) -> Vec<(&'a NodeName, &'a Gate)> {
        let mut all = self.all_watched();
        all.retain(|(node, gate)| self.machines.may_probe(node, gate));
        all
    }

    /// The others, which ask an address that their node does not have.
    fn unasked(&self) -> Vec<Watched> {
        let all = self.all_watched().into_iter();
        let refused = all.filter(|(node, gate)| !self.machines.may_probe(node, gate));
        let watched = refused.map(|(node, gate)| Watched {
            label: gate.label.clone(),
            seen: format!(
                "not queried: the definitions do not give {node} the address that its release names"
            ),
        });
        watched.collect()
    }

    pub(super) fn everybody(&self) -> Vec<NodeName> {
        let holders = self.heard.iter().filter(|(_, own)| own.members().is_some());
        let others = self.table.record.took_part.iter();
        let all = self.table.wanted.iter().chain(others);
        let mut seen = BTreeSet::new();
        let all = all.chain(holders.map(|(node, _)| *node));
        all.filter(|node| seen.insert(*node)).cloned().collect()
    }

    fn says(&self, node: &NodeName) -> String {
        let (said, given_up) = (
            self.said(node),
            self.witnesses.given_up_by(node, &self.stored),
        );
        match given_up.iter().map(NodeName::as_str).collect::<Vec<_>>() {
            names if names.is_empty() => said,
            names => format!(
                "{said}; no other machine confirms its record of a manual override that abandons {}",
                names.join(", ")
            ),
        }
    }

    fn said(&self, node: &NodeName) -> String {
        let Some(heard) = self.heard.get(node) else {
            let why = self.unheard.get(node);
            return format!(
                "not responding: {}",
                why.map_or("it has no file", String::as_str)
            );
        };
        let answer = self.table.answers.get(node).and_then(Option::as_ref);
        match (heard.reply().map(|own| &own.said), answer) {
            (Some(Ok(said)), Some(own)) if own.word == AnswerWord::Lost => {
                format!("{said}: its copy is missing or invalid")
            }
            (Some(Ok(said)), Some(_)) => said.clone(),
            (Some(Ok(said)), None) => format!("not responding: `{said}` is not a valid state"),
            (Some(Err(why)), _) => format!("not responding: {why}"),
            (None, _) if heard.state.is_changing() => {
                "not responding: it is in its turn".to_owned()
            }
            (None, _) => "not installed".to_owned(),
        }
    }

    /// `due`: as `due` gave it. What failed and what the probes of `watch` find, the caller adds.
    pub fn standing(&self, settled: bool, due: &[(NodeName, StepKind)]) -> Standing {
        let decision = self.decide(settled);
        let since = self.stored.waits_since();
        // In the first seconds of every ordinary boot the line to type would be wrong.
        let waited = since.map(|since| self.now.duration_since(since));
        let is_long = waited >= self.settle().map(|settle| settle * 2);
        let machines = self.everybody().into_iter().map(|node| MachineStanding {
            is_in: self.is_in(&node),
            says: self.says(&node),
            node,
        });
        Standing {
            component: self.component.clone(),
            machines: machines.collect(),
            founded: self.stored.founded(),
            choice: decision.choice.filter(|_| is_long && !self.is_busy()),
            wait: decision.wait,
            since,
            next: due.iter().map(|(node, kind)| kind.words(node)).collect(),
            failed: Vec::new(),
            watched: self.unasked(),
        }
    }

    /// `Standing::choice` without the delay, where waiting cannot help while nodes stay as they are.
    pub fn prompt_choice(&self) -> Option<NodeName> {
        let decision = self.decide(true);
        let is_final = match &decision.wait {
            Some(Wait::Silent(nodes)) => nodes.iter().all(|node| !self.heard.contains_key(node)),
            Some(Wait::Lost(_)) => true,
            _ => false,
        };
        decision.choice.filter(|_| is_final && !self.is_busy())
    }
}
