//! Probes gates of nodes behind a jump node. The worker may have no way to their addresses, and every
//! roll would fail. So the node makes the connection itself, and the usual probe runs over it through
//! a port on the worker's loopback, which lives for one attempt.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use tokio::io::DuplexStream;
use tokio::net::{TcpListener, UdpSocket};
use tokio::task::JoinSet;
use tokio::time::{Duration, timeout};
use windlass_adapters::ports::{NodeWriter, Prober, SiteProber};
use windlass_engine::probe::{ProbeError, verdict};
use windlass_model::gate::{DnsExpect, Gate, Probe, ProbeResult};
use windlass_model::ids::NodeName;
use windlass_model::reason::REFUSED;

/// Includes a login over both hops.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);
/// The bits QR and TC in the third byte of a DNS message.
const TRUNCATED_RESPONSE: u8 = 0x82;

/// What probes go through.
pub struct Probes<'a, N, P> {
    pub nodes: &'a N,
    pub prober: &'a P,
}

impl<N: NodeWriter, P: Prober> Probes<'_, N, P> {
    /// Probes a gate whose connections the worker makes.
    pub(super) async fn probe_network(&self, gate: &Gate) -> ProbeResult {
        if let Probe::Closed { connect } = gate.probe
            && let Some(jumped) = self.nodes.jumped(connect.ip())
            && !(jumped.is_public && has_route(connect))
        {
            // The node's own view would prove nothing, and a private address may be another
            // machine's in the worker's network.
            let seen = "the worker has no route to this address".to_owned();
            return ProbeResult { ok: true, seen };
        }
        let route = |address| self.through_itself(address);
        self.probe_relayed(gate.clone(), route).await
    }

    fn through_itself(&self, address: SocketAddr) -> Option<(NodeName, SocketAddr, String)> {
        let jumped = self.nodes.jumped(address.ip())?;
        if jumped.is_published && has_route(address) {
            return None;
        }
        let held = SocketAddr::new(jumped.held, address.port());
        let name = format!("{held}, probed on {} itself", jumped.node);
        Some((jumped.node.clone(), held, name))
    }

    /// Where the worker connects to reach `address`, for as long as it keeps the tasks.
    pub(crate) async fn way_to(
        &self,
        mut address: SocketAddr,
    ) -> Result<(SocketAddr, JoinSet<()>), ProbeError> {
        let mut relays = JoinSet::new();
        if let Some((node, held, name)) = self.through_itself(address) {
            address = Box::pin(self.relay(&node, held, &name, &mut relays)).await?;
        }
        Ok((address, relays))
    }

    /// `route` gives for an address: the node that connects, where to, and how errors name that.
    /// With `None` the worker connects.
    pub(super) async fn probe_relayed(
        &self,
        mut relayed: Gate,
        route: impl Fn(SocketAddr) -> Option<(NodeName, SocketAddr, String)>,
    ) -> ProbeResult {
        let mut relays = JoinSet::new();
        let mut names = Vec::new();
        for address in asked(&mut relayed.probe) {
            let Some((node, held, name)) = route(*address) else {
                continue;
            };
            match self.relay(&node, held, &name, &mut relays).await {
                Ok(local) => *address = local,
                Err(error) => return verdict::failed(error),
            }
            names.push((address.to_string(), held.to_string()));
        }
        let mut result = self.prober.probe(&relayed).await;
        for (local, held) in names {
            result.seen = result.seen.replace(&local, &held);
        }
        result
    }

    /// The local port that leads to `held`.
    async fn relay(
        &self,
        node: &NodeName,
        held: SocketAddr,
        name: &str,
        relays: &mut JoinSet<()>,
    ) -> Result<SocketAddr, ProbeError> {
        let failed = |why: String| ProbeError::NotRelayed(format!("{why} ({name})"));
        let stream = timeout(CONNECT_TIMEOUT, self.nodes.connect(node, held))
            .await
            .map_err(|_| failed(ProbeError::TimedOut(CONNECT_TIMEOUT).to_string()))?
            .map_err(|why| failed(why.replace("Connection refused", REFUSED)))?;
        let (local, tcp, udp) = local_port()
            .await
            .map_err(|error| failed(format!("cannot listen on the worker's loopback: {error}")))?;
        relays.spawn(pass_on(tcp, stream));
        relays.spawn(send_to_tcp(udp));
        Ok(local)
    }
}

impl<N: NodeWriter, P: Prober> SiteProber for Probes<'_, N, P> {
    async fn probe_site(&self, gate: &Gate) -> ProbeResult {
        self.probe_network(gate).await
    }
}

/// The addresses from which a probe wants an answer.
fn asked(probe: &mut Probe) -> Vec<&mut SocketAddr> {
    match probe {
        Probe::Http(http) => vec![&mut http.connect],
        Probe::Tls { connect, .. } | Probe::Tcp { connect } => vec![connect],
        Probe::Dns {
            server,
            expect: DnsExpect::Serial { primary },
            ..
        } => vec![server, primary],
        Probe::Dns { server, .. } => vec![server],
        _ => Vec::new(),
    }
}

/// Connecting a UDP socket looks up the route and sends nothing.
fn has_route(to: SocketAddr) -> bool {
    let any = match to {
        SocketAddr::V4(_) => IpAddr::from(Ipv4Addr::UNSPECIFIED),
        SocketAddr::V6(_) => IpAddr::from(Ipv6Addr::UNSPECIFIED),
    };
    std::net::UdpSocket::bind((any, 0)).is_ok_and(|socket| socket.connect(to).is_ok())
}

/// One port for TCP and UDP. The kernel chooses it for TCP, so it may be taken for UDP.
async fn local_port() -> io::Result<(SocketAddr, TcpListener, UdpSocket)> {
    let mut tries = 8;
    loop {
        let tcp = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let local = tcp.local_addr()?;
        match UdpSocket::bind(local).await {
            Ok(udp) => return Ok((local, tcp, udp)),
            Err(error) if tries == 0 => return Err(error),
            Err(_) => tries -= 1,
        }
    }
}

async fn pass_on(listener: TcpListener, mut stream: DuplexStream) {
    if let Ok((mut client, _)) = listener.accept().await {
        // The probe reports what went wrong.
        let _ = tokio::io::copy_bidirectional(&mut client, &mut stream).await;
    }
}

/// SSH carries no UDP, so a DNS query comes back as truncated, and the client repeats it over TCP.
async fn send_to_tcp(socket: UdpSocket) {
    let mut message = [0; 512];
    while let Ok((length, client)) = socket.recv_from(&mut message).await {
        message[2] |= TRUNCATED_RESPONSE;
        let _ = socket.send_to(&message[..length], client).await;
    }
}
