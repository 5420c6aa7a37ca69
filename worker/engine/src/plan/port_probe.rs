//! The `tcp` and `closed` gates that one node probes for others. A firewall has dozens, so they
//! share one command. The node measures the silence itself: a slow or lost SSH connection must not
//! look like a closed port.

use std::fmt::Write as _;
use std::net::SocketAddr;

use windlass_model::gate::{Probe, ProbeResult};
use windlass_model::reason::ProbeFailure;

const OPEN_SECONDS: u32 = 4;
/// Long enough for a lost first packet to be sent again.
const SILENCE_SECONDS: u32 = 2;
/// Prints the index, the exit status, and the reason; `dialling` where the attempt had no end.
pub(crate) const DIAL: &str = r#"dial() {
said=$(LC_ALL=C timeout "$4" bash -c 'echo dialling; exec 3<>"/dev/tcp/$1/$2"' bash "$2" "$3" 2>&1) && code=0 || code=$?
echo "$1 $code ${said##*: }"
}
"#;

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
        let mut script = DIAL.to_owned();
        for (index, probe) in probes.iter().enumerate() {
            let (ip, port) = (probe.address.ip(), probe.address.port());
            let _ = writeln!(script, "dial {index} {ip} {port} {} &", probe.seconds());
        }
        script + "wait\n"
    }

    /// A result for each probe, from what `script` printed.
    pub fn results(probes: &[Self], output: &str) -> Vec<ProbeResult> {
        let result = |(index, probe): (usize, &Self)| {
            let prefix = format!("{index} ");
            let line = output.lines().find_map(|line| line.strip_prefix(&prefix));
            probe.judge(line.unwrap_or("the node reported no result"))
        };
        probes.iter().enumerate().map(result).collect()
    }

    fn seconds(&self) -> u32 {
        if self.must_be_open {
            OPEN_SECONDS
        } else {
            SILENCE_SECONDS
        }
    }

    fn judge(&self, line: &str) -> ProbeResult {
        let (is_open, seen) = match line {
            "0 dialling" => (Some(true), "a connection was accepted".to_owned()),
            "124 dialling" => {
                let seen = format!("{} within {} s", ProbeFailure::TimedOut, self.seconds());
                (Some(false), seen)
            }
            "1 Connection refused" => (Some(false), ProbeFailure::Refused.to_string()),
            "1 No route to host" => (Some(false), ProbeFailure::HostUnreachable.to_string()),
            "1 Network is unreachable" => (None, ProbeFailure::NoRoute.to_string()),
            other => (None, format!("the attempt to connect failed ({other})")),
        };
        let seen = match is_open {
            None if !self.must_be_open => format!("cannot tell whether the port is closed: {seen}"),
            _ => seen,
        };
        let ok = is_open == Some(self.must_be_open);
        ProbeResult { ok, seen }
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
