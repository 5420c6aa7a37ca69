//! Storage, versions and first-start variables, by the table in `data.txt`.

use windlass_model::model;

use super::{FILE, assert_names, cluster, findings};
use crate::definitions::fixture::{Repository, lines, root};

fn warnings(before: &Repository, after: &Repository) -> String {
    let [old, new] = [before, after].map(|repository| {
        let model = model::load(&repository.snapshot).model;
        model.unwrap_or_else(|| panic!("{}", findings(repository)))
    });
    lines(&model::stack_changes(
        &old,
        &new,
        &after.snapshot,
        &|name| name == "renewed",
    ))
}

/// Of each `«before→after»`, side 0 or 1.
fn side(text: &str, index: usize) -> String {
    let parts = text.split(['«', '»']);
    parts
        .map(|part| part.split('→').nth(index).unwrap_or(part))
        .collect()
}

#[test]
fn a_change_that_harms_data_is_named_with_the_edit_that_avoids_it() {
    let table = root().join("worker/tests/definitions/stack_changes/data.txt");
    let table = std::fs::read_to_string(table).unwrap();
    let base = cluster(&["vps1", "vps2", "vps3"], "swarm, gluster").with(&[
        ("databases/one.yaml", "password: one\n"),
        ("databases/two.yaml", "password: two\n"),
    ]);
    let mut wrong = Vec::new();
    for case in table.split("\n\n").skip(1) {
        let (expected, compose): (Vec<_>, Vec<_>) =
            case.lines().partition(|line| line.starts_with("WL"));
        let mut compose = compose.join("\n") + "\nx-node: vps1\nx-secrets: [kept, renewed]\n";
        if !compose.contains("\nvolumes:") {
            compose += "volumes: { a: {}, b: {} }\n";
        }
        let [before, after] =
            [0, 1].map(|index| base.clone().with(&[(FILE, &side(&compose, index))]));
        let found = warnings(&before, &after);
        let fits = |(line, expected): (&str, &&str)| {
            expected.split(" … ").all(|words| line.contains(words))
        };
        if found.lines().count() != expected.len() || !found.lines().zip(&expected).all(fits) {
            wrong.push(format!("{case}\nfound: {found}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_changed_engine_is_named_at_its_line() {
    let base = cluster(&["vps1"], "swarm, galera, postgresql");
    let [implied, mariadb, postgresql] =
        ["", "engine: mariadb", "engine: postgresql"].map(|line| {
            base.clone()
                .with(&[("databases/one.yaml", &format!("password: one\n{line}\n"))])
        });
    assert_eq!(warnings(&implied, &mariadb), "");
    assert_names(
        &warnings(&implied, &postgresql),
        &["databases/one.yaml:2", "stays in mariadb"],
    );
    assert_names(&warnings(&postgresql, &implied), &["`engine: postgresql`"]);
}

const UPLOADS: &str = "services: { web: { image: 'wiki:1', volumes: ['a:/a', './uploads:/srv'] } }\nvolumes: { a: {} }\n";

#[test]
fn a_renamed_stack_keeps_its_data_after_the_printed_edits() {
    let base = cluster(&["vps1"], "swarm");
    let before = base.clone().with(&[(FILE, UPLOADS)]);
    let (file, folder) = (
        "stacks/docs/compose.yaml",
        "/var/lib/windlass-stacks/data/wiki/uploads",
    );
    let renamed = base.with(&[(file, UPLOADS)]);
    assert_names(
        &warnings(&before, &renamed),
        &["`name: wiki_a`", &format!("mount `{folder}`")],
    );
    let kept = renamed
        .edited(file, "{}", "{ name: wiki_a }")
        .edited(file, "./uploads", folder);
    assert_eq!(warnings(&before, &kept), "");
}

#[test]
fn the_file_that_ends_a_data_folder_is_named() {
    let before = cluster(&["vps1"], "swarm").with(&[(FILE, UPLOADS)]);
    let with = |file| warnings(&before, &before.clone().with(&[(file, "A note")]));
    assert_eq!(with("stacks/wiki/uploads/.gitkeep"), "");
    assert_names(
        &with("stacks/wiki/uploads/README.md"),
        &[
            "leaves the data folder",
            "remove stacks/wiki/uploads/README.md",
        ],
    );
}

#[test]
fn a_forward_to_the_port_of_a_deleted_stack_is_named() {
    let forward =
        "listen: 2200\non: { role: edge }\nto: { node: vps1, network: public, port: 9022 }\n";
    let after = cluster(&["vps1"], "swarm").with(&[("forwards/git.yaml", forward)]);
    let before = after.clone().with(&[(
        FILE,
        "services: { git: { image: 'git:1', ports: ['9022:22'] } }",
    )]);
    assert_eq!(warnings(&before, &before), "");
    assert_names(
        &warnings(&before, &after),
        &["forwards/git.yaml:3", "no longer publishes port 9022"],
    );
}
