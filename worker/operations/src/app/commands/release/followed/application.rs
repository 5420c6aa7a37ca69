//! Checks an untrusted commit out. Links become plain files, attributes have no effect, and only
//! submodules whose URL the stack lists are fetched.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use git2::{ObjectType, Oid, Repository};
use windlass_adapters::git::stored_sources::{MOST_BYTES, MOST_FILES};
use windlass_adapters::git::transport::GitAccess;
use windlass_model::model::follow_rule::FollowedBranch;
use windlass_model::model::git_address::fetch_url;

use crate::setup::git;

const MOST_REPOSITORIES: usize = 50;
const NO_ATTRIBUTES: &str = "* -text !eol !filter !ident !working-tree-encoding\n";

struct WantedCommit {
    dir: PathBuf,
    url: String,
    id: String,
}

/// The size of all checkouts together. A small pack can hold a huge tree.
#[derive(Default)]
struct CheckoutSize {
    entries: usize,
    bytes: u64,
}

/// Checks the branch out with the worker's `access`, or else with the owner's Git and logins.
pub(super) fn check_out(
    access: Option<&GitAccess>,
    branch: &FollowedBranch,
    version: &str,
    root: &Path,
) -> Result<()> {
    let mut wanted = vec![WantedCommit {
        dir: root.to_owned(),
        url: branch.url.clone(),
        id: version.to_owned(),
    }];
    let mut size = CheckoutSize::default();
    for _ in 0..MOST_REPOSITORIES {
        let Some(commit) = wanted.pop() else { break };
        fetch(access, &commit)?;
        size.add(&Repository::open(&commit.dir)?, commit.id.parse()?)?;
        git::run(
            &commit.dir,
            &["checkout", "--quiet", "--detach", &commit.id],
        )?;
        // A submodule that is missing is reported if the build needs it.
        let inner = submodules(&commit.dir).unwrap_or_default();
        wanted.extend(
            inner
                .into_iter()
                .filter(|it| branch.submodules.contains(&it.url)),
        );
    }
    Ok(())
}

fn fetch(access: Option<&GitAccess>, commit: &WantedCommit) -> Result<()> {
    let git = |words: &[&str]| git::run(&commit.dir, words);
    fs::create_dir_all(commit.dir.join(".git/info"))?;
    fs::write(commit.dir.join(".git/info/attributes"), NO_ATTRIBUTES)?;
    git(&["init", "--quiet", "--template="])?;
    git(&["config", "core.symlinks", "false"])?;
    git(&["remote", "add", "--", "origin", &commit.url])?;
    let Some(access) = access else {
        let options = [
            "--quiet",
            "--depth=1",
            "--no-tags",
            "--no-recurse-submodules",
        ];
        return git(&[&["fetch"][..], &options[..], &["origin", &commit.id]].concat()).map(drop);
    };
    let (transport, git_dir) = (access.at(&commit.url).open()?, commit.dir.join(".git"));
    let fetched = transport.fetch(
        &git_dir,
        &["--depth=1"],
        &[&commit.id],
        2 * MOST_BYTES as usize,
    );
    fetched.with_context(|| format!("cannot fetch from {}", commit.url))
}

fn submodules(dir: &Path) -> Result<Vec<WantedCommit>> {
    // It resolves relative URLs, and fetches nothing.
    git::run(dir, &["submodule", "--quiet", "init"])?;
    let repository = Repository::open(dir)?;
    let (config, tree) = (repository.config()?, repository.head()?.peel_to_tree()?);
    let all = repository.submodules()?;
    let wanted = all.iter().filter_map(|submodule| {
        let key = format!(
            "submodule.{}.url",
            str::from_utf8(submodule.name_bytes()).ok()?
        );
        // Only a path of the tree is known to lie within the checkout.
        let entry = tree
            .get_path(submodule.path())
            .ok()
            .filter(|entry| entry.kind() == Some(ObjectType::Commit))?;
        Some(WantedCommit {
            dir: dir.join(submodule.path()),
            url: fetch_url(&config.get_string(&key).ok()?)?,
            id: entry.id().to_string(),
        })
    });
    Ok(wanted.collect())
}

impl CheckoutSize {
    /// The limits are above those of stored sources, because this counts what no build reads.
    fn add(&mut self, repository: &Repository, commit: Oid) -> Result<()> {
        let objects = repository.odb()?;
        let mut trees = vec![repository.find_commit(commit)?.tree_id()];
        while let Some(tree) = trees.pop() {
            for entry in &repository.find_tree(tree)? {
                match entry.kind() {
                    Some(ObjectType::Tree) => trees.push(entry.id()),
                    Some(ObjectType::Blob) => {
                        self.bytes += objects.read_header(entry.id())?.0 as u64
                    }
                    _ => {}
                }
                self.entries += 1;
                ensure!(
                    self.entries <= 2 * MOST_FILES && self.bytes <= 2 * MOST_BYTES,
                    "the commit exceeds {} MiB or {} files",
                    (2 * MOST_BYTES) >> 20,
                    2 * MOST_FILES
                );
            }
        }
        Ok(())
    }
}
