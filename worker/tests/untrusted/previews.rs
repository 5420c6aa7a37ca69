//! What the preview of a well-meant pull request reports.

use std::path::PathBuf;

use tokio_util::sync::CancellationToken;
use windlass_adapters::check::Sandbox;
use windlass_adapters::store::Store;
use windlass_report::preview::{Against, CommentLimits, ForgeKind, Preview, Verdict, comment};
use windlass_service::preview::sandbox_parent::SandboxedRenderer;
use windlass_service::preview::slots::Superseded;

use crate::untrusted::fixture::{SECRET, SandboxFixture, with};

const SITE: &str = "sites/www.yaml";

fn paths(preview: &Preview) -> Vec<String> {
    let files = preview.diffs.iter();
    let mut paths: Vec<String> = files.map(|shared| shared.file.path.to_string()).collect();
    paths.sort();
    paths.dedup();
    paths
}

fn text(world: &SandboxFixture) {
    world.edit(SITE, "This page will be", "We will be");
}

#[tokio::test]
async fn a_change_is_planned_against_what_the_nodes_hold_and_merging_rolls_that_bundle() {
    let world = SandboxFixture::new();
    let asked = world.pull_request(12, text);
    let preview = world.look(&asked).await;
    assert!(
        matches!(preview.verdict, Verdict::WouldChange { .. }),
        "{preview:#?}"
    );
    assert_eq!(preview.against, Against::Nodes);
    // The secret files of all name servers count as unchanged, though the sandbox that rendered
    // them never had the secret.
    assert_eq!(
        paths(&preview),
        ["/etc/haproxy/errors/site-www.html"],
        "{preview:#?}"
    );
    assert_eq!(preview.diffs.len(), 1, "equal differences are told once");
    assert!(!serde_json::to_string(&preview).unwrap().contains(SECRET));

    world.git(&["merge", "--quiet", "--no-edit", "request"]);
    let rolled = world.bundle("main");
    assert!(preview.reviewed(&rolled.reviewed()));
    let told = comment(&preview, &CommentLimits::for_forge(ForgeKind::GitHub));
    assert!(told.contains(&rolled.reviewed().to_string()), "{told}");
}

#[tokio::test]
async fn what_nodes_hold_otherwise_than_the_base_is_read_from_them_and_nothing_else() {
    let world = SandboxFixture::new();
    world.look(&world.pull_request(1, text)).await;
    assert!(world.nodes.read.lock().unwrap().is_empty());

    world.edit(SITE, "This page will be", "Soon this page will be");
    world.commit("Merged, and not rolled yet");
    let asked = world.pull_request(2, |world| world.edit(SITE, "Soon this", "Now this"));
    let preview = world.look(&asked).await;
    let diff = preview.diffs[0].file.diff.clone().unwrap();
    assert!(
        diff.contains("This page will be") && diff.contains("Now this"),
        "{diff}"
    );
    assert!(!diff.contains("Soon"), "{diff}");
    let read = world.nodes.read.lock().unwrap().clone();
    assert_eq!(
        read,
        ["/etc/haproxy/errors/site-www.html".to_owned()].into()
    );
}

#[tokio::test]
async fn a_secret_that_is_replaced_is_told_with_fingerprints_and_no_value() {
    const OTHER: &str = "YW5vdGhlci1zZWNyZXQtb2YtdGhpcnR5LXR3by1ieXRlcyE=";
    let world = SandboxFixture::new();
    std::fs::write(world.dir.path().join("secrets/other_key"), OTHER).unwrap();
    let component = "components/bind-secondary/component.yaml";
    let asked = world.pull_request(1, |world| {
        world.edit(component, "{ name: xfer_key,", "{ name: other_key,");
        world.edit(component, "secrets.xfer_key", "secrets.other_key");
    });
    let preview = world.look(&asked).await;
    assert_eq!(preview.against, Against::Nodes, "{preview:#?}");
    assert_eq!(paths(&preview), ["/etc/bind/windlass.key"], "{preview:#?}");
    let note = preview.diffs[0].file.note.clone().unwrap();
    let prints = note.strip_prefix("changed (fingerprint ").unwrap();
    let (before, after) = prints.strip_suffix(')').unwrap().split_once(" → ").unwrap();
    assert!(
        before != after && before.len() == 8 && after.len() == 8,
        "{note}"
    );
    let told = comment(&preview, &CommentLimits::for_forge(ForgeKind::GitHub));
    assert!(told.contains(&note), "{told}");
    let stored = serde_json::to_string(&preview).unwrap();
    assert!(!stored.contains(SECRET) && !stored.contains(OTHER));
}

