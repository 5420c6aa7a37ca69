use std::sync::Arc;

use windlass_model::finding::Severity;
use windlass_model::ids::Digest;
use windlass_model::release::{CheckOn, Command, FileMeta, ReleaseComponent, ReleaseMeta};

use super::*;
use crate::check::merged;

const CFG: &str =
    "global\n  daemon\nbackend site_blog\n  server a 10.0.0.1:80\n  timeout conect 5s\n";
const KEY: &str = "key \"xfer\" { algorithm hmac-sha256; secret \"c2VjcmV0LXNlY3JldA==\"; };\n";

fn file(component: &str, secret: bool, inputs: &[&str]) -> FileMeta {
    FileMeta {
        digest: Digest::of(b""),
        mode: "0644".to_owned(),
        owner: "root:root".to_owned(),
        component: component.parse().unwrap(),
        secret,
        serial: false,
        fetched: false,
        inputs: inputs.iter().map(|&input| input.to_owned()).collect(),
    }
}

fn release(node: &str) -> Release {
    let cfg: NodePath = "/etc/haproxy/haproxy.cfg".parse().unwrap();
    let key: NodePath = "/etc/haproxy/xfer.key".parse().unwrap();
    let inputs = [
        "components/haproxy/haproxy.cfg.tera",
        "sites/blog.yaml",
        "sites/shop.yaml",
    ];
    Release {
        meta: ReleaseMeta {
            digest: Digest::of(b""),
            commit: "c".to_owned(),
            files: [
                (cfg.clone(), file("haproxy", false, &inputs)),
                (
                    key.clone(),
                    file("haproxy", true, &["components/haproxy/key.tera"]),
                ),
            ]
            .into(),
            components: vec![ReleaseComponent {
                name: "haproxy".parse().unwrap(),
                packages: vec!["haproxy".to_owned(), "socat".to_owned()],
                checks: Vec::new(),
                apply: Vec::new(),
                drain: Vec::new(),
                undrain: Vec::new(),
                remove: Vec::new(),
                units: Vec::new(),
                takeover: Vec::new(),
                members: None,
                needs: Vec::new(),
                watch: Vec::new(),
            }],
            ..ReleaseMeta::empty("example".parse().unwrap(), node.parse().unwrap())
        },
        contents: [
            (cfg, Arc::from(CFG.as_bytes())),
            (key, Arc::from(KEY.as_bytes())),
        ]
        .into(),
    }
}

fn check(fail_on: Option<&str>, finding: Option<&str>) -> Check {
    Check {
        command: Command {
            component: "haproxy".parse().unwrap(),
            label: "haproxy -c".to_owned(),
            run: "haproxy -c".into(),
            timeout: 30,
        },
        fail_on: fail_on.map(str::to_owned),
        finding: finding.map(str::to_owned),
        on: CheckOn::Both,
        scripts: [].into(),
    }
}

const HAPROXY: &str = r"\[(?<file>/[^:\]]+):(?<line>\d+)\] : (?<message>.+)";

fn only(findings: &Findings) -> &Finding {
    assert_eq!(findings.len(), 1, "{findings:#?}");
    findings.iter().next().unwrap()
}

#[test]
fn a_refusal_quotes_the_line_and_names_the_definition() {
    let output = "[ALERT] (7) : config : parsing [/etc/haproxy/haproxy.cfg:5] : unknown keyword 'conect'.\n\
                  [ALERT] (7) : config : Fatal errors found in configuration.\n";
    let findings = judge(
        &check(None, Some(HAPROXY)),
        &ProgramExit::Exit(1),
        output,
        &release("vps1"),
    );
    let finding = only(&findings);
    assert_eq!(finding.severity, Severity::Error);
    assert_eq!(finding.code, checks::CHECK_REFUSED);
    assert_eq!(finding.message, "haproxy -c: unknown keyword 'conect'.");
    assert_eq!(finding.at, Some(Location::file("sites/blog.yaml")));
    assert_eq!(
        finding.related[0].0.file,
        "components/haproxy/haproxy.cfg.tera"
    );
    let excerpt = finding.excerpt.as_ref().unwrap();
    assert_eq!(
        (excerpt.line, excerpt.text.as_str()),
        (5, "  timeout conect 5s")
    );
    let hint = finding.hint.as_deref().unwrap_or_default();
    assert!(hint.contains("`windlass check`"), "{hint:?}");
}

/// The pattern of the starter repository, and of repositories that began as one.
const TAGGED: &str = r"\[(?:ALERT|WARNING)\]\s+\(\d+\) : (?:config : )?(?:parsing \[(?<file>/[^:\]]+):(?<line>\d+)\] ?: ?)?(?<message>.+)";

