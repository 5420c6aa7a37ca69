//! `windlass forge setup` and `check` against each fake: what they create there, and what they
//! report about the token.

use std::fs;
use std::process::{Command, Output};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use axum::Router;
use axum::routing::post;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::runtime::Runtime;
use windlass_adapters::queue::QueueBackend;
use windlass_adapters::store::Store;
use windlass_service::inbound::forge_webhooks::{self, ForgeHook, WebhookContext};
use windlass_service::inbound::signature::WebhookSecrets;
use windlass_tests::cluster::program;
use windlass_tests::forge::{Fake, ForgeKind, SECRET, State};

const ADDRESS: &str = "https://windlass.example.org/";

struct SetupFixture {
    fake: Fake,
    dir: tempfile::TempDir,
    /// Runs the worker's webhook server.
    runtime: Runtime,
}

impl SetupFixture {
    fn at(flavour: ForgeKind) -> Result<Self> {
        let fake = Fake::start(flavour);
        fake.push_main(&[("a", "1")]);
        fake.open(12, "alice", &[("a", "2")]);
        let dir = tempfile::tempdir()?;
        fs::write(dir.path().join("old"), "the secret of before")?;
        fs::write(dir.path().join("hook"), SECRET)?;
        fs::create_dir(dir.path().join("state"))?;
        let (address, token, ca) = (fake.address(), fake.token_file(), fake.ca_file());
        let (token, ca) = (token.display(), ca.display());
        let config = format!(
            "state: state\nlisten: 127.0.0.1:0\nhook: {{ secret_files: [old, hook] }}\nclusters:\n  - name: example\n    \
             repository: {{ url: {address}/ops/cluster.git, token_file: {token}, ca_file: {ca} }}\n    \
             forge: {{ kind: {}, url: '{address}', project: ops/cluster, token_file: {token}, ca_file: {ca} }}\n",
            flavour.word()
        );
        fs::write(dir.path().join("worker.yaml"), config)?;
        let runtime = Runtime::new()?;
        let fixture = Self { fake, dir, runtime };
        fixture.start_worker(&["old", "hook"])?;
        Ok(fixture)
    }

    /// Starts the part of a worker that receives webhooks, with these secrets.
    fn start_worker(&self, secrets: &[&str]) -> Result<()> {
        let dir = self.dir.path();
        let secrets = secrets.iter().map(|name| dir.join(name));
        let queue =
            QueueBackend::embedded(Store::open(&dir.join("q.db"))?, Duration::from_secs(60));
        let shared = WebhookContext::new(queue, WebhookSecrets::new(secrets.collect()), Vec::new());
        let shared = Arc::new(shared.noting_in(&dir.join("state")));
        let sender = self.fake.flavour;
        let route = post(forge_webhooks::receive);
        let router = Router::new().route(sender.path(), route);
        let router = router.with_state(Arc::new(ForgeHook::new(sender, shared)));
        let listener = self.runtime.block_on(TcpListener::bind("127.0.0.1:0"))?;
        self.fake.state().worker = Some(listener.local_addr()?.port());
        self.runtime
            .spawn(async move { axum::serve(listener, router).await });
        Ok(())
    }

    fn run(&self, arguments: &[&str]) -> Result<(Output, String)> {
        let mut command = Command::new(program()?);
        command.arg("forge").args(arguments);
        let config = self.dir.path().join("worker.yaml");
        let output = command.arg("--config").arg(config).output()?;
        let said =
            String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
        let said = said.into_owned();
        let token = fs::read_to_string(self.fake.token_file())?;
        assert!(
            !said.contains(token.trim()) && !said.contains(SECRET),
            "{said}"
        );
        Ok((output, said))
    }

    /// Whether the check succeeded, and what it printed.
    fn check(&self) -> Result<(bool, String)> {
        let (output, said) = self.run(&["check", "example"])?;
        Ok((output.status.code() == Some(0), said))
    }

