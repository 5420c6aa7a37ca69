//! Shows the progress of a roll: a line for each step that is over, and what is waited for.

use std::sync::atomic::{AtomicUsize, Ordering};

use windlass_engine::plan::Plan;
use windlass_engine::regression::ComparisonWarning;
use windlass_engine::roll::{JournalEntry, RollEvent, RollState};
use windlass_model::ids::NodeName;
use windlass_operations::console::Console as _;
use windlass_report::report::node_list::WIDEST_NAME;
use windlass_report::report::progress::{self, OfNode};
use windlass_service::roll::{AwaitedGate, Observer};

use super::output::Output;
use super::stop;

pub(super) struct LiveProgress {
    output: Output,
    /// How wide the column of the nodes is.
    width: AtomicUsize,
    /// How many gates do not count, because they failed before the roll.
    excused: AtomicUsize,
}

impl LiveProgress {
    pub(super) fn new(output: &Output) -> Self {
        Self {
            output: output.clone(),
            width: AtomicUsize::new(0),
            excused: AtomicUsize::new(0),
        }
    }

    pub(super) fn excused(&self) -> usize {
        self.excused.load(Ordering::Relaxed)
    }

    /// What a line about this node begins with.
    fn column(&self, node: Option<&NodeName>) -> String {
        let width = self.width.load(Ordering::Relaxed);
        node.map_or_else(String::new, |node| format!("{node:<width$}  "))
    }

    fn wait_for(&self, (node, words): OfNode<'_, String>) {
        let column = self.column(node);
        self.output.wait_for(&format!("{column}{words}"));
    }
}

impl Observer for LiveProgress {
    fn happened(&self, plan: &Plan, state: &RollState, entry: &JournalEntry) {
        match &entry.event {
            RollEvent::Opened { .. } | RollEvent::Resumed => {
                let widest = plan.turns.keys().map(|node| node.as_str().len()).max();
                let width = widest.unwrap_or_default().min(WIDEST_NAME);
                self.width.store(width, Ordering::Relaxed);
            }
            RollEvent::Cancelled => self.output.error(&stop::describe_stop(plan, state)),
            RollEvent::Prechecked { failing, .. } => {
                self.excused.store(failing.len(), Ordering::Relaxed);
            }
            _ => {}
        }
        if let Some((node, text)) = progress::finished(plan, state, &entry.event) {
            self.output.step(&self.column(node), &text);
        }
        let running = progress::running(plan, &entry.event);
        if let Some(awaited) = running.or_else(|| progress::awaited(state, &entry.event)) {
            self.wait_for(awaited);
        }
    }

    fn compared(&self, node: &NodeName, warning: &ComparisonWarning) {
        self.output
            .error(&format!("warning: turn of {node}: {warning}"));
    }

    fn waiting(&self, node: &NodeName, gate: Option<&AwaitedGate<'_>>) {
        let words = match gate {
            Some(gate) => progress::waits_for(node, gate.node, gate.label, gate.seen),
            None => "must stay healthy".to_owned(),
        };
        self.wait_for((Some(node), words));
    }

    /// No newer commit interrupts a roll by hand.
    fn stalls(&self, _: bool) {}
}

/// A roll that ends in an error leaves no live line behind.
impl Drop for LiveProgress {
    fn drop(&mut self) {
        self.output.settle();
    }
}