#[tokio::test]
async fn what_changes_nothing_a_conflict_and_a_broken_pull_request_are_told_as_such() {
    let world = SandboxFixture::new();
    let asked = world.pull_request(1, |world| world.write("README.md", "Read me.\n"));
    assert_eq!(world.look(&asked).await.verdict, Verdict::NoChange);

    let asked = world.pull_request(2, |world| world.edit(SITE, "hosts:", "hostz:"));
    let refused = world.look(&asked).await;
    assert_eq!(refused.verdict, Verdict::Refused, "{refused:#?}");
    assert!(refused.findings[0].text.contains("hostz"), "{refused:#?}");

    let asked = world.pull_request(3, |world| {
        let path = "components/haproxy/haproxy.cfg.tera";
        world.edit(path, "timeout connect", "timeout conect");
    });
    let refused = world.look(&asked).await;
    assert_eq!(refused.verdict, Verdict::Refused, "{refused:#?}");
    let mut findings = refused.findings.iter();
    assert!(
        findings.any(|shown| shown.text.contains("timeout conect")),
        "{refused:#?}"
    );

    let asked = world.pull_request(4, |world| world.write(SITE, "mine\n"));
    world.write(SITE, "theirs\n");
    world.commit("Meanwhile");
    let conflicted = world.look(&asked).await;
    let files = vec![SITE.to_owned()];
    assert_eq!(conflicted.verdict, Verdict::Conflicted { files });
    assert_eq!(conflicted.findings[0].finding.code.as_str(), "WL641");
}

#[tokio::test]
async fn a_value_that_haproxy_rejects_is_named_with_its_line() {
    let world = SandboxFixture::new();
    let asked = world.pull_request(1, |world| {
        // Without its type the value reaches HAProxy as it is written.
        let haproxy = "components/haproxy/component.yaml";
        world.edit(haproxy, "\n  timeout: {", "\n  # timeout: {");
        let vars = "    vars:\n";
        let wrong = format!("{vars}      local_address: nowhere.invalid\n");
        world.edit("cluster.yaml", vars, &wrong);
    });
    let preview = world.look_unhurried(&asked).await;
    assert_eq!(preview.verdict, Verdict::Refused, "{preview:#?}");
    let told = comment(&preview, &CommentLimits::for_forge(ForgeKind::GitHub));
    let first = "**This cannot be rolled out: haproxy rejects `cluster.yaml:";
    assert!(told.starts_with(first), "{told}");
}

#[tokio::test]
async fn nodes_that_are_away_are_named_and_the_difference_to_the_base_is_shown() {
    let world = SandboxFixture::new();
    world.nodes.away.lock().unwrap().insert("vps1".to_owned());
    let preview = world.look(&world.pull_request(1, text)).await;
    assert_eq!(preview.against, Against::Base);
    assert_eq!(paths(&preview), ["/etc/haproxy/errors/site-www.html"]);
    let skipped = preview.roll.unwrap().skipped;
    assert!(
        skipped.iter().any(|one| one.node.as_str() == "vps1"),
        "{skipped:?}"
    );
}

