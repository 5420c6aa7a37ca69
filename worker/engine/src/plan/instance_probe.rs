//! Joins the instance probes of one node, which may be hundreds, into a single run of curl.

use std::fmt::Write as _;
use std::time::Duration;

use windlass_model::gate::{InstanceProbe, ProbeResult};
use windlass_model::reason::ProbeFailure;

use crate::probe::{ProbeError, verdict};

/// Requests at a time; a small application server accepts few.
const PARALLEL: u32 = 16;
const BATCH_SIZE: usize = 64;

pub struct InstanceBatch<'a> {
    pub probes: &'a [InstanceProbe],
}

impl<'a> InstanceBatch<'a> {
    /// For a script whose requests all time out.
    pub const SECONDS: u32 = 20;

    pub fn all(probes: &'a [InstanceProbe]) -> Vec<Self> {
        let batches = probes.chunks(BATCH_SIZE);
        batches.map(|probes| Self { probes }).collect()
    }

    /// Prints a line for each probe: its index, the status, and curl's exit code.
    pub fn script(&self) -> String {
        let mut script = format!(
            "curl -q --no-progress-meter --parallel --parallel-immediate --parallel-max {PARALLEL}"
        );
        for (index, probe) in self.probes.iter().enumerate() {
            let next = if index == 0 { "" } else { " --next" };
            let _ = write!(
                script,
                "{next} {} -w '{index} %{{http_code}} %{{exitcode}}\\n'",
                probe.curl_arguments()
            );
        }
        script
    }

    /// A result for each probe, from what `script` printed.
    pub fn results(&self, output: &str) -> Vec<ProbeResult> {
        let last = output.lines().last().unwrap_or_default();
        let missing = ProbeResult {
            ok: false,
            seen: format!("curl reported no result: {last}"),
        };
        let mut results = vec![missing; self.probes.len()];
        for line in output.lines() {
            let mut numbers = line.split(' ').map(|word| word.parse::<u16>().ok());
            let (Some(Some(index)), Some(Some(status))) = (numbers.next(), numbers.next()) else {
                continue;
            };
            let index = usize::from(index);
            if let (Some(probe), Some(result)) = (self.probes.get(index), results.get_mut(index)) {
                *result = verdict::instance(probe, response(status, numbers.next().flatten()));
            }
        }
        results
    }
}

fn response(status: u16, exit_code: Option<u16>) -> Result<u16, ProbeError> {
    if status != 0 {
        return Ok(status);
    }
    Err(match exit_code {
        Some(7) => ProbeError::Refused,
        Some(28) => {
            ProbeError::TimedOut(Duration::from_secs(InstanceProbe::REQUEST_SECONDS.into()))
        }
        Some(code) => ProbeError::Other(format!("{} with curl error {code}", ProbeFailure::Other)),
        None => ProbeError::Other(ProbeFailure::Other.to_string()),
    })
}

#[cfg(test)]
mod tests {
    use windlass_model::gate::HealthRequest;
    use windlass_model::model::definitions::Scheme;

    use super::*;

    fn request(statuses: &[u16]) -> InstanceProbe {
        let request = HealthRequest {
            scheme: Scheme::Http,
            host: "a.example.org".to_owned(),
            path: "/".to_owned(),
            forwarded_https: false,
            statuses: statuses.to_vec(),
        };
        request.to("[2001:db8::1]:81".parse().unwrap())
    }

    #[test]
    fn each_line_is_judged_by_the_statuses_of_its_own_probe() {
        let probes = &[
            request(&[200, 302]),
            request(&[200]),
            request(&[]),
            request(&[]),
            request(&[200]),
            request(&[200]),
        ];
        let output = "2 404 0\n1 302 0\n0 302 0\n3 000 7\n4 000 28\n9 200 0\nKilled";
        let results = InstanceBatch { probes }.results(output);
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
}
