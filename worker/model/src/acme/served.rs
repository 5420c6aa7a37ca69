//! Judges the certificates that nodes serve: which node is behind, and when a remaining lifetime
//! needs an alert. Only what a client receives counts, because it may differ from the files on the
//! node's disk.

use std::net::SocketAddr;

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::failure::{FailedAttempt, OrderFailure};
use super::issued::Lifetime;
use crate::codes::checks as codes;
use crate::finding::{Finding, Findings};
use crate::ids::NodeName;
use crate::model::names::Label;
use crate::model::{Model, Placement, published_address};
use crate::reason::Advice;

/// The earliest alert, however long a certificate lives: a renewal by hand needs no more time.
const EARLIEST: SignedDuration = SignedDuration::from_hours(30 * 24);

const HTTPS: u16 = 443;

/// A node that must serve a certificate, and how to probe it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsEndpoint {
    pub certificate: Label,
    pub node: NodeName,
    pub connect: SocketAddr,
    /// A host of a site that is served with it.
    pub host: String,
}

/// Every edge node with every certificate that a site uses.
pub fn places(model: &Model) -> Vec<TlsEndpoint> {
    let edge = &model.cluster.edge;
    let edges = Placement::Role(edge.role.clone());
    let nodes = model.nodes_of(&edges);
    let mut places: Vec<TlsEndpoint> = Vec::new();
    for site in model.sites.values() {
        let (Some(certificate), Some(host)) = (site.certificate(), site.held().next()) else {
            continue;
        };
        for name in &nodes {
            let address = published_address(model, name);
            let known = places.iter().any(|endpoint| {
                endpoint.certificate == certificate.value && endpoint.node == **name
            });
            if let (Some(address), false) = (address, known) {
                places.push(TlsEndpoint {
                    certificate: certificate.value.clone(),
                    node: (*name).clone(),
                    connect: SocketAddr::new(address, HTTPS),
                    host: host.example().into_owned(),
                });
            }
        }
    }
    places
}

/// The certificate that a node serves, and why a client would refuse it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SeenCertificate {
    pub serial: String,
    pub lifetime: Lifetime,
    pub problem: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[serde(rename = "Stand")]
pub enum ServedStatus {
    /// It serves the certificate that is in use.
    Current,
    /// It serves another one.
    Behind,
    /// It serves none.
    Silent,
}

/// What one node serves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Served {
    pub node: NodeName,
    pub stand: ServedStatus,
    /// The address that was asked, and for which host.
    #[schemars(with = "String")]
    pub connect: SocketAddr,
    pub host: String,
    /// In hexadecimal digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub serial: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    pub until: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub days_left: Option<i64>,
    /// Why nothing was served, or what a client would have against what was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// The most recently issued of the served certificates.
pub fn newest(seen: &[(TlsEndpoint, Result<SeenCertificate, String>)]) -> Option<&SeenCertificate> {
    let certificates = seen
        .iter()
        .filter_map(|(_, certificate)| certificate.as_ref().ok());
    certificates.max_by_key(|certificate| certificate.lifetime.from)
}

/// The lifetime that ends first, and the node that serves it if it is not that of the certificate
/// in use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expiry {
    pub lifetime: Lifetime,
    pub node: Option<NodeName>,
}

/// Of the certificate in use and those that nodes serve, the one that expires first: a fresh one
/// that cannot be rolled out is of no use to clients.
pub fn ends_first(
    in_use: Option<Lifetime>,
    seen: &[(TlsEndpoint, Result<SeenCertificate, String>)],
    now: Timestamp,
) -> Option<Expiry> {
    let own = in_use.or_else(|| newest(seen).map(|certificate| certificate.lifetime));
    let own = own.map(|lifetime| Expiry {
        lifetime,
        node: None,
    });
    // A valid certificate that clients refuse may be another host's.
    let counts = |certificate: &&SeenCertificate| {
        certificate.problem.is_none() || certificate.lifetime.until <= now
    };
    let served = seen.iter().filter_map(|(endpoint, certificate)| {
        let certificate = certificate.as_ref().ok().filter(counts)?;
        Some(Expiry {
            lifetime: certificate.lifetime,
            node: Some(endpoint.node.clone()),
        })
    });
    // Of equals `min_by_key` takes the first: the one in use.
    own.into_iter()
        .chain(served)
        .min_by_key(|ends| ends.lifetime.until)
}

