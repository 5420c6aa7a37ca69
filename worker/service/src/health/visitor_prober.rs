//! What a health check observes besides the gates of sites.

use std::net::SocketAddr;

use windlass_adapters::ports::{NodeWriter, SiteProber};
use windlass_adapters::probe::{self, NetProber};
use windlass_engine::probe::{DnsAnswer, OpenPort, ProbeError};

use crate::roll::Probes;

/// Reaches an address the way a roll does, also behind a jump node.
pub trait VisitorProber: SiteProber {
    fn open_port(
        &self,
        to: SocketAddr,
    ) -> impl Future<Output = Result<OpenPort, ProbeError>> + Send;
    fn lookup(
        &self,
        server: SocketAddr,
        name: &str,
        rtype: &str,
    ) -> impl Future<Output = Result<DnsAnswer, ProbeError>> + Send;
}

impl<N: NodeWriter> VisitorProber for Probes<'_, N, NetProber> {
    async fn open_port(&self, to: SocketAddr) -> Result<OpenPort, ProbeError> {
        let (to, _relays) = self.way_to(to).await?;
        probe::open_port(to).await
    }

    async fn lookup(
        &self,
        server: SocketAddr,
        name: &str,
        rtype: &str,
    ) -> Result<DnsAnswer, ProbeError> {
        let (server, _relays) = self.way_to(server).await?;
        probe::lookup(server, name, rtype).await
    }
}
