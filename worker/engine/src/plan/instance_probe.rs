//! Requests that a node sends to one instance of a site. The edge's gate cannot judge an instance,
//! because the other instances answer for it.
//!
//! In a plan each request is an ordinary command gate, which any worker can run. A node may have
//! hundreds, so the worker joins those of one node into a single run of curl.

use std::fmt::Write as _;
use std::net::SocketAddr;

use windlass_model::gate::{Probe, ProbeResult};
use windlass_model::model::definitions::Scheme;
use windlass_model::reason::ProbeFailure;
use windlass_render::render::shell_quote;

const PROGRAM: &str = "curl -q ";
const STATUS_FILTER: &str = " -w '%{http_code}' | grep -Ex ";
const REQUEST_SECONDS: u32 = 4;
/// No component's command gate has this limit, so none is taken for an instance probe.
const COMMAND_SECONDS: u32 = 5;
/// Requests at a time; a small application server accepts few.
const PARALLEL: u32 = 16;
/// Every status from 100 to 499.
const BELOW_500: &str = "[1-4]..";

/// The request of a site's health check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct HealthRequest {
    pub(super) scheme: Scheme,
    pub(super) host: String,
    pub(super) path: String,
    /// Visitors use HTTPS, and the application may redirect a request that does not say so.
    pub(super) forwarded_https: bool,
    /// Empty: every status below 500.
    pub(super) statuses: Vec<u16>,
}

impl HealthRequest {
    pub(super) fn to(&self, address: SocketAddr) -> Probe {
        let (scheme, protocol) = match self.scheme {
            Scheme::Http => ("http", ""),
            Scheme::Https => ("https", " -k --http1.1"),
            Scheme::H2c => ("http", " --http2-prior-knowledge"),
        };
        let forwarded = if self.forwarded_https {
            " -H 'X-Forwarded-Proto: https'"
        } else {
            ""
        };
        let statuses: Vec<String> = self.statuses.iter().map(u16::to_string).collect();
        let accepted = match statuses.as_slice() {
            [] => BELOW_500.to_owned(),
            some => some.join("|"),
        };
        let url = shell_quote(&format!("{scheme}://{}{}", self.host, self.path));
        Probe::Command {
            run: format!(
                "{PROGRAM}-sg -m {REQUEST_SECONDS} -o /dev/null --noproxy '*' --path-as-is{protocol}{forwarded} \
                 --connect-to '::{address}' {url}{STATUS_FILTER}'{accepted}'"
            ),
            timeout: COMMAND_SECONDS,
        }
    }
}

/// A command gate that `HealthRequest` wrote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InstanceProbe<'a> {
    arguments: &'a str,
    accepted: &'a str,
}

impl<'a> InstanceProbe<'a> {
    /// The most that `script` should be given.
    pub const BATCH: usize = 64;
    /// For a script whose requests all time out.
    pub const BATCH_SECONDS: u32 = 20;

    pub fn of(probe: &'a Probe) -> Option<Self> {
        let Probe::Command {
            run,
            timeout: COMMAND_SECONDS,
        } = probe
        else {
            return None;
        };
        let (arguments, accepted) = run.strip_prefix(PROGRAM)?.rsplit_once(STATUS_FILTER)?;
        Some(Self {
            arguments,
            accepted: accepted.trim_matches('\''),
        })
    }

    pub fn port(&self) -> Option<u16> {
        let (_, rest) = self.arguments.split_once("--connect-to '::")?;
        let address: SocketAddr = rest.split_once('\'')?.0.parse().ok()?;
        Some(address.port())
    }

    /// Prints a line for each probe: its index, the status, and curl's exit code.
    pub fn script(probes: &[Self]) -> String {
        let mut script = format!(
            "{PROGRAM}--no-progress-meter --parallel --parallel-immediate --parallel-max {PARALLEL}"
        );
        for (index, probe) in probes.iter().enumerate() {
            let next = if index == 0 { "" } else { " --next" };
            let _ = write!(
                script,
                "{next} {} -w '{index} %{{http_code}} %{{exitcode}}\\n'",
                probe.arguments
            );
        }
        script
    }

    /// A result for each probe, from what `script` printed.
    pub fn results(probes: &[Self], output: &str) -> Vec<ProbeResult> {
        let last = output.lines().last().unwrap_or_default();
        let missing = ProbeResult {
            ok: false,
            seen: format!("curl reported no result: {last}"),
        };
        let mut results = vec![missing; probes.len()];
        for line in output.lines() {
            let mut numbers = line.split(' ').map(|word| word.parse::<u16>().ok());
            let (Some(Some(index)), Some(Some(status))) = (numbers.next(), numbers.next()) else {
                continue;
            };
            let index = usize::from(index);
            if let (Some(probe), Some(result)) = (probes.get(index), results.get_mut(index)) {
                *result = probe.judge(status, numbers.next().flatten());
            }
        }
        results
    }

    fn judge(&self, status: u16, exit_code: Option<u16>) -> ProbeResult {
        let ok = match self.accepted {
            BELOW_500 => (100..500).contains(&status),
            listed => listed.split('|').any(|one| one.parse() == Ok(status)),
        };
        let seen = match (status, exit_code) {
            (0, Some(7)) => ProbeFailure::Refused.to_string(),
            (0, Some(28)) => format!("{} within {REQUEST_SECONDS} s", ProbeFailure::TimedOut),
            (0, Some(code)) => format!("{} with curl error {code}", ProbeFailure::Other),
            (0, None) => ProbeFailure::Other.to_string(),
            _ => ProbeFailure::Status(status).to_string(),
        };
        ProbeResult { ok, seen }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(statuses: &[u16], path: &str) -> Probe {
        let request = HealthRequest {
            scheme: Scheme::Http,
            host: "a.example.org".to_owned(),
            path: path.to_owned(),
            forwarded_https: false,
            statuses: statuses.to_vec(),
        };
        request.to("[2001:db8::1]:81".parse().unwrap())
    }

    #[test]
    fn each_line_is_judged_by_the_statuses_of_its_own_probe() {
        let written = [
            request(&[200, 302], "/"),
            request(&[200], STATUS_FILTER),
            request(&[], "/"),
            request(&[], "/"),
            request(&[200], "/"),
            request(&[200], "/"),
        ];
        let probes: Vec<_> = written.iter().filter_map(InstanceProbe::of).collect();
        let output = "2 404 0\n1 302 0\n0 302 0\n3 000 7\n4 000 28\n9 200 0\nKilled";
        let results = InstanceProbe::results(&probes, output);
        let shown: Vec<_> = results.iter().map(|r| (r.ok, r.seen.as_str())).collect();
        let wanted = [
            (true, "302"),
            (false, "302"),
            (true, "404"),
            (false, "refused"),
            (false, "no answer within 4 s"),
            (false, "curl reported no result: Killed"),
        ];
        assert_eq!(shown, wanted);
    }

    #[test]
    fn a_components_command_is_never_taken_for_one() {
        let Probe::Command { run, .. } = request(&[200], "/") else {
            panic!("no command");
        };
        assert_eq!(
            InstanceProbe::of(&Probe::Command { run, timeout: 30 }),
            None
        );
    }
}
