//! What would silently mean something else than in Compose.

use serde_json::json;
use windlass_model::model;
use windlass_report::report::findings::{Style, text};

use super::{FILE, assert_only, findings, rendered, shop, web};
use crate::definitions::fixture::Repository;

const SET_UP: &str = "services:
  store: { image: 'a:1', restart: always, ports: ['9001:80'], deploy: { labels: [seen=yes] } }
  proxy: { image: 'a:1', depends_on: [store] }
  buckets: { image: 'a:1', restart: 'no', depends_on: [proxy] }
  migrate: { image: 'a:1', restart: 'no' }
";

fn with_late_jobs(compose: &str) -> Repository {
    let schema = r#"{ "reader": "compose", "features": ["late_jobs"] }"#;
    shop(compose).with(&[("components/apps/kinds/stacks.json", schema)])
}

#[test]
fn a_job_runs_after_the_published_service_that_it_needs() {
    let stack = rendered(&with_late_jobs(SET_UP));
    assert_eq!(stack["late_jobs"], json!(["buckets"]));
    assert_eq!(
        stack["order"],
        json!(["migrate", "store", "proxy", "buckets"])
    );
    assert_eq!(
        stack["dependencies"],
        json!({ "buckets": ["proxy"], "proxy": ["store"] })
    );
    assert_eq!(stack["service_labels"], json!({ "store": ["seen"] }));
    assert_only(&shop(SET_UP), "error WL188", "component update stacks");
    let waiting = "  web: { image: 'a:1', ports: ['9002:80'], depends_on: { buckets: { condition: service_completed_successfully } } }";
    assert_only(
        &with_late_jobs(&format!("{SET_UP}{waiting}")),
        "error WL188",
        "remove `ports` from `store`",
    );
    let unmarked = with_late_jobs(&SET_UP.replace("restart: 'no', ", ""));
    assert_only(&unmarked, "warning WL183", "`buckets` has no `restart`");
}

