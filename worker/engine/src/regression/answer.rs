//! Reduces an observation to what is compared, and stored in the baseline.

use super::query::{PageAnswer, ProbeAnswer, ProbeQuery, ProbeRequest, TimedQuery};
use crate::probe::on_node::{self, NodeRequest, NodeRequestKind, NodeResponse};
use crate::probe::{DnsAnswer, ProbeError, ResponseHead};

pub fn of_error(request: &ProbeRequest, error: &ProbeError) -> ProbeAnswer {
    use ProbeError::{HostUnreachable, Prohibited, Refused, TimedOut};
    match error {
        _ if *request != ProbeRequest::Connect => ProbeAnswer::Failed(error.to_string()),
        Refused => ProbeAnswer::Refused,
        TimedOut(_) | HostUnreachable | Prohibited(_) => ProbeAnswer::Dropped,
        _ => ProbeAnswer::NoRoute,
    }
}

pub fn of_grant(is_granted: bool) -> ProbeAnswer {
    if is_granted {
        ProbeAnswer::Granted
    } else {
        ProbeAnswer::Denied
    }
}

pub fn of_page(head: &ResponseHead, body: &[u8]) -> ProbeAnswer {
    let location = head
        .values("location")
        .next_back()
        .and_then(|value| value.split_whitespace().next())
        .and_then(|url| url.split_inclusive(['?', ';', '#']).next());
    ProbeAnswer::Page(PageAnswer {
        status: head.status,
        location: location.map(str::to_owned),
        has_date: head.values("date").next().is_some(),
        fingerprint: PageAnswer::fingerprint(body),
    })
}

pub fn of_records(answer: &DnsAnswer, defined: &[String]) -> ProbeAnswer {
    if answer.records.is_empty() || !answer.is_authoritative {
        return ProbeAnswer::Failed("there is no authoritative record".to_owned());
    }
    let values = Vec::from_iter(answer.records.iter().map(|record| record.value.clone()));
    let as_defined =
        defined.is_empty() || values.len() == defined.len() && answer.has_all(defined).is_ok();
    ProbeAnswer::Records { values, as_defined }
}

/// The queries that one node makes for the worker, in one command.
pub struct NodeQueries<'a> {
    queries: Vec<&'a ProbeQuery>,
    requests: Vec<NodeRequest<'a>>,
}

impl<'a> NodeQueries<'a> {
    pub fn new(timed: &[&'a TimedQuery]) -> Self {
        let (mut queries, mut requests) = (Vec::new(), Vec::new());
        for (query, limit) in timed.iter().copied() {
            let kind = match &query.request {
                ProbeRequest::Connect => NodeRequestKind::Connect,
                ProbeRequest::Page { url, .. } => NodeRequestKind::Page { url },
                ProbeRequest::Records { name, rtype, .. } => {
                    NodeRequestKind::Records { name, rtype }
                }
                ProbeRequest::Greeting | ProbeRequest::Privilege { .. } => continue,
            };
            let (to, limit) = (query.to, *limit);
            queries.push(query);
            requests.push(NodeRequest { to, limit, kind });
        }
        Self { queries, requests }
    }

    pub fn script(&self) -> String {
        on_node::script(&self.requests)
    }

    /// Leaves out the queries that the node did not get to make.
    pub fn answers(&self, output: &str) -> Vec<(ProbeQuery, ProbeAnswer)> {
        let responses = on_node::responses(&self.requests, output);
        let mut answers = Vec::new();
        for (&query, response) in self.queries.iter().zip(responses) {
            let answer = match response {
                Ok(NodeResponse::Connected) => ProbeAnswer::Open,
                Ok(NodeResponse::Status(status)) => ProbeAnswer::Page(PageAnswer {
                    status,
                    ..PageAnswer::default()
                }),
                Ok(NodeResponse::AuthoritativeRecords) => ProbeAnswer::Records {
                    values: Vec::new(),
                    as_defined: true,
                },
                Err(ProbeError::NotAttempted(_)) => continue,
                Err(error) => of_error(&query.request, &error),
            };
            answers.push((query.clone(), answer));
        }
        answers
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_connection_that_the_node_did_not_attempt_is_unknown() {
        let query = ProbeQuery {
            from: "vps2".parse().ok(),
            node: "vps1".parse().unwrap(),
            to: "192.0.2.1:22".parse().unwrap(),
            request: ProbeRequest::Connect,
        };
        let timed = (query, Duration::from_secs(1));
        for (output, wanted) in [
            ("0 0 dialling", Some(ProbeAnswer::Open)),
            ("0 1 Connection refused", Some(ProbeAnswer::Refused)),
            ("0 124 dialling", Some(ProbeAnswer::Dropped)),
            ("0 1 Permission denied", Some(ProbeAnswer::Dropped)),
            ("0 1 Required key not available", Some(ProbeAnswer::NoRoute)),
            ("0 124 ", None),
            ("Killed", None),
        ] {
            let found = NodeQueries::new(&[&timed]).answers(output).pop();
            assert_eq!(found.map(|(_, answer)| answer), wanted, "{output}");
        }
    }
}
