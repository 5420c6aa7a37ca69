//! What no file's difference shows: commands that change, and a branch that is broken without the
//! pull request.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use windlass_adapters::check::Sandbox;
use windlass_adapters::store::Store;
use windlass_report::preview::{CommentLimits, CommitState, ForgeKind, comment, status};
use windlass_service::preview::sandbox_parent::SandboxedRenderer;

use crate::untrusted::fixture::{SandboxFixture, first_sentence, with};

const RELOAD: &str = "components/haproxy/reload.sh.tera";
const LINE: &str = "logger \"reloading haproxy\"\n";

fn diff(world: &SandboxFixture) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_windlass"));
    let secrets = world.dir.path().join("secrets");
    command.arg("-C").arg(world.origin());
    command.args(["diff", "main", "request", "--secrets"]);
    let output = command.arg(secrets).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
async fn a_command_that_changes_is_shown_and_is_part_of_what_is_reviewed() {
    let world = SandboxFixture::new();
    let before = world.bundle("main");
    let asked = world.pull_request(1, |world| {
        world.edit(RELOAD, "for port in", &format!("{LINE}for port in"));
    });
    let preview = world.look(&asked).await;
    let words = first_sentence(&preview);
    assert!(words.contains("run as root"), "{words}");
    let text = comment(&preview, &CommentLimits::for_forge(ForgeKind::GitHub));
    assert!(text.contains(&format!("\n+{LINE}")), "{text}");
    assert!(status(&preview).description.contains("reload haproxy"));
    let told = diff(&world);
    assert!(
        told.contains(&format!("\n+{LINE}")) && told.starts_with(&format!("{words}\n")),
        "{told}"
    );

    // A roll has the real secrets, and to a reviewer it is the same.
    world.git(&["merge", "--quiet", "--no-edit", "request"]);
    let (rolled, reviewed) = (world.bundle("main"), preview.reviewable().unwrap());
    assert!(reviewed.whole.is_some() && reviewed.is(&rolled.reviewable()));
    assert!(!reviewed.is(&before.reviewable()) && preview.reviewed(&before.reviewed()));
    assert_eq!(before.digest, rolled.digest, "no node has a turn for it");
}

#[tokio::test]
async fn what_repairs_a_broken_branch_gets_its_preview() {
    type Break = fn(&SandboxFixture);
    let breaks: [(Break, &str); 3] = [
        (
            |world| {
                let site = "hosts: [www.example.org]\non: { role: web }\nport: 8081\n";
                world.write("sites/blog.yaml", site);
            },
            "sites/",
        ),
        (
            |world| world.write("cluster.yaml", "name: [\n"),
            "cluster.yaml",
        ),
        (
            |world| world.edit(RELOAD, "systemctl", "{{ nothing }}"),
            "haproxy",
        ),
    ];
    for (breaks, place) in breaks {
        let world = SandboxFixture::new();
        let good = world.git(&["rev-parse", "main"]);
        breaks(&world);
        world.commit("Broken");
        let asked = world.pull_request(1, |world| {
            world.git(&["revert", "--no-edit", "--no-commit", "main"]);
            world.edit("sites/www.yaml", "This page will be", "We will be");
        });
        let preview = world.look(&asked).await;
        assert_eq!(status(&preview).state, CommitState::Success, "{preview:#?}");
        let broken = preview.broken.clone().unwrap();
        assert!(broken.contains(place), "{broken}");
        let text = comment(&preview, &CommentLimits::for_forge(ForgeKind::GitHub));
        assert!(text.contains("`main`") && text.contains(place), "{text}");
        assert!(diff(&world).starts_with("Merging repairs main, which is broken."));

        // A worker knows what it rolled out last, and compares with that.
        let store = Store::open(&world.dir.path().join("windlass.db")).unwrap();
        let cluster = "example".parse().unwrap();
        store.rolled(&cluster, &good).await.unwrap();
        let program = env!("CARGO_BIN_EXE_windlass").into();
        let stranger = SandboxedRenderer::with(program, Sandbox::default());
        let previews = with(world.dir.path(), world.nodes.clone(), stranger);
        let previews = previews.with_pages(store, None);
        let preview = previews.preview(&asked, &Default::default()).await.unwrap();
        assert!(preview.broken.is_some(), "{preview:#?}");
        let paths = preview.diffs.iter().map(|it| it.file.path.as_str());
        let paths: Vec<&str> = paths.collect();
        assert_eq!(paths, ["/etc/haproxy/errors/site-www.html"]);
    }
}

