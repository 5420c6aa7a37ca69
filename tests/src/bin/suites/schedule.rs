//! In which order the due suites run, and which of them fit into CI's time.

use std::cmp::Reverse;
use std::process::Command;
use std::time::Duration;

use crate::catalog::Job;
use crate::runner::Runner;

/// A suite that takes longer should be split.
const SUITE_LIMIT: Duration = Duration::from_secs(8 * 60);

/// Those of the newest change come before older ones.
pub fn due<'a, 'b>(jobs: &'a [Job<'b>], runner: &Runner<'_>) -> Vec<&'a Job<'b>> {
    let mut due: Vec<_> = jobs.iter().filter(|job| runner.is_due(job)).collect();
    due.sort_by_cached_key(|job| (Reverse(last_change(job)), job.is_repeat));
    due
}

/// The time of the newest commit to its inputs; 0 without Git.
fn last_change(job: &Job<'_>) -> u64 {
    let mut git = Command::new("git");
    git.args(["log", "-1", "--format=%ct", "--"]);
    let output = git
        .args(job.inputs().iter().map(|input| format!("{input}*")))
        .output();
    let time = output
        .ok()
        .and_then(|output| String::from_utf8(output.stdout).ok());
    time.and_then(|time| time.trim().parse().ok()).unwrap_or(0)
}

/// A suite is never cut short, so it starts only if a slower run than its last one would fit.
pub fn fits(last: Option<Duration>, left: Duration) -> bool {
    last.unwrap_or(SUITE_LIMIT).mul_f32(1.2) <= left
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suite_starts_only_if_a_slower_run_would_fit() {
        for (last, left, starts) in [
            (Some(400), 500, true),
            (Some(400), 450, false),
            (Some(10), 0, false),
            (None, 600, true),
            (None, 500, false),
        ] {
            let allowed = fits(last.map(Duration::from_secs), Duration::from_secs(left));
            assert_eq!(allowed, starts, "{last:?} {left}");
        }
    }
}
