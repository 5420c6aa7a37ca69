//! Probes exactly one address from the worker. `tcp`, `tls`, `http` and `dns` observe and judge
//! nothing. `gate` and `behaviour` choose what to observe, and pass it to `windlass_engine`.

mod behaviour;
mod dns;
mod gate;
mod http;
mod http_response;
mod site_health;
mod tcp;
mod tls;
mod trust;
mod verifier;

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use windlass_engine::probe::{DnsAnswer, OpenPort, ProbeError, verdict};
use windlass_engine::regression::{ProbeAnswer, ProbeQuery, answer};
use windlass_model::gate::{Gate, ProbeResult};

use crate::ports::Prober;
pub use site_health::{own_site_health, site_answers, site_health};
pub(crate) use tls::ServedCertificate;
use trust::Trust;

/// The longest time for one attempt; the roll repeats it until the gate's deadline.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);

/// Probes over the network.
#[derive(Debug, Clone)]
pub struct NetProber {
    trust: Trust,
    timeout: Duration,
}

impl NetProber {
    /// Trusts this machine's roots and those in `extra_ca`, for clusters with a certificate
    /// authority of their own.
    pub fn new(extra_ca: Option<&Path>) -> anyhow::Result<Self> {
        Ok(Self {
            trust: Trust::new(extra_ca, None)?,
            timeout: ATTEMPT_TIMEOUT,
        })
    }

    /// Also trusts the roots of the authorities from which a worker orders, which it keeps in its
    /// `state`.
    pub fn of_worker(extra_ca: Option<&Path>, state: &Path) -> anyhow::Result<Self> {
        Ok(Self {
            trust: Trust::new(extra_ca, Some(&state.join("certificates")))?,
            timeout: ATTEMPT_TIMEOUT,
        })
    }

    /// The certificate that is served at this address for a host, valid or not.
    pub async fn served(
        &self,
        connect: SocketAddr,
        host: &str,
    ) -> Result<ServedCertificate, String> {
        let served = tls::served(connect, host, &self.trust.now(), self.timeout).await;
        served.map_err(|error| error.to_string())
    }
}

pub async fn open_port(to: SocketAddr) -> Result<OpenPort, ProbeError> {
    tcp::open_port(to, ATTEMPT_TIMEOUT).await
}

pub async fn lookup(server: SocketAddr, name: &str, rtype: &str) -> Result<DnsAnswer, ProbeError> {
    Box::pin(dns::lookup(server, name, rtype, ATTEMPT_TIMEOUT)).await
}

impl Prober for NetProber {
    fn vantage(&self) -> Option<String> {
        Some(behaviour::vantage())
    }

    async fn observe(&self, query: &ProbeQuery, limit: Duration) -> ProbeAnswer {
        let observed = Box::pin(behaviour::observe(query, &self.trust, limit)).await;
        observed.unwrap_or_else(|error| answer::of_error(&query.request, &error))
    }

    async fn serial(&self, server: SocketAddr, zone: &str) -> Option<u32> {
        let answer = lookup(server, zone, "SOA").await.ok()?;
        answer.authoritative_serial().ok()
    }

    async fn probe(&self, gate: &Gate) -> ProbeResult {
        let result = Box::pin(gate::probe(&gate.probe, &self.trust, self.timeout)).await;
        result.unwrap_or_else(verdict::failed)
    }
}

#[cfg(test)]
mod tests;
