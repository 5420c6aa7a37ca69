//! Gates that involve another node than their own. `Gate` cannot get a new field, so they are
//! stored as commands whose first line says what to do. Whatever looks for the worker's own probes
//! therefore passes them over.

use serde::{Deserialize, Serialize};

use crate::gate::Probe;
use crate::ids::NodeName;

const MARK: &str = "# remote probe: ";
/// No component's command gate has this limit, so none is taken for a remote probe.
const COMMAND_SECONDS: u32 = 6;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RemoteProbe {
    /// This node makes the probe's connections. Never a command.
    From { node: NodeName, probe: Probe },
    /// The worker can log in to this node over a new connection.
    Login { node: NodeName },
}

impl RemoteProbe {
    pub fn of(probe: &Probe) -> Option<Self> {
        let Probe::Command {
            run,
            timeout: COMMAND_SECONDS,
        } = probe
        else {
            return None;
        };
        match serde_json::from_str(run.strip_prefix(MARK)?.lines().next()?).ok()? {
            Self::From {
                probe: Probe::Command { .. },
                ..
            } => None,
            remote => Some(remote),
        }
    }

    pub fn is_login(probe: &Probe) -> bool {
        matches!(Self::of(probe), Some(Self::Login { .. }))
    }

    /// The node that makes the connections.
    pub fn origin(probe: &Probe) -> Option<NodeName> {
        match Self::of(probe)? {
            Self::From { node, .. } => Some(node),
            Self::Login { .. } => None,
        }
    }

    /// An older worker runs the result as a command, which must not pass.
    pub fn stored(&self) -> Probe {
        let json = serde_json::to_string(self).unwrap_or_default();
        Probe::Command {
            run: format!("{MARK}{json}\necho 'this gate needs a newer worker'; exit 1\n"),
            timeout: COMMAND_SECONDS,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn from_vps1(probe: Probe) -> RemoteProbe {
        let node = "vps1".parse().unwrap();
        RemoteProbe::From { node, probe }
    }

    #[test]
    fn a_stored_probe_is_read_again_but_no_command_passes_for_one() {
        let connect = "[2001:db8::1]:22".parse().unwrap();
        let remote = from_vps1(Probe::Closed { connect });
        assert_eq!(RemoteProbe::of(&remote.stored()), Some(remote.clone()));
        let Probe::Command { run, .. } = remote.stored() else {
            panic!("no command");
        };
        let of_component = Probe::Command { run, timeout: 30 };
        assert_eq!(RemoteProbe::of(&of_component), None);
        assert_eq!(RemoteProbe::of(&from_vps1(of_component).stored()), None);
    }
}
