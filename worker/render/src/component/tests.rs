use windlass_model::finding::Findings;
use windlass_model::snapshot::Snapshot;

use super::load;

fn findings_for(files: &[(&str, &str)]) -> Vec<String> {
    let (_, findings) = load(&Snapshot::of_texts("test", files.iter().copied()));
    lines(&findings)
}

fn lines(findings: &Findings) -> Vec<String> {
    findings
        .iter()
        .map(|finding| {
            let line = finding.at.as_ref().map_or(0, |at| at.line);
            let hint = finding.hint.as_deref().unwrap_or_default();
            format!("{} {line} {} | {hint}", finding.code, finding.message)
        })
        .collect()
}

/// The findings for a component with this text in its component.yaml.
fn of(text: &str) -> Vec<String> {
    let text = format!("name: web\non: all\n{text}");
    findings_for(&[
        ("components/web/component.yaml", &text),
        ("components/web/web.conf.tera", ""),
    ])
}

fn order(components: &[(&str, &str)]) -> Result<Vec<String>, Vec<String>> {
    let files: Vec<(String, String)> = components
        .iter()
        .map(|(name, after)| {
            (
                format!("components/{name}/component.yaml"),
                format!("name: {name}\non: all\nafter: [{after}]\n"),
            )
        })
        .collect();
    let files = files
        .iter()
        .map(|(path, text)| (path.as_str(), text.as_str()));
    let (components, findings) = load(&Snapshot::of_texts("test", files));
    if findings.has_errors() {
        return Err(lines(&findings));
    }
    Ok(components
        .iter()
        .map(|folder| folder.name().to_string())
        .collect())
}

#[test]
fn components_come_after_those_they_name_and_else_by_name() {
    let given = [("d", "b"), ("c", ""), ("b", "c"), ("a", "")];
    assert_eq!(order(&given).unwrap(), ["a", "c", "b", "d"]);
}

#[test]
fn circles_and_unknown_names_have_no_order() {
    let found = order(&[("a", "b"), ("b", "a"), ("c", "")]).unwrap_err();
    assert_eq!(
        found,
        ["WL207 3 a, b wait for each other | remove one `after` to break the cycle"]
    );
    let found = order(&[("firewall", ""), ("b", "firewal")]).unwrap_err();
    assert!(found[0].contains("did you mean `firewall`?"), "{found:?}");
}

#[test]
fn a_component_is_called_as_its_folder() {
    let found = findings_for(&[("components/web/component.yaml", "name: wob\non: all\n")]);
    assert!(found[0].starts_with("WL205 1"), "{found:?}");
}

#[test]
fn a_folder_has_a_component_yaml() {
    let found = findings_for(&[("components/web/web.conf", "x")]);
    assert!(found[0].starts_with("WL204"), "{found:?}");
}

#[test]
fn files_have_one_source_that_exists() {
    let found = of("files:\n  - path: /etc/web.conf\n");
    assert!(found[0].starts_with("WL206 4"), "{found:?}");
    let found =
        of("files:\n  - path: /etc/web.conf\n    content: a\n    template: web.conf.tera\n");
    assert!(found[0].starts_with("WL206 4"), "{found:?}");
    let found = of("files:\n  - path: /etc/web.conf\n    template: wob.conf.tera\n");
    assert!(found[0].starts_with("WL204 5"), "{found:?}");
    assert!(
        found[0].ends_with("did you mean `web.conf.tera`?"),
        "{found:?}"
    );
}

#[test]
fn values_that_would_fail_on_the_node_are_refused_here() {
    let file = "files:\n  - path: /etc/web.conf\n    content: a\n    ";
    for bad in [
        format!("{file}mode: \"644\"\n"),
        format!("{file}mode: \"4755\"\n"),
        format!("{file}owner: root\n"),
        format!("{file}owner: \"root:web; rm\"\n"),
        format!("{file}each: zones\n"),
        "apply:\n  - when: /etc/{a\n    reload: web\n".to_owned(),
        "apply:\n  - when: etc/web\n    reload: web\n".to_owned(),
        "apply:\n  - reload: web; reboot\n".to_owned(),
        "drain:\n  - when: /etc/**\n    stop: web\n".to_owned(),
        "packages: [\"web; reboot\"]\n".to_owned(),
        "units: [\"-f\"]\n".to_owned(),
        "secrets: [\"a b\"]\n".to_owned(),
        "checks:\n  - run: web -t\n    fail_on: \"(\"\n".to_owned(),
        "checks:\n  - run: web -t\n    finding: \"(?<line>[0-9]+)\"\n".to_owned(),
    ] {
        let found = of(&bad);
        assert_eq!(found.len(), 1, "{bad}: {found:?}");
        assert!(found[0].starts_with("WL205"), "{bad}: {found:?}");
    }
}

