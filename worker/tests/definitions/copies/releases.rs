//! The starters of all releases reach today's components.

use std::fs;

use super::checkout::{Checkout, FIRST_RELEASE, releases};
use crate::definitions::fixture::root;

const RENDER: &str = "render --quiet --out ../../rendered";

#[test]
fn the_program_contains_the_components_of_every_release() {
    let folder = root().join("worker/catalog/releases");
    let archives = fs::read_dir(folder).unwrap();
    let archives: Vec<_> = archives.map(|entry| entry.unwrap().path()).collect();
    for release in releases() {
        let checkout = Checkout::of(&release);
        // An archive also has the components that `init` leaves out.
        let is_contained = archives.iter().any(|archive| {
            let script = format!(
                "cd components; to=$(mktemp -d -p ~); tar xzf '{}' -C $to; for name in *; do diff -rq -x .origin $name $to/$name || :; done",
                archive.display()
            );
            checkout.sh(&script).is_empty()
        });
        assert!(
            is_contained,
            "run at the release's commit: git archive -o worker/catalog/releases/{:02}-{release}.tar.gz HEAD:repo-template/components",
            archives.len() + 1
        );
    }
}

#[test]
fn an_unedited_starter_becomes_what_init_writes() {
    let today = Checkout::today();
    for release in releases() {
        let checkout = Checkout::of(&release);
        checkout.commit();
        checkout.run("component update", 0);
        for name in checkout.components() {
            let expected = today.path(&format!("components/{name}"));
            // A copy that needs no update keeps the release that it was made after.
            let diff = "diff -r -I ^follows:";
            checkout.sh(&format!("{diff} components/{name} {}", expected.display()));
        }
        assert_eq!(checkout.sh("git rev-list --count HEAD"), "1\n");
        assert_eq!(checkout.sh("git diff --cached --name-only"), "");
        let checked = checkout.run("check", 0);
        assert!(
            !checked.contains("outdated") && !checked.contains("WL24"),
            "{checked}"
        );
        assert_eq!(checkout.run("component update", 0), "Nothing to do.\n");
    }
}

#[test]
fn each_component_can_be_updated_alone() {
    let checkout = Checkout::of(FIRST_RELEASE);
    checkout.commit();
    for name in checkout.components() {
        checkout.run(&format!("component update {name}"), 0);
        checkout.run(RENDER, 0);
        let changed = checkout.sh("git status --porcelain . | cut -d / -f 3 | sort -u");
        let brought = if name == "firewall" {
            "netfilter\n"
        } else {
            ""
        };
        assert_eq!(changed, format!("{name}\n{brought}"));
        checkout.sh("git checkout -q .; git clean -qdf");
    }
}

/// Adds a comment to every component, at a line that no release has changed.
fn edit_all(checkout: &Checkout) -> Vec<String> {
    let names = checkout.components();
    let files: Vec<String> = names
        .iter()
        .map(|name| format!("components/{name}/component.yaml"))
        .collect();
    for file in &files {
        checkout.write(file, &format!("# Ask Mia first.\n{}", checkout.read(file)));
    }
    files
}

fn assert_only_the_edits_differ(checkout: &Checkout, files: &[String]) {
    let diff = checkout.run("component diff", 0);
    let changed: Vec<&str> = diff
        .lines()
        .filter(|line| line.starts_with(['+', '-']))
        .filter(|line| !line.starts_with("+++") && !line.starts_with("---"))
        .collect();
    assert_eq!(changed, vec!["+# Ask Mia first."; files.len()], "{diff}");
    let today = Checkout::today();
    for file in files {
        let expected = format!("# Ask Mia first.\n{}", today.read(file));
        assert_eq!(checkout.read(file), expected);
    }
    checkout.run(RENDER, 0);
}

#[test]
fn an_edited_starter_keeps_its_edits() {
    for release in releases() {
        let checkout = Checkout::of(&release);
        checkout.commit();
        let files = edit_all(&checkout);
        checkout.commit();
        checkout.run("component update", 0);
        assert_only_the_edits_differ(&checkout, &files);
    }
}

/// The merged file replaces today's before any commit, and the next update needs today's as its base.
#[test]
fn origin_keeps_the_text_of_a_merged_file_unless_a_release_has_it() {
    let (checkout, today) = (Checkout::of(FIRST_RELEASE), Checkout::today());
    checkout.commit();
    let files = edit_all(&checkout);
    checkout.commit();
    checkout.run("component update", 0);
    let archives = root().join("worker/catalog/releases");
    for file in files {
        let member = file.strip_prefix("components/").unwrap();
        let script = format!(
            "for archive in '{}'/*; do tar xzOf $archive {member} | cmp -s - {file} && echo released; done; true",
            archives.display()
        );
        let is_released = today.sh(&script).contains("released\n");
        let origin = checkout.read(&file.replace("component.yaml", ".origin"));
        let text = serde_json::json!(today.read(&file)).to_string();
        assert_eq!(origin.contains(&text), !is_released, "{file}");
    }
}

#[test]
fn edits_before_the_first_commit_are_kept_with_the_proposed_base() {
    for release in releases() {
        let checkout = Checkout::of(&release);
        let files = edit_all(&checkout);
        checkout.commit();
        // The latest release may have today's components.
        if checkout
            .run("component list", 0)
            .starts_with("No component")
        {
            continue;
        }
        // Since 0.3.0 a copy records its base, so nothing needs to be proposed.
        if checkout.path("components/base/.origin").exists() {
            checkout.run("component update", 0);
        } else {
            let refusal = checkout.refuses("component update", "the base is unknown");
            let (_, proposed) = refusal.rsplit_once("windlass ").unwrap();
            checkout.run(proposed.trim(), 0);
        }
        assert_only_the_edits_differ(&checkout, &files);
    }
}

#[test]
fn a_revision_serves_as_the_base_of_a_copy_that_no_release_had() {
    let checkout = Checkout::of(FIRST_RELEASE);
    let file = "components/sshd/component.yaml";
    checkout.write(
        file,
        &format!("{}# An unreleased line.\n", checkout.read(file)),
    );
    checkout.commit();
    checkout.write(file, &format!("# Ask Mia first.\n{}", checkout.read(file)));
    checkout.commit();
    let unknown = checkout.run("component update sshd --base 7.7", 2);
    assert!(unknown.contains("0.1.0, "), "{unknown}");
    checkout.run("component update sshd --base HEAD~1", 0);
    assert_only_the_edits_differ(&checkout, &[file.to_owned()]);
}
