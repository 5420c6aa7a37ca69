use super::{FILE, assert_only, findings, rendered, shop, web};

/// Keys of a service, how their finding begins, and words of it.
const KEYS: &[(&str, &str, &str)] = &[
    ("privileged: true", "error WL182", "remove `privileged`"),
    (
        "enviroment: {}",
        "error WL10",
        "did you mean `environment`?",
    ),
    ("x-shared: true", "error WL10", "no key `x-shared`"),
    ("x-shedule: '@daily'", "warning WL183", "`x-schedule`"),
    ("cpu_shares: 2", "warning WL183", "no effect"),
    (
        "networks: { default: { ipv4_address: 10.0.0.2 } }",
        "error WL182",
        "by name",
    ),
    ("networks: [back]", "error WL185", "add `back:`"),
    (
        "network_mode: 'service:vpn'",
        "error WL182",
        "remove `network_mode`",
    ),
    (
        "user: $WHO",
        "error WL184",
        "`WHO=VALUE` to stacks/shop/.env",
    ),
    (
        "environment: ['A=${DB_PASSWORD:?}']",
        "error WL184",
        "x-secrets: [db_password]",
    ),
    ("build: .", "warning WL183", "builds nothing"),
    ("volumes: ['$PWD/a:/a']", "error WL184", "write `.`"),
    ("volumes: ['/etc/hostname:/a']", "error WL187", "`:ro`"),
    ("user: '${A'", "error WL184", "malformed"),
    ("command: a && b", "error WL10", "needs a shell"),
    ("env_file: ../other/.env", "error WL186", "outside"),
    (
        "volumes: ['./nginx.conf:/etc/nginx.conf']",
        "error WL186",
        "add the file",
    ),
    ("volumes: ['./data:/data']", "error WL187", "`x-node: vps1`"),
    (
        "volumes: ['/srv/x:/x'], x-node: vps1, scale: 2",
        "error WL187",
        "`replicas: 1`",
    ),
    (
        "volumes: ['/var/run/docker.sock:/s']",
        "warning WL191",
        "root",
    ),
    ("volumes: [/cache]", "warning WL183", "`NAME:/cache`"),
    ("x-node: homelab", "error WL187", "vps1, vps2, vps3"),
    (
        "deploy: { placement: { constraints: [node.labels.a == b] } }",
        "error WL10",
        "node.hostname",
    ),
    (
        "ports: ['80:80']",
        "error WL1",
        "the edge (http) | publish `\"9080:80\"`",
    ),
    ("ports: ['25:25', '587:25']", "warning WL183", "twice"),
    ("ports: ['22:22']", "error WL1", "forwards/shop.yaml"),
    ("ports: ['1-65535:1-65535']", "error WL190", "256 ports"),
    (
        "ports: ['127.0.0.1:9001:80', '[::1]:9002:81']",
        "warning WL183",
        "firewall",
    ),
    (
        "ports: ['9001:80'], x-schedule: '@daily'",
        "error WL188",
        "remove `ports`",
    ),
    ("x-schedule: '0 0 1 * mon'", "error WL10", "not both"),
    ("x-schedule: '0 0 30 2 *'", "error WL10", "five fields"),
    ("depends_on: [web]", "error WL185", "wait for each other"),
    ("extends: web", "error WL185", "cycle"),
    (
        "labels: [traefik.enable=true]",
        "warning WL183",
        "on: { stack: shop }",
    ),
    (
        "profiles: [debug]",
        "warning WL183",
        "COMPOSE_PROFILES=debug",
    ),
];

#[test]
fn a_key_that_is_not_honoured_is_reported_at_its_line() {
    for (keys, start, words) in KEYS {
        let repository = web(keys);
        assert_only(&repository, start, words);
        assert_only(&repository, start, &format!("{FILE}:4 "));
    }
    assert_eq!(
        findings(&web("privileged: false, devices: [], x-mine: 1")),
        ""
    );
}

