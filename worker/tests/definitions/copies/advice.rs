//! What `check`, `status` and `diff` say about copies, roles and conflict markers.

use super::checkout::{Checkout, FIRST_RELEASE};
use crate::definitions::fixture::{Repository, lines, root};

#[test]
fn check_and_status_warn_of_missing_fixes_and_do_not_refuse() {
    let checkout = Checkout::of(FIRST_RELEASE);
    let checked = checkout.run("check", 0);
    // The nodes have addresses for documentation, to which nothing is sent.
    let status = checkout.run("status", 1);
    for text in [&checked, &status] {
        assert_eq!(text.matches("are outdated").count(), 1, "{text}");
    }
    assert_eq!(status.matches("WL24").count(), 1, "{status}");
    for words in [
        "WL241",
        "WL242",
        "Docker",
        "cloud-init",
        "`sudo: no`",
        "component update sshd",
    ] {
        assert!(checked.contains(words), "{words}\n{checked}");
    }
    assert!(checkout.json("status")["nodes"].is_object());
    let later = Checkout::of("5c432d35").run("check", 0);
    assert!(
        later.contains("outside /var/lib/mysql") && !later.contains("Docker"),
        "{later}"
    );
}

#[test]
fn todays_starter_gets_no_advice_even_when_it_is_edited() {
    let checkout = Checkout::today();
    checkout.sh("echo '# mine' >>components/base/windlass-users");
    for script in ["true", "rm components/*/.origin"] {
        checkout.sh(script);
        let checked = checkout.run("check", 0);
        assert!(
            !checked.contains("outdated") && !checked.contains("WL24"),
            "{checked}"
        );
    }
}

#[test]
fn origin_changes_no_release_even_when_it_is_broken() {
    let checkout = Checkout::today();
    let bundle = || checkout.json("render --out ../../rendered")["bundle"].clone();
    let with_origin = bundle();
    assert!(with_origin.is_string());
    checkout.write("components/base/.origin", "files: 7\n");
    assert!(checkout.run("check", 0).contains("WL243"));
    assert_eq!(bundle(), with_origin);
    checkout.sh("rm -r components/tinc/*");
    assert_eq!(bundle(), with_origin);
    checkout.sh("rm components/*/.origin");
    assert_eq!(bundle(), with_origin);
}

#[test]
fn the_role_of_a_missing_component_is_answered_with_add() {
    let checkout = Checkout::today();
    checkout.sh("rm -r components/galera");
    checkout.edit("nodes/vps1.yaml", "roles: [", "roles: [galera, printer, ");
    let findings = checkout.json("check");
    let hints: Vec<&str> = (findings.as_array().unwrap().iter())
        .filter(|finding| finding["code"] == "WL227")
        .map(|finding| finding["hint"].as_str().unwrap())
        .collect();
    assert_eq!(hints.len(), 2, "{hints:?}");
    assert!(hints[0].contains("`windlass component add galera`"));
    assert!(!hints[1].contains("component add"));
}

#[test]
fn diff_says_which_changed_folders_are_ours() {
    let checkout = Checkout::of(FIRST_RELEASE);
    checkout.commit();
    let new = checkout.run("component diff --new sshd", 0);
    assert!(
        new.contains("--- /dev/null\n+++ b/components/sshd/00-windlass.conf\n"),
        "{new}"
    );
    checkout.run("component update sshd base", 0);
    checkout.sh("echo '# mine' >>components/base/windlass-users");
    let diff = checkout.run("diff", 0);
    assert!(
        diff.contains("identical to Windlass' current component: sshd."),
        "{diff}"
    );
    assert!(
        diff.contains("different from Windlass' current component: base."),
        "{diff}"
    );
}

fn markers(repository: &Repository) -> Vec<String> {
    let text = lines(&repository.render().1);
    let refusals = text
        .lines()
        .filter_map(|line| line.strip_prefix("error WL240 "));
    refusals
        .map(|line| line.split(' ').next().unwrap().to_owned())
        .collect()
}

#[test]
fn conflict_markers_are_refused_in_every_file_that_is_used() {
    let conflict = "a\n<<<<<<< HEAD\nb\n=======\nc\n>>>>>>> other\n";
    for path in [
        ".gitattributes",
        "components/base/windlass-users",
        "components/haproxy/haproxy.cfg.tera",
        "components/sshd/tests/jump.yaml",
        "errors/503.html",
        "keys/vps1.pub",
        "sites/www.yaml",
    ] {
        let repository = Repository::starter().with(&[(path, conflict)]);
        assert_eq!(markers(&repository), [format!("{path}:2")]);
    }
    let note = ("components/base/note.md", "a\n\n>>>>>>> left over\n");
    let installed = Repository::starter().with(&[note]).edited(
        "components/base/component.yaml",
        "\nfiles:\n",
        "\nfiles:\n  - { path: /etc/note, source: note.md }\n",
    );
    assert_eq!(markers(&installed), ["components/base/note.md:3"]);
    let harmless = Repository::starter().with(&[
        note,
        ("docs/merging.txt", conflict),
        ("components/base/windlass-users.orig", conflict),
        (
            "components/base/motd",
            "Welcome\n=======\n>>>>>>>>>> x\n <<<<<<< y\n>>>>>>> Staff only <<<<<<<\n",
        ),
        ("components/base/blob", "\0\n<<<<<<< x\n"),
    ]);
    assert_eq!(markers(&harmless), [""; 0]);
}

#[test]
fn check_warns_of_missing_data_fixes_until_the_update() {
    let checkout = Checkout::of("b94cd864");
    let warning = "your copy of `galera` lacks a data safety fix";
    let checked = checkout.run("check", 0);
    assert!(checked.contains(warning), "{checked}");
    checkout.commit();
    let updated = checkout.run("component update", 0);
    assert!(updated.contains("Fixed in galera (data)"), "{updated}");
    assert!(!checkout.run("check", 0).contains(warning));
}

#[test]
fn an_update_prints_each_step_once_and_none_that_it_took() {
    let checkout = Checkout::of("b94cd864");
    let archive = root().join("worker/catalog/releases/05-0.3.0.tar.gz");
    checkout.sh(&format!(
        "tar xzf '{}' -C components db-proxy stacks swarm",
        archive.display()
    ));
    checkout.commit();
    let alone = checkout.run("component update stacks", 0);
    assert!(
        alone.contains("windlass component update haproxy"),
        "{alone}"
    );
    checkout.sh("git checkout -q .; git clean -qdf");
    let all = checkout.run("component update", 0);
    assert_eq!(all.matches("`standby_interval`").count(), 1, "{all}");
    assert!(!all.contains("Update haproxy"), "{all}");
}