    fn set_up(&self) -> Result<(bool, String)> {
        let (output, said) = self.run(&["setup", "example", "--address", ADDRESS])?;
        Ok((output.status.code() == Some(0), said))
    }

    fn only_writes(&self) {
        let mut state = self.fake.state();
        state.accounts.get_mut("windlass-bot").unwrap().level = 30;
    }

    fn may(&self, scopes: &[&str]) {
        let scopes = scopes.iter().map(|&scope| scope.to_owned());
        self.fake.state().scopes = Some(scopes.collect());
    }
}

/// Address and secret, wherever the forge has them.
fn hook(flavour: ForgeKind, hook: &Value) -> (String, String) {
    let (url, secret) = match flavour {
        ForgeKind::GitLab => (&hook["url"], &hook["token"]),
        _ => (&hook["config"]["url"], &hook["config"]["secret"]),
    };
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    (text(url), text(secret))
}

#[test]
fn the_webhook_is_made_once_at_every_forge() -> Result<()> {
    for flavour in ForgeKind::ALL {
        let fixture = SetupFixture::at(flavour)?;
        let (good, said) = fixture.check()?;
        assert!(good, "{said}");
        let able = "windlass-bot can do what the worker needs at ops/cluster.\n";
        assert!(said.starts_with(able), "{said}");
        assert!(said.contains("There is no webhook"), "{said}");
        for _ in 0..2 {
            let (good, said) = fixture.set_up()?;
            assert!(good, "{said}");
            let hooks = fixture.fake.state().hooks.clone();
            assert_eq!(hooks.len(), 1, "{hooks:#?}");
            let url = format!("https://windlass.example.org/hooks/{}", flavour.word());
            assert_eq!(hook(flavour, &hooks[0]), (url, SECRET.to_owned()));
        }
        let (good, said) = fixture.check()?;
        let reached = "Pushes and comments reach https://windlass.example.org/hooks/";
        assert!(good && said.contains(reached), "{said}");
    }
    Ok(())
}

#[test]
fn a_new_secret_takes_the_place_of_the_old_one() -> Result<()> {
    for flavour in ForgeKind::ALL {
        let fixture = SetupFixture::at(flavour)?;
        let dir = fixture.dir.path();
        fs::write(dir.join("hook"), "the secret of before")?;
        assert!(fixture.set_up()?.0);
        if flavour == ForgeKind::Gitea {
            fixture.fake.state().hooks[0]["branch_filter"] = "main".into();
        }
        fs::write(dir.join("hook"), SECRET)?;
        // The old secret was removed from the worker.
        fixture.start_worker(&["hook"])?;
        if flavour != ForgeKind::Forgejo {
            // The command waits a while for what the forge does not report.
            let (good, said) = fixture.check()?;
            assert!(!good && said.contains("did not arrive"), "{said}");
        }
        let address = format!("{ADDRESS}hooks/{}", flavour.word());
        let (output, said) = fixture.run(&["setup", "example", "--address", &address])?;
        assert_eq!(output.status.code(), Some(0), "{flavour:?} {said}");
        let hooks = fixture.fake.state().hooks.clone();
        assert_eq!(hooks.len(), 1, "{hooks:#?}");
        if flavour == ForgeKind::Gitea {
            assert_eq!(hooks[0]["branch_filter"], "main", "a person's setting");
        }
    }
    Ok(())
}

#[test]
fn a_webhook_that_does_not_tell_all_is_said_to() -> Result<()> {
    for flavour in ForgeKind::ALL {
        let fixture = SetupFixture::at(flavour)?;
        assert!(fixture.set_up()?.0);
        let is_gitlab = flavour == ForgeKind::GitLab;
        let (key, value, lacks) = match flavour {
            ForgeKind::GitLab => ("note_events", json!(false), "does not report note_events"),
            _ => ("events", json!(["push"]), "does not report pull_request, "),
        };
        fixture.fake.state().hooks[0][key] = value;
        let (good, said) = fixture.check()?;
        assert!(!good && said.contains(lacks), "{said}");
        let (key, value) = if is_gitlab {
            ("alert_status", json!("disabled"))
        } else {
            ("active", json!(false))
        };
        fixture.fake.state().hooks[0][key] = value;
        let (good, said) = fixture.check()?;
        assert!(!good && said.contains("is switched off"), "{said}");
    }
    Ok(())
}

