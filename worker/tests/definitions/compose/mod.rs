//! Compose files as stacks: what templates get, and what is refused.

use serde_json::Value;
use windlass_model::codes::plan::PORT_CLOSED;

use crate::definitions::fixture::{Repository, lines};

mod builds;
mod data;
mod meaning;
mod refusals;
mod translation;

const FILE: &str = "stacks/shop/compose.yaml";
const COMPONENT: &str = "name: apps\ndescription: Shows its stacks.\non: { role: web }\nfiles:\n  \
    - { path: /etc/apps.json, content: '{{ definitions.stacks | json }}' }\n";

/// The starter, whose three VPSs run stacks, with the stack `shop`.
fn shop(compose: &str) -> Repository {
    let mut repository = Repository::starter();
    let entries = &mut repository.snapshot.entries;
    entries.retain(|path, _| !path.starts_with("components/stacks/"));
    repository.with(&[
        ("components/apps/component.yaml", COMPONENT),
        (
            "components/apps/kinds/stacks.json",
            r#"{ "reader": "compose" }"#,
        ),
        (FILE, compose),
    ])
}

/// A stack whose only service, `web`, has these keys, written on line 4.
fn web(keys: &str) -> Repository {
    shop(&format!(
        "services:\n  web: {{\n    image: 'shop:1',\n    {keys} }}\n"
    ))
}

fn rendered(repository: &Repository) -> Value {
    let stacks: Value = serde_json::from_str(&repository.file("vps1", "/etc/apps.json")).unwrap();
    stacks["shop"].clone()
}

/// Without those about closed ports: most stacks here have no site.
fn findings(repository: &Repository) -> String {
    let all = windlass_model::model::load(&repository.snapshot).findings;
    let others = all.into_iter().filter(|found| found.code != PORT_CLOSED);
    lines(&others.collect())
}

/// The only finding begins and goes on like this.
#[track_caller]
fn assert_only(repository: &Repository, start: &str, words: &str) {
    let found = findings(repository);
    let is_it = found.starts_with(start) && found.contains(words);
    assert!(
        is_it && found.lines().count() == 1,
        "expected {start} … {words}, found:\n{found}"
    );
}
