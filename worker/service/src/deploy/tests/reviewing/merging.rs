//! Several merges in one roll, changed commands that no file shows, and invalid answers from a
//! forge.

use windlass_adapters::ports::forge::{
    Account, Comment, ForgeError, ForgePullRequest, ForgeReader, ForgeResult, ListedPullRequest,
    MergeRight, TokenScopes, Webhook,
};
use windlass_engine::outcome::Outcome;

use super::*;

const SECOND: u64 = 13;

impl ReviewFixture {
    /// Opens another pull request on top of the branch, previewed there.
    async fn another(&self, number: u64, edit: impl Fn(&DeployFixture)) {
        let (world, branch) = (&self.world, format!("request-{number}"));
        let base = world.git(&["rev-parse", "main"]);
        world.git(&["switch", "--quiet", "--create", &branch]);
        edit(world);
        let head = world.commit("Another");
        world.git(&["switch", "--quiet", "main"]);
        self.previewed(number, &base, &head).await;
    }

    /// Pushes to a pull request after its preview, which stays the only one.
    fn push(&self, number: u64, edit: impl Fn(&DeployFixture)) {
        let world = &self.world;
        world.git(&["switch", "--quiet", &format!("request-{number}")]);
        edit(world);
        let head = world.commit("Unseen");
        world.git(&["switch", "--quiet", "main"]);
        let mut sheet = self.paper.sheet();
        sheet.pull_requests.get_mut(&number).unwrap().head = head;
    }

    fn merged(&self, number: u64) {
        let branch = format!("request-{number}");
        self.world
            .git(&["merge", "--quiet", "--no-ff", "-m", "M", &branch]);
        let commit = self.world.git(&["rev-parse", "HEAD"]);
        self.paper.merged(number, Some(&commit));
    }

    async fn release(&self, report: &Report, number: u64) {
        let deploy = &self.world.deploy;
        let shown = deploy.store.latest_preview(&deploy.cluster, number).await;
        let shown = shown.unwrap().unwrap().reviewable().unwrap();
        assert_eq!(Some(shown.files), report.reviewed);
        let released = deploy.store.release(&deploy.cluster, shown.digest());
        released.await.unwrap();
    }
}

fn component(name: &str) -> impl Fn(&DeployFixture) {
    let text = format!(
        "name: {name}\ndescription: Another.\non: all\nfiles:\n  - {{ path: /etc/{name}.conf, content: \"x\\n\" }}\n"
    );
    let path = format!("components/{name}/component.yaml");
    move |world| world.write(&path, &text)
}

/// Changes the command that the component of all nodes runs.
fn command(run: &'static str) -> impl Fn(&DeployFixture) {
    move |world| {
        let path = "components/app/component.yaml";
        let text = std::fs::read_to_string(world.dir.path().join("origin").join(path)).unwrap();
        let (text, _) = text.split_once("apply:").unwrap_or((&text, ""));
        world.write(
            path,
            &format!("{text}apply:\n  - {{ label: reload, run: {run} }}\n"),
        );
    }
}

fn waits(report: &Report) -> Vec<String> {
    let Outcome::Refused { findings } = &report.outcome else {
        panic!("{report:#?}");
    };
    findings.iter().map(|found| found.message.clone()).collect()
}

#[tokio::test]
async fn the_next_merge_does_not_bring_what_waits_for_a_release() {
    let alone = "merging request 12 rolls something else than was reviewed";
    let place = ReviewFixture::with("on_divergence: wait").await;
    place.push(REQUEST, |world| world.app("unseen", "good", "1m"));
    place.merged(REQUEST);
    assert_eq!(waits(&place.roll().await), [alone]);
    // Its own review shows exactly what is to be rolled.
    place.another(SECOND, component("other")).await;
    place.merged(SECOND);
    let report = place.roll().await;
    assert_eq!(waits(&report), [alone]);
    assert_eq!(place.world.fleet.activations().len(), 2);
    place.release(&report, REQUEST).await;
    assert_eq!(place.roll().await.outcome.word(), "rolled out");
}

#[tokio::test]
async fn merges_that_were_reviewed_one_on_top_of_the_other_are_rolled_together() {
    let place = ReviewFixture::with("on_divergence: wait").await;
    place.merged(REQUEST);
    place.another(SECOND, component("other")).await;
    place.merged(SECOND);
    // Pushed to the branch without a pull request.
    component("third")(&place.world);
    place.world.commit("Third");
    assert_eq!(place.roll().await.outcome.word(), "rolled out");
}

#[tokio::test]
async fn of_two_merges_the_one_that_was_reviewed_on_an_older_base_waits() {
    let place = ReviewFixture::with("on_divergence: wait").await;
    place.another(SECOND, component("other")).await;
    place.merged(SECOND);
    place.merged(REQUEST);
    let alone = "merging request 12 rolls something else than was reviewed";
    assert_eq!(waits(&place.roll().await), [alone]);
}

