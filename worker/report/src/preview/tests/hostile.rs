//! Checks that no text of a pull request gets out of its code, with a Markdown parser that shares
//! nothing with the code that wrote it.

use proptest::prelude::*;
use pulldown_cmark::{Event, LinkType, Options, Parser, Tag, TagEnd};
use windlass_engine::outcome::{Cause, ConnectAttempts, RollFailure, StuckNode};
use windlass_model::codes::{self, plan::HELD};

use super::*;
use crate::preview::limits::units;
use crate::preview::{Blocked, answered_comment, comment, reply, result_comment, result_notice};
use crate::report::diff::{FileDiff, SharedDiff};

/// What is HTML, link or text outside of code, in the order of the document.
fn outside(markdown: &str) -> (String, Vec<String>, Vec<String>) {
    let (mut text, mut html, mut links) = (String::new(), Vec::new(), Vec::new());
    let mut in_code = false;
    for event in Parser::new_ext(markdown, Options::all()) {
        match event {
            Event::Start(Tag::CodeBlock(_)) => in_code = true,
            Event::End(TagEnd::CodeBlock) => in_code = false,
            Event::Text(words) if !in_code => text.push_str(&words),
            Event::Html(tags) | Event::InlineHtml(tags) => html.push(tags.into_string()),
            Event::Start(Tag::Image { dest_url, .. }) => links.push(format!("image {dest_url}")),
            Event::Start(Tag::Link {
                link_type,
                dest_url,
                ..
            }) => {
                assert_ne!(link_type, LinkType::Autolink);
                links.push(dest_url.into_string());
            }
            Event::InlineMath(words) | Event::DisplayMath(words) => panic!("math: {words}"),
            _ => {}
        }
    }
    (text, html, links)
}

const OURS: &str = "https://windlass.example.org/previews/4f2a";

/// The page, or the first line of a file of the project at the pull request's commit.
fn is_ours(link: &str) -> bool {
    let file = link.strip_prefix(PROJECT).and_then(|rest| {
        let (view, file) = rest.split_once(&pull_request().head)?;
        let is_view = ["/src/commit/", "/blob/", "/-/blob/"].contains(&view);
        file.strip_prefix('/')?
            .strip_suffix("#L1")
            .filter(|_| is_view)
    });
    let plain = |c: char| c.is_ascii_alphanumeric() || "._/-".contains(c);
    link == OURS || file.is_some_and(|file| file.chars().all(plain) && !file.contains(".."))
}

fn assert_harmless(markdown: &str) {
    let (text, html, links) = outside(markdown);
    assert!(text.is_ascii(), "{text}");
    for sign in ["@", "#", "!", "~", "$", "%", "&", "://", "www.", ":smile:"] {
        assert!(!text.contains(sign), "{sign} in {text}");
    }
    assert!(links.iter().all(|link| is_ours(link)), "{links:?}");
    for tags in html {
        let tags = tags.trim();
        let summary = tags.strip_prefix("<details><summary>");
        let summary = summary.and_then(|rest| rest.strip_suffix("</summary>"));
        let plain = |c: char| c.is_ascii_alphanumeric() || " -:,".contains(c);
        let is_summary = summary.is_some_and(|words| words.chars().all(plain));
        let is_mark = |line: &str| {
            let mark = line.strip_prefix("<!-- windlass:example");
            let mark = mark.and_then(|mark| mark.strip_suffix("-->"));
            let own = |c: char| c.is_ascii_alphanumeric() || "=/- ".contains(c);
            mark.is_some_and(|mark| mark.chars().all(own))
        };
        assert!(
            tags == "</details>" || is_summary || tags.lines().all(is_mark),
            "{tags}"
        );
    }
    assert_plain(markdown.lines().next().unwrap_or_default());
    for line in markdown.lines() {
        assert!(!line.starts_with('/'), "a forge's command: {line}");
        assert!(
            !line.chars().any(crate::report::escape::is_hidden),
            "{line:?}"
        );
    }
}