#[test]
fn rules_of_the_whole_stack_are_checked() {
    let long = format!("services: {{ {}: {{ image: 'a:1' }} }}", "a".repeat(54));
    for (compose, start, words) in [
        (
            "x-secrets: [tag]\nservices: { a: { image: 'a:$TAG' } }",
            "error WL184",
            "secret `tag` cannot",
        ),
        (
            "x-database: shop\nservices: { a: { image: 'a:1' } }",
            "error WL185",
            "databases/shop.yaml",
        ),
        (
            "services: { a: { image: nginx } }",
            "warning WL192",
            "nginx:latest",
        ),
        (
            "services: { a: { build: . } }",
            "error WL182",
            "component update stacks",
        ),
        (
            "services: { ../a: { image: 'a:1' } }",
            "error WL189",
            "rename it",
        ),
        (&long, "error WL189", "63 characters"),
        (
            "services: { a: { image: 'redis:7', ports: ['9001:6379'] } }",
            "error WL187",
            "only once",
        ),
        (
            "services:\n  a:\n    image: a:1\n    ports: !reset []",
            "error WL182",
            ":4 `!reset`",
        ),
        (
            "services: { a: { image: 'a:1', volumes: ['v:/v'] } }\nvolumes: { v: { x-shared: true } }",
            "error WL187",
            "the role `gluster`",
        ),
        (
            "services:\n  a: { image: 'a:1', x-node: vps1, volumes: ['v:/v'] }\n  \
             b: { image: 'a:1', x-node: vps2, volumes: ['v:/v:ro'] }\nvolumes: { v: }",
            "error WL187",
            "give both `x-node: vps1`",
        ),
        (
            "services:\n  a: { image: 'a:1', ports: ['9001:80'] }\n  \
             b: { image: 'a:1', restart: 'no', depends_on: [a] }",
            "error WL188",
            ":3 the job `b` needs `a`",
        ),
    ] {
        assert_only(&shop(compose), start, words);
    }
}

#[test]
fn what_a_file_assumes_of_its_machines_is_reported() {
    for (compose, words) in [
        (
            "services: { a: { image: 'caddy:2', network_mode: host } }",
            "port 80",
        ),
        (
            "services: { a: { image: 'a:1' } }\nvolumes: { v: { driver: rexray } }",
            "a plugin",
        ),
        (
            "x-node: vps1\nservices: { a: { image: 'a:1', deploy: { mode: global } } }",
            "move `x-node`",
        ),
    ] {
        assert_only(&shop(compose), "warning", words);
    }
}

#[test]
fn all_mistakes_come_at_once_and_where_they_are_written() {
    let compose = "x-app: &app\n  image: a:1\n  pid: host\nservices:\n  a:\n    <<: *app\n    \
                   user: $WHO\n    ports: [443:443]\n  b:\n    <<: *app\n    volumes: [./d:/d]\n";
    let found = findings(&shop(compose));
    let lines = found.lines().map(|it| it.split([':', ' ']).nth(3).unwrap());
    assert_eq!(lines.collect::<Vec<_>>(), ["3", "7", "8", "11"], "{found}");
}

#[test]
fn data_needs_no_pin_where_it_cannot_be_left_behind() {
    let one_node = web("volumes: ['./data:/data']").edited(
        "components/apps/component.yaml",
        "role: web",
        "nodes: [vps1]",
    );
    assert_eq!(rendered(&one_node)["services"]["web"]["pinned"], true);
    let nfs = "services: { a: { image: 'a:1', volumes: ['v:/v', '/etc/localtime:/t', '/srv:/s:ro'] } }\n\
               volumes: { v: { driver_opts: { type: nfs, device: ':/v' } } }";
    assert_eq!(findings(&shop(nfs)), "");
}

#[test]
fn stacks_share_a_port_only_on_different_nodes() {
    let with_blog = |node: &str| {
        let blog =
            format!("x-node: {node}\nservices: {{ a: {{ image: 'a:1', ports: ['9001:80'] }} }}");
        web("x-node: vps1, ports: ['9001:80']").with(&[("stacks/blog/docker-compose.yml", &blog)])
    };
    assert_eq!(findings(&with_blog("vps2")), "");
    assert_only(
        &with_blog("vps1"),
        "error",
        "taken by the service `a` of the stack `blog`",
    );
    let inherited = "services:\n  a: &a { image: 'a:1', ports: ['9001:80'] }\n  b: *a";
    assert_only(&shop(inherited), "error", "give `b` its own `ports`");
    let forward = "listen: 9001\non: { role: edge }\nto: { address: 192.0.2.99 }\n";
    let forwarded = web("ports: ['9001:80']").with(&[("forwards/game.yaml", forward)]);
    assert_only(&forwarded, "error", "taken by the forward `game`");
}

