//! `component update` and `add` lose nothing of the owner's.

use std::fs;

use super::checkout::{Checkout, FIRST_RELEASE};

const RENDER: &str = "render --quiet --out ../../rendered";
const SERVICE: &str = "components/hello/hello.service";
const ORIGIN: &str = "components/hello/.origin";

fn first_release() -> Checkout {
    let checkout = Checkout::of(FIRST_RELEASE);
    checkout.commit();
    checkout
}

/// Today's starter, as an earlier build without a release would have written it: its unit has a
/// last line that today's lacks.
fn unreleased() -> Checkout {
    let checkout = Checkout::today();
    let id = || checkout.sh(&format!("git hash-object {SERVICE}"));
    let today = id();
    checkout.write(
        SERVICE,
        &format!("{}# Dropped later.\n", checkout.read(SERVICE)),
    );
    checkout.edit(ORIGIN, today.trim(), id().trim());
    // Otherwise hello might equal the latest release, and only a later build could differ from it.
    checkout.sh(&format!(
        "sed -i 's/^follows:.*/follows: \"0.2.0\"/' {ORIGIN}"
    ));
    checkout
}

#[test]
fn a_conflict_has_both_sides_and_is_refused_until_it_is_resolved() {
    let checkout = first_release();
    let file = "components/firewall/component.yaml";
    checkout.edit(file, "after: [base]", "after: [base, sshd]");
    checkout.commit();
    let said = checkout.run("component update", 1);
    assert!(said.contains(&format!("Resolve {file}")), "{said}");
    let conflict =
        "<<<<<<< yours\nafter: [base, sshd]\n=======\nafter: [base, netfilter]\n>>>>>>> windlass\n";
    assert!(checkout.run("check", 1).contains("WL240"));
    checkout.refuses("component update", "has conflict markers");
    checkout.edit(file, conflict, "after: [base, netfilter, sshd]\n");
    checkout.run(RENDER, 0);
    let firewall = checkout.listed("firewall");
    assert!(firewall["state"] == "current" && firewall["modified"] == true);
}

