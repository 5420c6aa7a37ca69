//! The warnings as `check`, `diff` and `secret` print them in a checkout.

use super::{FILE, assert_names};
use crate::definitions::copies::checkout::Checkout;

const WIKI: &str = "x-secrets: [wiki_db]
services:
  db:
    image: postgres:16
    environment: { POSTGRES_PASSWORD: $wiki_db }
    volumes: ['data:/var/lib/postgresql/data']
volumes:
  data:
";

fn checkout(compose: &str) -> Checkout {
    let checkout = Checkout::today();
    checkout.run("component add swarm stacks", 0);
    checkout.edit("nodes/vps1.yaml", "roles: [", "roles: [swarm, ");
    checkout.sh("mkdir -p stacks/wiki");
    checkout.write(FILE, compose);
    checkout
}

#[test]
fn check_and_diff_compare_with_the_last_commit() {
    let checkout = checkout(WIKI);
    checkout.commit();
    checkout.write(FILE, &WIKI.replace("data:", "files:"));
    assert_names(
        &checkout.run("check", 0),
        &["WL441", "compose.yaml:6", "`name: wiki_data`"],
    );
    checkout.write(FILE, &WIKI.replace(":16", ":17"));
    let text = checkout.run("diff", 0);
    assert!(
        text.contains("WL442") && !text.contains("Nothing is removed"),
        "{text}"
    );
}

#[test]
fn a_new_password_warns_and_a_new_encryption_does_not() {
    let checkout = checkout(WIKI);
    checkout.sh(
        r#"key=~/.config/windlass/age.key; mkdir -p "${key%/*}"; age-keygen -o "$key"
        echo "secrets: { recipients: [$(age-keygen -y "$key")] }" >>cluster.yaml"#,
    );
    checkout.run("secret make", 0);
    checkout.commit();
    checkout.run("secret rotate", 0);
    assert!(!checkout.run("diff", 0).contains("WL443"));
    for command in ["secret renew wiki_db", "diff"] {
        assert_names(&checkout.run(command, 0), &["WL443", "stacks exec wiki db"]);
    }
}

#[test]
fn ignored_files_are_named_if_a_stack_would_read_them() {
    let checkout = checkout(
        "services:
  web:
    image: wiki:${TAG:-1}
    env_file: [web.env]
    volumes: ['./conf:/etc/wiki:ro']
",
    );
    checkout.sh("mkdir -p ~/.config/git stacks/wiki/conf/deep
        echo .env >~/.config/git/ignore; echo conf/ >../.git/info/exclude
        cd stacks/wiki; printf 'web.env\nnotes.txt\n' >.gitignore
        touch .env web.env notes.txt conf/deep/a.ini");
    let text = checkout.run("check", 1);
    assert!(!text.contains("notes.txt"), "{text}");
    for file in [".env", "web.env", "conf/deep/a.ini"] {
        let command = format!("git add -f stacks/wiki/{file}");
        assert_names(&text, &[&command]);
        checkout.sh(&command);
    }
    assert!(!checkout.run("check", 0).contains("Git ignores"));
}