/// Chats and mails take over the first line as it is: one backtick begins and ends each name there,
/// and none contains what a chat reads as a tag or a mention.
fn assert_plain(first: &str) {
    assert!(!first.contains("``"), "{first}");
    let parts: Vec<&str> = first.split('`').collect();
    assert_eq!(parts.len() % 2, 1, "{first}");
    for name in parts.iter().skip(1).step_by(2) {
        assert!(!name.contains(['<', '>']), "{first}");
        let mut before = ' ';
        for c in name.chars() {
            assert!(c != '@' || before.is_alphanumeric(), "{first}");
            before = c;
        }
    }
}

#[test]
fn an_answer_shows_its_words_and_hides_what_it_answers() {
    let cluster: windlass_model::ids::ClusterName = "example".parse().unwrap();
    let texts = codes::all().map(|it| codes::CodeEntry::from(it).text);
    for words in texts.chain(["Nothing is held here.".to_owned()]) {
        let text = reply(&cluster, 17, &words);
        let (shown, html, _) = outside(&text);
        let mark = "<!-- windlass:example/answers 17 -->";
        assert_eq!(html.last().map(|it| it.trim()), Some(mark), "{text}");
        assert!(!shown.contains("answers 17"), "{text}");
        assert_eq!(
            answered_comment(&text.replace('\n', "\r\n"), &cluster),
            Some(17)
        );
        assert!(!crate::preview::is_preview_comment(&text, &cluster));
    }
    for none in [
        "",
        "<!-- windlass:example/answers -->",
        "<!-- windlass:example/answers x -->",
        "<!-- windlass:other/answers 17 -->",
        " <!-- windlass:example/answers 17 -->",
        "<!-- windlass:example/answers 17 -->\nmore",
    ] {
        assert_eq!(answered_comment(none, &cluster), None, "{none}");
    }
}

/// A preview with this text wherever text of a pull request can stand.
fn everywhere(text: &str) -> Preview {
    let mut preview = changing(&format!("{text}\nold\n"), &format!("{text}\n{text}\n")).0;
    let hostile = || vec![text.to_owned(), text.to_owned()];
    let findings = Findings::from_iter([Finding::error(WRONG_VALUE, text)
        .at(Location::new(text, 1, 1))
        .quoting(text, 1, text)
        .related(Location::file(text), text)
        .hint(text)]);
    let snapshot = Snapshot::of_texts("c", [(text, text)]);
    preview.findings = RenderedFinding::all(&findings, &snapshot);
    preview.pull_request.branch = text.to_owned();
    let roll = preview.roll.as_mut().unwrap();
    roll.skipped = vec![skipped("home", text)];
    for turn in &mut roll.turns {
        turn.drain = hostile();
        turn.actions = hostile();
        turn.gates = hostile();
        turn.because = hostile();
    }
    preview.diffs.push(SharedDiff {
        nodes: vec![node("vps1")],
        file: FileDiff {
            path: "/etc/@everyone".parse().unwrap(),
            kind: ChangeKind::Replace,
            added: 1,
            removed: 0,
            diff: None,
            note: Some(text.to_owned()),
        },
    });
    let long = changing("", &format!("{text}\n").repeat(40)).0;
    preview.diffs.extend(long.diffs);
    preview.broken = Some(text.to_owned());
    let diffs = preview.diffs.iter().map(|shared| shared.file.diff.clone());
    let commands = diffs.map(|diff| CommandDiff {
        nodes: vec![node("vps1")],
        component: "haproxy".parse().unwrap(),
        part: Part::Apply,
        is_task: false,
        label: text.to_owned(),
        runs: true,
        kind: ChangeKind::Replace,
        added: 1,
        removed: 0,
        diff,
        note: Some(text.to_owned()),
    });
    preview.commands = commands.collect();
    preview.conflicts = vec![ConflictDiff {
        file: text.to_owned(),
        line: 1,
        lines: vec![format!("-{text}"), format!("+{text}")],
    }];
    preview.alike.clear();
    preview
}