fn reported(status: i32, output: &str) -> Vec<String> {
    let check = check(Some(r"\[(?:ALERT|WARNING)\]"), Some(TAGGED));
    let findings = judge(&check, &ProgramExit::Exit(status), output, &release("vps1"));
    assert!(findings.has_errors());
    let messages = findings.iter().map(|finding| finding.message.clone());
    messages.collect()
}

#[test]
fn summaries_are_not_told_beside_what_they_sum_up() {
    let closing = "[ALERT]    (7) : config : Error(s) found in configuration file : /etc/haproxy/haproxy.cfg\n\
                   [ALERT]    (7) : config : Fatal errors found in configuration.\n";
    let placed =
        "[ALERT]    (7) : config : parsing [/etc/haproxy/haproxy.cfg:5] : unknown keyword.\n";
    let unplaced = "[ALERT]    (7) : config : Proxy 'a': unable to find required backend: 'b'.\n";
    let strict =
        "[ALERT] (7) : config : Some warnings were found and 'zero-warning' is set. Aborting.\n";
    let warning = "[WARNING]  (7) : config : missing timeouts for backend 'x'.\n";
    let first = "haproxy -c: unknown keyword.";
    let second = "haproxy -c: Proxy 'a': unable to find required backend: 'b'.";
    assert_eq!(reported(1, &format!("{placed}{closing}")), [first]);
    assert_eq!(reported(1, &format!("{unplaced}{closing}")), [second]);
    let both = format!("{placed}{unplaced}{closing}");
    assert_eq!(reported(1, &both), [first, second]);
    assert_eq!(
        reported(1, &format!("{warning}{strict}")),
        ["haproxy -c: missing timeouts for backend 'x'."]
    );
}

#[test]
fn a_summary_alone_is_told_with_the_lines_around_it() {
    let output =
        "cannot read /etc/haproxy/x\n[ALERT] (7) : config : Fatal errors found in configuration.\n";
    for status in [0, 1] {
        let reported = reported(status, output);
        let [one] = reported.as_slice() else {
            panic!("{reported:?}");
        };
        assert!(
            one.contains("cannot read") && one.contains("Fatal errors"),
            "{one}"
        );
    }
    let kind = check(None, Some("(?<message>.+)"));
    let warned = judge(
        &kind,
        &ProgramExit::Exit(0),
        "2 warnings found\n",
        &release("vps1"),
    );
    assert_eq!(only(&warned).code, checks::CHECK_WARNED);
}

#[test]
fn who_asks_at_a_checkout_is_not_sent_there() {
    let refused = judge(
        &check(None, None),
        &ProgramExit::Exit(1),
        "no\n",
        &release("vps1"),
    );
    assert!(only(&refused).hint.is_some());
    assert_eq!(only(&by_hand(refused)).hint, None);
}

#[test]
fn every_match_is_a_finding_up_to_a_bound() {
    let line = "[/etc/haproxy/haproxy.cfg:1] : bad\n";
    let two = judge(
        &check(None, Some(HAPROXY)),
        &ProgramExit::Exit(1),
        &line.repeat(2),
        &release("vps1"),
    );
    assert_eq!(two.len(), 2);
    let many = judge(
        &check(None, Some(HAPROXY)),
        &ProgramExit::Exit(1),
        &line.repeat(1000),
        &release("vps1"),
    );
    assert_eq!(many.len(), MAX_FINDINGS + 1);
}

#[test]
fn exit_0_is_judged_by_what_was_said() {
    let vps1 = release("vps1");
    let well = ProgramExit::Exit(0);
    assert!(
        judge(
            &check(Some("ERROR"), Some(HAPROXY)),
            &well,
            "all fine\n",
            &vps1
        )
        .is_empty()
    );

    let refused = judge(
        &check(Some("^ERROR"), None),
        &well,
        "x\nERROR: bad zone\n",
        &vps1,
    );
    assert!(refused.has_errors());
    assert!(only(&refused).message.contains("bad zone"));

    let warned = judge(
        &check(None, Some(HAPROXY)),
        &well,
        "[/etc/haproxy/haproxy.cfg:1] : hm\n",
        &vps1,
    );
    assert_eq!(only(&warned).code, checks::CHECK_WARNED);
    assert!(!warned.has_errors());
}

#[test]
fn without_a_match_the_last_lines_speak() {
    let findings = judge(
        &check(None, Some(HAPROXY)),
        &ProgramExit::Exit(3),
        "one\ntwo\nthree\nfour\nfive\n\nsix\n",
        &release("vps1"),
    );
    let message = &only(&findings).message;
    assert!(message.contains("exit status 3") && message.contains("six"));
    assert!(!message.contains("one"), "{message}");
}

