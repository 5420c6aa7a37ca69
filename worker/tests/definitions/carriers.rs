//! Which of several components carries a forward.

use crate::definitions::dns_data::assert_lines;
use crate::definitions::fixture::{Repository, lines};

const ROUTES: &str = "{% for r in routes %}{% if r.protocol != 'http' %}\
    {{ r.protocol }} {{ r.here }} {{ r.carriers.vps1 }};{% endif %}{% endfor %}";

/// Each of `others` is a name and its keys. It writes what it sees to `/etc/NAME`.
fn forward(keys: &str, others: &[(&str, &str)]) -> Repository {
    let forward = format!("{keys}\non: {{ role: edge }}\nto: {{ address: 10.9.0.1 }}\n");
    let repository = Repository::starter()
        .without_component("nat")
        .with(&[("forwards/game.yaml", &forward)]);
    others.iter().fold(repository, |repository, (name, keys)| {
        let text = format!(
            "name: {name}\n{keys}\nfiles: [{{ path: /etc/{name}, content: \"{ROUTES}\" }}]\n"
        );
        repository.with(&[(&format!("components/{name}/component.yaml"), &text)])
    })
}

const BOTH: &str = "on: all\ncarries: [tcp, udp]\nfallback: true";

#[test]
fn only_the_carrier_sees_a_forward_here() {
    let others = [("relay", BOTH), ("onlooker", "on: all")];
    for (by, relay, onlooker, in_haproxy) in [
        (
            "",
            "tcp false haproxy;udp true relay;",
            "tcp true haproxy;udp true relay;",
            true,
        ),
        (
            "by: relay",
            "tcp true relay;udp true relay;",
            "tcp true relay;udp true relay;",
            false,
        ),
    ] {
        let repository = forward(&format!("listen: [7777, 7777/udp]\n{by}"), &others);
        assert_eq!(lines(&repository.render().1), "");
        assert_eq!(repository.file("vps1", "/etc/relay"), relay);
        assert_eq!(repository.file("vps1", "/etc/onlooker"), onlooker);
        assert!(!repository.file("homelab", "/etc/relay").contains("true"));
        let haproxy = repository.file("vps1", "/etc/haproxy/haproxy.cfg");
        assert_eq!(haproxy.contains(":7777"), in_haproxy);
    }
}

#[test]
fn a_second_carrier_without_fallback_sees_what_it_always_saw() {
    let repository = forward("listen: 7777", &[("relay", "on: all\ncarries: [tcp]")]);
    assert!(
        repository
            .file("vps1", "/etc/relay")
            .starts_with("tcp true")
    );
}

#[test]
fn an_unclear_carrier_is_refused_at_the_forward() {
    let others = [
        ("relay", BOTH),
        (
            "tunnel",
            "on: { nodes: [vps1] }\ncarries: [udp]\nfallback: true",
        ),
    ];
    let cases: [(&str, &[&str]); 6] = [
        (
            "listen: 7777\nby: rellay",
            &["error WL194 forwards/game.yaml:2 …`relay`"],
        ),
        (
            "listen: 7777/udp\nby: haproxy",
            &["error WL194 forwards/game.yaml:2 …UDP…relay"],
        ),
        (
            "listen: 7777/udp\nby: tunnel",
            &["error WL194 forwards/game.yaml:2 …not on vps2, vps3"],
        ),
        (
            "listen: 7777/udp",
            &["error WL195 forwards/game.yaml:1 …vps1…`by: relay`"],
        ),
        ("listen: 7777/udp\nby: relay", &[]),
        ("listen: 7777\nby: haproxy", &[]),
    ];
    for (keys, expected) in cases {
        assert_lines(&lines(&forward(keys, &others).render().1), expected, keys);
    }
    let idle = forward("listen: 7777", &[("relay", "on: all\nfallback: true")]);
    assert_lines(
        &lines(&idle.render().1),
        &["error…component.yaml:3 `fallback`"],
        "",
    );
}

#[test]
fn a_carrier_refuses_a_forward_at_its_file() {
    let picky = "name: picky\non: all\nfiles:\n  - each: route in routes\n    when: route.protocol == 'tcp'\n    \
        path: /etc/picky\n    content: \"{{ throw(message='not this one') }}\"\n";
    let repository =
        forward("listen: 7777", &[]).with(&[("components/picky/component.yaml", picky)]);
    let expected = ["error…forwards/game.yaml…not this one"];
    assert_lines(&lines(&repository.render().1), &expected, "");
}