/// What changes for the outside, with this text in each name.
fn outside_of(text: &str) -> Vec<PublicChange> {
    let own = || text.to_owned();
    let record = PublicThing::Record {
        rtype: own(),
        name: own(),
        value: own(),
        ttl: 60,
    };
    let certificate = PublicThing::Certificate {
        name: own(),
        hosts: vec![own()],
    };
    let things = [
        PublicThing::Site { url: own() },
        record,
        PublicThing::Port { port: own() },
        certificate,
    ];
    let change = |what| PublicChange {
        added: true,
        what,
        nodes: vec![node("vps1")],
        extent: Extent::default(),
        at: Some(Location::file(text)),
    };
    things.into_iter().map(change).collect()
}

fn every_comment(text: &str, limits: &CommentLimits) -> Vec<String> {
    let mut preview = everywhere(text);
    preview.broken = None;
    let mut comments = vec![comment(&preview, limits)];
    preview.effects = outside_of(text);
    comments.push(comment(&preview, limits));
    preview.blocked = Some(Blocked {
        why: text.to_owned(),
        since: Some(11),
        finding: None,
    });
    comments.push(comment(&preview, limits));
    preview.held = Some(text.to_owned());
    comments.push(comment(&preview, limits));
    preview.broken = Some(text.to_owned());
    let verdicts = [
        preview.verdict.clone(),
        Verdict::Conflicted {
            files: vec![text.to_owned()],
        },
        Verdict::NotRun {
            why: text.to_owned(),
        },
        Verdict::Failed {
            why: text.to_owned(),
        },
        Verdict::Withheld {
            why: text.to_owned(),
        },
        Verdict::Refused,
    ];
    comments.extend(verdicts.into_iter().map(|verdict| {
        let preview = Preview {
            verdict,
            ..preview.clone()
        };
        comment(&preview, limits)
    }));
    for outcome in &outcomes_of(text, &preview) {
        let after = merged(&preview, outcome);
        comments.push(result_comment(&after, limits));
        let roll = "roll";
        comments.extend(result_notice(&PostMerge { roll, ..after }, limits));
    }
    comments
}

fn outcomes_of(text: &str, preview: &Preview) -> Vec<Outcome> {
    let mut failure = RollFailure::new(&node("vps1"), text, text, text);
    failure.log.push(text.to_owned());
    failure.attempts.push(ConnectAttempts {
        times: 2,
        message: text.to_owned(),
    });
    failure.causes.push(Cause {
        at: Location::file(text),
        why: text.to_owned(),
    });
    let back = Outcome::RolledBack {
        failure: failure.clone(),
        nodes: vec![node("vps1")],
        kept: vec![],
        deferred: Vec::new(),
    };
    let held = format!("request 12 is on hold by {text}");
    vec![
        back,
        Outcome::Refused {
            findings: Findings::from_iter([Finding::error(HELD, held)]),
        },
        Outcome::Unchanged {
            skipped: vec![skipped("home", text)],
        },
        Outcome::Refused {
            findings: preview.findings.iter().map(|s| s.finding.clone()).collect(),
        },
        Outcome::Stuck {
            nodes: vec![StuckNode {
                node: node("vps1"),
                why: text.to_owned(),
                mend: text.to_owned(),
            }],
            failure: Some(failure),
        },
    ]
}