#[test]
fn a_site_that_cannot_reach_its_stack_is_told_why() {
    for (keys, site, words) in [
        ("", "on: { stack: shops }", "did you mean `shop`?"),
        ("", "on: { stack: shop }", "publishes no TCP port"),
        (
            "ports: ['9001:80', '9002:81']",
            "on: { stack: shop }",
            "or `port: 9002` for web",
        ),
        (
            "ports: ['9001:80']",
            "on: { stack: shop }\nport: 80",
            "write `port: 9001`",
        ),
    ] {
        let site = format!("hosts: [shop.example.org]\n{site}\n");
        assert_only(
            &web(keys).with(&[("sites/shop.yaml", &site)]),
            "error WL193 sites/shop.yaml",
            words,
        );
    }
}

#[test]
fn no_file_of_a_stack_is_ignored() {
    for (path, words) in [
        ("stacks/blog.yaml", "move it to `stacks/blog/compose.yaml`"),
        ("stacks/blog/stack.yml", "has no compose.yaml"),
        ("stacks/shop/compose.override.yaml", "only one Compose file"),
        ("stacks/shop/docker-compose.yml", "only one Compose file"),
    ] {
        assert_only(&web("").with(&[(path, "a: 1")]), "error WL109", words);
    }
    let mut without = web("");
    without
        .snapshot
        .entries
        .remove("components/apps/kinds/stacks.json");
    assert_only(&without, "warning WL109", "windlass component add stacks");
}

#[test]
fn variables_that_multiply_are_refused() {
    let doubling: String = (1..60)
        .map(|n| format!("V{n}=$V{0}$V{0}\n", n - 1))
        .collect();
    let repository = web("").with(&[("stacks/shop/.env", &format!("V0=x\n{doubling}"))]);
    assert!(findings(&repository).starts_with("error WL190 stacks/shop/.env:19 "));
    let nested = format!("user: '{}{}'", "${A:-".repeat(5000), "}".repeat(5000));
    assert_only(&web(&nested), "error WL190", "16 levels");
}

#[test]
fn what_is_read_counts_towards_the_limit_though_it_yields_little() {
    let large = "x".repeat(100_000);
    for (variable, usage) in [("A", "${A:+b}"), ("A_PASSWORD", "${A_PASSWORD}")] {
        let repository = web(&format!("environment: {{ B: '{}' }}", usage.repeat(200)))
            .with(&[("stacks/shop/.env", &format!("{variable}={large}\n"))]);
        let found = findings(&repository);
        assert!(found.contains("exceed 8 MiB"), "{variable}: {found}");
    }
}

#[test]
fn a_reset_tag_is_found_wherever_a_value_begins() {
    for keys in ["user: a, ports: !reset []", "ports: &a !override []"] {
        assert_only(&web(keys), "error WL182", "`!reset`");
    }
    assert_eq!(findings(&web("command: [echo, 'a !reset b']")), "");
}

#[test]
fn replicas_do_not_write_to_a_volume_that_follows_a_read_only_one() {
    let compose = "x-node: vps1\nservices:\n  a: { image: 'a:1', volumes: ['one:/one'] }\n  \
        b: { image: 'a:1', scale: 2, volumes: ['one:/one:ro', 'two:/two'] }\nvolumes: { one: , two: }\n";
    assert_only(&shop(compose), "error WL187", "several replicas of `b`");
}

#[test]
fn a_secret_that_previews_could_not_hide_is_refused() {
    let compose =
        "services:\n  a: { image: 'a:1', secrets: [key] }\nsecrets: { key: { file: key.bin } }\n";
    let repository = shop(compose).with(&[("stacks/shop/key.bin", "a\0b")]);
    assert_only(&repository, "error WL186", "is not text");
    assert_only(
        &web("labels: { api.token: hunter2 }"),
        "warning WL191",
        "looks like a password",
    );
}
