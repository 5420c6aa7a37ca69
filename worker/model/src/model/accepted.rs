//! `# accept: WL166` in a definition silences that warning for one line. Errors cannot be accepted.

use crate::finding::{Finding, Findings, Severity};
use crate::snapshot::Snapshot;

pub fn without_accepted(findings: Findings, snapshot: &Snapshot) -> Findings {
    findings
        .into_iter()
        .filter(|finding| is_accepted(finding, snapshot) != Some(true))
        .collect()
}

/// The comment ends the finding's line, or stands alone above it.
fn is_accepted(finding: &Finding, snapshot: &Snapshot) -> Option<bool> {
    let at = finding
        .at
        .as_ref()
        .filter(|_| finding.severity == Severity::Warning)?;
    let text = str::from_utf8(snapshot.file(&at.file)?).ok()?;
    let line = |back: u32| text.lines().nth(at.line.checked_sub(back)? as usize);
    let above = line(2).filter(|line| line.trim_start().starts_with('#'));
    let mut codes = [line(1), above]
        .into_iter()
        .flatten()
        .flat_map(|line| line.split('#').skip(1))
        .filter_map(|comment| comment.trim_start().strip_prefix("accept:"))
        .flat_map(|codes| codes.split(|c: char| !c.is_ascii_alphanumeric()));
    Some(codes.any(|code| code.eq_ignore_ascii_case(finding.code.as_str())))
}
