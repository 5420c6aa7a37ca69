use std::path::Path;

use windlass_model::snapshot::Snapshot;

use crate::config::read::ConfigError;
use crate::config::{Config, read};
use crate::notify::committed;

/// `notify` is in line 2, and its first key in line 3.
pub(super) fn parsed(notify: &str) -> Result<Config, ConfigError> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("worker.yaml");
    let clusters = "clusters: [{ name: demo, repository: { url: /cluster.git } }]";
    std::fs::write(&path, format!("{clusters}\n{notify}")).unwrap();
    read(&path, Some(Path::new("/run/credentials/w")))
}

#[test]
fn the_examples_of_the_manual_are_valid_and_their_files_are_found() {
    let manual = windlass_tests::manual::page("notifications");
    let examples: Vec<_> = manual.split("```yaml\n").skip(1).collect();
    assert!(examples.len() >= 2);
    for example in examples {
        let example = example.split("```").next().unwrap();
        if example.starts_with("# notify.yaml") {
            let snapshot = Snapshot::of_texts("c", [(committed::FILE, example)]);
            assert_eq!(
                committed::secret_paths(&snapshot).len(),
                example.matches(".age").count()
            );
            continue;
        }
        let mut notify = parsed(example).unwrap().notify.unwrap().value;
        let files = notify.files();
        assert_eq!(
            files.len(),
            example.matches("$CREDENTIALS_DIRECTORY").count()
        );
        assert!(
            files
                .iter()
                .all(|own| own.starts_with("/run/credentials/w"))
        );
    }
}

#[test]
fn a_wrong_target_is_reported_at_its_line_without_its_secrets() {
    let mail = |more: &str| format!("email: {{ host: mail.example, from: a@b.example, {more} }}");
    let hook = |more: &str| format!("webhook: {{ url: 'https://a.example', {more} }}");
    let cases: &[(&str, &str)] = &[
        ("name: phone", "exactly one kind"),
        ("ntfi: {}", "did you mean `ntfy`"),
        (
            "{ slack: { url_file: a }, webhook: { url_file: a } }",
            "exactly one kind",
        ),
        ("slack: { url_file: b }", "two targets are named slack"),
        (
            "{ name: 'a b', slack: { url_file: b } }",
            "cannot name a target",
        ),
        ("slack: { url: 'https://a.example/hunter2' }", "url_file"),
        ("webhook: {}", "either `url` or `url_file`"),
        ("webhook: { url: hunter2 }", "not a URL"),
        (
            "webhook: { url: 'http://localhost.example/hunter2' }",
            "unencrypted: true",
        ),
        (
            "webhook: { url: 'https://me:hunter2@a.example' }",
            "password",
        ),
        (
            &hook("headers: { 'a b': hunter2 }"),
            "a header cannot be sent",
        ),
        (&hook("body: '{{ titel }}'"), "titel"),
        (&hook("body: '{% if %}'"), "cannot render `body`"),
        (&hook("body: '{{ title }}'"), "does not give JSON"),
        ("ntfy: { url: 'https://a.example/hunter2' }", "has a path"),
        ("ntfy: { url: 'https://a.example' }", "`topic_file`"),
        (
            "matrix: { url: 'https://a.example', room: '#a:b', token_file: t }",
            "room's id",
        ),
        (&mail("to: []"), "no recipient"),
        (&mail("to: [nobody]"), "not an e-mail address"),
        (&mail("to: [a@b.example], user: me"), "`password_file`"),
        (&mail("to: [a@b.example], tls: none"), "unencrypted"),
        (
            "email: { host: 'a:25', from: a@b.example, to: [] }",
            "`port`",
        ),
    ];
    for (target, words) in cases {
        let text = format!("notify:\n  targets:\n    - slack: {{ url_file: a }}\n    - {target}\n");
        let error = parsed(&text).unwrap_err().to_string();
        assert!(error.contains("worker.yaml:5:"), "{target}: {error}");
        assert!(error.contains(words), "{target}: {error}");
        assert!(!error.contains("hunter2"), "{error}");
    }
}

#[test]
fn a_wrong_rule_is_reported_at_its_line() {
    for (rule, words) in [
        ("quiet: 22-7", "22:00-07:00"),
        ("quiet: 07:00-07:00", "two different times"),
        ("quiet: 22:00-25:00", "22:00-07:00"),
        ("time_zone: Berlin", "Europe/Berlin"),
        ("per_hour: 0", "would block every notification"),
        ("heartbeat: { url_file: a, every: 0s }", "longer than 0 s"),
    ] {
        let text = format!("notify:\n  targets: [slack: {{ url_file: a }}]\n  {rule}\n");
        let error = parsed(&text).unwrap_err().to_string();
        assert!(
            error.contains(":4:") && error.contains(words),
            "{rule}: {error}"
        );
    }
    let error = parsed("notify: { success: true }").unwrap_err().to_string();
    assert!(
        error.contains(":2:") && error.contains("has no targets"),
        "{error}"
    );
}
