//! Whether anybody would learn of an alert, and of the death of the worker's machine.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _, UdpSocket};
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;
use windlass_model::model::Model;

use super::attempt::{SendAttempt, SendOptions};
use super::committed::reaches_anybody;
use super::silence::has_several_workers;
use super::silence_alarm::{self, ScheduleAnswer};
use crate::config::NotifyConfig;

const LOOKUP: Duration = Duration::from_secs(2);

/// Who is notified of what.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct NotifyCoverage {
    /// Whether anybody is notified of alerts.
    pub alerts: bool,
    /// What would report the failure of the worker's machine; null if nothing would.
    pub worker_failure: Option<FailureWitness>,
    /// What is missing, and the command that adds it.
    pub warning: Option<&'static str>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum FailureWitness {
    /// The cluster's other workers.
    Workers,
    /// The heartbeat's monitor.
    Heartbeat,
    /// A scheduled message, which the server has confirmed.
    Ntfy,
}

/// Why a target would not report it; the one that is closest to working first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum WitnessGap {
    Unscheduled,
    OldServer,
    SameMachine,
}

impl NotifyCoverage {
    pub const NO_WORKER: Self = Self::nobody(
        "Nobody would be notified if the node failed, because no worker watches it: run `windlass worker install`.",
    );
    pub const UNUSABLE: Self =
        Self::nobody("The worker cannot use notify.yaml: `windlass notify test` shows why.");

    const fn nobody(warning: &'static str) -> Self {
        Self {
            alerts: false,
            worker_failure: None,
            warning: Some(warning),
        }
    }

    /// On the worker's machine. Blocks. `groups`: the targets of `worker.yaml` and of `notify.yaml`.
    pub fn read(
        groups: &[(NotifyConfig, SendOptions)],
        model: Option<&Model>,
        state: &Path,
    ) -> Self {
        let (alarms, now) = (silence_alarm::load(state), Timestamp::now());
        let mut found = Vec::new();
        for (config, options) in groups {
            if !config.targets.is_empty() && model.is_some_and(has_several_workers) {
                found.push(Ok(FailureWitness::Workers));
            }
            if let Some(heartbeat) = &config.heartbeat {
                let attempt = SendAttempt::new(options, heartbeat.unencrypted);
                let url = attempt.url(None, Some(&heartbeat.url_file)).ok();
                found.push(match url.as_ref().and_then(|url| url.host_str()) {
                    Some(host) if shares_fate(host, model) => Err(WitnessGap::SameMachine),
                    _ => Ok(FailureWitness::Heartbeat),
                });
            }
            for topic in config
                .targets
                .iter()
                .filter_map(|it| it.value.ntfy_topic(options))
            {
                let alarm = alarms.get(&topic.id());
                let answer = alarm
                    .and_then(|it| it.last_attempt)
                    .map(|(_, answer)| answer);
                found.push(match answer {
                    Some(ScheduleAnswer::Unsupported | ScheduleAnswer::Unconfirmed) => {
                        Err(WitnessGap::OldServer)
                    }
                    _ if !alarm.is_some_and(|it| it.is_scheduled(now)) => {
                        Err(WitnessGap::Unscheduled)
                    }
                    _ if shares_fate(topic.host(), model) => Err(WitnessGap::SameMachine),
                    _ => Ok(FailureWitness::Ntfy),
                });
            }
        }
        Self::of(
            groups.iter().any(|(config, _)| reaches_anybody(config)),
            &found,
        )
    }

