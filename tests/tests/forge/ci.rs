//! Which of a commit's CI jobs count for a followed branch.

use windlass_adapters::ports::forge::{ForgeError, ForgeWriter as _};
use windlass_engine::follower::CiVerdict::{self, Absent, Blocked, Failed, Passed, Running};
use windlass_report::preview::{CommitState, CommitStatus};
use windlass_tests::forge::{CiRun, Fake, ForgeKind};

use super::clients::client;

/// Runs as `BRANCH EVENT NAME STATE`, the oldest first; the verdict on `release/1`; the job that is named.
type Case = (&'static str, CiVerdict, &'static str);

const EVERYWHERE: [Case; 4] = [
    ("", Absent, ""),
    ("release/1 push test in_progress", Running, "test"),
    ("release/1 push test cancelled", Failed, "test"),
    (
        "release/1 push test failure, release/1 push test success",
        Passed,
        "test",
    ),
];
const WITH_BRANCHES: [Case; 7] = [
    (
        "release/1 push test success, dev push test cancelled, v1 push ship failure",
        Passed,
        "test",
    ),
    ("dev push test success", Absent, ""),
    (
        "release/1 push test success, release/1 schedule audit failure",
        Passed,
        "test",
    ),
    (
        "release/1 push test failure, release/1 workflow_dispatch test success",
        Passed,
        "test",
    ),
    ("release/1 workflow_dispatch test success", Passed, "test"),
    ("release/1 push ship waiting", Blocked, "ship"),
    ("release/1 push test skipped", Absent, ""),
];
const AT_GITHUB: [Case; 4] = [
    (
        "release/1 push a success, release/1 push b failure, release/1 push c in_progress",
        Failed,
        "b",
    ),
    ("release/1 push test action_required", Blocked, "test"),
    ("release/1 push test stale", Failed, "test"),
    (
        "release/1 push test success, release/1 workflow_dispatch tidy failure",
        Passed,
        "test",
    ),
];

fn own_status() -> CommitStatus {
    CommitStatus {
        state: CommitState::Error,
        description: "Not released".to_owned(),
        context: "windlass/example/shop".to_owned(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_current_jobs_of_the_branch_count() {
    for flavour in ForgeKind::ALL {
        let fake = Fake::start(flavour);
        let (commit, client) = (fake.push_main(&[]), client(&fake));
        client
            .set_status(&commit, &own_status(), None)
            .await
            .unwrap();
        fake.state().page = 2;
        let cases = match flavour {
            ForgeKind::GitHub => [&EVERYWHERE[..], &WITH_BRANCHES, &AT_GITHUB].concat(),
            ForgeKind::GitLab => [&EVERYWHERE[..], &WITH_BRANCHES].concat(),
            _ => EVERYWHERE.to_vec(),
        };
        for (runs, verdict, job) in cases {
            let parsed = runs
                .split_terminator(", ")
                .map(|run| CiRun::of(&commit, run));
            fake.state().runs = parsed.collect();
            let found = client.ci(&commit, Some("release/1")).await.unwrap();
            assert_eq!(found.verdict, verdict, "{flavour:?}: {runs}");
            assert!(verdict == Absent || found.job == job, "{runs}: {found:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unchanged_jobs_are_not_sent_again() {
    for flavour in [ForgeKind::GitHub, ForgeKind::GitLab] {
        let fake = Fake::start(flavour);
        let (commit, client) = (fake.push_main(&[]), client(&fake));
        fake.state().runs = vec![CiRun::of(&commit, "main push test failure")];
        let first = client.ci(&commit, Some("main")).await.unwrap();
        assert_eq!(client.ci(&commit, Some("main")).await.unwrap(), first);
        let state = fake.state();
        assert_eq!(
            [" 200", " 304"].map(|it| state.asked("GET /api/", it)),
            [2, 2]
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_forge_tells_that_a_project_has_moved() {
    for flavour in ForgeKind::ALL {
        let fake = Fake::start(flavour);
        let (commit, client) = (fake.push_main(&[]), client(&fake));
        fake.state().renamed = true;
        let read = client.ci(&commit, Some("main")).await.map(drop);
        let written = client.set_status(&commit, &own_status(), None).await;
        for result in [read, written] {
            assert!(
                matches!(result, Err(ForgeError::Moved(_))),
                "{flavour:?}: {result:?}"
            );
        }
    }
}
