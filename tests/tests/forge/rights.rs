//! Who may merge, as the worker's clients determine it at each fake.

use serde_json::{Value, json};
use windlass_adapters::forge::ForgeClient;
use windlass_adapters::ports::forge::{Account, ForgeReader as _, MergeRight};
use windlass_tests::forge::{Fake, ForgeKind};

use super::clients::with_pull_request;

/// Whether each of these may merge into `main`.
async fn may(client: &ForgeClient, fake: &Fake) -> [bool; 3] {
    let mut may = [false; 3];
    for (may, login) in may.iter_mut().zip(["alice", "dora", "mallory"]) {
        let account = Account {
            id: fake.state().accounts[login].id,
            login: login.to_owned(),
        };
        *may = client.may_merge(&account, "main").await.unwrap() == MergeRight::Yes;
    }
    may
}

/// alice maintains, dora writes, mallory reads.
#[tokio::test(flavor = "multi_thread")]
async fn who_may_merge_is_what_the_branchs_protection_says_at_gitlab() {
    let (fake, client, _) = with_pull_request(ForgeKind::GitLab);
    let role = |level: u64| json!({ "access_level": level, "user_id": null, "group_id": null });
    let rule =
        |name: &str, levels: &[Value]| json!({ "name": name, "merge_access_levels": levels });
    let user = json!({ "access_level": 40, "user_id": 33, "group_id": null });
    let group = json!({ "access_level": 40, "user_id": null, "group_id": 7 });
    fake.state()
        .teams
        .insert(7, ("ops".to_owned(), vec!["dora".to_owned()]));
    let cases = [
        (vec![rule("main", &[role(40)])], [true, false, false]),
        (vec![], [true, true, false]),
        (vec![rule("dev", &[role(40)])], [true, true, false]),
        (vec![rule("ma*", &[role(40)])], [true, false, false]),
        (vec![rule("main", &[role(0)])], [false, false, false]),
        (vec![rule("main", &[])], [false, false, false]),
        (vec![rule("main", &[role(0), user])], [false, true, false]),
        (
            vec![rule("main", std::slice::from_ref(&group))],
            [false, true, false],
        ),
        // Where several rules match, the most permissive one counts.
        (
            vec![rule("main", &[role(0)]), rule("*", &[role(30)])],
            [true, true, false],
        ),
    ];
    for (protection, expected) in cases {
        fake.state().protection.clone_from(&protection);
        assert_eq!(may(&client, &fake).await, expected, "{protection:?}");
    }
    // For our account, a private group that it is not in does not exist.
    fake.state().protection = vec![rule("main", &[group])];
    fake.state().teams.clear();
    is_unseen(&asked(&client, &fake, "dora").await, "group 7");
    fake.state().shows = false;
    assert_eq!(may(&client, &fake).await, [true, false, false]);
}

#[tokio::test(flavor = "multi_thread")]
async fn who_may_merge_is_what_the_branchs_protection_says_at_github() {
    let (fake, client, _) = with_pull_request(ForgeKind::GitHub);
    assert_eq!(may(&client, &fake).await, [true, true, false]);
    let team = ("ops".to_owned(), vec!["dora".to_owned()]);
    fake.state().teams.insert(7, team);
    let users = json!({ "users": [{ "login": "Alice", "id": 11 }], "teams": [], "apps": [] });
    let teams = json!({ "users": [], "teams": [{ "slug": "ops", "id": 7 }], "apps": [] });
    for (protection, expected) in [(users, [true, false, false]), (teams, [false, true, false])] {
        fake.state().protection = vec![protection];
        assert_eq!(may(&client, &fake).await, expected);
    }
    let team = fake.state().teams.remove(&7).unwrap();
    is_unseen(&asked(&client, &fake, "dora").await, "team ops");
    fake.state().teams.insert(7, team);
    // Administrators may always push there.
    fake.state().accounts.get_mut("alice").unwrap().level = 50;
    assert_eq!(may(&client, &fake).await, [true, true, false]);
    fake.state().rules = vec![json!({ "type": "update", "ruleset_id": 1 })];
    assert_eq!(may(&client, &fake).await, [true, false, false]);
    // Rules that the token may not read do not count.
    fake.state().rules.clear();
    fake.state().shows = false;
    assert_eq!(may(&client, &fake).await, [true, true, false]);
}