#[tokio::test]
async fn a_new_site_is_told_where_nothing_listens_on_its_port() {
    let world = SandboxFixture::new();
    world.look(&world.pull_request(1, text)).await;
    assert!(world.nodes.asked.lock().unwrap().is_empty(), "no new site");

    let site = "hosts: [blog.example.org]\non: { role: web }\nport: 8082\n";
    let mut asked = world.pull_request(2, |world| world.write("sites/blog.yaml", site));
    // One cannot be reached, and one does not answer this question.
    world.nodes.away.lock().unwrap().insert("vps2".to_owned());
    world.nodes.silent.lock().unwrap().insert("vps3".to_owned());
    let silent = world.look(&asked).await.silent;
    assert_eq!((silent.len(), silent[0].port), (1, 8082), "{silent:?}");
    let nodes: Vec<&str> = silent[0].nodes.iter().map(|node| node.as_str()).collect();
    assert_eq!(nodes, ["vps1"]);
    let both = ["vps1", "vps3"].map(str::to_owned);
    assert_eq!(*world.nodes.asked.lock().unwrap(), both.into());

    // A stranger could scan the nodes that way.
    asked.is_trusted = false;
    world.nodes.asked.lock().unwrap().clear();
    assert_eq!(world.look(&asked).await.silent, []);
    assert!(world.nodes.asked.lock().unwrap().is_empty());

    asked.is_trusted = true;
    world.nodes.ports.lock().unwrap().insert(8082);
    assert_eq!(world.look(&asked).await.silent, []);
}

#[tokio::test]
async fn a_newer_preview_ends_the_older_and_others_go_on() {
    let world = SandboxFixture::new();
    let (one, two) = (world.pull_request(1, text), world.pull_request(2, text));
    let stop = CancellationToken::new();
    let (older, newer, other) = tokio::join!(
        world.previews.preview(&one, &stop),
        async {
            tokio::task::yield_now().await;
            world.previews.preview(&one, &stop).await
        },
        world.previews.preview(&two, &stop),
    );
    assert_eq!(older, Err(Superseded));
    for preview in [newer, other] {
        assert!(matches!(
            preview.unwrap().verdict,
            Verdict::WouldChange { .. }
        ));
    }
}

#[tokio::test]
async fn without_a_sandbox_nothing_is_run_and_the_verdict_says_so() {
    let world = SandboxFixture::new();
    let sandbox = Sandbox::default().entered_by("bwrap-that-is-not-there");
    let stranger = SandboxedRenderer::with(PathBuf::from("/bin/false"), sandbox);
    let previews = with(world.dir.path(), world.nodes.clone(), stranger);
    let asked = world.pull_request(1, text);
    let preview = previews
        .preview(&asked, &CancellationToken::new())
        .await
        .unwrap();
    let why = "bubblewrap is not installed".to_owned();
    assert_eq!(preview.verdict, Verdict::NotRun { why });
    assert!(preview.roll.is_none() && preview.diffs.is_empty());
}

#[tokio::test]
async fn a_preview_is_kept_and_names_its_page() {
    let world = SandboxFixture::new();
    let store = Store::open(&world.dir.path().join("windlass.db")).unwrap();
    let stranger = SandboxedRenderer::with(
        PathBuf::from(env!("CARGO_BIN_EXE_windlass")),
        Sandbox::default(),
    );
    let address = Some("https://windlass.example.org".to_owned());
    let previews = with(world.dir.path(), world.nodes.clone(), stranger);
    let previews = previews.with_pages(store.clone(), address);
    let asked = world.pull_request(1, text);
    let preview = previews
        .preview(&asked, &CancellationToken::new())
        .await
        .unwrap();
    let page = preview.page.clone().unwrap();
    let id = page
        .strip_prefix("https://windlass.example.org/previews/")
        .unwrap();
    assert_eq!(store.preview(id).await.unwrap(), Some(preview));
}

#[tokio::test]
async fn a_remote_that_is_away_is_a_failure_that_says_so() {
    let world = SandboxFixture::new();
    let mut asked = world.pull_request(1, text);
    asked.reference = "refs/pull/99/head".to_owned();
    let preview = world.look(&asked).await;
    assert!(
        matches!(preview.verdict, Verdict::Failed { .. }),
        "{preview:#?}"
    );
}