#[test]
fn a_name_that_two_stacks_have_on_one_network_is_reported() {
    let compose = "services:
  web: { image: 'a:1', environment: [URL=http://cache:80], networks: [default, both] }
  cache: { image: 'a:1', networks: [both] }
networks: { both: { external: true } }";
    let apart = compose.replace("[both]", "[default]");
    let pair = |ours: &str, theirs: &str| shop(ours).with(&[("stacks/blog/compose.yaml", theirs)]);
    assert_only(&pair(compose, compose), "warning WL189", "rename `cache`");
    assert_only(&pair(&apart, compose), "warning WL189", "`shop-cache`");
    assert_eq!(findings(&pair(&apart, &apart)), "");
    assert_eq!(
        findings(&pair(compose, &compose.replace("cache", "blog-cache"))),
        ""
    );
}

#[test]
fn swarms_name_of_a_published_service_is_reported() {
    let with = |keys| {
        shop(&format!(
            "services:\n  a: {{ image: 'a:1', command: 'shop_b:80' }}\n  b: {{ image: 'a:1', {keys} }}"
        ))
    };
    assert_only(&with("ports: ['9001:80']"), "warning WL189", "write `b`");
    assert_eq!(
        findings(&with("ports: ['9001:80'], container_name: shop_b")),
        ""
    );
    assert_eq!(findings(&with("")), "");
}

#[test]
fn each_use_of_a_fixed_address_is_reported() {
    let compose = "services:
  dns: { image: 'a:1', networks: { default: { ipv4_address: 172.29.0.53 } } }
  web: { image: 'a:1', environment: ['UP=${NET:-172.29.0}.53#53;172.29.1.1'] }
networks: { default: { ipam: { config: [{ subnet: 172.29.0.0/24 }] } } }";
    let uses = |repository: Repository| -> Vec<String> {
        let found = findings(&repository);
        found
            .lines()
            .filter(|line| line.contains("the address 1"))
            .map(str::to_owned)
            .collect()
    };
    let before = uses(shop(compose));
    assert!(
        matches!(&before[..], [only] if only.contains(":3 ") && only.contains("write `dns` instead")),
        "{before:?}"
    );
    let edited = shop(compose)
        .edited(
            FILE,
            "networks: { default: { ipv4_address: 172.29.0.53 } }",
            "volumes: ['./a.conf:/a.conf:ro']",
        )
        .with(&[(
            "stacks/shop/a.conf",
            "# 172.29.0.8\nserver 172.29.0.9:80;\n",
        )]);
    let after = uses(edited);
    assert!(
        after.len() == 2 && after[0].contains("a.conf:2 "),
        "{after:?}"
    );
}

#[test]
fn no_part_of_a_password_is_shown() {
    let assert_hidden = |repository: &Repository| {
        let snapshot = &repository.snapshot;
        let shown = text(&model::load(snapshot).findings, snapshot, Style::Plain);
        assert!(!shown.to_lowercase().contains("zebra"), "{shown}");
    };
    for (name, value) in [
        ("ADMIN", "$2y$10$Zebra.0"),
        ("DB_PASSWORD", "a!$ZEBRA-1"),
        ("TOKEN", "$zebra"),
        ("KEY", "a${zebra"),
    ] {
        for file in [".env", "settings"] {
            let with = |line: String| {
                web(&format!("env_file: {file}")).with(&[(&format!("stacks/shop/{file}"), &line)])
            };
            let (bare, quoted) = (
                with(format!("{name}={value}")),
                with(format!("{name}='{value}'")),
            );
            assert_only(&bare, "error WL184", "| put the value in single quotes");
            assert!(!findings(&quoted).contains("error"));
            assert_hidden(&bare);
            assert_hidden(&quoted);
        }
        for entry in [
            format!("['{name}={value}']"),
            format!("{{ {name}: '{value}' }}"),
        ] {
            let inline = web(&format!("environment: {entry}"));
            assert_only(&inline, "error WL184", "`$$`");
            assert_hidden(&inline);
        }
    }
    assert_only(
        &web("environment: [PASSWORD=$DB_PASSWORD]"),
        "error WL184",
        "x-secrets: [db_password]",
    );
}

#[test]
fn a_client_that_starts_before_its_server_is_reported() {
    let with = |client: &str, server: &str| {
        shop(&format!(
            "x-node: vps1\nservices:\n  app: {{ {client} }}\n  store: {{ {server} }}"
        ))
    };
    let (plain, redis) = ("image: 'a:1'", "image: 'redis:7'");
    for (client, server) in [
        (
            "image: 'a:1', restart: 'no', command: 'await store:80'",
            plain,
        ),
        (
            "image: 'nginx:1', environment: ['UP=http://store/a']",
            plain,
        ),
        ("image: 'a:1', environment: [CACHE_HOST=store]", redis),
        ("image: 'a:1', command: 'redis://me@store:6379'", redis),
    ] {
        assert_only(&with(client, server), "warning WL185", "add `store` to");
        let edited = format!("{client}, depends_on: [store]");
        assert_eq!(findings(&with(&edited, server)), "");
    }
    for (client, server) in [
        ("image: 'a:1', command: 'store:80'", plain),
        (
            "image: 'a:1', restart: 'no', environment: [CACHE_HOST=store]",
            redis,
        ),
        ("image: 'a:1', command: 'store redis://other/store'", redis),
        (
            "image: 'a:1', command: 'store:80'",
            "image: 'redis:7', depends_on: [app]",
        ),
    ] {
        assert_eq!(findings(&with(client, server)), "", "{client}");
    }
}

#[test]
fn the_hint_for_a_missing_secret_gives_the_generated_length() {
    let repository = web("environment: ['A=${SIGNING_SECRET}']");
    assert_only(&repository, "error WL184", "32 characters");
}
