use axum::body::to_bytes;
use axum::http::Request;
use tower::ServiceExt as _;
use windlass_engine::effects::{Extent, PublicChange, PublicThing};
use windlass_engine::plan::{ChangeKind, Skipped};
use windlass_model::codes::checks::CHECK_REFUSED;
use windlass_model::finding::{Finding, Findings};
use windlass_model::release::Part;
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::{PullRequest, Radius, RenderedFinding, Roll, TurnWords, Verdict};
use windlass_report::report::commands::CommandDiff;
use windlass_report::report::diff::{FileDiff, SharedDiff};

use super::*;

const TRICKS: [&str; 5] = [
    "<script>alert(1)</script>",
    "\"><img src=x onerror=alert(1)>",
    "</title></style><h1>mine</h1>",
    "{{ 7 * 7 }}{% raw %}",
    "\u{202e}javascript:alert(1)\u{1b}",
];

fn command(text: &str) -> CommandDiff {
    CommandDiff {
        nodes: vec!["vps1".parse().unwrap()],
        component: "haproxy".parse().unwrap(),
        part: Part::Apply,
        is_task: false,
        label: text.to_owned(),
        runs: true,
        kind: ChangeKind::Replace,
        added: 1,
        removed: 0,
        diff: Some(format!("@@ -1 +1,2 @@\n reload\n+run {text}\n")),
        note: Some(text.to_owned()),
    }
}

fn site(text: &str) -> PublicChange {
    let url = text.to_owned();
    PublicChange {
        added: true,
        what: PublicThing::Site { url },
        nodes: Vec::new(),
        at: None,
        extent: Extent::default(),
    }
}

/// Everything that a page can show, with this text wherever a pull request's can stand.
fn preview(text: &str) -> Preview {
    let asked = PullRequest {
        number: 12,
        head: "fedcba98".to_owned(),
        base: "01234567".to_owned(),
        branch: text.to_owned(),
    };
    let verdict = Verdict::WouldChange {
        nodes: 2,
        of: 4,
        files: 2,
    };
    let mut preview = Preview::new("example".parse().unwrap(), asked, verdict);
    let findings = Findings::from_iter([Finding::warning(CHECK_REFUSED, text)
        .quoting("/etc/haproxy/haproxy.cfg", 2, text)
        .hint(text)]);
    preview.findings = RenderedFinding::all(&findings, &Snapshot::default());
    let turn = |node: &str, wave| TurnWords {
        node: node.parse().unwrap(),
        wave,
        files: 1,
        drain: vec![text.to_owned()],
        actions: vec!["reload haproxy".to_owned()],
        gates: vec![text.to_owned()],
        undrain: Vec::new(),
        replaced: Vec::new(),
        because: vec![text.to_owned()],
    };
    preview.roll = Some(Roll {
        turns: vec![turn("vps1", 1), turn("vps2", 2)],
        unchanged: vec!["vps3".parse().unwrap()],
        skipped: vec![Skipped {
            node: "home".parse().unwrap(),
            why: text.to_owned(),
        }],
        radius: Radius::default(),
    });
    preview.broken = Some(text.to_owned());
    preview.effects = vec![site(text)];
    preview.commands = vec![command(text)];
    preview.diffs = vec![SharedDiff {
        nodes: vec!["vps1".parse().unwrap(), "vps2".parse().unwrap()],
        file: FileDiff {
            path: "/etc/haproxy/haproxy.cfg".parse().unwrap(),
            kind: ChangeKind::Replace,
            added: 1,
            removed: 1,
            diff: Some(format!(
                "@@ -1,3 +1,3 @@\n global\n-  maxconn 1000\n+{text}\n end\n"
            )),
            note: Some(text.to_owned()),
        },
    }];
    preview
}

async fn get(store: &Store, path: &str) -> (StatusCode, String, String) {
    let request = Request::get(path).body(axum::body::Body::empty()).unwrap();
    let response = router(store.clone()).oneshot(request).await.unwrap();
    let (parts, body) = response.into_parts();
    let policy = parts.headers.get(CONTENT_SECURITY_POLICY);
    let policy = policy.map(|policy| policy.to_str().unwrap().to_owned());
    let body = to_bytes(body, 16 << 20).await.unwrap();
    let body = String::from_utf8(body.to_vec()).unwrap();
    (parts.status, policy.unwrap_or_default(), body)
}

async fn stored(preview: Preview) -> (tempfile::TempDir, Store, String) {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(&dir.path().join("windlass.db")).unwrap();
    let address = Some("https://windlass.example.org/");
    let page = store
        .add_preview(preview, address)
        .await
        .unwrap()
        .page
        .unwrap();
    let path = page.strip_prefix("https://windlass.example.org").unwrap();
    (dir, store, path.to_owned())
}

