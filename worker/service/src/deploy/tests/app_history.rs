//! An application's history, from real rolls and commits.

use windlass_adapters::queue::EventKind;

use super::failed_releases::{commit, outcome, push, two_applications};
use super::fake_nodes::Memory;
use crate::app_history;
use crate::deploy::reconciler::Reconciler;

/// Each release's version and fate, and the subject of the commit that a rollback returns to.
async fn history(worker: &Reconciler<Memory>, name: &str) -> (String, String) {
    let source = &worker.pipeline.source;
    let history = app_history::of_worker(&worker.store, source, &worker.cluster, name);
    let history = history.await.unwrap();
    let releases = history.releases.iter();
    let words = releases.map(|it| format!("{} {:?}", it.files.version.name, it.fate));
    let previous = history
        .running()
        .and_then(|it| history.rollback_target(&it.files.version))
        .map(|it| it.files.subject.clone());
    (
        Vec::from_iter(words).join(", "),
        previous.unwrap_or_default(),
    )
}

#[tokio::test]
async fn a_failed_release_never_counts_as_served_although_later_commits_have_it() {
    let world = two_applications().await;
    assert_eq!(push(&world, "shop:good2").await, "rolled out");
    assert_eq!(push(&world, "shop:bad3").await, "rolled back");
    let without_shop = commit(&world, "wiki:good2");
    assert_eq!(outcome(&world, EventKind::Moved).await, "rolled out");
    assert_eq!(push(&world, "shop:good4").await, "rolled out");
    let releases = "good1 RolledOut, good2 RolledOut, bad3 Failed, good4 RolledOut";
    let expected = (releases.to_owned(), "Release shop:good2".to_owned());
    assert_eq!(history(&world.deploy, "shop").await, expected);
    let (of_wiki, _) = history(&world.deploy, "wiki").await;
    assert_eq!(of_wiki, "good1 RolledOut, good2 RolledOut");
    // As at a worker that was down during that roll.
    world.deploy.pipeline.source.remove_cached(&without_shop);
    assert_eq!(history(&world.deploy, "shop").await, expected);
}

#[tokio::test]
async fn a_release_has_served_once_a_correction_of_another_application_has_brought_it() {
    let world = two_applications().await;
    assert_eq!(push(&world, "shop:bad2 wiki:good2").await, "rolled back");
    assert_eq!(push(&world, "shop:good3").await, "rolled out");
    assert_eq!(push(&world, "wiki:good3").await, "rolled out");
    let (releases, _) = history(&world.deploy, "wiki").await;
    let expected = "good1 RolledOut, good2 Failed, good2 RolledOut, good3 RolledOut";
    assert_eq!(releases, expected);
}