/// Judges what all nodes serve for one certificate. `current` is the serial in use; if it is not
/// known, the most recently issued one counts.
pub fn judge(
    current: Option<&str>,
    seen: Vec<(TlsEndpoint, Result<SeenCertificate, String>)>,
    now: Timestamp,
) -> Vec<Served> {
    let newest = || newest(&seen).map(|certificate| certificate.serial.clone());
    let current = current.map(str::to_owned).or_else(newest);
    let served = seen.into_iter().map(|(endpoint, certificate)| {
        let (stand, serial, until, problem) = match certificate {
            Ok(certificate) => {
                let stand = if Some(&certificate.serial) == current.as_ref() {
                    ServedStatus::Current
                } else {
                    ServedStatus::Behind
                };
                (
                    stand,
                    Some(certificate.serial),
                    Some(certificate.lifetime.until),
                    certificate.problem,
                )
            }
            Err(why) => (ServedStatus::Silent, None, None, Some(why)),
        };
        Served {
            node: endpoint.node,
            stand,
            connect: endpoint.connect,
            host: endpoint.host,
            serial,
            days_left: until.map(|until| days_left(until, now)),
            until,
            problem,
        }
    });
    served.collect()
}

/// Whole days; negative once it has expired.
pub fn days_left(until: Timestamp, now: Timestamp) -> i64 {
    until.duration_since(now).as_secs().div_euclid(24 * 60 * 60)
}

/// The remaining lifetime as text. Days alone say too little about a certificate that lives for a
/// day.
pub fn time_left(until: Timestamp, now: Timestamp) -> String {
    let left = until.duration_since(now);
    match (left.as_hours(), left.as_mins()) {
        _ if !left.is_positive() => "expired".to_owned(),
        (hours @ 48.., _) => format!("{} days", hours / 24),
        (1, _) => "1 hour".to_owned(),
        (hours @ 2.., _) => format!("{hours} hours"),
        (_, 1) => "1 minute".to_owned(),
        (_, minutes @ 2..) => format!("{minutes} minutes"),
        _ => "seconds".to_owned(),
    }
}

/// When to alert about a certificate that is not renewed. Without `days`: when half of the time for
/// its renewal has passed (with 15 of 90 days left, 7 of 45, 1½ of 6), and at most 30 days before
/// it expires.
pub(crate) fn alert_from(lifetime: Lifetime, days: Option<u32>) -> Timestamp {
    let length = lifetime.length();
    let short = length < SignedDuration::from_hours(10 * 24);
    let left = match days {
        Some(days) => SignedDuration::from_hours(i64::from(days) * 24),
        None if short => length / 4,
        None => (length / 6).min(EARLIEST),
    };
    lifetime.until.checked_sub(left).unwrap_or(lifetime.from)
}

/// The warnings about one certificate: its age, and nodes that serve another one. `ends` is the
/// lifetime that ends first.
pub fn findings(
    certificate: &Label,
    ends: Option<Expiry>,
    served: &[Served],
    days: Option<u32>,
    now: Timestamp,
) -> Findings {
    let mut findings = Findings::default();
    let show = Advice::new(
        &format!("windlass cert show {certificate}"),
        "see why it is not renewed",
    )
    .to_string();
    if let Some(Expiry { lifetime, node }) =
        ends.filter(|ends| now >= alert_from(ends.lifetime, days))
    {
        let left = lifetime.until.duration_since(now).as_hours();
        // Not to the minute, because each changed message is reported again.
        let left = match left {
            48.. => format!("{} days", left / 24),
            2.. => format!("{left} hours"),
            _ => "less than two hours".to_owned(),
        };
        let of = node.map_or_else(String::new, |node| format!(" that {node} serves"));
        let message = if lifetime.until <= now {
            format!("the certificate {certificate}{of} has expired")
        } else {
            format!("the certificate {certificate}{of} expires in {left}")
        };
        findings.push(Finding::warning(codes::CERTIFICATE_ALERT, message).hint(show.as_str()));
    }
    // An unreachable node is reported elsewhere, and the age of the one in use above, once for all
    // nodes.
    for own in served
        .iter()
        .filter(|own| own.stand == ServedStatus::Behind)
    {
        let message = format!(
            "{} serves a different certificate for {} than the one in use: {}",
            own.node,
            own.host,
            own.serial.as_deref().unwrap_or("none")
        );
        let hint =
            "run `windlass status` to see why; the next roll that reaches the node corrects it";
        let finding = Finding::warning(codes::CERTIFICATE_BEHIND, message).hint(hint);
        findings.push(finding.on(&own.node));
    }
    findings
}

/// The warning that the last attempt to order a certificate failed.
pub fn unordered(certificate: &Label, failed: &FailedAttempt) -> Finding {
    let message = format!("{certificate} cannot be ordered: {}", failed.why);
    let hint = match failed.failure {
        OrderFailure::PathBroken => {
            "set in cluster.yaml where the nodes reach the worker, for HTTP challenges: components: { haproxy: { vars: { acme_server: \"ADDRESS:PORT\" } } }; for DNS challenges see `windlass help dns-challenges`".to_owned()
        }
        _ => Advice::new(&format!("windlass cert show {certificate}"), "see when it is retried").to_string(),
    };
    Finding::warning(codes::CERTIFICATE_ORDER, message).hint(hint)
}