#[test]
fn added_deleted_binary_and_executable_files_survive() {
    let checkout = first_release();
    checkout.sh(r"cd components/firewall
        echo '# mine' >>rules.v4.tera
        echo 'echo mine' >beside.sh
        printf '\0mine' >trial.sh
        printf '\0logo' >logo.png
        echo mine >trial.sh.new
        rm windlass-firewall.service tests/roles.yaml
        chmod 755 windlass-firewall");
    checkout.commit();
    checkout.run("component update firewall", 1);
    let today = Checkout::today();
    let path = |file: &str| format!("components/firewall/{file}");
    let read = |file: &str| checkout.read(&path(file));
    assert!(read("rules.v4.tera").ends_with("# mine\n=======\n>>>>>>> windlass\n"));
    assert!(read("beside.sh").contains("echo mine\n=======\n"));
    assert!(read("windlass-firewall.service").starts_with("<<<<<<< yours\n=======\n"));
    assert_eq!(read("trial.sh"), "\0mine");
    assert_eq!(read("logo.png"), "\0logo");
    assert_eq!(read("trial.sh.new"), "mine\n");
    assert_eq!(read("trial.sh.new.new"), today.read(&path("trial.sh")));
    assert_eq!(
        read("windlass-firewall"),
        today.read(&path("windlass-firewall"))
    );
    checkout.sh("cd components/firewall; test -x windlass-firewall; test ! -e rules.v6.tera; test ! -e tests/roles.yaml");
    let findings = checkout.json("check");
    let marked: Vec<&str> = (findings.as_array().unwrap().iter())
        .filter(|finding| finding["code"] == "WL240")
        .map(|finding| finding["at"]["file"].as_str().unwrap())
        .collect();
    let expected = [
        "beside.sh",
        "rules.v4.tera",
        "trial.sh.conflict",
        "windlass-firewall.service",
    ];
    assert_eq!(marked, expected.map(path));
}

#[test]
fn what_git_could_not_restore_stops_the_whole_update() {
    let checkout = first_release();
    let update = "component update";
    checkout.sh("echo '# mine' >>components/sshd/may-log-in.sh");
    checkout.refuses(update, "components/sshd has uncommitted changes");
    checkout.sh("git checkout -q .; echo mine >components/sshd/notes.txt");
    checkout.refuses(update, "components/sshd has uncommitted changes");
    checkout.sh("cd components/sshd; mv notes.txt 00-windlass.conf; echo '00-*' >../../.gitignore");
    checkout.refuses(update, "components/sshd/00-windlass.conf is in the way");
    checkout.sh("cd components/sshd; rm 00-windlass.conf; ln -s ../../cluster.yaml may-forward.sh");
    checkout.commit();
    checkout.refuses(update, "components/sshd/may-forward.sh is a symbolic link");
    checkout.sh("rm components/sshd/may-forward.sh; echo '# elsewhere' >>cluster.yaml");
    let said = checkout.run(update, 0);
    let advice = "git add --force components/sshd/00-windlass.conf";
    assert!(said.contains(advice), "{said}");
}

#[test]
fn nothing_is_written_through_a_linked_folder() {
    let checkout = first_release();
    checkout.sh("mv components elsewhere; ln -s elsewhere components");
    checkout.refuses("component add netfilter", "components is in the way");
}

#[test]
fn a_checkout_with_windows_line_ends_is_unmodified() {
    let checkout = first_release();
    checkout.sh(r"sed -i 's/$/\r/' components/sshd/*.sh");
    assert_eq!(checkout.listed("sshd")["modified"], false);
    checkout.run("component update sshd", 0);
    assert_eq!(checkout.listed("sshd")["state"], "current");
}

#[test]
fn an_update_that_was_undone_can_be_repeated() {
    let checkout = first_release();
    let file = "components/sshd/component.yaml";
    checkout.write(file, &format!("# mine\n{}", checkout.read(file)));
    checkout.commit();
    checkout.run("component update sshd", 0);
    let merged = checkout.read(file);
    // This leaves `.origin` and the added files.
    checkout.sh("git checkout -q .");
    assert_eq!(checkout.listed("sshd")["state"], "outdated");
    checkout.commit();
    checkout.run("component update sshd", 0);
    assert_eq!(checkout.read(file), merged);
}

#[test]
fn the_base_of_an_unreleased_copy_is_found_in_git_or_in_its_origin() {
    let expected = format!("# mine\n{}", Checkout::today().read(SERVICE));
    for is_committed in [true, false] {
        let checkout = unreleased();
        let base = checkout.read(SERVICE);
        if is_committed {
            checkout.commit();
        } else {
            let texts = format!("texts:\n  hello.service: {}\n", serde_json::json!(base));
            checkout.write(ORIGIN, &(checkout.read(ORIGIN) + &texts));
        }
        checkout.write(SERVICE, &format!("# mine\n{base}"));
        checkout.commit();
        assert_eq!(checkout.listed("hello")["state"], "outdated");
        checkout.run("component update", 0);
        assert_eq!(checkout.read(SERVICE), expected);
    }
}

#[test]
fn without_the_text_of_the_base_every_difference_is_a_conflict() {
    let checkout = unreleased();
    checkout.write(SERVICE, &format!("# mine\n{}", checkout.read(SERVICE)));
    checkout.commit();
    assert!(
        checkout
            .run("component diff hello", 0)
            .contains("never committed")
    );
    assert!(
        checkout
            .run("component update", 1)
            .contains("never committed")
    );
    let merged = checkout.read(SERVICE);
    assert!(
        merged.starts_with("<<<<<<< yours\n# mine\n=======\n"),
        "{merged}"
    );
    assert!(merged.contains("# Dropped later.\n=======\n"), "{merged}");
}

#[test]
fn a_copy_from_a_newer_program_is_never_downgraded() {
    for (from, to) in [
        ("follows: \"0.2.0\"", "follows: \"99.0.0\"\nlater_key: 1"),
        ("fixes: [", "fixes: [a-later-fix, "),
    ] {
        let checkout = unreleased();
        checkout.edit(ORIGIN, from, to);
        checkout.commit();
        assert_eq!(checkout.listed("hello")["state"], "newer");
        checkout.refuses("component update hello", "newer Windlass");
        checkout.refuses("component update --base hello=0.1.0", "newer Windlass");
        assert!(
            checkout
                .run("component update", 0)
                .contains("does not downgrade")
        );
        assert_eq!(checkout.sh("git status --porcelain"), "");
    }
}

#[test]
fn a_component_of_the_owner_is_left_alone_even_under_one_of_our_names() {
    let checkout = first_release();
    checkout.sh("mkdir components/galera; cp -r components/hello components/shop");
    checkout.write(
        "components/galera/component.yaml",
        "name: galera\non: { role: db }\n",
    );
    checkout.commit();
    for name in ["galera", "shop"] {
        assert_eq!(checkout.listed(name)["state"], "yours");
    }
    checkout.refuses("component add galera", "in the way");
    checkout.refuses("component update galera", "does not resemble");
    checkout.run("component update", 0);
    let status = "git status --porcelain components/galera components/shop";
    assert_eq!(checkout.sh(status), "");
}

#[test]
fn add_brings_what_a_component_needs() {
    let (checkout, today) = (first_release(), Checkout::today());
    assert_eq!(checkout.listed("consul-dns")["state"], "available");
    fs::remove_dir_all(checkout.path("components/bind-secondary")).unwrap();
    let said = checkout.run("component add consul-dns", 0);
    assert!(
        said.starts_with("Added bind-secondary, consul and consul-dns.\n"),
        "{said}"
    );
    assert!(said.contains("windlass secret make"), "{said}");
    for name in ["bind-secondary", "consul", "consul-dns"] {
        let expected = today.path(&format!("components/{name}"));
        checkout.sh(&format!("diff -r components/{name} {}", expected.display()));
    }
    checkout.run(RENDER, 0);
    assert!(
        checkout
            .run("component add consul", 0)
            .contains("already has")
    );
    assert!(
        checkout
            .run("component add galara", 2)
            .contains("`galera`?")
    );
    checkout.run("component add ../x", 2);
    assert!(
        checkout
            .run("component update tinc", 2)
            .contains("component add tinc")
    );
}