    fn of(alerts: bool, found: &[Result<FailureWitness, WitnessGap>]) -> Self {
        let worker_failure = found.iter().find_map(|it| it.ok());
        let gap = found.iter().filter_map(|it| it.err()).min();
        let warning = match (alerts, worker_failure, gap) {
            (true, Some(_), _) => None,
            (false, Some(_), _) => {
                Some("Nobody is notified of alerts: run `windlass notify add ntfy`.")
            }
            (false, None, _) => Some(
                "Nobody is notified of alerts, or if the worker's machine fails: run `windlass notify add ntfy`.",
            ),
            (true, None, None) => Some(
                "Nobody would be notified if the worker's machine failed: run `windlass notify add ntfy`.",
            ),
            (true, None, Some(WitnessGap::Unscheduled)) => Some(
                "Nobody would be notified if the worker's machine failed, because ntfy has not accepted its scheduled alarm yet. If that lasts, run `windlass notify test`.",
            ),
            (true, None, Some(WitnessGap::OldServer)) => Some(
                "Nobody would be notified if the worker's machine failed, because that needs ntfy 2.16. Upgrade the server, or run `windlass notify add heartbeat`.",
            ),
            (true, None, Some(WitnessGap::SameMachine)) => Some(
                "Nobody would be notified if the worker's machine failed, because the server that would report it runs there too: run `windlass notify add ntfy --name outside`.",
            ),
        };
        Self {
            alerts,
            worker_failure,
            warning,
        }
    }
}

/// Whether the server runs on this machine, or on the cluster's only node. That node's public
/// address may be a router's, and its sites' names may resolve to a CDN.
fn shares_fate(host: &str, model: Option<&Model>) -> bool {
    let single = model.filter(|model| model.nodes.len() == 1);
    let is_site = |model: &Model| {
        let mut names = model.sites.values().flat_map(|site| site.names());
        names.any(|name| name.as_str() == host)
    };
    if single.is_some_and(is_site) {
        return true;
    }
    let is_node = |ip: IpAddr| {
        let nodes = single.iter().flat_map(|model| model.nodes.values());
        nodes
            .flat_map(|node| node.addresses.values())
            .any(|it| it.value == ip)
    };
    resolve(host).any(|address| is_local(address) || is_node(address.ip()))
}

/// In a thread of its own, because a resolver that is down must not delay `windlass status`.
fn resolve(host: &str) -> impl Iterator<Item = SocketAddr> {
    let (host, (sender, receiver)) = (host.trim_matches(['[', ']']).to_owned(), mpsc::channel());
    std::thread::spawn(move || sender.send((host, 443).to_socket_addrs().ok()).is_ok());
    receiver
        .recv_timeout(LOOKUP)
        .ok()
        .flatten()
        .into_iter()
        .flatten()
}

/// The route to an address of this machine has the same address as its source. Nothing is sent.
fn is_local(address: SocketAddr) -> bool {
    let any = if address.is_ipv4() {
        "0.0.0.0:0"
    } else {
        "[::]:0"
    };
    let source = UdpSocket::bind(any).and_then(|socket| {
        socket.connect(address)?;
        socket.local_addr()
    });
    address.ip().is_loopback() || source.is_ok_and(|source| source.ip() == address.ip())
}

#[cfg(test)]
mod tests {
    use super::FailureWitness::{Heartbeat, Ntfy};
    use super::WitnessGap::{OldServer, SameMachine, Unscheduled};
    use super::*;

    #[test]
    fn one_witness_is_enough_and_each_gap_names_its_command() {
        for (alerts, found, words) in [
            (true, vec![Ok(Ntfy)], ""),
            (true, vec![Err(OldServer), Ok(Heartbeat)], ""),
            (true, vec![], "failed: run `windlass notify add ntfy`"),
            (true, vec![Err(OldServer)], "add heartbeat`"),
            (true, vec![Err(SameMachine)], "--name outside`"),
            (true, vec![Err(SameMachine), Err(Unscheduled)], "test`"),
            (false, vec![Ok(Heartbeat)], "of alerts: run"),
            (false, vec![], "of alerts, or if"),
        ] {
            let coverage = NotifyCoverage::of(alerts, &found);
            let warning = coverage.warning.unwrap_or_default();
            assert!(warning.contains(words), "{found:?}: {warning}");
            assert_eq!(warning.is_empty(), words.is_empty(), "{found:?}");
            assert_eq!(
                coverage.worker_failure.is_some(),
                found.iter().any(Result::is_ok)
            );
        }
    }
}
