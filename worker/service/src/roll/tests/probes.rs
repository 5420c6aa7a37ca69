//! Gates of simulated nodes.

use std::net::SocketAddr;

use tokio::time::{Duration, sleep};
use windlass_adapters::ports::Prober;
use windlass_engine::regression::{ProbeAnswer, ProbeQuery};
use windlass_model::gate::{Gate, Probe, ProbeResult};
use windlass_model::ids::NodeName;

/// A site is up unless this release breaks it.
#[derive(Default)]
pub(super) struct Probes {
    pub(super) broken: Option<NodeName>,
}

impl Prober for Probes {
    async fn probe(&self, gate: &Gate) -> ProbeResult {
        sleep(Duration::from_millis(10)).await;
        let ok = match &gate.probe {
            Probe::Http(http) => self
                .broken
                .as_ref()
                .is_none_or(|node| !http.url.contains(node.as_str())),
            _ => true,
        };
        let seen = if ok {
            "200 OK"
        } else {
            "503 Service Unavailable"
        };
        ProbeResult {
            ok,
            seen: seen.to_owned(),
        }
    }

    fn vantage(&self) -> Option<String> {
        None
    }

    async fn observe(&self, _: &ProbeQuery, _: Duration) -> ProbeAnswer {
        ProbeAnswer::NoRoute
    }

    async fn serial(&self, _: SocketAddr, _: &str) -> Option<u32> {
        None
    }
}
