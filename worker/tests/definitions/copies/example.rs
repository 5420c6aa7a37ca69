//! `windlass init --example stack`.

use super::checkout::Checkout;

/// A checker that only the nodes have.
const EXPECTED_WARNINGS: [&str; 1] = ["warning[WL305]"];

#[test]
fn the_whole_stack_passes_the_check_in_under_300_lines_with_no_component_edited() {
    let checkout = Checkout::empty();
    checkout.run("init . --example stack", 0);
    assert_eq!(checkout.sh("git status --short").trim(), "");

    let checked = checkout.run("check", 0);
    assert!(checked.contains("all 6 nodes"), "{checked}");
    for line in checked.lines().filter(|line| line.starts_with("warning")) {
        let is_expected = EXPECTED_WARNINGS.iter().any(|code| line.starts_with(code));
        assert!(is_expected, "{checked}");
    }

    let list = checkout.json("component list");
    for name in checkout
        .sh("ls components | grep -vx git")
        .split_whitespace()
    {
        let mut entries = list.as_array().unwrap().iter();
        let entry = entries.find(|entry| entry["name"] == name).unwrap();
        assert_eq!(entry["state"], "current", "{entry}");
        assert_eq!(entry["modified"], false, "{entry}");
    }

    let written = checkout.sh(
        "cat components/git/* $(git ls-files . :!components :!hooks :!keys :!secrets :!.gitattributes)",
    );
    let lines = written.lines().count();
    assert!((100..300).contains(&lines), "{lines} lines");
}

#[test]
fn an_unknown_example_or_one_for_real_machines_is_refused() {
    let checkout = Checkout::empty();
    let unknown = checkout.run("init . --example shop", 2);
    assert!(unknown.contains("stack"), "{unknown}");
    let both = checkout.run("init . --example stack --domain example.org", 2);
    assert!(both.contains("cannot be used with"), "{both}");
    assert_eq!(checkout.sh("ls -A").trim(), "");
}
