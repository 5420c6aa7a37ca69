//! Variables of components: their types, how overrides add up, and what is generated from them.

mod declarations;
mod generated;
mod overrides;
mod starter;

use crate::definitions::fixture::{Repository, lines};

/// The starter with only these components, which renders faster.
fn only(components: &[&str]) -> Repository {
    let mut repository = Repository::starter();
    let is_kept = |path: &str| match path.strip_prefix("components/") {
        Some(below) => components.contains(&below.split('/').next().unwrap()),
        None => true,
    };
    repository.snapshot.entries.retain(|path, _| is_kept(path));
    let cluster = repository.text("cluster.yaml");
    let (cluster, _) = cluster.split_once("\ncomponents:\n").unwrap();
    repository.with(&[("cluster.yaml", &format!("{cluster}\n"))])
}

/// Sets variables in the first line of cluster.yaml.
fn in_cluster(repository: Repository, component: &str, vars: &str) -> Repository {
    let rest = repository.text("cluster.yaml");
    let text = format!("components: {{ {component}: {{ vars: {{ {vars} }} }} }}\n{rest}");
    repository.with(&[("cluster.yaml", &text)])
}

/// Sets variables in the first line of nodes/vps1.yaml.
fn on_vps1(repository: Repository, component: &str, vars: &str) -> Repository {
    let rest = repository.text("nodes/vps1.yaml");
    let text = format!("vars: {{ {component}: {{ {vars} }} }}\n{rest}");
    repository.with(&[("nodes/vps1.yaml", &text)])
}

/// A component `app` that writes all its variables as JSON. `keys` begin in its third line.
fn app(keys: &str) -> Repository {
    let files = "files: [{ path: /etc/app, content: '{{ vars | json }}' }]";
    let component = format!("name: app\non: all\n{keys}\n{files}\n");
    only(&[]).with(&[("components/app/component.yaml", &component)])
}

fn seen_by_app(repository: &Repository, node: &str) -> serde_json::Value {
    serde_json::from_str(&repository.file(node, "/etc/app")).unwrap()
}

/// The findings, without those about roles whose components were left out.
fn said(repository: &Repository) -> String {
    let findings = repository.render().1.into_iter();
    lines(
        &findings
            .filter(|it| it.code.to_string() != "WL227")
            .collect(),
    )
}

#[track_caller]
fn assert_one(repository: &Repository, start: &str, words: &str) {
    let said = said(repository);
    let is_it = said.starts_with(start) && said.contains(words) && said.lines().count() == 1;
    assert!(is_it, "expected {start} … {words}, got:\n{said}");
}