#[tokio::test]
async fn a_preview_is_shown_under_an_address_that_cannot_be_guessed() {
    let (_dir, store, path) = stored(preview("  maxconn 2000")).await;
    assert_eq!(path.len(), "/previews/".len() + 32);
    let (status, policy, page) = get(&store, &path).await;
    assert_eq!(status, StatusCode::OK);
    assert!(policy.starts_with("default-src 'none'; style-src 'self';"));
    for words in [
        "<h1 class=\"ok\">Merging repairs <bdi>  maxconn 2000</bdi>, which is broken.</h1>",
        "Pull request #12: <code>fedcba9</code>",
        "<h2>1 warning</h2>",
        "<tr class=\"new\"><td>+ site    maxconn 2000</td></tr>",
        "on vps1 (runs when files of haproxy change): changed, +1 −0",
        "+run   maxconn 2000",
        "-  maxconn <em>1000</em>",
        "+  maxconn <em>2000</em>",
        "<small>on vps1 and vps2: changed, +1 −1</small>",
        "<li><b>vps1</b>: 1 file, then <bdi>reload haproxy</bdi>; drains with <bdi>  maxconn 2000</bdi>\n",
        "<li><b>vps2</b>: the same\n<details><summary>until 1 gate passes;",
        "<li><a href=\"#file-0\"><code>/etc/haproxy/haproxy.cfg</code></a>: changed, +1 −1</li>",
        "<details class=\"diff\" open id=\"file-0\">",
        "<dt>Because</dt>",
        "<dt>Gates</dt>",
        "<b>home</b> is skipped",
        "Nothing to do on vps3. Blast radius",
    ] {
        assert!(page.contains(words), "{words}: {page}");
    }
    // The finding stands right below the line that it is about.
    let (line, note) = (
        page.find("+  maxconn <em>2000"),
        page.rfind("<td>warning[WL301]:   maxconn 2000"),
    );
    assert!(line < note && note < page.rfind("end"), "{page}");
    // Whoever has this address is led to nothing else of the worker.
    let links = page.split("href=\"").skip(1);
    let mut links = links.filter(|link| !link.starts_with('#'));
    assert!(links.all(|link| link.starts_with("style.css\"")), "{page}");
    assert!(
        !page.contains("<script") && !page.contains("<nav"),
        "{page}"
    );
    let (status, _, style) = get(&store, "/previews/style.css").await;
    assert!(status == StatusCode::OK && style.contains("prefers-color-scheme: dark"));
    let (status, ..) = get(&store, "/previews/00000000000000000000000000000000").await;
    assert_eq!(status, StatusCode::NOT_FOUND);
}

#[test]
fn a_turn_is_the_same_only_with_the_same_files_and_commands() {
    let mut side_by_side = preview("x");
    side_by_side.roll.as_mut().unwrap().turns[1].wave = 1;
    let page = html(&side_by_side).unwrap();
    let words = "</details>At the same time <b>vps2</b>: the same";
    assert!(page.contains(words), "{page}");

    let mut other_command = preview("x");
    other_command.roll.as_mut().unwrap().turns[1].actions = vec!["reboot".to_owned()];
    let mut other_file = preview("x");
    let mut second = other_file.diffs[0].clone();
    second.nodes = other_file.diffs[0].nodes.split_off(1);
    second.file.path = "/etc/shadow".parse().unwrap();
    other_file.diffs.push(second);
    for preview in [other_command, other_file] {
        let page = html(&preview).unwrap();
        assert!(page.contains("<li><b>vps2</b>: 1 file, then"), "{page}");
    }
}

#[test]
fn of_a_thousand_gates_most_are_only_counted() {
    let mut many = preview("x");
    many.roll.as_mut().unwrap().turns[0].gates = vec!["one of many".to_owned(); 1000];
    let page = html(&many).unwrap();
    assert_eq!(page.matches("one of many").count(), 100);
    assert!(page.contains("until 1000 gates pass") && page.contains("and 900 more"));
}

#[test]
fn a_pull_request_without_a_plan_says_what_to_do() {
    let files = vec!["sites/blog.yaml".to_owned()];
    let full = preview("main");
    let page = html(&Preview::new(
        full.cluster,
        full.pull_request,
        Verdict::Conflicted { files },
    ));
    let page = page.unwrap();
    assert!(
        page.contains("<h1 class=\"warn\">Cannot be merged"),
        "{page}"
    );
    assert!(
        page.contains("<li>Merge <bdi>main</bdi> into your"),
        "{page}"
    );
    assert_eq!(page.matches("<h2>").count(), 1, "{page}");
}

#[tokio::test]
async fn nothing_of_a_pull_request_becomes_a_tag() {
    let plain = {
        let (_dir, store, path) = stored(preview("plain")).await;
        get(&store, &path).await.2
    };
    for trick in TRICKS {
        let (_dir, store, path) = stored(preview(trick)).await;
        let (status, _, page) = get(&store, &path).await;
        assert_eq!(status, StatusCode::OK);
        assert_eq!(
            page.matches('<').count(),
            plain.matches('<').count(),
            "{page}"
        );
        assert!(
            !page.contains("<script") && !page.contains("<img"),
            "{page}"
        );
        assert!(!page.contains(['\u{202e}', '\u{1b}']), "{page}");
        assert!(!page.contains("49{%"), "{page}");
    }
}

#[tokio::test]
async fn only_so_many_are_kept_and_each_only_so_long() {
    let mut long = preview("x");
    let file = long.diffs[0].clone();
    long.diffs = vec![file; 40_000];
    let (_dir, store, path) = stored(long.clone()).await;
    let id = path.rsplit('/').next().unwrap();
    let kept = store.preview(id).await.unwrap().unwrap();
    assert_eq!(kept.diffs.len() + kept.left_out, long.diffs.len());
    assert!(kept.left_out > 0 && kept.diffs.len() > 1000);
    for number in 0..501 {
        let mut next = preview("x");
        next.pull_request.number = number;
        store.add_preview(next, None).await.unwrap();
    }
    assert_eq!(store.preview(id).await.unwrap(), None);
    let latest = store.latest_preview(&long.cluster, 500).await.unwrap();
    assert_eq!(latest.unwrap().pull_request.number, 500);
}
