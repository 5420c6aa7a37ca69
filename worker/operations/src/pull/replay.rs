//! Repeats the unpushed commits on a newer head. This happens in a scratch worktree, so that
//! neither a conflict nor Ctrl-C leaves the checkout in the middle of a rebase.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use tempfile::TempDir;
use windlass_adapters::git::checkout;

use crate::app::stack_conflict;
use crate::setup::git;

/// The commit that was last rolled from this checkout.
const ROLLED: &str = "refs/windlass/rolled";
/// The owner's hooks have seen these commits, and expect the real checkout.
const SETTINGS: [&str; 4] = [
    "-c",
    "core.hooksPath=/dev/null",
    "-c",
    "rerere.enabled=false",
];

pub(super) struct ReplayedCommits {
    pub(super) head: String,
    /// About the remote's changes that these commits replace.
    pub(super) warnings: Vec<String>,
}

struct ScratchWorktree<'a> {
    repo: &'a Path,
    dir: TempDir,
    /// The remote branch, for messages.
    branch: &'a str,
}

/// Keeps a pull from rewriting a commit that nodes run, which a worker would take for a rewound branch.
pub fn mark_rolled(repo: &Path, commit: &str) {
    // A read-only checkout can roll too.
    drop(git::run(repo, &["update-ref", ROLLED, commit]));
}

pub(super) fn onto(repo: &Path, own: &str, newest: &str, branch: &str) -> Result<ReplayedCommits> {
    let scratch = ScratchWorktree::new(repo, newest, branch)?;
    let mut warnings = Vec::new();
    if may_rewrite(repo, own, newest)? {
        let range = format!("{newest}...{own}");
        let words = [
            "rev-list",
            "--reverse",
            "--right-only",
            "--cherry-pick",
            &range,
        ];
        for commit in git::run(repo, &words)?.lines() {
            warnings.extend(scratch.apply(&["cherry-pick", "--no-commit", commit])?);
            scratch.git(&["commit", "--allow-empty", "--reuse-message", commit])?;
        }
    } else {
        // The remote is the first parent, along which `app rollback` finds the releases' files.
        warnings.extend(scratch.apply(&["merge", "--no-commit", "--no-ff", own])?);
        scratch.git(&["commit", "--message", "Merge the checkout's commits"])?;
    }
    let head = scratch.git(&["rev-parse", "HEAD"])?;
    Ok(ReplayedCommits { head, warnings })
}

/// False if an unpushed commit is a merge, is tagged, or is known to another remote or the nodes.
fn may_rewrite(repo: &Path, own: &str, newest: &str) -> Result<bool> {
    let all = [
        "rev-list",
        "--count",
        "--ignore-missing",
        own,
        "--not",
        newest,
    ];
    let private = [&all[..], &["--no-merges", "--remotes", "--tags", ROLLED]].concat();
    Ok(git::run(repo, &all)? == git::run(repo, &private)?)
}

impl<'a> ScratchWorktree<'a> {
    fn new(repo: &'a Path, commit: &str, branch: &'a str) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let path = dir.path().display().to_string();
        let scratch = Self { repo, dir, branch };
        let words = ["worktree", "add", "--detach", &path, commit];
        git::elsewhere(repo, &[&SETTINGS[..], &words].concat())?;
        Ok(scratch)
    }

    fn git(&self, words: &[&str]) -> Result<String> {
        let identity = git::missing_identity(self.repo);
        git::elsewhere(self.dir.path(), &[&SETTINGS[..], identity, words].concat())
    }

    /// Runs a command that can end in conflicts, resolves those, and returns the warnings.
    fn apply(&self, words: &[&str]) -> Result<Vec<String>> {
        let Err(failure) = self.git(words) else {
            return Ok(Vec::new());
        };
        let conflicts = self.git(&["diff", "--name-only", "-z", "--diff-filter=U"])?;
        if conflicts.is_empty() {
            return Err(failure);
        }
        let (branch, mut warnings) = (self.branch, Vec::new());
        for path in conflicts.split_terminator('\0') {
            let replaced = self.resolve(path).with_context(|| {
                format!(
                    "cannot combine their changes to {path} with yours (run `git rebase {branch}`)"
                )
            })?;
            warnings.extend(replaced.iter().map(|what| {
                format!("{path}: your commit replaces {what}, which was pushed meanwhile.")
            }));
        }
        Ok(warnings)
    }

    /// Releases change only a stack's files, so any other conflict is between people.
    fn resolve(&self, path: &str) -> Result<Vec<String>> {
        let within = Path::new(path).strip_prefix(checkout::within(self.repo));
        within
            .ok()
            .filter(|path| path.to_str().is_some_and(stack_conflict::can_resolve))
            .context("the same lines have changed")?;
        let [base, pushed, own] = [1, 2, 3].map(|stage| {
            let text = self.git(&["cat-file", "blob", &format!(":{stage}:{path}")]);
            text.ok().map(|text| text + "\n")
        });
        let (base, pushed) = base.zip(pushed).context("the file was added or removed")?;
        let file = self.dir.path().join(path);
        fs::remove_file(&file)?;
        let mut replaced = Vec::new();
        if let Some(own) = own {
            let resolved = stack_conflict::resolve(path, [base, pushed, own])?;
            fs::write(&file, resolved.text)?;
            replaced = resolved.replaced;
        }
        self.git(&["update-index", "--add", "--remove", "--", path])?;
        Ok(replaced)
    }
}

impl Drop for ScratchWorktree<'_> {
    fn drop(&mut self) {
        let path = self.dir.path().display().to_string();
        drop(git::elsewhere(
            self.repo,
            &["worktree", "remove", "--force", &path],
        ));
    }
}
