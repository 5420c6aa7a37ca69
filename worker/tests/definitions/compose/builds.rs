//! What `build` sends to the nodes, and what gives an image a new tag.

use serde_json::{Value, json};

use super::{assert_only, findings, rendered, shop, web};
use crate::definitions::fixture::Repository;

const COMMIT: &str = "0123456789abcdef0123456789abcdef01234567";
const SHARED: &str = "services:\n  web: { build: . }\n  worker: { build: { context: ./ } }\n";

fn building(compose: &str, files: &[(&str, &str)]) -> Repository {
    let schema = r#"{ "reader": "compose", "features": ["builds"] }"#;
    let usual = [
        ("components/apps/kinds/stacks.json", schema),
        ("stacks/shop/Dockerfile", "FROM python\n"),
        (
            "stacks/shop/.dockerignore",
            "*.md\nDockerfile\n.dockerignore\n",
        ),
        ("stacks/shop/run", "#!/bin/sh\n"),
    ];
    shop(compose).with(&usual).with(files)
}

fn image(repository: &Repository, service: &str) -> Value {
    rendered(repository)["services"][service]["image"].clone()
}

#[test]
fn only_what_reaches_the_build_changes_the_tag() {
    let stack = rendered(&building(SHARED, &[]));
    let build = &stack["builds"]["web"];
    assert_eq!(stack["images"], json!([build["image"]]));
    assert_eq!(build["data"], "IyEvYmluL3NoCg==");
    assert!(build["files"][0].as_str().unwrap().starts_with("755 "));
    let with_setting = SHARED.replace("build: . ", "build: ., user: app ");
    let with_argument = SHARED.replace("build: . ", "build: { args: [A=1] } ");
    for (path, text, rebuilds) in [
        ("README.md", "Hello", false),
        (".env", "A=1", false),
        ("compose.yaml", with_setting.as_str(), false),
        ("compose.yaml", with_argument.as_str(), true),
        ("Dockerfile", "FROM perl\n", true),
        ("dev/compose.yaml", "{{ no YAML", true),
    ] {
        let changed = building(SHARED, &[(&format!("stacks/shop/{path}"), text)]);
        assert_eq!(image(&changed, "web") != build["image"], rebuilds, "{text}");
    }
}

#[test]
fn a_named_image_is_pulled_unless_the_policy_is_to_build() {
    let pulled =
        "services:\n  web: { image: 'me/shop:1', build: . }\n  worker: { image: 'me/shop:1' }\n";
    assert_eq!(image(&building(pulled, &[]), "web"), "me/shop:1");
    let built = pulled.replace("build: .", "build: ., pull_policy: build");
    let stack = rendered(&building(&built, &[]));
    assert_eq!(stack["images"], json!([stack["builds"]["web"]["image"]]));
    assert_eq!(image(&shop(&built), "web"), "me/shop:1");
    assert_only(&shop(&built), "warning WL183", "cannot build");
}

#[test]
fn sources_come_from_another_folder_or_a_commit() {
    let compose = format!(
        "services:\n  a: {{ build: ../../apps/a }}\n  b: {{ build: 'git@example.org:b.git#{COMMIT}:src' }}\n"
    );
    let repository = building(&compose, &[("apps/a/Dockerfile", "FROM perl\n")]);
    assert_eq!(findings(&repository), "");
    let source = json!({ "url": "git@example.org:b.git", "commit": COMMIT, "folder": "src" });
    assert_eq!(rendered(&repository)["builds"]["b"]["git"], source);
}

#[test]
fn a_build_that_cannot_work_is_refused() {
    for (build, words) in [
        ("./nothing", "has no `Dockerfile`"),
        ("../..", "cannot be a build context"),
        ("../../secrets", "cannot be a build context"),
        ("/srv/shop", "cannot be a build context"),
        ("'https://example.org/a.git#main'", "names no commit"),
        ("'https://me:pw@example.org/a.git'", "contains a password"),
        ("'https://0123456789abcdef0123456789@a.org/a'", "a password"),
        ("'file:///srv/a.git'", "nor a Git URL"),
        ("{ args: [TOKEN] }", "cannot be a build argument"),
        ("{ secrets: [npm] }", "no secret `npm`"),
        ("{ ssh: [default] }", "not supported"),
        ("{ targt: a }", "no key `targt`"),
    ] {
        let compose = format!("x-secrets: [token]\nservices:\n  web:\n    build: {build}\n");
        assert_only(&building(&compose, &[]), "error", words);
    }
    let megabyte = "x".repeat(1 << 20);
    let large = (0..10).fold(building(SHARED, &[]), |repository, number| {
        repository.with(&[(&format!("stacks/shop/{number}"), &megabyte)])
    });
    assert!(findings(&large).contains("exceed 10 MiB"));
}

#[test]
fn a_service_starts_beside_the_old_one_unless_it_cannot_run_twice() {
    let writer = "x-node: vps1, volumes: ['/srv/a:/a']";
    let daring = format!("{writer}, deploy: {{ update_config: {{ order: start-first }} }}");
    for (keys, expected) in [
        ("volumes: ['/tmp:/tmp']", "beside"),
        ("ports: ['9001:53/udp']", "udp"),
        ("network_mode: host", "host_network"),
        ("deploy: { update_config: { order: stop-first } }", "owner"),
        (writer, "volume"),
        (daring.as_str(), "beside"),
    ] {
        assert_eq!(
            rendered(&web(keys))["replacement"]["web"],
            expected,
            "{keys}"
        );
    }
}
