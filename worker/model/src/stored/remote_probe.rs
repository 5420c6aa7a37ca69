//! A gate that involves another node than its own, as a command whose first line says what to do.

use serde::{Deserialize, Serialize};

use crate::gate::Probe;
use crate::ids::NodeName;

const MARK: &str = "# remote probe: ";

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum RemoteProbe {
    From { node: NodeName, probe: Probe },
    Login { node: NodeName },
}

impl RemoteProbe {
    pub(super) fn decode(run: &str) -> Option<Self> {
        serde_json::from_str(run.strip_prefix(MARK)?.lines().next()?).ok()
    }

    /// An older worker runs the result as a command, which must not pass.
    pub(super) fn encode(&self) -> String {
        let json = serde_json::to_string(self).unwrap_or_default();
        format!("{MARK}{json}\necho 'this gate needs a newer worker'; exit 1\n")
    }
}
