//! The queries that one node makes for the worker, in one command.

use std::fmt::Write as _;

use windlass_render::render::shell_quote;

use super::query::{PageAnswer, ProbeAnswer, ProbeQuery, ProbeRequest, TimedQuery};
use crate::plan::DIAL;

const FUNCTIONS: &str = r#"page() {
command -v curl >/dev/null || { echo "$1 failed"; return; }
echo "$1 page $(curl -q -gsk -o /dev/null -A windlass --noproxy '*' --connect-to "::$2" -m "$3" -w '%{http_code}' "$4" || true)"
}
records() {
if dig +norecurse +tries=1 +time="$3" "@$2" -q "$4" -t "$5" 2>&1 | grep -q 'flags:.* aa.*ANSWER: [1-9]'; then echo "$1 records"; else echo "$1 failed"; fi
}
"#;

pub fn node_script(queries: &[&TimedQuery]) -> String {
    let mut script = format!("{DIAL}{FUNCTIONS}");
    for (index, (query, limit)) in queries.iter().enumerate() {
        let (to, ip, seconds) = (query.to, query.to.ip(), limit.as_secs_f32());
        let _ = match &query.request {
            ProbeRequest::Connect => {
                writeln!(script, "dial {index} {ip} {} {seconds} &", to.port())
            }
            ProbeRequest::Page { url, .. } => {
                writeln!(
                    script,
                    "page {index} '{to}' {seconds} {} &",
                    shell_quote(url)
                )
            }
            ProbeRequest::Records { name, rtype, .. } => {
                let (name, rtype) = (shell_quote(name), shell_quote(rtype));
                let seconds = limit.as_secs().max(1);
                writeln!(script, "records {index} {ip} {seconds} {name} {rtype} &")
            }
            ProbeRequest::Greeting | ProbeRequest::Privilege { .. } => Ok(()),
        };
    }
    script + "wait\n"
}

/// Leaves out the queries that the node did not get to make.
pub fn node_answers(queries: &[&TimedQuery], output: &str) -> Vec<(ProbeQuery, ProbeAnswer)> {
    let answers = output.lines().filter_map(|line| {
        let (index, result) = line.split_once(' ')?;
        let (query, _) = queries.get(index.parse::<usize>().ok()?)?;
        let answer = match result {
            "0 dialling" => ProbeAnswer::Open,
            "1 Connection refused" => ProbeAnswer::Refused,
            "124 dialling" | "1 No route to host" | "1 Permission denied" => ProbeAnswer::Dropped,
            // The last two are WireGuard's, for a peer without a key or an endpoint.
            "1 Network is unreachable"
            | "1 Cannot assign requested address"
            | "1 Required key not available"
            | "1 Destination address required" => ProbeAnswer::NoRoute,
            "failed" | "page 000" => ProbeAnswer::Failed("no valid response".to_owned()),
            "records" => ProbeAnswer::Records {
                values: Vec::new(),
                as_defined: true,
            },
            other => ProbeAnswer::Page(PageAnswer {
                status: other.strip_prefix("page ")?.parse().ok()?,
                ..PageAnswer::default()
            }),
        };
        Some((query.clone(), answer))
    });
    answers.collect()
}