#[test]
fn an_action_that_is_enough_alone_says_for_which_files() {
    for bad in [
        "apply:\n  - reload: web\n    alone: true\n",
        "drain:\n  - run: echo\n    alone: true\n",
    ] {
        let found = of(bad);
        assert!(found[0].starts_with("WL205"), "{bad}: {found:?}");
        assert!(found[0].contains("`alone`"), "{bad}: {found:?}");
    }
    let good = of("apply:\n  - when: /etc/web/*.pem\n    alone: true\n    reload: web\n");
    assert!(good.is_empty(), "{good:?}");
}

#[test]
fn actions_and_gates_choose_one_thing() {
    for bad in [
        "apply:\n  - reload: web\n    restart: web\n",
        "apply:\n  - verify: \"true\"\n",
        "gates:\n  - hold: 3s\n",
        "gates:\n  - http: { site: every, url: http://a.example/ }\n",
        "gates:\n  - dns: { zone: every }\n",
        "gates:\n  - dns: { zone: every, name: a.example, type: A, answer: [10.0.0.1] }\n",
    ] {
        let found = of(bad);
        assert!(found[0].starts_with("WL206"), "{bad}: {found:?}");
    }
}

#[test]
fn offers_are_read_with_their_mistakes() {
    let good = of(
        "offers:\n  ports: [{ port: [80, 53/udp], for: { role: edge } }]\n  saves: [{ path: /srv, keep: 7 }]\n",
    );
    assert!(good.is_empty(), "{good:?}");
    for (bad, hint) in [
        ("ports: [{ port: 70000 }]", "from 1 to 65535"),
        ("ports: [{ port: 53/upd }]", "did you mean `53/udp`?"),
        (
            "ports: [{ port: 1, for: everyon }]",
            "did you mean `everyone`?",
        ),
        ("ports: [{ port: 1, fro: all }]", "did you mean `for`?"),
        ("prots: [{ port: 1 }]", "did you mean `ports`?"),
        ("saves: [{ node: vps1 }]", "added to every entry"),
        (
            "my-list: [{ path: /srv }]",
            "not a valid name for templates",
        ),
        ("ports: [{ port: 1, each: vars.open }]", "correct the value"),
    ] {
        let found = of(&format!("offers:\n  {bad}\n"));
        assert_eq!(found.len(), 1, "{bad}: {found:?}");
        assert!(found[0].contains(hint), "{bad}: {found:?}");
        assert!(found[0].contains(" 4 "), "{bad}: {found:?}");
    }
}

#[test]
fn a_source_folder_stands_for_each_file_below_it() {
    let with = |entries: &str, name: &str| {
        let text = format!("name: web\non: all\nfiles: [{entries}]");
        let path = format!("components/web/lib/{name}");
        load(&Snapshot::of_texts(
            "test",
            [
                ("components/web/component.yaml", text.as_str()),
                ("components/web/lib/a.py", ""),
                ("components/web/library.py", ""),
                (&path, ""),
            ],
        ))
    };
    let entry = "{ path: /opt/web/, source: lib/, mode: '0755' },";
    let (components, _) = with(entry, "sub/b.py");
    let files = components.get("web").unwrap().definition.files.iter();
    let files = files.map(|file| {
        assert_eq!(file.mode.as_ref().unwrap().as_str(), "0755");
        format!("{} {}", file.source.as_ref().unwrap(), file.path)
    });
    assert_eq!(
        Vec::from_iter(files),
        ["lib/a.py /opt/web/a.py", "lib/sub/b.py /opt/web/sub/b.py"]
    );
    for (entries, name, expected) in [
        ("{ path: /a, source: li/ }", "b", "no files in `li/`"),
        ("{ path: /a, source: ../ }", "b", "no files in `../`"),
        ("{ path: /a, source: lib }", "b", "write `source: lib/`"),
        (entry, "{{ secrets }}", "has a brace"),
        (&entry.repeat(1001), "b", "more than 2000 files"),
    ] {
        let found = lines(&with(entries, name).1);
        assert!(found.len() == 1 && found[0].contains(expected), "{found:?}");
    }
}
