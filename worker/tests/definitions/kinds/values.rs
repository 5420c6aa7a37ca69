//! How definitions are read, and what is said of those that their schema refuses.

use super::{findings, repository};

fn rendered(schema: &str, definition: &str) -> String {
    let keys = "files: [{ path: /etc/x, content: '{{ definitions.apps.shop | json }}' }]";
    repository(schema, keys, &[("apps/shop.yaml", definition)]).file("vps1", "/etc/x")
}

fn refused(schema: &str, definition: &str) -> Vec<String> {
    let found = findings(&repository(schema, "", &[("apps/shop.yaml", definition)]));
    let lines = found
        .lines()
        .map(|line| line.split_once("shop.yaml:").unwrap().1);
    lines.map(str::to_owned).collect()
}

#[test]
fn values_without_a_type_stay_as_they_are_written() {
    let written = "volumes: { data: }\na: &a { mode: 0440 }\nb: { <<: *a }\nc: [007, 0, 0.5, 10]\n";
    assert_eq!(
        rendered(r#"{ "type": "object" }"#, written),
        r#"{"volumes":{"data":null},"a":{"mode":"0440"},"b":{"mode":"0440"},"c":["007",0,0.5,10]}"#
    );
}

#[test]
fn a_type_decides_how_a_value_is_read() {
    let schema = r#"{ "properties": { "list": { "type": "array" }, "note": { "type": ["string", "null"] },
        "count": { "type": "number" }, "mode": { "type": "string" }, "version": { "type": "string" } } }"#;
    assert_eq!(
        rendered(
            schema,
            "list:\nnote:\ncount: 007\nmode: 0440\nversion: 1.10\n"
        ),
        r#"{"count":7.0,"mode":"0440","version":"1.10"}"#
    );
}

#[test]
fn a_merged_value_is_reported_once_at_its_line_with_the_description() {
    let schema = r#"{ "properties": { "services": { "additionalProperties": { "properties": {
        "image": { "pattern": ":[^/]+$", "description": "an image with a tag" } } } } } }"#;
    let written = "x-app: &app\n  user: www\n  image: shop\nservices:\n  web:\n    <<: *app\n  cron:\n    <<: *app\n";
    assert_eq!(
        refused(schema, written),
        ["3 \"shop\" does not have the right form | an image with a tag"]
    );
}

#[test]
fn refusals_are_in_plain_words() {
    for (rules, expected) in [
        (
            r#""properties": { "b": false }"#,
            "2 `b` is not allowed here | ",
        ),
        (
            r#""properties": { "b": { "not": {}, "description": "use `a`" } }"#,
            "2 `b` is not allowed here | use `a`",
        ),
        (
            r#""properties": { "b": { "refers_to": "forwards" } }"#,
            "2 there is no `x` among the forwards | the repository has no forwards yet: define `x` first",
        ),
        (
            r#""required": ["c"], "properties": { "c": { "description": "a colour" } }"#,
            "1 \"c\" is a required property | a colour",
        ),
    ] {
        assert_eq!(
            refused(&format!("{{ {rules} }}"), "a: 1\nb: x\n"),
            [expected]
        );
    }
}
