//! Components that pass by themselves, and fail with their members, gates or neighbours.

use crate::definitions::dns_data::assert_lines;
use crate::definitions::fixture::{Repository, lines};

const MINE: &str = "components/mine/component.yaml";

fn with_component(keys: &str) -> Repository {
    Repository::starter().with(&[(MINE, &format!("name: mine\n{keys}\n"))])
}

fn with_members(nodes: &[&str]) -> Repository {
    let club = "name: club\non: { role: club }\nunits: [clubd]\nmembers: { state: echo none }\napply: [{ restart: clubd }]\n";
    let repository = Repository::starter().with(&[("components/club/component.yaml", club)]);
    nodes.iter().fold(repository, |repository, node| {
        repository.edited(&format!("nodes/{node}.yaml"), "roles: [", "roles: [club, ")
    })
}

#[test]
fn fewer_than_three_members_survive_no_failure() {
    let cases: [(&[&str], &[&str]); 4] = [
        (&[], &[]),
        (&["vps2"], &["warning WL250 nodes/vps2.yaml…only member"]),
        (
            &["vps1", "vps3"],
            &["warning WL250 nodes/vps3.yaml…vps1 and vps3…three"],
        ),
        (&["vps1", "vps2", "vps3"], &[]),
    ];
    for (nodes, expected) in cases {
        assert_lines(&lines(&with_members(nodes).render().1), expected, "");
    }
}

#[test]
fn an_elected_service_counts_the_majority_of_its_elector() {
    let three = ["vps1", "vps2", "vps3"];
    let cases: [(&str, usize, &str, &[&str]); 6] = [
        ("vps1", 1, "club", &["warning WL250…mine…only member"]),
        ("vps1", 3, "club", &["warning WL250…mine…only member"]),
        (
            "vps1, vps2",
            2,
            "club",
            &["warning WL250…cannot fail over…both vps1 and vps2…club to three"],
        ),
        ("vps1, vps2", 3, "club", &[]),
        (
            "vps1, vps2",
            3,
            "clib",
            &["error…component.yaml:5…not in `after`"],
        ),
        (
            "vps1, vps2",
            3,
            "base",
            &["error…component.yaml:5…no majority of its own"],
        ),
    ];
    for (nodes, voters, elector, expected) in cases {
        let mine = format!(
            "name: mine\non: {{ nodes: [{nodes}] }}\nafter: [base, club]\nunits: [mined]\nmembers: {{ state: echo none, elected_by: {elector} }}\napply: [{{ restart: mined }}]\n"
        );
        let repository = with_members(&three[..voters]).with(&[(MINE, &mine)]);
        assert_lines(&lines(&repository.render().1), expected, &mine);
    }
}

#[test]
fn only_its_component_interrupts_a_member() {
    let warned = ["warning WL251 components/mine/component.yaml:3 …clubd…club"];
    let cases: [(&str, &[&str]); 6] = [
        ("all\napply: [{ restart: clubd }]", &warned),
        ("all\nremove: [{ stop: clubd.service }]", &warned),
        (
            "all\napply: [{ run: 'true && systemctl try-restart clubd' }]",
            &warned,
        ),
        (
            "all\napply: [{ run: 'systemctl restart other; systemctl status clubd' }]",
            &[],
        ),
        ("all\napply: [{ reload: clubd }]", &[]),
        ("{ nodes: [homelab] }\napply: [{ restart: clubd }]", &[]),
    ];
    for (keys, expected) in cases {
        let mine = format!("name: mine\non: {keys}\n");
        let repository = with_members(&["vps1", "vps2", "vps3"]).with(&[(MINE, &mine)]);
        assert_lines(&lines(&repository.render().1), expected, keys);
    }
}