#[tokio::test(flavor = "multi_thread")]
async fn who_may_merge_is_what_the_branchs_protection_says_at_gitea_and_forgejo() {
    for flavour in [ForgeKind::Gitea, ForgeKind::Forgejo] {
        let (fake, client, _) = with_pull_request(flavour);
        assert_eq!(may(&client, &fake).await, [true, true, false]);
        let team = ["dora", "windlass-bot"].map(str::to_owned);
        fake.state()
            .teams
            .insert(7, ("ops".to_owned(), team.into()));
        let rule = |listed: bool, users: &[&str], teams: &[&str]| {
            json!({
                "rule_name": "ma*", "enable_merge_whitelist": listed,
                "merge_whitelist_usernames": users, "merge_whitelist_teams": teams,
            })
        };
        for (rule, expected) in [
            (rule(false, &[], &[]), [true, true, false]),
            (rule(true, &["alice", "mallory"], &[]), [true, false, false]),
            (rule(true, &[], &["ops"]), [false, true, false]),
            (rule(true, &[], &[]), [false, false, false]),
        ] {
            fake.state().protection = vec![rule.clone()];
            assert_eq!(may(&client, &fake).await, expected, "{flavour:?} {rule}");
        }
        fake.state().accounts.get_mut("windlass-bot").unwrap().level = 40;
        is_unseen(&asked(&client, &fake, "alice").await, "administrator");
    }
}

#[track_caller]
fn is_unseen(may: &MergeRight, words: &str) {
    assert!(
        matches!(may, MergeRight::Unseen(why) if why.contains(words)),
        "{may:?}"
    );
}

async fn asked(client: &ForgeClient, fake: &Fake, login: &str) -> MergeRight {
    let account = Account {
        id: fake.state().accounts[login].id,
        login: login.to_owned(),
    };
    client.may_merge(&account, "main").await.unwrap()
}

fn named(names: &[&str]) -> Vec<String> {
    names.iter().map(|&name| name.to_owned()).collect()
}

/// Accounts' permissions leave out what their team may do.
#[tokio::test(flavor = "multi_thread")]
async fn members_of_a_team_may_merge_at_gitea_and_forgejo_or_it_is_named() {
    for flavour in [ForgeKind::Gitea, ForgeKind::Forgejo] {
        let (fake, client, _) = with_pull_request(flavour);
        assert_eq!(asked(&client, &fake, "mallory").await, MergeRight::No);
        let many: Vec<String> = (0..60).map(|n| format!("user-{n}")).collect();
        let team = |ours: &[&str]| {
            let members = named(ours).into_iter().chain(many.clone());
            (
                "devs".to_owned(),
                members.chain(named(&["mallory"])).collect(),
            )
        };
        fake.state().teams.insert(3, team(&["windlass-bot"]));
        let may = asked(&client, &fake, "mallory").await;
        assert_eq!(may, MergeRight::Yes, "on the second page: {flavour:?}");
        // Outside the organisation, and in another team of it.
        for other in [&[][..], &["windlass-bot"]] {
            fake.state().teams.insert(3, team(&[]));
            let other = ("docs".to_owned(), named(other));
            fake.state().teams.insert(4, other);
            let may = asked(&client, &fake, "mallory").await;
            assert!(
                matches!(&may, MergeRight::Unseen(why) if why.contains("devs")),
                "{flavour:?} {may:?}"
            );
            assert_eq!(asked(&client, &fake, "alice").await, MergeRight::Yes);
        }
        // An owner of the organisation is known without the team.
        fake.state().teams.clear();
        let owners = ("Owners".to_owned(), named(&["olga"]));
        fake.state().teams.insert(1, owners);
        assert_eq!(asked(&client, &fake, "mallory").await, MergeRight::No);
        // Owners see every team.
        let owners = ("Owners".to_owned(), named(&["windlass-bot"]));
        fake.state().teams.insert(1, owners);
        fake.state().teams.insert(3, team(&[]));
        assert_eq!(asked(&client, &fake, "mallory").await, MergeRight::Yes);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_on_the_whitelist_that_is_not_shown_is_named() {
    for flavour in [ForgeKind::Gitea, ForgeKind::Forgejo] {
        let (fake, client, _) = with_pull_request(flavour);
        let devs = ("devs".to_owned(), named(&["dora"]));
        fake.state().teams.insert(3, devs);
        fake.state().protection = vec![json!({
            "rule_name": "main", "enable_merge_whitelist": true,
            "merge_whitelist_usernames": ["alice"], "merge_whitelist_teams": ["devs"],
        })];
        assert_eq!(asked(&client, &fake, "alice").await, MergeRight::Yes);
        let may = asked(&client, &fake, "dora").await;
        assert!(
            matches!(&may, MergeRight::Unseen(why) if why.contains("devs")),
            "{flavour:?} {may:?}"
        );
        let devs = ("devs".to_owned(), named(&["dora", "windlass-bot"]));
        fake.state().teams.insert(3, devs);
        assert_eq!(asked(&client, &fake, "dora").await, MergeRight::Yes);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_rule_of_a_branch_counts_at_github() {
    let (fake, client, _) = with_pull_request(ForgeKind::GitHub);
    let mut rules = vec![json!({ "type": "deletion", "ruleset_id": 1 }); 130];
    fake.state().rules.clone_from(&rules);
    assert_eq!(asked(&client, &fake, "alice").await, MergeRight::Yes);
    rules.push(json!({ "type": "update", "ruleset_id": 2 }));
    fake.state().rules = rules;
    assert_eq!(asked(&client, &fake, "alice").await, MergeRight::No);
}
