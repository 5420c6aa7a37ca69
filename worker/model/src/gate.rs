//! Gates: conditions probed before or after a node's turn. Here they are fully resolved (addresses,
//! names, expectations), so that a probe decides nothing.

mod instance;
mod watch;

use std::collections::BTreeMap;
use std::net::SocketAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::finding::Location;
use crate::ids::{ComponentName, NodeName};
use crate::reason::ProbeFailure;

pub use instance::{HealthRequest, InstanceProbe};
pub(crate) use watch::WRAPPER;
pub use watch::{ApplicationOutput, ValueOutput, ValueUnit, WatchOptions};

/// For how many days a certificate must be valid if no gate says otherwise; fewer for one with a
/// short lifetime.
pub const USUAL_DAYS: u32 = 7;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self")]
pub struct Gate {
    /// Unique and stable within the release: "haproxy: https://blog.example.org/ on vps1".
    pub label: String,
    pub component: ComponentName,
    pub probe: Probe,
    /// Seconds for which it must hold without a break.
    pub hold: u32,
    /// Seconds until which it must have begun to hold; `None`: the policy's `healthy_deadline`.
    pub deadline: Option<u32>,
    pub scope: GateScope,
    /// Nodes that must hold their new release (turn done, or unchanged) before this gate means anything,
    /// e.g. the primary of a zone.
    pub needs: Vec<NodeName>,
    /// Also probed before the node's turn begins (a condition of the cluster that must hold first).
    pub before: bool,
    /// Only an entry of `watch` whose probe is a command has any.
    #[serde(skip)]
    pub watch: WatchOptions,
}

impl Gate {
    /// The label without the node's name, so that a gate has one name on all nodes.
    pub fn subject(&self, node: &NodeName) -> &str {
        subject(&self.label, node)
    }
}

pub fn subject<'a>(label: &'a str, node: &NodeName) -> &'a str {
    let rest = label.strip_suffix(node.as_str());
    rest.and_then(|rest| rest.strip_suffix(" on "))
        .unwrap_or(label)
}

/// Something in the cluster repository that a gate follows from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Source {
    pub kind: SourceKind,
    pub at: Location,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SourceKind {
    /// Where a site's application listens.
    Port,
    /// How it answers when it is well.
    Health,
    /// A name of a site.
    Host,
    /// Its certificate.
    Tls,
    Zone,
    /// The gate itself, as its component writes it.
    Gate,
}

/// Sources by the subject of their gates.
pub type Sources = BTreeMap<String, Vec<Source>>;

/// Whose turns a gate watches.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum GateScope {
    /// In its node's turn, and afterwards until the roll ends.
    #[default]
    Node,
    /// In every turn of the roll, also where its own node is unchanged.
    Cluster,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Probe {
    /// A request to exactly this address, whatever DNS says; the URL's host goes into SNI and `Host`.
    Http(HttpProbe),
    /// A TLS handshake with SNI; the served certificate covers the name, is in force, and its chain is complete.
    Tls {
        connect: SocketAddr,
        name: String,
        /** Must not expire within this many days. */
        days_left: u32,
        /** In hexadecimal digits: exactly this certificate, not the one before it. */
        #[serde(default, skip_serializing_if = "Option::is_none")]
        serial: Option<String>,
    },
    /// A TCP connection is accepted.
    Tcp { connect: SocketAddr },
    /// A TCP connection from the worker is refused or ignored: what must not be reachable.
    Closed { connect: SocketAddr },
    /// A DNS answer from exactly this server.
    Dns {
        server: SocketAddr,
        name: String,
        rtype: String,
        expect: DnsExpect,
    },
    /// A command on the node succeeds.
    Command { run: String, timeout: u32 },
    // These three are stored only within a gate: see `Gate::stored_probe`.
    /// This node makes the connections of a probe for which `is_network` holds.
    #[serde(skip)]
    From { node: NodeName, probe: Box<Self> },
    /// The worker can log in to this node over a new connection. Only in plans.
    #[serde(skip)]
    Login { node: NodeName },
    /// The gate's node sends a request to one instance of a site. Only in plans.
    #[serde(skip)]
    Instance(InstanceProbe),
}

impl Probe {
    /// Whether it asks a service for clients, and not the machine itself.
    pub fn is_of_service(&self) -> bool {
        self.is_network() && !self.is_closed_port()
    }

    /// Whether the worker makes its connections.
    pub fn is_network(&self) -> bool {
        match self {
            Self::Http(_)
            | Self::Tls { .. }
            | Self::Tcp { .. }
            | Self::Closed { .. }
            | Self::Dns { .. } => true,
            Self::Command { .. } | Self::From { .. } | Self::Login { .. } | Self::Instance(_) => {
                false
            }
        }
    }

    pub fn is_closed_port(&self) -> bool {
        match self {
            Self::From { probe, .. } => probe.is_closed_port(),
            other => matches!(other, Self::Closed { .. }),
        }
    }

    /// The node that the gate's `from` names.
    pub fn origin(&self) -> Option<&NodeName> {
        match self {
            Self::From { node, .. } => Some(node),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HttpProbe {
    pub url: String,
    pub connect: SocketAddr,
    /// Accepted status codes.
    pub status: Vec<u16>,
    /// The body contains this.
    pub body: Option<String>,
    /// The certificate must be valid for an https URL (checked against the worker's trust roots).
    pub verify: bool,
    #[serde(flatten)]
    pub leeway: HttpLeeway,
}

/// What a probe of a site accepts, beside its status codes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HttpLeeway {
    /// Every status below this one, except 421.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub below: Option<u16>,
    /// A redirect only if its `Location` begins like this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
    /// Every redirect to https.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub to_https: bool,
    /// The edge's word that the application does not answer: 502, 503 or 504.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_be_down: bool,
}

/// An edge's word that it has no such site.
const MISDIRECTED: u16 = 421;

impl HttpProbe {
    /// Whether it is the answer that is wanted. Its body is still to be looked at.
    pub fn is_wanted(&self, status: u16, location: Option<&str>) -> bool {
        let wanted = self.leeway.location.as_deref();
        let wanted = wanted.filter(|_| (300..400).contains(&status));
        self.accepts(status)
            && wanted.is_none_or(|own| location.is_some_and(|to| to.starts_with(own)))
    }

    /// Whether the gate holds with this answer although it is not the one that is wanted.
    pub fn is_tolerated(&self, status: u16, location: Option<&str>) -> bool {
        match status {
            300..400 => {
                self.leeway.to_https && location.is_some_and(|to| to.starts_with("https://"))
            }
            502..=504 => self.leeway.may_be_down,
            _ => false,
        }
    }

    pub fn accepts(&self, status: u16) -> bool {
        let is_below = self.leeway.below.is_some_and(|limit| status < limit);
        self.status.contains(&status) || is_below && status != MISDIRECTED
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum DnsExpect {
    /// NOERROR with at least these records, as zone files write them.
    Answer(Vec<String>),
    /// An SOA whose serial is the primary's or higher (RFC 1982).
    Serial { primary: SocketAddr },
    /// NOERROR and an authoritative SOA.
    Authoritative,
}

/// What a probe saw.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProbeResult {
    pub ok: bool,
    /// "503 Service Unavailable", "refused", "serial 7 is behind 9".
    pub seen: String,
}

impl ProbeResult {
    /// Whether no service answered at all. An error response such as 503 is an answer.
    pub fn is_silent(&self) -> bool {
        !self.ok && ProbeFailure::parse(&self.seen).is_silent()
    }
}
