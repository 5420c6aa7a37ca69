//! What the program reads and writes, as sets: a schema becomes a line for each key, type and value
//! in it.

use serde_json::Value;

use super::record::{self, Lines};

/// What people write: none of it may be refused, and no new key may be required.
const WRITTEN: [&str; 11] = [
    "cluster",
    "node",
    "site",
    "zone",
    "forward",
    "certificate",
    "component",
    "component-test",
    "worker",
    "event-wake",
    "events-chosen",
];
/// What databases and brokers store: later releases read it again.
const KEPT: [&str; 8] = [
    "asked",
    "certificate-due",
    "certificates-issued",
    "event",
    "outcome",
    "request-changed",
    "told",
    "turn",
];

fn today() -> Lines {
    let all = windlass_service::schema::all();
    let mut lines = Lines::new();
    for (file, schema) in &all {
        let reader = Reader {
            definitions: &schema["definitions"],
        };
        reader.take(
            schema,
            file.trim_end_matches(".json"),
            &[],
            true,
            &mut lines,
        );
    }
    lines
}

struct Reader<'a> {
    definitions: &'a Value,
}

impl<'a> Reader<'a> {
    /// `sure`: whether the keys that this schema requires are always required, and not only in one
    /// of several forms.
    fn take(&self, schema: &'a Value, at: &str, within: &[&'a str], sure: bool, all: &mut Lines) {
        let at = &tagged(schema, at);
        if let Some(name) = schema["$ref"].as_str().and_then(|it| it.rsplit('/').next())
            && !within.contains(&name)
        {
            let deeper = [within, &[name]].concat();
            self.take(&self.definitions[name], at, &deeper, sure, all);
        }
        let types = schema["type"].as_str().into_iter();
        for name in types.chain(list(&schema["type"]).filter_map(Value::as_str)) {
            all.insert(format!("{at} {name}"));
        }
        for value in list(&schema["enum"]).chain(schema.get("const")) {
            all.insert(format!("{at} = {value}"));
        }
        if let Some(default) = schema.get("default") {
            all.insert(format!("{at} defaults to {default}"));
        }
        for (key, below) in schema["properties"].as_object().into_iter().flatten() {
            self.take(below, &format!("{at}.{key}"), within, true, all);
        }
        for key in list(&schema["required"])
            .filter_map(Value::as_str)
            .filter(|_| sure)
        {
            all.insert(format!("{at} needs {key}"));
        }
        for (key, name) in [("additionalProperties", ".*"), ("items", "[]")] {
            if schema[key].is_object() {
                self.take(&schema[key], &format!("{at}{name}"), within, true, all);
            }
        }
        for (place, below) in list(&schema["items"]).enumerate() {
            self.take(below, &format!("{at}[{place}]"), within, true, all);
        }
        // A key that gains a second form takes null as a form of its own, and no longer in `type`.
        let is_written = WRITTEN.contains(&at.split('.').next().unwrap_or_default());
        if is_written && list(&schema["anyOf"]).any(|form| form["type"] == "null") {
            all.insert(format!("{at} null"));
        }
        for key in ["oneOf", "anyOf", "allOf"] {
            let forms = || list(&schema[key]).filter(|form| form["type"] != "null");
            for form in forms() {
                let alone = key == "allOf" || forms().count() == 1 || tagged(form, at) != *at;
                self.take(form, at, within, sure && alone, all);
            }
        }
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// One of several forms is identified by the value that only it has: so a further form changes
/// nothing about the others.
fn tagged(schema: &Value, at: &str) -> String {
    let keys = schema["properties"].as_object().into_iter().flatten();
    let tag = keys
        .filter_map(|(key, below)| Some((key, below.get("const")?)))
        .next();
    tag.map_or_else(
        || at.to_owned(),
        |(key, value)| format!("{at}({key}={value})"),
    )
}

#[test]
fn what_earlier_releases_took_and_answered_is_taken_and_answered() {
    let now = today();
    let then = record::releases("schemas.txt.gz", &record::packed(&record::text(&now)));
    let broken = then.into_iter().map(|(release, bytes)| {
        let then = record::lines(&record::unpacked(&bytes));
        let mut broken = record::gone(&then, &now);
        // A map's default grows with its keys, and each key has a line for its own default.
        broken.retain(|line| !line.contains(" defaults to {\""));
        // A trial has a lower default, as the upgrade notes say.
        broken.retain(|line| !line.contains("site.traffic.tolerance defaults to"));
        let is_of = |names: &[&str], line: &str| {
            let place = line.rsplit(": ").next().unwrap_or_default();
            names.contains(&place.split(['.', ' ', '[', '(']).next().unwrap_or_default())
        };
        let unsure = record::unsure(&then, &now);
        broken.extend(unsure.into_iter().filter(|line| !is_of(&WRITTEN, line)));
        let read: Vec<&str> = WRITTEN.into_iter().chain(KEPT).collect();
        let stricter = record::stricter(&then, &now);
        broken.extend(stricter.into_iter().filter(|line| is_of(&read, line)));
        (release, broken)
    });
    record::hold(&broken.collect::<Vec<_>>());
}
