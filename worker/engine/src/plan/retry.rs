//! Retries a renewed certificate whose roll went back, later each time. All else waits until the
//! repository changes, but no commit fixes what kept a certificate from being rolled, and the one
//! on the nodes would expire.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use windlass_model::backoff;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::NodeName;
use windlass_model::release::Release;

use super::input::{Input, RollbackCount};
use super::{FileChange, Turn};

/// Rolling back a certificate drops no connection, so the first retries may follow soon: the cause
/// is often brief.
const FIRST: SignedDuration = SignedDuration::from_mins(1);
/// A certificate for six days is renewed with three left.
const LONGEST: SignedDuration = SignedDuration::from_hours(6);
const CERTIFICATE: &[u8] = b"-----BEGIN CERTIFICATE-----";

/// When it may be retried automatically.
fn next_try(tried: RollbackCount) -> Timestamp {
    let wait = backoff::doubled(FIRST, tried.times.saturating_sub(1), LONGEST);
    tried.last.checked_add(wait).unwrap_or(Timestamp::MAX)
}

/// The quarantine's finding for these turns; none where a retry is due.
pub(super) fn quarantined_turns(
    input: &Input<'_>,
    turns: &BTreeMap<NodeName, Turn>,
    quarantine: Option<Finding>,
) -> Findings {
    if quarantine.is_none() || !are_certificates(input, turns) {
        return quarantine.into_iter().collect();
    }
    match input.tried.map(next_try) {
        Some(again) if again <= input.now => Findings::default(),
        Some(again) => {
            let hint = format!(
                "wait until {again}: only certificates change, so the worker retries then. Or run `windlass retry` to retry at once"
            );
            let later = quarantine.into_iter();
            later.map(|finding| finding.hint(hint.as_str())).collect()
        }
        None => quarantine.into_iter().collect(),
    }
}

/// Whether only certificates change, and neither the repository nor another secret is the reason.
/// Where the commit was rolled out before, the reason is what the worker was given or ordered
/// since, whatever a file's inputs say.
fn are_certificates(input: &Input<'_>, turns: &BTreeMap<NodeName, Turn>) -> bool {
    let is_certificate = |release: Option<&Release>, change: &FileChange| {
        let content = release.and_then(|release| release.contents.get(&change.path));
        content.is_some_and(|bytes| {
            bytes
                .windows(CERTIFICATE.len())
                .any(|own| own == CERTIFICATE)
        })
    };
    let mut certificates = 0;
    for (node, turn) in turns {
        let release = input.bundle.releases.get(node);
        for change in &turn.changes {
            let own = change.secret && is_certificate(release, change);
            certificates += usize::from(own);
            let gone = change.after.is_none();
            let is_commits = !input.settled && !change.because.is_empty();
            if is_commits || (change.secret && !own && !gone) {
                return false;
            }
        }
    }
    certificates > 0
}
