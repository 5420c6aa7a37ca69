//! `each` and templates in a component's units and actions.

use windlass_model::release::ReleaseComponent;

use crate::definitions::dns_data::assert_lines;
use crate::definitions::fixture::{Repository, lines};

const LINKS: &str = r#"vars: { name: home }
units:
  - "hub@{{ vars.name }}"
  - { each: peer in members, when: peer.name != node.name, name: "link@{{ peer.name }}" }
apply:
  - each: "peer in [p for p in members if p.name != node.name]"
    when: ["/etc/link/{{ peer.name }}.*", /etc/link/ca]
    restart: "link@{{ peer.name }}"
    verify: "ping {{ peer.address }}"
    label: "reconnect to {{ peer.name }}"
  - { each: "_ in [1] if 'absent' in node.roles else []", run: never }
  - { when: /etc/hub, reload: "hub@{{ vars.name }}", label: "{{ as written }}" }
remove:
  - { each: [a in members, "b in [1, 2]"], stop: "link@{{ a.name }}-{{ b }}" }
"#;

fn with(keys: &str) -> Repository {
    let text = format!("name: links\non: {{ role: edge }}\n{keys}");
    Repository::starter().with(&[("components/links/component.yaml", &text)])
}

fn on_vps2(repository: &Repository) -> ReleaseComponent {
    let bundle = repository.bundle();
    let mut all = bundle.releases["vps2"].meta.components.iter();
    all.find(|it| it.name.as_str() == "links").unwrap().clone()
}

#[test]
fn each_item_has_its_unit_and_action() {
    let component = on_vps2(&with(LINKS));
    assert_eq!(component.units, ["hub@home", "link@vps1", "link@vps3"]);
    let apply = component.apply.iter();
    let apply: Vec<String> = apply
        .map(|it| format!("{}: {}", it.command.label, it.when.join(" ")))
        .collect();
    assert_eq!(
        apply,
        [
            "reconnect to vps1: /etc/link/vps1.* /etc/link/ca",
            "reconnect to vps3: /etc/link/vps3.* /etc/link/ca",
            "{{ as written }}: /etc/hub",
        ]
    );
    let first = &component.apply[0].command.run.body;
    assert!(first.contains("systemctl restart -- link@vps1") && first.contains("ping 192.0.2.11"));
    assert!(
        component.apply[2]
            .command
            .run
            .body
            .contains("systemctl reload -- hub@home")
    );
    assert_eq!(component.remove.len(), 6);
    assert_eq!(component.remove[5].label, "stop link@vps3-2");
}

#[test]
fn what_a_template_gives_is_checked_like_what_is_written() {
    for (keys, expected) in [
        (
            "units: [\"a@{{ 'b; c' }}\"]",
            "\"a@b; c\" is not the name of a systemd unit",
        ),
        (
            "apply: [{ restart: \"{{ '' }}\" }]",
            "not the name of a systemd unit",
        ),
        (
            "apply: [{ run: x, when: \"{{ node.name }}\" }]",
            "can match no path",
        ),
        ("apply: [{ run: x, when: \"/{{ '[' }}\" }]", "not a glob"),
        (
            "apply: [{ restart: \"a@{{ peer.name }}\" }]",
            "no value `peer`",
        ),
        (
            "apply: [{ each: n in nodes, run: x, once: true }]",
            "does not go with",
        ),
        ("drain: [{ each: nodes, run: x }]", "not of the form"),
        ("units: [{ each: n in node.name, name: a }]", "not a list"),
        ("units: [{ name: a, if: b }]", "`if`"),
        ("units: [\"a@{{ secrets.token }}\"]", "cannot use secrets"),
        (
            "units: [{ name: a, when: 'false' }]\nmembers: { state: echo none }",
            "names no unit",
        ),
    ] {
        let found = lines(&with(keys).render().1);
        let errors: Vec<&str> = found
            .lines()
            .filter(|line| line.starts_with("error"))
            .collect();
        assert!(
            !errors.is_empty()
                && errors
                    .iter()
                    .all(|it| it.contains("links/component.yaml") && it.contains(expected)),
            "{keys}\n{found}"
        );
    }
}

#[test]
fn a_template_does_not_hide_the_restart_of_a_member() {
    let club = "name: club\non: { role: edge }\nunits: [\"clubd@{{ cluster.name }}\"]\nmembers: { state: echo none }\n";
    let warned = ["warning WL251 components/links/component.yaml:3 …clubd@example"];
    let cases: [(&str, &[&str]); 3] = [
        ("restart: \"clubd@{{ cluster.name }}\"", &warned),
        ("stop: clubd@example.service", &warned),
        ("restart: \"clubd@{{ node.name }}\"", &[]),
    ];
    for (action, expected) in cases {
        let repository = with(&format!("apply: [{{ {action} }}]\n"));
        let repository = repository.with(&[("components/club/component.yaml", club)]);
        assert_lines(&lines(&repository.render().1), expected, action);
    }
}