#[test]
fn a_missing_program_names_the_packages() {
    let output = "/run/windlass/command: 1: haproxy: not found\n";
    for ended in [
        ProgramExit::Exit(127),
        ProgramExit::NotFound("haproxy".to_owned()),
    ] {
        let findings = judge(&check(None, None), &ended, output, &release("vps1"));
        let finding = only(&findings);
        assert_eq!(finding.code, checks::CHECK_PROGRAM_MISSING);
        assert_eq!(needed_program(finding), Some("haproxy"));
        assert!(
            finding
                .hint
                .as_ref()
                .unwrap()
                .contains("apt-get install haproxy socat")
        );
    }
}

#[test]
fn a_script_that_hides_the_shells_status_does_not_blame_the_files() {
    let (missing, refused) = (checks::CHECK_PROGRAM_MISSING, checks::CHECK_REFUSED);
    let mut check = check(None, None);
    let script = "named-checkzone \"$1\" || bad=1\nrules=$(nft list ruleset)\n";
    check.scripts = [("trial.sh".to_owned(), script.to_owned())].into();
    for (output, code) in [
        ("command: 1: haproxy: not found", missing),
        ("a.cfg: 5: upstream: not found", refused),
        ("trial.sh: 1: nft: not found\na: 1: b: not found", missing),
        ("trial.sh: 5: named-checkzone: not found", missing),
        ("trial.sh: line 5: nft: command not found", missing),
        ("zone example.org: key: not found", refused),
        ("[ALERT] in a.cfg: 5: backend: not found", refused),
    ] {
        let findings = judge(&check, &ProgramExit::Exit(1), output, &release("vps1"));
        assert_eq!(only(&findings).code, code, "{output}");
    }
    let optional = "trial.sh: 5: nft: not found";
    assert_eq!(missing_program(0, optional), None);
}

#[test]
fn limits_have_codes_of_their_own() {
    let vps1 = release("vps1");
    let late = judge(&check(None, None), &ProgramExit::TimedOut, "", &vps1);
    assert_eq!(only(&late).code, checks::CHECK_TIMED_OUT);
    let killed = judge(
        &check(None, None),
        &ProgramExit::Killed("too much output".to_owned()),
        "",
        &vps1,
    );
    assert_eq!(only(&killed).code, checks::CHECK_KILLED);
}

#[test]
fn hostile_patterns_and_output_do_no_harm() {
    let vps1 = release("vps1");
    for bad in ["(", "(?<file>a", "(a{1000}){1000}"] {
        let findings = judge(&check(Some(bad), None), &ProgramExit::Exit(0), "x", &vps1);
        assert_eq!(only(&findings).code, checks::CHECK_PATTERN);
    }
    let escape = judge(
        &check(None, None),
        &ProgramExit::Exit(1),
        "\u{1b}]0;owned\u{7}\r\n",
        &vps1,
    );
    assert!(!only(&escape).message.contains('\u{1b}'));
    let huge = "[/etc/haproxy/haproxy.cfg:99999999999999999999] : x";
    let huge = judge(
        &check(None, Some(HAPROXY)),
        &ProgramExit::Exit(1),
        huge,
        &vps1,
    );
    assert!(only(&huge).excerpt.is_none());
}

#[test]
fn a_secret_is_neither_quoted_nor_repeated() {
    let output = "[/etc/haproxy/xfer.key:1] : bad secret 'c2VjcmV0LXNlY3JldA=='\n";
    let findings = judge(
        &check(None, Some(HAPROXY)),
        &ProgramExit::Exit(1),
        output,
        &release("vps1"),
    );
    let finding = only(&findings);
    assert_eq!(finding.message, "haproxy -c: bad secret '<secret>'");
    assert!(finding.excerpt.is_none());
    let all = format!("{finding:?}");
    assert!(!all.contains("c2Vjc"), "{all}");
}

#[test]
fn the_same_mistake_on_every_node_is_told_once() {
    let output = "[/etc/haproxy/haproxy.cfg:5] : unknown keyword\n";
    let both: Findings = ["vps1", "vps2"]
        .iter()
        .flat_map(|node| {
            judge(
                &check(None, Some(HAPROXY)),
                &ProgramExit::Exit(1),
                output,
                &release(node),
            )
        })
        .collect();
    assert_eq!(both.len(), 2);
    let once = merged(both);
    assert_eq!(only(&once).node, None);
}
