//! In which order the due suites run, and which of them fit into CI's time.

use std::cmp::Reverse;
use std::process::Command;
use std::time::Duration;

use crate::catalog::Job;
use crate::runner::Runner;

/// Those that never ran come first, then those of the newest change.
pub fn due<'a, 'b>(jobs: &'a [Job<'b>], runner: &Runner<'_>) -> Vec<&'a Job<'b>> {
    let mut due: Vec<_> = jobs.iter().filter(|job| runner.is_due(job)).collect();
    due.sort_by_cached_key(|job| {
        let has_run = runner.passes.has_result(&job.name);
        (has_run, Reverse(last_change(job)), job.is_repeat)
    });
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
/// One that never ran starts while any time is left: a guess could keep it out for ever.
pub fn fits(last: Option<Duration>, left: Duration) -> bool {
    !left.is_zero() && last.is_none_or(|last| last.mul_f32(1.2) <= left)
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
            (None, 1, true),
            (None, 0, false),
        ] {
            let allowed = fits(last.map(Duration::from_secs), Duration::from_secs(left));
            assert_eq!(allowed, starts, "{last:?} {left}");
        }
    }
}
