use windlass_model::model::example::put;

use crate::render::example::{FILE, TEMPLATE_FILE, edited, rendered};
use crate::render::{RenderCache, RenderResult};

/// Renders with a variable `open: []`, and these lines from line 7 of nodes/vps1.yaml on.
fn with(lines: &str) -> RenderResult {
    let mut snapshot = edited(FILE, "vars: { ", "vars: { open: [], ");
    let template = "{% for port in vars.open -%}\n{{ port + 1 }};\n{%- endfor %}";
    put(&mut snapshot, TEMPLATE_FILE, template);
    let node = String::from_utf8(snapshot.file("nodes/vps1.yaml").unwrap().to_vec()).unwrap();
    put(&mut snapshot, "nodes/vps1.yaml", &(node + lines));
    rendered(&snapshot, &mut RenderCache::default())
}

#[test]
fn one_value_is_a_list_of_one_and_none_an_empty_list() {
    let digest = |lines| {
        with(lines).bundle.unwrap().releases["vps1"]
            .meta
            .files
            .clone()
    };
    let list = digest("vars: { edge: { open: [25] } }");
    let empty = digest("vars: { edge: { open: [] } }");
    assert_ne!(list, empty);
    assert_eq!(digest("vars: { edge: { open: 25 } }"), list);
    assert_eq!(digest("vars:\n  edge:\n    open:\n    # - 25\n"), empty);
}

#[test]
fn findings_are_at_the_line_that_sets_the_variable() {
    for (lines, line, hint) in [
        ("vars:\n  edge:\n    opne: 25\n", 9, "did you mean `open`?"),
        (
            "vars:\n  edge:\n    open: [smtp]\n",
            9,
            "for the default, `[]`",
        ),
        (
            "vars:\n  open: [25]\n",
            8,
            "write `vars: { edge: { open: … } }`",
        ),
        ("vars:\n  egde: { open: 25 }\n", 8, "did you mean `edge`?"),
    ] {
        let findings = with(lines).findings;
        let finding = findings.iter().next().unwrap();
        let at = finding.at.as_ref().unwrap();
        assert_eq!(
            (at.file.as_str(), at.line),
            ("nodes/vps1.yaml", line),
            "{findings:?}"
        );
        assert!(
            finding.hint.as_ref().unwrap().ends_with(hint),
            "{findings:?}"
        );
    }
}