#[tokio::test]
async fn a_head_that_nobody_asked_about_is_not_looked_at() {
    let world = SandboxFixture::new();
    let asked = world.pull_request(1, text);
    // The reference has moved.
    world.pull_request(1, |world| {
        world.edit(SITE, "This page will be", "Everyone will be")
    });
    let preview = world.look(&asked).await;
    let why = "it was just updated by a push".to_owned();
    assert_eq!(preview.verdict, Verdict::Failed { why });
    assert!(preview.findings.is_empty() && preview.pull_request.head.is_empty());
}

#[tokio::test]
async fn a_file_that_another_pull_request_changed_is_no_reason() {
    let world = SandboxFixture::new();
    world.edit("cluster.yaml", "name:", "# Words.\nname:");
    world.commit("Changes no node");
    let preview = world.look(&world.pull_request(1, text)).await;
    let turns = preview.roll.unwrap().turns;
    for turn in turns {
        assert_eq!(turn.because, ["sites/www.yaml changed"]);
    }
}

#[tokio::test]
async fn a_comment_names_the_volume_that_a_service_leaves() {
    const FILE: &str = "stacks/wiki/compose.yaml";
    let world = SandboxFixture::new();
    let component = "name: apps\ndescription: Shows its stacks.\non: { nodes: [vps1] }\nfiles:\n  \
        - { path: /etc/apps.json, content: '{{ definitions.stacks | json }}' }\n";
    world.write("components/apps/component.yaml", component);
    world.write(
        "components/apps/kinds/stacks.json",
        r#"{ "reader": "compose" }"#,
    );
    let compose =
        "services: { web: { image: 'wiki:1', volumes: ['pages:/srv'] } }\nvolumes: { pages: }\n";
    world.write(FILE, compose);
    world.commit("Add the wiki");
    world.roll();
    let asked = world.pull_request(1, |world| {
        world.write(FILE, &compose.replace("pages", "texts"))
    });
    let preview = world.look_unhurried(&asked).await;
    let text = comment(&preview, &CommentLimits::for_forge(ForgeKind::GitHub));
    for words in ["A service leaves its data behind.", "name: wiki_pages"] {
        assert!(text.contains(words), "{text}");
    }
}

#[tokio::test]
async fn a_moved_pin_is_folded_and_reviewed_with_its_commands() {
    let world = SandboxFixture::new();
    let run = |script: &str| {
        let mut shell = std::process::Command::new("sh");
        shell.args([
            "-ec",
            script,
            env!("CARGO_BIN_EXE_windlass"),
            env!("CARGO_MANIFEST_DIR"),
        ]);
        assert!(
            shell
                .current_dir(world.origin())
                .status()
                .unwrap()
                .success()
        );
    };
    run(
        r#"rm -r components/python-library; names=$(ls components); rm -r components/*
        tar xzf "$1"/catalog/releases/06-0.4.0.tar.gz -C components $names; "$0" component pin
        sed -i 's/^roles: \[/&galera, /; s/^addresses: *{/& mesh: 10.83.0.1,/; s/^addresses:$/&\n  mesh: 10.83.0.1/' nodes/vps1.yaml
        sed -i 's|^networks:$|&\n  mesh: 10.83.0.0/24|' cluster.yaml"#,
    );
    world.commit("Pin 0.4.0");
    world.roll();
    let asked = world.pull_request(1, |world| {
        run(r#""$0" component update"#);
        text(world);
    });
    let preview = world.look_unhurried(&asked).await;
    let told = comment(&preview, &CommentLimits::for_forge(ForgeKind::GitHub));
    let (first, details) = told.split_once("galera 0.4.0 → ").expect(&told);
    assert!(
        first.contains("restart mariadb") && details.contains("We will be"),
        "{told}"
    );
    assert!(
        !told.contains("def main") && !told.contains(".py`") && told.lines().count() <= 400,
        "{told}"
    );
    assert_eq!(
        preview.reviewable(),
        Some(world.bundle("request").reviewable())
    );

    let asked = world.pull_request(2, |world| {
        world.edit("cluster.yaml", "release: 0.4.0", "release: 99.0.0")
    });
    let preview = world.look(&asked).await;
    assert_eq!(preview.verdict, Verdict::Refused);
    assert_eq!(preview.findings[0].finding.code.as_str(), "WL244");
}
