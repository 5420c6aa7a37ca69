//! The `tcp` and `closed` gates that one node probes for others. A firewall has dozens, so they
//! share one command.

use std::net::SocketAddr;
use std::time::Duration;

use windlass_model::gate::{Probe, ProbeResult};

use crate::probe::on_node::{self, NodeRequest, NodeRequestKind};
use crate::probe::verdict;

const OPEN_LIMIT: Duration = Duration::from_secs(4);
/// Long enough for a lost first packet to be sent again.
const SILENCE_LIMIT: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PortProbe {
    address: SocketAddr,
    must_be_open: bool,
}

impl PortProbe {
    /// The most that `script` should be given.
    pub const BATCH: usize = 48;
    /// For a script on a busy node.
    pub const BATCH_SECONDS: u32 = 20;

    pub fn of(probe: &Probe) -> Option<Self> {
        let (address, must_be_open) = match probe {
            Probe::Tcp { connect } => (*connect, true),
            Probe::Closed { connect } => (*connect, false),
            _ => return None,
        };
        Some(Self {
            address,
            must_be_open,
        })
    }

    pub fn script(probes: &[Self]) -> String {
        on_node::script(&Vec::from_iter(probes.iter().map(Self::request)))
    }

    /// A result for each probe, from what `script` printed.
    pub fn results(probes: &[Self], output: &str) -> Vec<ProbeResult> {
        let requests = Vec::from_iter(probes.iter().map(Self::request));
        probes
            .iter()
            .zip(on_node::responses(&requests, output))
            .map(|(probe, response)| verdict::port(probe.must_be_open, response.map(drop)))
            .collect()
    }

    fn request(&self) -> NodeRequest<'static> {
        NodeRequest {
            to: self.address,
            limit: if self.must_be_open {
                OPEN_LIMIT
            } else {
                SILENCE_LIMIT
            },
            kind: NodeRequestKind::Connect,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_closed_only_if_the_node_tried_it() {
        let connect = "10.0.0.1:22".parse().unwrap();
        let probes = [Probe::Tcp { connect }, Probe::Closed { connect }];
        let probes = probes.map(|probe| PortProbe::of(&probe).unwrap());
        for (line, wanted) in [
            ("0 dialling", [true, false]),
            ("124 dialling", [false, true]),
            ("1 Connection refused", [false, true]),
            ("1 No route to host", [false, true]),
            ("1 Network is unreachable", [false, false]),
            ("124 ", [false, false]),
            ("127 No such file or directory", [false, false]),
        ] {
            let results = PortProbe::results(&probes, &format!("1 {line}\n0 {line}\n"));
            let passed: Vec<bool> = results.iter().map(|result| result.ok).collect();
            assert_eq!(passed, wanted, "{line}");
        }
        let results = PortProbe::results(&probes, "11 124 dialling\nKilled");
        assert!(results.iter().all(|result| !result.ok));
    }
}
