//! What a gate's probe means. `Probe` cannot get a new variant, so four kinds of probe are stored as
//! its `Command`.

use super::instance_probe::InstanceProbe;
use super::remote_probe::RemoteProbe;
use crate::gate::Probe;
use crate::ids::NodeName;

// Owners cannot choose a gate's timeout, so none of their commands has one of these.
const INSTANCE_SECONDS: u32 = 5;
const REMOTE_SECONDS: u32 = 6;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProbeView<'a> {
    /// The worker makes the connections. Never a command.
    Network(&'a Probe),
    /// A command succeeds on the gate's node.
    Command { run: &'a str, timeout: u32 },
    /// This node makes the connections. Never a command.
    From { node: NodeName, probe: Probe },
    /// The worker can log in to this node over a new connection. Only in plans.
    Login { node: NodeName },
    /// The gate's node sends a request to one instance of a site. Only in plans.
    Instance(InstanceProbe),
}

impl<'a> ProbeView<'a> {
    pub fn of(stored: &'a Probe) -> Self {
        let Probe::Command { run, timeout } = stored else {
            return Self::Network(stored);
        };
        let timeout = *timeout;
        let decoded = match timeout {
            INSTANCE_SECONDS => InstanceProbe::decode(run).map(Self::Instance),
            REMOTE_SECONDS => RemoteProbe::decode(run).and_then(Self::of_remote),
            _ => None,
        };
        decoded.unwrap_or(Self::Command { run, timeout })
    }

    fn of_remote(remote: RemoteProbe) -> Option<Self> {
        match remote {
            // One node's release must not run a command on another node.
            RemoteProbe::From {
                probe: Probe::Command { .. },
                ..
            } => None,
            RemoteProbe::From { node, probe } => Some(Self::From { node, probe }),
            RemoteProbe::Login { node } => Some(Self::Login { node }),
        }
    }

    pub fn is_closed_port(&self) -> bool {
        match self {
            Self::Network(probe) => matches!(probe, Probe::Closed { .. }),
            Self::From { probe, .. } => matches!(probe, Probe::Closed { .. }),
            Self::Command { .. } | Self::Login { .. } | Self::Instance(_) => false,
        }
    }

    pub fn stored(self) -> Probe {
        let (run, timeout) = match self {
            Self::Network(probe) => return probe.clone(),
            Self::Command { run, timeout } => (run.to_owned(), timeout),
            Self::From { node, probe } => {
                (RemoteProbe::From { node, probe }.encode(), REMOTE_SECONDS)
            }
            Self::Login { node } => (RemoteProbe::Login { node }.encode(), REMOTE_SECONDS),
            Self::Instance(instance) => (instance.encode(), INSTANCE_SECONDS),
        };
        Probe::Command { run, timeout }
    }

    /// The node that the gate's `from` names.
    pub fn origin(self) -> Option<NodeName> {
        match self {
            Self::From { node, .. } => Some(node),
            Self::Network(_) | Self::Command { .. } | Self::Login { .. } | Self::Instance(_) => {
                None
            }
        }
    }
}
