//! A rebuild's releases, from a real repository.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use super::newest::release_all;
use crate::setup::change::RepoChange;
use crate::setup::git;
use crate::test_checkout::{self, RecordedConsole};

const STACK: &str = "stacks/shop/compose.yaml";

fn commit(dir: &Path, file: &str, text: &str) -> String {
    fs::create_dir_all(dir.join(file).parent().unwrap()).unwrap();
    fs::write(dir.join(file), text).unwrap();
    git::run(dir, &["init", "--initial-branch=main"]).unwrap();
    git::run(dir, &["add", file]).unwrap();
    git::run(
        dir,
        &[git::missing_identity(dir), &["commit", "-mEdit"]].concat(),
    )
    .unwrap();
    git::run(dir, &["rev-parse", "HEAD"]).unwrap()
}

#[test]
fn a_rebuild_releases_the_newest_commit_unless_it_was_rolled_back() {
    let dir = tempfile::tempdir().unwrap();
    let (shop, cluster) = (dir.path().join("shop"), dir.path().join("cluster"));
    let old = commit(&shop, "Dockerfile", "FROM node:22\nCOPY . .\n");
    let stack = format!(
        "x-source: {{ repository: \"file://{}\" }}\nx-follow: main\nservices:\n  web:\n    build: \"tree://{old}#{old}\"\n",
        shop.display()
    );
    commit(&cluster, STACK, &stack);
    let console = Arc::new(RecordedConsole::default());
    let session = test_checkout::open(&cluster, console.clone());
    let rebuild = || {
        let mut change = RepoChange::open(&session).unwrap();
        let released = release_all(&session, &mut change);
        change.apply(Some("Rebuild")).unwrap();
        released
    };

    let new = commit(&shop, "page", "new");
    assert_eq!(
        rebuild(),
        [format!("shop {new}")],
        "{}",
        console.errors.lock()
    );
    let tree = git::run(&shop, &["rev-parse", "HEAD^{tree}"]).unwrap();
    let written = fs::read_to_string(cluster.join(STACK)).unwrap();
    assert!(written.contains(&format!("tree://{tree}#{new}")));
    git::run(&cluster, &["cat-file", "-e", &format!("{tree}:page")]).unwrap();

    commit(&cluster, STACK, &stack);
    assert!(rebuild().is_empty() && console.errors.lock().is_empty());

    let narrow = written.replace(
        "x-follow: main",
        "x-follow: { branch: main, paths: [page] }",
    );
    commit(&cluster, STACK, &narrow);
    commit(&shop, "README", "unwatched");
    assert!(rebuild().is_empty() && console.errors.lock().is_empty());
    let newest = commit(&shop, "page", "newest");
    assert_eq!(rebuild(), [format!("shop {newest}")]);

    fs::remove_dir_all(shop).unwrap();
    assert!(rebuild().is_empty());
    assert!(console.errors.lock().contains("OLDER THAN ITS DATA"));
}