#[test]
fn what_a_gate_asks_and_expects_is_rendered() {
    let with_gate = |gate: &str| {
        with_component(&format!(
            "on: {{ nodes: [vps1] }}\nvars: {{ words: [hi] }}\ngates: [{gate}]"
        ))
    };
    for (gate, parts) in [
        (
            "{ dns: { name: '{{ node.name }}.büro.example', type: A, answer: [x, '{{ node.addresses.public }}'] } }",
            ["\"vps1.xn--bro-hoa.example\"", "[\"x\",\"192.0.2.11\"]"],
        ),
        (
            "{ each: word in vars.words, http: { url: 'http://a.example/', body: 'say {{ word }}' } }",
            ["\"say hi\"", "a.example"],
        ),
        (
            "{ http: { site: www, body: '{{ vars.words[0] }}' } }",
            ["\"hi\"", "example.org"],
        ),
        (
            "{ http: { site: www, body: '<p>{{ title }}' } }",
            ["<p>{{ title }}", "example.org"],
        ),
    ] {
        let bundle = with_gate(gate).bundle();
        let mut gates = bundle.releases["vps1"].meta.gates.iter();
        let probe = &gates
            .find(|it| it.component.as_str() == "mine")
            .unwrap()
            .probe;
        let probe = serde_json::to_string(probe).unwrap();
        assert!(parts.iter().all(|part| probe.contains(part)), "{probe}");
    }
    for (gate, expected) in [
        (
            "{ http: { site: www, body: '{{ title }}' } }",
            "warning WL203…with its braces",
        ),
        (
            "{ http: { site: www, body: '{{ vars.wrods }}' } }",
            "error WL201",
        ),
        (
            "{ http: { site: www, body: '{{ secrets.a }}' } }",
            "error WL210",
        ),
        (
            "{ dns: { name: '{{ nod.name }}', type: A, answer: [x] } }",
            "error WL203",
        ),
        (
            "{ dns: { name: a.example, type: '{{ vars.words }}', answer: [x] } }",
            "error WL214",
        ),
    ] {
        assert_lines(&lines(&with_gate(gate).render().1), &[expected], gate);
    }
}

#[test]
fn a_resolver_may_have_port_53_where_named_does_not_listen() {
    for (node, name) in [("homelab", "bind-primary"), ("vps1", "bind-secondary")] {
        let found = |networks: &str, on: &str| {
            let keys = format!(
                "on: {{ nodes: [{node}] }}\noffers: {{ ports: [{{ port: 53/udp, on: {on} }}] }}"
            );
            let file = format!("nodes/{node}.yaml");
            let more = format!(
                "vars: {{ {name}: {{ networks: [{networks}] }} }}\naddresses:\n  lan: 10.9.0.2\n"
            );
            let repository = with_component(&keys)
                .edited(
                    "cluster.yaml",
                    "networks:\n",
                    "networks:\n  lan: 10.9.0.0/24\n",
                )
                .edited(&file, "addresses:\n", &more);
            lines(&repository.render().1)
        };
        assert_eq!(found("public", "lan"), "");
        for (networks, on) in [("", "lan"), ("public, lan", "lan"), ("public", "local")] {
            assert_lines(&found(networks, on), &["error WL134"], name);
        }
    }
}

#[test]
fn two_carriers_of_a_forward_are_both_shown() {
    let keys = "on: { role: edge }\noffers:\n  ports: [{ each: route in routes, when: route.protocol == 'tcp', port: '{{ route.listen }}' }]";
    let forward = "listen: 2525\non: { role: edge }\nto: { address: 10.8.0.20 }\n";
    let (_, findings) = with_component(keys)
        .with(&[("forwards/x.yaml", forward)])
        .render();
    assert_lines(
        &lines(&findings),
        &["WL134 forwards/x.yaml:1 …`haproxy`…`mine`"],
        "",
    );
    let related = findings.into_iter().flat_map(|finding| finding.related);
    let mut files: Vec<String> = related.map(|(at, _)| at.file).collect();
    files.sort();
    assert_eq!(files, ["components/haproxy/component.yaml", MINE]);
}

#[test]
fn a_key_of_the_component_is_sent_to_its_file() {
    for key in ["units: [haproxy]", "after: [base]"] {
        let written = format!("  haproxy:\n    {key}\n");
        let repository = Repository::starter().edited("cluster.yaml", "  haproxy:\n", &written);
        let expected = "WL102…in components/haproxy/component.yaml";
        assert_lines(&lines(&repository.render().1), &[expected], key);
    }
}