/// What is wrong with the token or its account, and what the command prints about it.
type Wrong = (fn(&mut State), &'static str);

#[test]
fn each_right_is_asked_for_at_gitea_and_forgejo() -> Result<()> {
    fn only(state: &mut State, scopes: &[&str]) {
        state.scopes = Some(scopes.iter().map(|&scope| scope.to_owned()).collect());
    }
    let cases: [Wrong; 5] = [
        (
            |state| only(state, &["write:repository", "read:user"]),
            "may not write comments: it needs write:issue",
        ),
        (
            |state| only(state, &["write:issue", "read:repository", "read:user"]),
            "token lacks write:repository",
        ),
        (
            |state| state.accounts.get_mut("windlass-bot").unwrap().level = 30,
            "administrator access to ops/cluster",
        ),
        (
            |state| {
                state.accounts.get_mut("windlass-bot").unwrap().level = 30;
                state.protection = vec![json!({ "rule_name": "main" })];
            },
            "rule for main is not visible",
        ),
        (
            |state| {
                let devs = ("devs".to_owned(), vec!["dora".to_owned()]);
                state.teams.insert(3, devs);
            },
            "who is in the team devs",
        ),
    ];
    for flavour in [ForgeKind::Gitea, ForgeKind::Forgejo] {
        for (wrong, words) in cases {
            let fixture = SetupFixture::at(flavour)?;
            assert!(fixture.check()?.0);
            wrong(&mut fixture.fake.state());
            let (good, said) = fixture.check()?;
            assert!(!good && said.contains(words), "{words}\n{said}");
        }
    }
    Ok(())
}

#[test]
fn a_repository_with_a_new_name_is_told_by_it() -> Result<()> {
    let fixture = SetupFixture::at(ForgeKind::Gitea)?;
    fixture.fake.state().renamed = true;
    let (good, said) = fixture.check()?;
    let words = "ops/cluster is now ops/machines: change `forge.project`";
    assert!(!good && said.contains(words), "{said}");
    assert_eq!(said.lines().count(), 1, "{said}");
    Ok(())
}

#[test]
fn at_gitlab_who_sets_statuses_must_be_allowed_to_merge() -> Result<()> {
    let fixture = SetupFixture::at(ForgeKind::GitLab)?;
    let level = |level| {
        fixture
            .fake
            .state()
            .accounts
            .get_mut("windlass-bot")
            .unwrap()
            .level = level
    };
    level(30);
    let (good, said) = fixture.check()?;
    assert!(
        !good && said.contains("windlass-bot may not merge into main"),
        "{said}"
    );
    level(40);
    assert!(fixture.check()?.0);
    Ok(())
}

#[test]
fn scopes_that_are_missing_or_too_many_are_named_where_the_forge_tells_them() -> Result<()> {
    for (flavour, needed, other) in [
        (ForgeKind::GitHub, "repo", "gist"),
        (ForgeKind::GitLab, "api", "sudo"),
    ] {
        let fixture = SetupFixture::at(flavour)?;
        fixture.may(&[needed]);
        assert!(fixture.check()?.0);
        fixture.may(&[other]);
        let (good, said) = fixture.check()?;
        assert!(!good, "{said}");
        assert!(
            said.contains(&format!("The token lacks the scope {needed}.")),
            "{said}"
        );
        assert!(
            said.contains(&format!("unneeded scopes from the token: {other}")),
            "{said}"
        );
    }
    Ok(())
}

#[test]
fn a_scope_for_webhooks_is_right_while_one_is_made_and_too_much_afterwards() -> Result<()> {
    let fixture = SetupFixture::at(ForgeKind::GitHub)?;
    fixture.may(&["repo", "admin:repo_hook"]);
    let (good, said) = fixture.set_up()?;
    assert!(
        good && said.contains("Remove from the token admin:repo_hook"),
        "{said}"
    );
    let (good, said) = fixture.check()?;
    assert!(
        !good && said.contains("which is only needed to create the webhook"),
        "{said}"
    );
    Ok(())
}

#[test]
fn a_token_that_is_of_no_use_is_said_to_be() -> Result<()> {
    for flavour in ForgeKind::ALL {
        let fixture = SetupFixture::at(flavour)?;
        fixture
            .fake
            .state()
            .accounts
            .get_mut("windlass-bot")
            .unwrap()
            .level = 20;
        let (good, said) = fixture.check()?;
        assert!(!good && said.contains("windlass-bot may not "), "{said}");
        fixture.fake.state().sees = false;
        let (good, said) = fixture.check()?;
        assert!(
            !good && said.contains("cannot read the pull requests of ops/cluster"),
            "{said}"
        );
        let (made, said) = fixture.set_up()?;
        assert!(!made && fixture.fake.state().hooks.is_empty(), "{said}");
        fixture.fake.state().expired = true;
        let (good, said) = fixture.check()?;
        assert!(!good && said.contains("Make a token"), "{said}");
    }
    Ok(())
}

#[test]
fn an_account_that_only_writes_is_told_which_role_manages_webhooks() -> Result<()> {
    for (flavour, role) in [
        (ForgeKind::GitHub, "the role Admin"),
        (ForgeKind::GitLab, "the role Maintainer"),
        (ForgeKind::Forgejo, "administrator access"),
    ] {
        let fixture = SetupFixture::at(flavour)?;
        fixture.only_writes();
        let (made, said) = fixture.set_up()?;
        assert!(!made && said.contains(role), "{said}");
        let topic = said.split("`windlass help ").nth(1).unwrap();
        let topic = topic.split('`').next().unwrap();
        let page = Command::new(program()?).args(["help", topic]).output()?;
        assert!(String::from_utf8(page.stdout)?.contains("## Create the webhook manually"));
    }
    Ok(())
}

#[test]
fn a_protection_that_github_hides_is_reported() -> Result<()> {
    let fixture = SetupFixture::at(ForgeKind::GitHub)?;
    let is_reported = || -> Result<bool> {
        let (good, said) = fixture.check()?;
        assert!(good, "{said}");
        Ok(said.contains("protection of main cannot be read"))
    };
    fixture.fake.state().shows = false;
    fixture.fake.state().rules = vec![json!({ "type": "deletion" })];
    assert!(!is_reported()?, "everyone can read a ruleset");
    fixture.fake.state().protection = vec![json!({ "users": [{ "login": "alice" }] })];
    assert!(is_reported()?, "the token lacks the permission");
    fixture.fake.state().shows = true;
    assert!(!is_reported()?);
    fixture.only_writes();
    assert!(is_reported()?, "the account lacks the role");
    fixture.fake.state().is_personal = true;
    assert!(!is_reported()?, "a person cannot restrict pushes");
    Ok(())
}

#[test]
fn a_merge_queue_is_reported_and_must_be_readable() -> Result<()> {
    let fixture = SetupFixture::at(ForgeKind::GitHub)?;
    let queue = fixture.fake.state().merge_queue.take();
    let (good, said) = fixture.check()?;
    assert!(good && !said.contains("merge queue"), "{said}");
    fixture.fake.state().rules = vec![json!({ "type": "merge_queue" })];
    let (good, said) = fixture.check()?;
    assert!(!good && said.contains("Contents"), "{said}");
    fixture.fake.state().merge_queue = queue;
    let (good, said) = fixture.check()?;
    assert!(good && said.contains("main has a merge queue"), "{said}");
    Ok(())
}
