//! The next steps of a roll. Each is complete, so that the driver decides nothing.

use jiff::Timestamp;
use windlass_model::gate::Gate;
use windlass_model::ids::NodeName;

use super::event::{RollEvent, TurnAction};
use super::precheck::GatePrecheck;
use crate::outcome::Outcome;
use crate::plan::{Timing, Turn};

/// A node that boots needs about this long until it can report its turn.
const BOOT_SECONDS: u32 = 120;
/// Beyond what the steps may take, for the connections between them.
const SLACK_SECONDS: u32 = 60;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RollStep {
    Stage {
        node: NodeName,
    },
    Check {
        node: NodeName,
    },
    Drain {
        node: NodeName,
    },
    /// Arms the rollback timer with `seconds`.
    Activate {
        node: NodeName,
        seconds: u32,
    },
    Extend {
        node: NodeName,
        seconds: u32,
    },
    Undrain {
        node: NodeName,
    },
    Confirm {
        node: NodeName,
    },
    Rollback {
        node: NodeName,
        reason: String,
        /// Unless these gates hold first, the node keeps the new release.
        waits: Option<Hold>,
    },
    Hold(Hold),
    /// Probes once, while the releases are staged.
    Precheck(GatePrecheck),
    /// Asks the node for the status of its turn, not before this time.
    Ask {
        node: NodeName,
        not_before: Timestamp,
    },
    /// Only writes this event to the journal.
    Record(RollEvent),
    Finish(Outcome),
}

/// Probes gates until they have all held, or one failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hold {
    /// Whose turn it is.
    pub node: NodeName,
    /// `Before`, `Gates` or `Soak`.
    pub act: TurnAction,
    pub gates: Vec<WatchedGate>,
    /// Seconds that must pass even where no gate asks for them.
    pub at_least: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WatchedGate {
    /// Whose gate it is.
    pub node: NodeName,
    pub gate: Gate,
    pub purpose: HoldPurpose,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HoldPurpose {
    /// Must begin to hold within `deadline` seconds and then hold for `hold` seconds without a
    /// break.
    Must { hold: u32, deadline: u32 },
    /// Held before; may be broken for `tolerance` seconds.
    Keep { tolerance: u32 },
}

impl RollStep {
    pub fn node(&self) -> Option<&NodeName> {
        match self {
            Self::Stage { node }
            | Self::Check { node }
            | Self::Drain { node }
            | Self::Activate { node, .. }
            | Self::Extend { node, .. }
            | Self::Undrain { node }
            | Self::Confirm { node }
            | Self::Rollback { node, .. }
            | Self::Ask { node, .. } => Some(node),
            Self::Hold(hold) => Some(&hold.node),
            Self::Precheck(_) | Self::Record(_) | Self::Finish(_) => None,
        }
    }

    /// What the journal gets before the step is performed. A question to a node needs no entry.
    pub fn act(&self) -> Option<TurnAction> {
        Some(match self {
            Self::Stage { .. } => TurnAction::Stage,
            Self::Check { .. } => TurnAction::Check,
            Self::Drain { .. } => TurnAction::Drain,
            Self::Activate { .. } => TurnAction::Activate,
            Self::Extend { .. } => TurnAction::Extend,
            Self::Undrain { .. } => TurnAction::Undrain,
            Self::Confirm { .. } => TurnAction::Confirm,
            Self::Rollback { .. } => TurnAction::Rollback,
            Self::Hold(hold) => hold.act,
            Self::Precheck(_) | Self::Ask { .. } | Self::Record(_) | Self::Finish(_) => {
                return None;
            }
        })
    }
}

/// For how long the rollback timer is armed once the node was reached over a new connection: as
/// long as the rest of its turn may take.
pub(crate) fn extend_seconds(turn: &Turn, timing: &Timing) -> u32 {
    let gates = turn.gates.iter();
    let hold = gates.clone().map(|gate| gate.hold).max().unwrap_or(0);
    let deadline = gates.filter_map(|gate| gate.deadline).max().unwrap_or(0);
    let undrain: u32 = turn.undrain.iter().map(|command| command.timeout).sum();
    deadline.max(timing.healthy_deadline)
        + hold
        + undrain
        + timing.healthy_deadline
        + timing.min_healthy_time
        + SLACK_SECONDS
}

/// How long a node's status may stay unknown before an operator must act: until its rollback timer
/// must have fired, and the node may have booted. Each action counts with at most `longest`
/// seconds.
pub(super) fn turn_deadline(turn: &Turn, timing: &Timing, reached: bool, longest: u32) -> u32 {
    let commands = turn.forward.iter().chain(&turn.backward);
    let work = commands.map(|command| command.timeout.min(longest));
    let alone = if reached {
        extend_seconds(turn, timing)
    } else {
        timing.reconnect_deadline
    };
    work.fold(alone + BOOT_SECONDS, u32::saturating_add)
}
