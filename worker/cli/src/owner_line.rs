//! Leads what a program refuses to the line that the owner wrote, as the comment under a pull
//! request does. For that the commit is rendered again without single values.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::timeout;
use windlass_adapters::git::built_in::BuiltInComponents as _;
use windlass_adapters::git::checkout;
use windlass_adapters::secrets::Directories;
use windlass_model::codes::checks::CHECK_REFUSED;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::is_full_commit;
use windlass_model::release::Bundle;
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_operations::BuiltInFiles;
use windlass_operations::checkout::Checkout;
use windlass_render::check::lead_to_owner;
use windlass_service::pipeline::prepare::{self, PipelineCache, PreparedCommit};

/// For all renderings together. If they take longer, the findings stay as they are.
const LONGEST: Duration = Duration::from_secs(1);

/// The findings of a commit, with the owner's lines as far as they are found. `base`: the revision
/// that it is compared with; `None`: the one before it.
pub(super) async fn led_to_owner(
    prepared: &PreparedCommit,
    session: &Checkout,
    base: Option<&str>,
) -> Findings {
    let findings = prepared.findings.clone();
    let is_refusal = |it: &Finding| it.code == CHECK_REFUSED && it.excerpt.is_some();
    let rendered = prepared.rendered.as_ref();
    let Some(rendered) = rendered.filter(|_| findings.iter().any(is_refusal)) else {
        return findings;
    };
    let bases = match base {
        Some(base) => vec![base.to_owned()],
        None => before(&prepared.snapshot.commit),
    };
    let refusal = Refusal {
        findings: findings.clone(),
        snapshot: Arc::clone(&prepared.snapshot),
        bundle: Arc::clone(&rendered.bundle),
        directories: session.directories(),
        repo: session.repo().to_path_buf(),
        built_in: session.built_in().clone(),
        bases,
    };
    let (sender, found) = oneshot::channel();
    // Not a thread of the runtime: the runtime would wait for it at the end, and no template can be
    // interrupted.
    std::thread::spawn(move || {
        let _ = sender.send(refusal.led());
    });
    match timeout(budget(), found).await {
        Ok(Ok(led)) => led,
        _ => findings,
    }
}

/// A debug build needs most of `LONGEST` on an idle machine, so its tests may give it more.
fn budget() -> Duration {
    #[cfg(debug_assertions)]
    if let Ok(seconds) = std::env::var("WINDLASS_TEST_SEARCH_SECONDS") {
        return seconds.parse().map_or(LONGEST, Duration::from_secs);
    }
    LONGEST
}

/// The revisions before a commit or a working tree, the nearest first. Often a working tree is as
/// its commit.
fn before(commit: &str) -> Vec<String> {
    match is_full_commit(commit) {
        true => vec![format!("{commit}~1")],
        false => vec!["HEAD".to_owned(), "HEAD~1".to_owned()],
    }
}

/// What the search needs in its thread.
struct Refusal {
    findings: Findings,
    snapshot: Arc<Snapshot>,
    bundle: Arc<Bundle>,
    directories: Directories,
    repo: PathBuf,
    built_in: BuiltInFiles,
    bases: Vec<String>,
}

impl Refusal {
    fn led(&self) -> Findings {
        let cache = PipelineCache::default();
        let render = |changed: &Snapshot| {
            let prepared = prepare::render(Arc::new(changed.clone()), &self.directories, &cache);
            let rendered = prepared.ok()?.rendered?;
            Some(Arc::unwrap_or_clone(rendered.bundle))
        };
        let compared = |base: &Snapshot| {
            let findings = self.findings.clone();
            lead_to_owner(findings, base, &self.snapshot, &self.bundle, render)
        };
        for rev in &self.bases {
            let Ok(base) = checkout::snapshot_rev(&self.repo, rev) else {
                break;
            };
            let base = self.built_in.expanded(base);
            let led = compared(&base);
            // Where a template changed too, a value in the refused line need not be the cause.
            if led != self.findings || components(&base).ne(components(&self.snapshot)) {
                return led;
            }
        }
        compared(&Snapshot::default())
    }
}

fn components(snapshot: &Snapshot) -> impl Iterator<Item = (&String, &SnapshotEntry)> {
    let entries = snapshot.entries.iter();
    entries.filter(|(path, _)| path.starts_with("components/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_is_compared_with_its_parent_and_a_working_tree_with_its_commit() {
        let commit = "0123456789abcdef0123456789abcdef01234567";
        assert_eq!(before(commit), [format!("{commit}~1")]);
        assert_eq!(before("worktree"), ["HEAD", "HEAD~1"]);
    }
}