#[test]
fn known_tricks_do_nothing() {
    let tricks = [
        "@everyone",
        "``` @everyone",
        "`````````` @all",
        "~~~ @all",
        "` @all `` @all",
        "\n```\n@all\n",
        "\r\n/close\n/merge",
        "/approve",
        "![x](https://evil.example/x.png)",
        "[x](javascript:alert(1))",
        "<script>alert(1)</script>",
        "</code></summary></details>@all<img src=x onerror=alert(1)>",
        "-->\n<b>x</b><!-- windlass:other -->",
        "https://evil.example www.evil.example a@evil.example",
        "fixes #1 !2 $3 %4 ~bug &5 :smile:",
        "$`x`$ $$x$$",
        "\u{202e}gnp.exe\u{2066}\u{200b}\u{feff}\u{e0041}\u{1b}[2J\u{0}",
        "---\n# title\n> quote",
        "    @indented",
        "\t@tab",
        "|a|b|\n|-|-|\n|@all|x|",
        "[^1]: @all",
        "\\`@all\\`",
        "{{ site.secret }} {% raw %}",
        "+++\n@all\n+++",
    ];
    for trick in tricks {
        for kind in [ForgeKind::GitHub, ForgeKind::GitLab, ForgeKind::Gitea] {
            for text in every_comment(trick, &limits_of(kind)) {
                assert_harmless(&text);
            }
        }
    }
}

#[test]
fn only_a_plain_path_at_a_whole_commit_gets_a_link() {
    let head = pull_request().head;
    let is_linked = |path: &str, head: &str| {
        let mut preview = refused();
        preview.pull_request.head = head.to_owned();
        preview.findings[0].finding.at = Some(Location::file(path));
        let text = comment(&preview, &limits());
        let link = format!("\n[`{path}`](<{PROJECT}/blob/{head}/{path}>)\n");
        assert_eq!(text.contains(&link), text.contains(PROJECT), "{text}");
        text.contains(PROJECT)
    };
    assert!(is_linked("sites/my-blog_2.yaml", &head));
    for path in [
        "",
        "/etc/passwd",
        "sites//blog.yaml",
        "../../../../evil/x",
        "sites/../blog.yaml",
        "sites/%2e%2e/blog.yaml",
        "sites/my blog.yaml",
        "sites/blog.yaml?a",
        "sites/blog.yaml#L1",
        "a>) @all [x](<b",
        "a`b",
        "sites/bl\u{f6}g.yaml",
    ] {
        assert!(!is_linked(path, &head), "{path}");
    }
    for commit in ["", "main", &head[..12], "../../../evil", "a>) @all"] {
        assert!(!is_linked("cluster.yaml", commit), "{commit}");
    }
}

fn nasty() -> impl Strategy<Value = String> {
    let piece = prop_oneof![
        Just("`".to_owned()),
        Just("```".to_owned()),
        Just("~~~~".to_owned()),
        Just("\n".to_owned()),
        Just("@all".to_owned()),
        Just("<b>".to_owned()),
        Just("](x)".to_owned()),
        Just("![".to_owned()),
        Just("\\".to_owned()),
        Just("/close".to_owned()),
        Just("\u{202e}".to_owned()),
        Just(" ".to_owned()),
        Just("𝒳".to_owned()),
        any::<char>().prop_map(String::from),
    ];
    proptest::collection::vec(piece, 0..24).prop_map(|pieces| pieces.concat())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, ..ProptestConfig::default() })]

    #[test]
    fn no_text_gets_out_of_its_code(text in nasty()) {
        for text in every_comment(&text, &limits()) {
            assert_harmless(&text);
        }
    }

    #[test]
    fn the_limit_always_holds(text in nasty(), bytes in 0_usize..12000, characters in 0_usize..12000) {
        let limits = CommentLimits { bytes, characters, ..limits() };
        for text in every_comment(&text, &limits) {
            prop_assert!(text.len() <= bytes && units(&text) <= characters, "{}", text.len());
            // The longest first line, with what stays in any case.
            if bytes.min(characters) > 5000 {
                prop_assert!(text.starts_with("**") && text.contains("<!-- windlass:example"));
                assert_harmless(&text);
            }
        }
    }
}
