//! What a comparison asks, and what it can be answered.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use windlass_model::ids::{Digest, NodeName};
use windlass_model::reason::GateFailure;

use super::machine::MachineFacts;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ProbeQuery {
    /// `None`: the worker.
    pub from: Option<NodeName>,
    pub node: NodeName,
    /// Always an address from the file of `node`.
    pub to: SocketAddr,
    pub request: ProbeRequest,
}

/// A query, and how long to wait for its answer.
pub type TimedQuery = (ProbeQuery, Duration);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ProbeRequest {
    Connect,
    /// `Granted` if the server speaks first, as SSH and SMTP do.
    Greeting,
    Page {
        url: String,
        client: PageClient,
    },
    Records {
        name: String,
        rtype: String,
        /// Empty: any authoritative answer is as defined.
        defined: Vec<String>,
    },
    Privilege {
        zone: String,
        privilege: DnsPrivilege,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum PageClient {
    Plain,
    /// Pauses within its request, and has a large cookie.
    Slow,
    /// Has further connections open, as a browser does.
    Parallel,
    /// Names this address in `X-Forwarded-For`.
    Claiming(IpAddr),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum DnsPrivilege {
    Recursion,
    Transfer,
    Update,
    Version,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProbeAnswer {
    Open,
    /// No firewall is in the way, and nothing listens.
    Refused,
    Dropped,
    NoRoute,
    Page(PageAnswer),
    /// Authoritative, and not empty.
    Records {
        values: Vec<String>,
        as_defined: bool,
    },
    Granted,
    Denied,
    Failed(String),
}

impl ProbeAnswer {
    /// Not for a dropped connection, which a firewall explains better than a slow node.
    pub(super) fn is_timeout(&self) -> bool {
        matches!(self, Self::Failed(why) if GateFailure::parse(why) == GateFailure::Unanswered)
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PageAnswer {
    pub status: u16,
    /// Without its query, which may contain a token.
    pub location: Option<String>,
    /// Applications send a `Date`, and a proxy that answers in their place does not.
    pub has_date: bool,
    pub fingerprint: Option<String>,
}

impl PageAnswer {
    pub const COMPARED_BYTES: usize = 8192;

    /// `None` for a body that is too short to tell pages apart, such as `ok`.
    pub fn fingerprint(body: &[u8]) -> Option<String> {
        let start = body[..body.len().min(Self::COMPARED_BYTES)].trim_ascii();
        (start.len() > 6).then(|| Digest::of(start).short())
    }
}

/// What was observed at one time. What is missing is unknown, and never a difference.
#[derive(Debug, Clone, Default)]
pub struct Behaviour {
    pub machines: BTreeMap<NodeName, MachineFacts>,
    pub answers: BTreeMap<ProbeQuery, ProbeAnswer>,
}

impl Behaviour {
    /// The answers that the same observer got from the same address.
    pub(super) fn beside<'a>(
        &'a self,
        query: &'a ProbeQuery,
    ) -> impl Iterator<Item = (&'a ProbeQuery, &'a ProbeAnswer)> {
        self.answers
            .iter()
            .filter(|(other, _)| other.to.ip() == query.to.ip() && other.from == query.from)
    }

    /// Whether the observer had a way to the address. Without one, silence proves nothing.
    pub(super) fn reached(&self, query: &ProbeQuery) -> bool {
        self.beside(query)
            .any(|(_, answer)| matches!(answer, ProbeAnswer::Open | ProbeAnswer::Refused))
    }

    /// The queries that failed at a port that answered another one. A lost packet or a busy moment
    /// before the roll would otherwise exempt them from every comparison.
    pub fn doubtful(&self) -> impl Iterator<Item = &ProbeQuery> {
        use ProbeAnswer::{Failed, Open, Page, Records};
        let responsive: BTreeSet<_> = self
            .answers
            .iter()
            .filter(|(_, answer)| matches!(answer, Open | Page(_) | Records { .. }))
            .map(|(query, _)| (&query.from, query.to))
            .collect();
        self.answers
            .iter()
            .filter(move |(query, answer)| {
                matches!(answer, Failed(_))
                    // Most servers never speak first.
                    && query.request != ProbeRequest::Greeting
                    && responsive.contains(&(&query.from, query.to))
            })
            .map(|(query, _)| query)
    }

    /// Forgets what depends on where the worker stands.
    #[must_use]
    pub fn without_worker(mut self) -> Self {
        self.answers.retain(|query, _| query.from.is_some());
        self
    }

    /// Fills the gaps from a later observation, which this worker made.
    pub fn complete_with(&mut self, later: Self) {
        for (node, facts) in later.machines {
            let known = self.machines.entry(node).or_insert_with(|| facts.clone());
            known.worker = facts.worker;
            known.checks = known.checks.take().or(facts.checks);
        }
        for (query, answer) in later.answers {
            self.answers.entry(query).or_insert(answer);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_failures_at_a_responsive_port_are_doubtful() {
        let query = |port, request| ProbeQuery {
            from: None,
            node: "vps1".parse().unwrap(),
            to: SocketAddr::from(([192, 0, 2, 1], port)),
            request,
        };
        let page = ProbeRequest::Page {
            url: "https://example.org/".to_owned(),
            client: PageClient::Plain,
        };
        let failed = ProbeAnswer::Failed("timeout".to_owned());
        let mut before = Behaviour::default();
        before.answers.extend([
            (query(443, ProbeRequest::Connect), ProbeAnswer::Open),
            (query(443, ProbeRequest::Greeting), failed.clone()),
            (query(443, page.clone()), failed.clone()),
            (query(8443, ProbeRequest::Connect), ProbeAnswer::Dropped),
            (query(8443, page.clone()), failed),
        ]);
        assert_eq!(Vec::from_iter(before.doubtful()), [&query(443, page)]);
    }
}
