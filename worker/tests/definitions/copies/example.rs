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
        "cat components/git/* $(git ls-files . :!components :!hooks :!keys :!secrets :!.gitattributes :!stacks/shop/app)",
    );
    let lines = written.lines().count();
    assert!((100..300).contains(&lines), "{lines} lines");
}

#[test]
fn the_domain_replaces_the_made_up_one_in_all_definitions() {
    let checkout = Checkout::empty();
    checkout.run(
        "init --example stack --domain tea.test --email me@mail.test",
        0,
    );
    checkout.sh("! git grep example.org -- . :!components :!hooks");
    assert!(checkout.read("cluster.yaml").contains("\nname: tea\n"));
    assert!(
        checkout
            .read("zones/tea.test.yaml")
            .contains("me@mail.test")
    );

    checkout.run("render --node control --out ../../out", 0);
    let at_home = checkout.read("../../out/control/etc/unbound/windlass/names");
    assert!(
        at_home.contains("git.tea.test tea.test 192.168.50.30\n"),
        "{at_home}"
    );
}

#[test]
fn what_does_not_fit_the_example_is_refused_before_any_login() {
    let checkout = Checkout::empty();
    for (options, expected) in [
        ("shop", "stack"),
        ("stack --domain tea.test --no-mesh", "cannot be used with"),
        ("stack --node vps.invalid", "--domain"),
        ("stack --domain tea.test --node vps.invalid", "3 or 6"),
    ] {
        let printed = checkout.run(&format!("init . --example {options}"), 2);
        assert!(printed.contains(expected), "{printed}");
    }
    assert_eq!(checkout.sh("ls -A").trim(), "");
}
