//! A gate stores three kinds of probe as a `Probe::Command`, and its watch options in its command.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::watch;
use crate::gate::{Gate, InstanceProbe, Probe};
use crate::ids::NodeName;

// Owners cannot choose a gate's timeout, so none of their commands has one of these.
const INSTANCE_SECONDS: u32 = 5;
const REMOTE_SECONDS: u32 = 6;

const REMOTE: &str = "# remote probe: ";

impl Serialize for Gate {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut stored = self.clone();
        stored.probe = self.stored_probe();
        Self::serialize(&stored, serializer)
    }
}

impl<'de> Deserialize<'de> for Gate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut gate = Self::deserialize(deserializer)?;
        if let Probe::Command { run, timeout } = &gate.probe {
            let timeout = *timeout;
            let (run, options) = watch::decode(run);
            gate.probe = decode(run, timeout).unwrap_or_else(|| Probe::Command {
                run: run.to_owned(),
                timeout,
            });
            gate.watch = options;
        }
        Ok(gate)
    }
}

impl Gate {
    /// The probe in its stored form, for text that a digest covers.
    pub fn stored_probe(&self) -> Probe {
        let (run, timeout) = match self.probe.clone() {
            Probe::Command { run, timeout } => (watch::encode(&run, &self.watch), timeout),
            Probe::From { node, probe } => {
                (RemoteProbe::From { node, probe }.encode(), REMOTE_SECONDS)
            }
            Probe::Login { node } => (RemoteProbe::Login { node }.encode(), REMOTE_SECONDS),
            Probe::Instance(instance) => (instance.encode(), INSTANCE_SECONDS),
            network => return network,
        };
        Probe::Command { run, timeout }
    }
}

/// `None` for a real command.
fn decode(run: &str, timeout: u32) -> Option<Probe> {
    match timeout {
        INSTANCE_SECONDS => InstanceProbe::decode(run).map(Probe::Instance),
        REMOTE_SECONDS => match RemoteProbe::decode(run)? {
            // One node's release must not run a command on another node.
            RemoteProbe::From { node, probe } => {
                probe.is_network().then_some(Probe::From { node, probe })
            }
            RemoteProbe::Login { node } => Some(Probe::Login { node }),
        },
        _ => None,
    }
}

/// A probe that involves another node, as the first line of a command.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum RemoteProbe {
    From { node: NodeName, probe: Box<Probe> },
    Login { node: NodeName },
}

impl RemoteProbe {
    fn decode(run: &str) -> Option<Self> {
        serde_json::from_str(run.strip_prefix(REMOTE)?.lines().next()?).ok()
    }

    /// A probe that `decode` rejects is run as this command, which must not pass.
    fn encode(&self) -> String {
        let json = serde_json::to_string(self).unwrap_or_default();
        format!("{REMOTE}{json}\necho 'this gate needs a newer worker'; exit 1\n")
    }
}
