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
use windlass_model::gate::{DnsExpect, Gate, NO_ANSWER, Probe, ProbeResult, REFUSED};
use windlass_model::ids::NodeName;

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
    /// Probes any gate but a command.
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
        let through_itself = |address: SocketAddr| {
            let jumped = self.nodes.jumped(address.ip());
            let jumped = jumped.filter(|own| !(own.is_published && has_route(address)))?;
            let held = SocketAddr::new(jumped.held, address.port());
            let name = format!("{held}, probed on {} itself", jumped.node);
            Some((jumped.node.clone(), held, name))
        };
        self.probe_relayed(gate.clone(), through_itself).await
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
            match self.relay(&node, held, &mut relays).await {
                Ok(local) => *address = local,
                Err(why) => {
                    let seen = format!("{why} ({name})");
                    return ProbeResult { ok: false, seen };
                }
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
        relays: &mut JoinSet<()>,
    ) -> Result<SocketAddr, String> {
        let stream = timeout(CONNECT_TIMEOUT, self.nodes.connect(node, held))
            .await
            .map_err(|_| format!("{NO_ANSWER} within {} s", CONNECT_TIMEOUT.as_secs()))?
            .map_err(|why| why.replace("Connection refused", REFUSED))?;
        let (local, tcp, udp) = local_port()
            .await
            .map_err(|error| format!("cannot listen on the worker's loopback: {error}"))?;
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
        Probe::Closed { .. } | Probe::Command { .. } => Vec::new(),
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