#[tokio::test]
async fn what_was_rolled_out_since_a_review_is_not_asked_about_again() {
    for (how, unseen) in [
        (How::Merge, false),
        (How::Squash, false),
        (How::Rebase, false),
        (How::Merge, true),
    ] {
        let place = ReviewFixture::with("on_divergence: wait").await;
        place.another(SECOND, component("other")).await;
        place.merged(SECOND);
        assert_eq!(place.roll().await.outcome.word(), "rolled out");
        if unseen {
            place.push(REQUEST, |world| world.app("unseen", "good", "1m"));
        }
        place.merge(how);
        let report = place.roll().await;
        if !unseen {
            assert_eq!(report.outcome.word(), "rolled out", "{report:#?}");
            continue;
        }
        assert_eq!(DeployFixture::refusal(&report), ["WL420"].into());
        // The new plan omits what the nodes hold already.
        let deploy = &place.world.deploy;
        let shown = deploy.store.latest_preview(&deploy.cluster, REQUEST).await;
        let shown = shown.unwrap().unwrap().diffs;
        let paths: Vec<&str> = shown.iter().map(|it| it.file.path.as_str()).collect();
        assert_eq!(paths, ["/etc/app.conf"]);
    }
}

#[tokio::test]
async fn what_was_released_stays_released_when_a_reviewed_merge_follows() {
    let place = ReviewFixture::with("on_divergence: wait").await;
    place.push(REQUEST, |world| world.app("unseen", "good", "1m"));
    place.merged(REQUEST);
    let report = place.roll().await;
    place.release(&report, REQUEST).await;
    place.another(SECOND, component("other")).await;
    place.merged(SECOND);
    assert_eq!(place.roll().await.outcome.word(), "rolled out");
}

#[tokio::test]
async fn another_command_waits_too_though_no_file_changes() {
    let place = ReviewFixture::with("on_divergence: wait").await;
    place.merged(REQUEST);
    assert_eq!(place.roll().await.outcome.word(), "rolled out");
    place.another(SECOND, command("reload")).await;
    place.push(SECOND, command("evil"));
    place.merged(SECOND);
    let report = place.roll().await;
    assert_eq!(DeployFixture::refusal(&report), ["WL420"].into());
    let deploy = &place.world.deploy;
    let shown = deploy.store.latest_preview(&deploy.cluster, SECOND).await;
    let commands = shown.unwrap().unwrap().commands;
    let diff = commands[0].diff.as_deref().unwrap();
    assert!(diff.contains("+evil"), "{diff}");
    // Nor does a later merge take it along.
    place.another(14, component("other")).await;
    place.merged(14);
    let report = place.roll().await;
    assert_eq!(DeployFixture::refusal(&report), ["WL420"].into());
    place.release(&report, SECOND).await;
    assert_eq!(place.roll().await.outcome.word(), "rolled out");
}

#[tokio::test]
async fn a_command_that_was_reviewed_is_taken_over_without_a_turn() {
    let place = ReviewFixture::with("on_divergence: wait").await;
    place.another(SECOND, command("reload")).await;
    place.merged(SECOND);
    assert_eq!(place.roll().await.outcome.word(), "unchanged");
}

/// A proxy that answers in the forge's place.
struct Nonsense;

fn nonsense<T>() -> Result<T, ForgeError> {
    let why = "its answer is not as expected: expected value at line 1 column 1";
    Err(ForgeError::Refused(why.to_owned()))
}

impl ForgeReader for Nonsense {
    async fn whoami(&self) -> Result<Account, ForgeError> {
        nonsense()
    }
    async fn open_pull_requests(&self, _: &str) -> Result<Vec<ListedPullRequest>, ForgeError> {
        nonsense()
    }
    async fn merged_pull_requests(&self, _: &str) -> Result<Vec<ForgePullRequest>, ForgeError> {
        nonsense()
    }
    async fn pull_request(&self, _: u64) -> ForgeResult<ForgePullRequest> {
        nonsense()
    }
    async fn may_merge(&self, _: &Account, _: &str) -> Result<MergeRight, ForgeError> {
        nonsense()
    }
    async fn comments(&self, _: u64) -> Result<Vec<Comment>, ForgeError> {
        nonsense()
    }
    async fn comment(&self, _: u64, _: u64) -> ForgeResult<Comment> {
        nonsense()
    }
    async fn hooks(&self) -> Result<Vec<Webhook>, ForgeError> {
        nonsense()
    }
    async fn scopes(&self) -> Result<TokenScopes, ForgeError> {
        nonsense()
    }
}

#[tokio::test]
async fn an_answer_that_makes_no_sense_holds_up_only_who_insists_on_reviews() {
    for (policy, waits) in [
        ("on_divergence: roll", false),
        ("on_divergence: wait", true),
    ] {
        let mut place = ReviewFixture::with(policy).await;
        let deploy = &place.world.deploy;
        let merges = ForgeMergedPullRequests {
            cluster: deploy.cluster.clone(),
            others: Vec::new(),
            branch: "main".to_owned(),
            forge: Nonsense,
            store: deploy.store.clone(),
            source: deploy.pipeline.source.clone(),
        };
        place.world.deploy.review_gate = Some(ReviewGate {
            merged_pull_requests: Arc::new(merges),
            address: None,
        });
        place.merged(REQUEST);
        if waits {
            let trouble = place.world.trouble(Moved).await;
            assert!(matches!(trouble, EventError::Retry(_)), "{trouble:?}");
        } else {
            assert_eq!(place.roll().await.outcome.word(), "rolled out");
        }
    }
}
