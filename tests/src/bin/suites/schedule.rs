//! In which order CI tries the suites, and which of them fit into its time.

use std::cmp::Reverse;
use std::process::Command;
use std::time::Duration;

use crate::catalog::Job;
use crate::runner::{Runner, SUITE_LIMIT};
use crate::sources::Sources;

/// Due suites get this long even if a cold build has used up the time.
const MINIMUM_FOR_DUE: Duration = Duration::from_secs(12 * 60);

/// Due suites first, those of the newest change before older ones. The others follow from a
/// starting point that moves with every change of the sources.
pub fn order<'a, 'b>(
    jobs: &'a [Job<'b>],
    runner: &Runner<'_>,
    sources: &Sources,
) -> Vec<&'a Job<'b>> {
    let scheduled = jobs.iter().filter(|job| !job.is_on_demand());
    let (mut due, mut others): (Vec<_>, Vec<_>) = scheduled.partition(|job| runner.is_due(job));
    let seed = usize::from_str_radix(&sources.digest(|_| true, "")[..6], 16).unwrap_or(0);
    for list in [&mut due, &mut others] {
        let start = seed.checked_rem(list.len()).unwrap_or(0);
        list.rotate_left(start);
    }
    due.sort_by_cached_key(|job| (Reverse(last_change(job)), job.is_repeat));
    [due, others].concat()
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

pub struct Budget {
    total: Duration,
}

impl Budget {
    pub fn new(total: Duration) -> Self {
        Self { total }
    }

    /// A suite is never cut short, so it starts only if a slower run than its last one would fit.
    pub fn allows(&self, used: Duration, last: Option<Duration>, is_due: bool) -> bool {
        let total = if is_due {
            self.total.max(MINIMUM_FOR_DUE)
        } else {
            self.total
        };
        used + last.unwrap_or(SUITE_LIMIT).mul_f32(1.2) <= total
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suite_starts_only_if_it_fits_and_due_ones_outlast_a_cold_build() {
        for (total, used, last, is_due, starts) in [
            (900, 0, Some(400), false, true),
            (900, 500, Some(400), false, false),
            (900, 500, Some(400), true, false),
            (900, 500, Some(100), false, true),
            (900, 400, None, true, false),
            (0, 0, Some(10), false, false),
            (0, 0, None, true, true),
            (0, 700, Some(100), true, false),
        ] {
            let budget = Budget::new(Duration::from_secs(total));
            let allowed = budget.allows(
                Duration::from_secs(used),
                last.map(Duration::from_secs),
                is_due,
            );
            assert_eq!(allowed, starts, "{total} {used} {last:?} {is_due}");
        }
    }
}
