//! Joins several probes into one script. A call of the agent costs a node more than most probes do.

use std::fmt::Write as _;

use windlass_model::shell::shell_quote;

/// Seconds between SIGTERM and SIGKILL, as in the agent.
const GRACE: u32 = 2;
/// The statuses of `timeout` after these two signals.
const TIMED_OUT: [i32; 2] = [124, 137];

/// The exit status, or `None` after a timeout, and the output.
pub(super) type BatchedResult = (Option<i32>, String);

pub(super) struct Batch {
    pub(super) script: String,
    pub(super) seconds: u32,
    /// Ends each probe's output. It is random, because a probe may quote an application.
    mark: String,
}

impl Batch {
    /// Of scripts with their timeouts.
    pub(super) fn new<'a>(probes: impl Iterator<Item = (&'a str, u32)>) -> Self {
        let mark = uuid::Uuid::new_v4().simple().to_string();
        // Not `sh -c`: a probe with `pgrep -f` would find its own text, and never fail.
        let mut script = format!(
            r#"probe() {{
code=0
printf %s "$2" 2>/dev/null | timeout -k {GRACE} "$1" sh -eu /dev/fd/3 3<&0 </dev/null || code=$?
printf '{mark} %s %s\n' "$3" "$code"
}}
"#
        );
        let mut seconds = GRACE;
        for (index, (run, timeout)) in probes.enumerate() {
            let timeout = timeout.max(1);
            let _ = writeln!(script, "probe {timeout} {} {index}", shell_quote(run));
            seconds = seconds.saturating_add(timeout).saturating_add(GRACE);
        }
        Self {
            script,
            seconds,
            mark,
        }
    }

    /// Of the first probes. If the agent has cut the output, the others must run alone.
    pub(super) fn outcomes(&self, mut rest: &str) -> Vec<BatchedResult> {
        let mut outcomes = Vec::new();
        while let Some((output, end)) =
            rest.split_once(&format!("{} {} ", self.mark, outcomes.len()))
            && let Some((status, next)) = end.split_once('\n')
            && let Ok(status) = status.parse()
        {
            let exit = (!TIMED_OUT.contains(&status)).then_some(status);
            outcomes.push((exit, output.to_owned()));
            rest = next;
        }
        outcomes
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    fn run(probes: &[(&str, u32)]) -> (Batch, String) {
        let batch = Batch::new(probes.iter().copied());
        let printed = Command::new("sh").args(["-euc", &batch.script]).output();
        (batch, String::from_utf8(printed.unwrap().stdout).unwrap())
    }

    #[test]
    fn no_probe_affects_the_next() {
        let (batch, printed) = run(&[
            ("name=a; printf \"it's\"; exit 75", 30),
            ("false; echo unreached", 30),
            ("if '", 30),
            ("sleep 30", 1),
            ("cat; grep -c own-text /proc/$$/cmdline", 30),
            ("echo \"${name:-unset}\"", 30),
        ]);
        let wanted = [
            (Some(75), "it's"),
            (Some(1), ""),
            (Some(2), ""),
            (None, ""),
            (Some(1), "0\n"),
            (Some(0), "unset\n"),
        ];
        let wanted = wanted.map(|(exit, output)| (exit, output.to_owned()));
        assert_eq!(batch.outcomes(&printed), wanted);
    }

    #[test]
    fn a_cut_probe_has_no_outcome() {
        let (batch, printed) = run(&[("true", 30), ("exit 10", 30)]);
        assert_eq!(batch.outcomes(&printed).len(), 2);
        let cut = printed.strip_suffix("0\n").unwrap();
        assert_eq!(batch.outcomes(cut), [(Some(0), String::new())]);
    }
}
