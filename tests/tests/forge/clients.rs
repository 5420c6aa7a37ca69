//! The worker's clients against each fake.

use std::time::Duration;

use serde_json::json;
use windlass_adapters::forge::{ForgeAddress, ForgeClient};
use windlass_adapters::ports::forge::{
    Account, ForgeError, ForgeReader as _, ForgeWriter as _, MergeRight, PullRequestState,
};
use windlass_report::preview::{CommitState, CommitStatus};
use windlass_tests::forge::{Fake, ForgeKind, Instead, Weather};

pub(crate) fn client(fake: &Fake) -> ForgeClient {
    ForgeClient::new(&ForgeAddress {
        kind: fake.flavour,
        address: fake.address(),
        project: "ops/cluster".to_owned(),
        token: fake.token_file(),
        authorities: Some(std::fs::read(fake.ca_file()).unwrap()),
    })
    .unwrap()
}

/// A repository with one commit, and a pull request by alice.
pub(crate) fn with_pull_request(flavour: ForgeKind) -> (Fake, ForgeClient, String) {
    let fake = Fake::start(flavour);
    fake.push_main(&[("a", "1")]);
    let head = fake.open(12, "alice", &[("a", "2")]);
    let client = client(&fake);
    (fake, client, head)
}

fn status(state: CommitState) -> CommitStatus {
    CommitStatus {
        state,
        description: "merging would change 2 of 3 nodes".to_owned(),
        context: "windlass/example".to_owned(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pull_requests_are_read_alike_from_every_forge() {
    for flavour in ForgeKind::ALL {
        let (fake, client, head) = with_pull_request(flavour);
        assert_eq!(client.whoami().await.unwrap().login, "windlass-bot");
        let listed = client.open_pull_requests("main").await.unwrap();
        assert_eq!((listed.len(), listed[0].number), (1, 12), "{flavour:?}");
        assert_eq!(listed[0].head, head);
        assert!(client.open_pull_requests("dev").await.unwrap().is_empty());
        let request = client.pull_request(12).await.unwrap().unwrap();
        assert_eq!(
            (request.branch.as_str(), request.stage),
            ("main", PullRequestState::Open)
        );
        assert_eq!(request.author.login, "alice");
        assert_eq!(client.pull_request(13).await.unwrap(), None);
        fake.open(13, "mallory", &[("a", "3")]);
        let strange = client.pull_request(13).await.unwrap().unwrap();
        for (account, may) in [(request.author, true), (strange.author, false)] {
            assert_eq!(
                client.may_merge(&account, "main").await.unwrap(),
                MergeRight::from(may),
                "{flavour:?}"
            );
        }
        let nobody = Account {
            id: 404,
            login: "nobody".to_owned(),
        };
        assert_eq!(
            client.may_merge(&nobody, "main").await.unwrap(),
            MergeRight::No
        );
        let commit = fake.merge(12);
        let merged = client.pull_request(12).await.unwrap().unwrap();
        assert_eq!(
            merged.stage,
            PullRequestState::Merged(Some(commit)),
            "{flavour:?}"
        );
        fake.state().pull_requests.get_mut(&13).unwrap().open = false;
        let listed = client.merged_pull_requests("main").await.unwrap();
        assert_eq!(listed, [merged], "not the one that was closed: {flavour:?}");
        assert!(client.merged_pull_requests("dev").await.unwrap().is_empty());
        fake.state().sees = false;
        assert!(matches!(
            client.open_pull_requests("main").await,
            Err(ForgeError::Denied(_))
        ));
        assert_eq!(client.pull_request(12).await.unwrap(), None);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn comments_are_written_edited_and_found_on_any_page() {
    for flavour in ForgeKind::ALL {
        let (fake, client, head) = with_pull_request(flavour);
        for n in 0..150 {
            fake.state().comment(12, "mallory", &format!("comment {n}"));
        }
        let id = client.write_comment(12, "first").await.unwrap();
        for n in 150..300 {
            fake.state().comment(12, "mallory", &format!("comment {n}"));
        }
        let all = client.comments(12).await.unwrap();
        assert_eq!(all.len(), 301, "{flavour:?}");
        assert_eq!(
            (all[150].id, all[150].author.login.as_str()),
            (id, "windlass-bot")
        );
        assert_eq!(
            client.edit_comment(12, id, "second").await.unwrap(),
            Some(())
        );
        let read = client.comment(12, id).await.unwrap().unwrap();
        assert_eq!(read.body, "second");
        fake.open(13, "alice", &[("b", "1")]);
        assert_eq!(
            client.comment(13, id).await.unwrap(),
            None,
            "another request's: {flavour:?}"
        );
        assert_eq!(client.delete_comment(12, id).await.unwrap(), Some(()));
        assert_eq!(client.delete_comment(12, id).await.unwrap(), None);
        let theirs = fake.state().comments[0].id;
        let denied = client.delete_comment(12, theirs).await;
        assert!(denied.is_err(), "{flavour:?}");
        assert_eq!(client.edit_comment(12, id, "third").await.unwrap(), None);
        assert_eq!(client.comment(12, id).await.unwrap(), None);
        let set = async |state, words: &str| {
            let status = CommitStatus {
                description: words.to_owned(),
                ..status(state)
            };
            client.set_status(&head, &status, None).await.unwrap();
            let stored = fake.state().status(&head).unwrap().clone();
            (stored.state, stored.description)
        };
        for (state, word) in [
            (CommitState::Pending, "pending"),
            (CommitState::Success, "success"),
            (CommitState::Failure, "failure"),
        ] {
            for words in ["checking", "held by alice"] {
                // The new description arrives although the state stays.
                let expected = (word.to_owned(), words.to_owned());
                assert_eq!(set(state, words).await, expected, "{flavour:?}");
            }
        }
    }
}

/// Gitea numbers such accounts below zero, GitHub sends null for a deleted one.
#[tokio::test(flavor = "multi_thread")]
async fn accounts_that_are_nobodys_hold_up_nobody() {
    for flavour in [ForgeKind::GitHub, ForgeKind::Gitea, ForgeKind::Forgejo] {
        let (fake, client, _) = with_pull_request(flavour);
        fake.open(13, "ghost", &[("b", "1")]);
        let request = client.pull_request(13).await.unwrap().unwrap();
        let may = client.may_merge(&request.author, "main").await.unwrap();
        assert_eq!(may, MergeRight::No);
        assert_eq!(client.open_pull_requests("main").await.unwrap().len(), 2);
        for author in ["ghost", "gitea-actions", "alice"] {
            fake.state().comment(12, author, "windlass retry");
        }
        let all = client.comments(12).await.unwrap();
        assert_eq!(all.len(), 3, "{flavour:?}");
        for (comment, may) in all.iter().zip([false, false, true]) {
            let author = &comment.author;
            let answer = client.may_merge(author, "main").await.unwrap();
            assert_eq!(answer, MergeRight::from(may), "{flavour:?}: {author:?}");
            let read = client.comment(12, comment.id).await.unwrap();
            assert_eq!(read.as_ref(), Some(comment), "{flavour:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_did_not_change_is_not_sent_again() {
    for flavour in ForgeKind::ALL {
        let (fake, client, _) = with_pull_request(flavour);
        for _ in 0..3 {
            assert_eq!(client.open_pull_requests("main").await.unwrap().len(), 1);
        }
        let asked = fake.state().asked.clone();
        let unchanged = asked.iter().filter(|it| it.ends_with(" 304")).count();
        // Gitea and Forgejo send no ETag to compare.
        let known = matches!(flavour, ForgeKind::GitHub | ForgeKind::GitLab);
        let expected = (3, if known { 2 } else { 0 });
        assert_eq!((asked.len(), unchanged), expected, "{flavour:?} {asked:?}");
        let head = fake.push(12, &[("a", "4")]);
        assert_eq!(
            client.open_pull_requests("main").await.unwrap()[0].head,
            head
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_weather_is_waited_out_and_no_comment_is_written_twice() {
    for flavour in ForgeKind::ALL {
        let (fake, client, _) = with_pull_request(flavour);
        let weather = [
            Weather::Broken,
            Weather::Busy(1),
            Weather::Slow(Duration::from_millis(50)),
        ];
        fake.state().weather = weather.into();
        assert!(
            client.pull_request(12).await.unwrap().is_some(),
            "{flavour:?}"
        );
        fake.state().weather = [Weather::CutOff].into();
        assert!(
            client.pull_request(12).await.unwrap().is_some(),
            "{flavour:?}"
        );
        let before = fake.state().asked("POST", "");
        fake.state().weather = [Weather::Broken].into();
        let written = client.write_comment(12, "once").await;
        assert!(
            matches!(written, Err(ForgeError::Away { .. })),
            "{flavour:?}"
        );
        assert_eq!(fake.state().asked("POST", "") - before, 1);
        // The client does not wait for a forge that asks for an hour.
        fake.state().weather = [Weather::Busy(3600)].into();
        let busy = client.pull_request(12).await.unwrap_err();
        let hour = Some(Duration::from_secs(3600));
        assert!(
            matches!(busy, ForgeError::Away { again, .. } if again == hour),
            "{busy}"
        );
    }
}

/// Taken for an answer about permissions, it would refuse members, or admit people whom the
/// branch's protection excludes.
#[tokio::test(flavor = "multi_thread")]
async fn a_burst_at_github_is_no_word_about_rights() {
    let (fake, client, _) = with_pull_request(ForgeKind::GitHub);
    let clear = Weather::Slow(Duration::ZERO);
    let dora = Account {
        id: 33,
        login: "dora".to_owned(),
    };
    fake.state().protection = vec![json!({ "users": [{ "login": "alice" }], "teams": [] })];
    let may = client.may_merge(&dora, "main").await.unwrap();
    assert_eq!(may, MergeRight::No);
    for before in 0..3 {
        let mut weather = vec![clear.clone(); before];
        weather.push(Weather::Burst);
        fake.state().weather = weather.into();
        let asked = client.may_merge(&dora, "main").await;
        let minute = Some(Duration::from_secs(60));
        assert!(
            matches!(&asked, Err(ForgeError::Away { again, .. }) if *again == minute),
            "{before}: {asked:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_that_expires_is_told_without_it_and_its_successor_is_used() {
    for flavour in ForgeKind::ALL {
        let (fake, client, _) = with_pull_request(flavour);
        fake.state().expired = true;
        let error = client.pull_request(12).await.unwrap_err();
        assert!(matches!(error, ForgeError::Token(_)), "{error}");
        let words = format!("{error} {error:?} {client:?}");
        assert!(
            words.contains("expired") && !words.contains("glpat"),
            "{words}"
        );
        std::fs::write(fake.token_file(), "the-next-one").unwrap();
        {
            let mut state = fake.state();
            (state.token, state.expired) = ("the-next-one".to_owned(), false);
        }
        assert!(client.pull_request(12).await.unwrap().is_some());
        std::fs::remove_file(fake.token_file()).unwrap();
        let error = client.pull_request(12).await.unwrap_err();
        assert!(error.to_string().contains("cannot read"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_webhook_is_made_once_and_brought_up_to_date() {
    for flavour in ForgeKind::ALL {
        let (fake, client, _) = with_pull_request(flavour);
        let url = "https://windlass.example.org/hooks/x";
        client
            .set_hook(None, url, "a secret of theirs")
            .await
            .unwrap();
        let hooks = client.hooks().await.unwrap();
        assert_eq!(
            (hooks.len(), hooks[0].url.as_str()),
            (1, url),
            "{flavour:?}"
        );
        client
            .set_hook(Some(hooks[0].id), url, "another secret")
            .await
            .unwrap();
        let told = fake.state().hooks[0].to_string();
        assert!(told.contains("another secret"), "{told}");
        assert_eq!(client.hooks().await.unwrap().len(), 1);
    }
}

/// Forgejo then answers "not found" about its pull requests.
#[tokio::test(flavor = "multi_thread")]
async fn a_repository_without_a_commit_has_no_pull_requests() {
    let (fake, client, _) = with_pull_request(ForgeKind::Forgejo);
    let missing = || Instead {
        method: "GET".to_owned(),
        endpoint: "pulls".to_owned(),
        status: 404,
        body: json!({ "message": "The target couldn't be found." }),
    };
    fake.state().instead = Some(missing());
    let denied = client.open_pull_requests("main").await;
    assert!(matches!(denied, Err(ForgeError::Denied(_))), "{denied:?}");
    fake.state().instead = Some(missing());
    fake.state().empty = true;
    assert!(client.open_pull_requests("main").await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn webhooks_beyond_the_first_page_are_found() {
    for flavour in ForgeKind::ALL {
        let (fake, client, _) = with_pull_request(flavour);
        for n in 0..51 {
            let url = format!("https://{n}.example.org/hooks/x");
            client.set_hook(None, &url, "a secret").await.unwrap();
        }
        let hooks = client.hooks().await.unwrap();
        assert_eq!(hooks.len(), 51, "{flavour:?}");
        assert!(hooks.iter().all(|it| it.active && it.lacks.is_empty()));
        drop(fake);
    }
}

/// A thumbs-up counts as a change of the comment there.
#[tokio::test(flavor = "multi_thread")]
async fn a_thumbs_up_at_gitlab_is_no_edit() {
    let (fake, client, _) = with_pull_request(ForgeKind::GitLab);
    let liked = fake.state().comment(12, "alice", "windlass release");
    let edited = fake.state().comment(12, "alice", "windlass retry");
    let other = fake.state().comment(12, "alice", "Fine.");
    {
        let mut state = fake.state();
        for comment in [liked, edited, other] {
            state.like(comment);
        }
        let mut comments = state.comments.iter_mut();
        let found = comments.find(|it| it.id == edited).unwrap();
        (found.edits, found.updated) = (1, found.created + Duration::from_secs(1));
    }
    for (comment, is_edited) in [(liked, false), (edited, true)] {
        let read = client.comment(12, comment).await.unwrap().unwrap();
        assert_eq!(read.is_edited(), is_edited, "{read:?}");
    }
    let before = fake.state().asked("POST", "graphql");
    let all = client.comments(12).await.unwrap();
    let all: Vec<bool> = all.iter().map(|it| it.is_edited()).collect();
    assert_eq!(all, [false, true, true]);
    // One query for all of them, and none about a comment without a command.
    assert_eq!(fake.state().asked("POST", "graphql") - before, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn whose_token_it_is_is_asked_once_for_each_token() {
    for flavour in ForgeKind::ALL {
        let (fake, client, _) = with_pull_request(flavour);
        for _ in 0..3 {
            client.whoami().await.unwrap();
        }
        assert_eq!(fake.state().asked("GET", "/user"), 1, "{flavour:?}");
        std::fs::write(fake.token_file(), "the-next-one").unwrap();
        fake.state().token = "the-next-one".to_owned();
        client.whoami().await.unwrap();
        assert_eq!(fake.state().asked("GET", "/user"), 2, "{flavour:?}");
    }
}
