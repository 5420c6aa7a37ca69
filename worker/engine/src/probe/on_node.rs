//! Observes from a node, with many requests in one command. The node measures the silence itself: a
//! slow or lost SSH connection must not look like a closed port.

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::time::Duration;

use windlass_model::reason::NO_ANSWER;
use windlass_model::shell::shell_quote;

use super::error::ProbeError;

pub(crate) struct NodeRequest<'a> {
    pub(crate) to: SocketAddr,
    pub(crate) limit: Duration,
    pub(crate) kind: NodeRequestKind<'a>,
}

pub(crate) enum NodeRequestKind<'a> {
    Connect,
    Page { url: &'a str },
    Records { name: &'a str, rtype: &'a str },
}

pub(crate) enum NodeResponse {
    Connected,
    Status(u16),
    AuthoritativeRecords,
}

pub(crate) fn script(requests: &[NodeRequest<'_>]) -> String {
    let mut script = include_str!("on_node.sh").to_owned();
    for (index, NodeRequest { to, limit, kind }) in requests.iter().enumerate() {
        let (ip, port, seconds) = (to.ip(), to.port(), limit.as_secs_f32());
        let _ = match kind {
            NodeRequestKind::Connect => writeln!(script, "dial {index} {seconds} {ip} {port} &"),
            NodeRequestKind::Page { url } => {
                let url = shell_quote(url);
                writeln!(script, "page {index} {seconds} '{to}' {url} &")
            }
            NodeRequestKind::Records { name, rtype } => {
                let (name, rtype) = (shell_quote(name), shell_quote(rtype));
                let seconds = limit.as_secs().max(1);
                writeln!(script, "records {index} {seconds} {ip} {name} {rtype} &")
            }
        };
    }
    script + "wait\n"
}

/// One for each request, from what `script` printed.
pub(crate) fn responses(
    requests: &[NodeRequest<'_>],
    output: &str,
) -> Vec<Result<NodeResponse, ProbeError>> {
    let response = |(index, request): (usize, &NodeRequest<'_>)| {
        let prefix = format!("{index} ");
        let line = output.lines().find_map(|line| line.strip_prefix(&prefix));
        parse(line.unwrap_or("the node reported no result"), request.limit)
    };
    requests.iter().enumerate().map(response).collect()
}

fn parse(line: &str, limit: Duration) -> Result<NodeResponse, ProbeError> {
    let verbatim = || format!("the attempt to connect failed ({line})");
    match line {
        "0 dialling" => Ok(NodeResponse::Connected),
        "124 dialling" => Err(ProbeError::TimedOut(limit)),
        // The time ran out before the attempt began.
        "124 " => Err(ProbeError::NotAttempted(format!(
            "{NO_ANSWER}: the node was too busy to connect"
        ))),
        "1 Connection refused" => Err(ProbeError::Refused),
        "1 No route to host" => Err(ProbeError::HostUnreachable),
        "1 Network is unreachable" => Err(ProbeError::NoRoute),
        "1 Permission denied" => Err(ProbeError::Prohibited(verbatim())),
        // The last two are WireGuard's, for a peer without a key or an endpoint.
        "1 Cannot assign requested address"
        | "1 Required key not available"
        | "1 Destination address required" => Err(ProbeError::Other(verbatim())),
        "failed" | "page 000" => Err(ProbeError::BadResponse("no valid response".to_owned())),
        "records" => Ok(NodeResponse::AuthoritativeRecords),
        _ => match line.strip_prefix("page ").map(str::parse) {
            Some(Ok(status)) => Ok(NodeResponse::Status(status)),
            _ => Err(ProbeError::NotAttempted(verbatim())),
        },
    }
}