#[tokio::test]
async fn a_pull_request_is_not_blamed_for_a_branch_that_cannot_be_rolled() {
    let world = SandboxFixture::new();
    let path = "components/haproxy/haproxy.cfg.tera";
    world.edit(path, "\ndefaults\n", "\ndefaults\n    nonsense yes\n");
    world.commit("Nonsense");
    let site = "hosts: [blog.example.org]\non: { role: web }\nport: 8082\n";
    let asked = world.pull_request(1, |world| world.write("sites/blog.yaml", site));
    let preview = world.look(&asked).await;
    assert!(!preview.has_errors(), "{preview:#?}");
    assert_eq!(status(&preview).state, CommitState::Success);
    let text = comment(&preview, &CommentLimits::for_forge(ForgeKind::GitHub));
    assert!(
        text.contains("`main`") && text.contains("components/haproxy/"),
        "{text}"
    );

    // A pull request's own mistake is its own, and a request that repairs the branch is reported
    // like any other.
    let asked = world.pull_request(2, |world| {
        world.edit(path, "nonsense yes", "nonsense yes\n    rubbish yes");
    });
    let preview = world.look(&asked).await;
    assert!(preview.has_errors() && preview.blocked.is_some());
    let mut messages = preview.findings.iter().map(|it| &it.finding.message);
    assert!(!messages.any(|it| it.contains("nonsense")), "{preview:#?}");
    let asked = world.pull_request(3, |world| world.edit(path, "    nonsense yes\n", ""));
    let preview = world.look(&asked).await;
    assert!(!preview.has_errors() && preview.blocked.is_none());
}

#[tokio::test]
async fn the_workers_own_files_are_no_matter_of_a_pull_request() {
    let world = SandboxFixture::new();
    let key = world.dir.path().join("secrets/xfer_key");
    std::fs::set_permissions(&key, Permissions::from_mode(0o644)).unwrap();
    let asked = world.pull_request(1, |world| world.write("README.md", "Words.\n"));
    let preview = world.look(&asked).await;
    assert_eq!(preview.findings, [], "{preview:#?}");
}

#[tokio::test]
async fn effects_include_what_the_branch_has_not_rolled_out() {
    let world = SandboxFixture::new();
    let record = "records:\n  - { name: t4, type: A, value: 192.0.2.4 }\n";
    world.edit("zones/example.org.yaml", "records:\n", record);
    world.commit("Merged, and not rolled out");
    let asked = world.pull_request(1, |world| world.write("README.md", "Words.\n"));
    let text = comment(
        &world.look(&asked).await,
        &CommentLimits::for_forge(ForgeKind::GitHub),
    );
    assert!(
        text.starts_with("**Merging adds the address of `t4.example.org`")
            && text.contains("not rolled out yet"),
        "{text}"
    );

    let asked = world.pull_request(2, |world| {
        world.edit("zones/example.org.yaml", record, "records:\n")
    });
    let preview = world.look(&asked).await;
    assert_eq!(first_sentence(&preview), "Merging changes no node.");
    assert_eq!(preview.effects, []);
}

#[tokio::test]
async fn a_node_that_loses_the_firewall_opens_its_ports() {
    let world = SandboxFixture::new();
    let path = "components/firewall/component.yaml";
    world.edit(path, "  open: []", "  open: [587]");
    // They expect the firewall on every node.
    world.git(&["rm", "--quiet", "components/*/tests/*"]);
    world.commit("Open a port");
    world.roll();
    let asked = world.pull_request(1, |world| {
        world.edit(path, "\non: all", "\non: { role: edge }")
    });
    let expected = "Merging removes the firewall and opens all ports to everyone, on homelab.";
    assert_eq!(first_sentence(&world.look(&asked).await), expected);
    assert!(diff(&world).starts_with(expected), "{}", diff(&world));
}

#[tokio::test]
async fn no_failure_is_predicted_for_an_application_that_the_roll_starts() {
    let world = SandboxFixture::new();
    let asked = world.pull_request(1, |world| {
        world.write("sites/blog.yaml", "hosts: [blog.example.org]\non: { role: web }\nport: 8082\n");
        let app = "name: blog\ndescription: A blog.\non: { role: web }\nfiles: [{ path: /etc/blog.conf, content: 'listen :8082' }]\napply: [{ restart: blog }]\n";
        world.write("components/blog/component.yaml", app);
    });
    let preview = world.look(&asked).await;
    assert_eq!(
        first_sentence(&preview),
        "Merging puts blog.example.org online."
    );
    assert_eq!(preview.silent, []);
}
