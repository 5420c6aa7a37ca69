//! Probes gates from the worker: exactly the address that the plan names, one attempt at a time,
//! with a short text on the result. The roll decides how long a gate must hold and how long to
//! wait.

mod behaviour;
mod certificate;
mod dns;
mod expired_certificate;
mod http;
mod site_health;
mod tcp;
mod tls;
mod trust;
mod visitor;

use std::future::Future;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use windlass_engine::regression::{ProbeAnswer, ProbeQuery};
use windlass_model::gate::{Gate, Probe, ProbeResult};

use crate::ports::Prober;
pub use certificate::ServedCertificate;
pub use site_health::site_health;
pub use site_health::{own_site_health, site_answers};
use trust::Trust;

/// The longest time for one attempt; the roll repeats it until the gate's deadline.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);

/// A port that does not answer for this long counts as closed. The time is short, because a
/// firewall that drops packets makes every probe of a closed port take all of it.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(1);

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
        certificate::fetch_certificate(connect, host, &self.trust.now(), self.timeout).await
    }
}

impl Prober for NetProber {
    fn vantage(&self) -> Option<String> {
        Some(behaviour::vantage())
    }

    async fn observe(&self, query: &ProbeQuery, limit: Duration) -> ProbeAnswer {
        Box::pin(behaviour::observe(query, &self.trust, limit)).await
    }

    async fn serial(&self, server: SocketAddr, zone: &str) -> Option<u32> {
        dns::serial_of(server, zone, self.timeout).await.ok()
    }

    fn probe(&self, gate: &Gate) -> impl Future<Output = ProbeResult> + Send {
        let probe = gate.probe.clone();
        async move {
            let seen = match &probe {
                Probe::Http(wanted) => http::probe(wanted, &self.trust.now(), self.timeout).await,
                Probe::Tls {
                    connect,
                    name,
                    days_left,
                    serial,
                } => {
                    // A certificate that was ordered need only be this one and in force, however
                    // soon it expires.
                    if let (0, Some(serial)) = (days_left, serial) {
                        self.trust.ordered.add(serial);
                    }
                    let wanted = tls::ExpectedCertificate {
                        name,
                        days_left: *days_left,
                        serial: serial.as_deref(),
                    };
                    tls::probe(*connect, &wanted, &self.trust.now(), self.timeout).await
                }
                Probe::Tcp { connect } => tcp::open(*connect, self.timeout).await,
                Probe::Closed { connect } => {
                    tcp::closed(*connect, self.timeout.min(SILENCE_TIMEOUT)).await
                }
                Probe::Dns {
                    server,
                    name,
                    rtype,
                    expect,
                } => dns::probe(*server, name, rtype, expect, self.timeout).await,
                Probe::Command { .. } => {
                    Err("commands run on the node, not on the worker".to_owned())
                }
            };
            match seen {
                Ok(seen) => ProbeResult { ok: true, seen },
                Err(seen) => ProbeResult { ok: false, seen },
            }
        }
    }
}

#[cfg(test)]
mod tests;
