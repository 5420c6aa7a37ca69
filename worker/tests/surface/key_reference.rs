//! The pages `keys-*.md` follow from the JSON Schemas, whose descriptions are the types' doc
//! comments. A comment that ends in "Default: …" fills that column. `BLESS=1` writes the pages.

use serde_json::Value;

use super::reference::compare;

/// The schema, the file that it describes, and the page that explains it.
const PAGES: [(&str, &str, &str); 8] = [
    ("cluster", "cluster.yaml", "definitions"),
    ("node", "nodes/NAME.yaml", "nodes"),
    ("site", "sites/NAME.yaml", "sites"),
    ("zone", "zones/DOMAIN.yaml", "zones"),
    ("forward", "forwards/NAME.yaml", "forwards"),
    ("certificate", "certificates/NAME.yaml", "certificates"),
    ("component", "component.yaml", "component-yaml"),
    ("worker", "worker.yaml", "worker"),
];
const DURATION_PATTERN: &str = "^[0-9][0-9a-z ]*$";
const TEMPLATE_PATTERN: &str = r"\{[{%]";
/// Longer enumerations, such as the DNS record types, do not fit a table cell.
const MAX_CHOICES: usize = 8;

/// A list's items, or a single value.
fn items(value: &Value) -> &[Value] {
    match value {
        Value::Array(items) => items,
        Value::Null => &[],
        single => std::slice::from_ref(single),
    }
}

fn description(schema: &Value) -> Option<String> {
    Some(schema["description"].as_str()?.replace('\n', " "))
}

fn default_value(schema: &Value, kind: &str) -> String {
    let value = &schema["default"];
    if let Some(seconds) = value.as_u64().filter(|_| kind == "duration") {
        let mut units = [(86_400, "d"), (3600, "h"), (60, "m"), (1, "s")].into_iter();
        let (size, unit) = units.find(|unit| seconds.is_multiple_of(unit.0)).unwrap();
        return format!("`{}{unit}`", seconds / size);
    }
    match value {
        Value::Null if kind == "boolean" => "`false`".to_owned(),
        Value::String(text) if !text.is_empty() => format!("`{text}`"),
        Value::Array(list) if !list.is_empty() => format!("`{value}`"),
        Value::Bool(_) | Value::Number(_) => format!("`{value}`"),
        _ => String::new(),
    }
}

struct Tables<'a> {
    root: &'a Value,
    /// Each map with the first path that has it. Several schemas are alternatives of one key each.
    maps: Vec<(String, Vec<&'a Value>)>,
}

impl<'a> Tables<'a> {
    /// The schema and all its alternatives, with references resolved.
    fn forms(&self, schema: &'a Value) -> Vec<&'a Value> {
        let mut forms = vec![schema];
        if schema["anyOf"][0]["pattern"] == DURATION_PATTERN {
            return vec![schema, &schema["anyOf"][0]];
        }
        if let Some(target) = schema["$ref"].as_str() {
            forms.extend(self.forms(self.root.pointer(&target[1..]).unwrap()));
        }
        for key in ["allOf", "anyOf", "oneOf"] {
            forms.extend(items(&schema[key]).iter().flat_map(|form| self.forms(form)));
        }
        forms
    }

    fn link(&mut self, maps: Vec<&'a Value>, path: &str) -> String {
        let known = self.maps.iter().position(|(_, known)| *known == maps);
        let index = known.unwrap_or(self.maps.len());
        if known.is_none() {
            self.maps.push((path.to_owned(), maps));
        }
        let anchor = self.maps[index].0.replace('.', "").to_lowercase();
        format!("[map](#{anchor})")
    }

    fn container(&mut self, name: &str, item: &'a Value, path: &str) -> String {
        match self.kind(item, path).as_str() {
            "any" => name.to_owned(),
            kind if kind.contains(" or ") => format!("{name} of ({kind})"),
            kind => format!("{name} of {kind}"),
        }
    }

    fn names(&mut self, form: &'a Value, path: &str) -> Vec<String> {
        let choices = [items(&form["enum"]), items(&form["const"])].concat();
        if choices.len() > MAX_CHOICES {
            return vec!["string".to_owned()];
        }
        if !choices.is_empty() {
            let choices = choices.iter().filter_map(Value::as_str);
            return choices.map(|choice| format!("`{choice}`")).collect();
        }
        let types = items(&form["type"]).iter().filter_map(Value::as_str);
        types
            .filter(|name| *name != "null" && form["pattern"] != TEMPLATE_PATTERN)
            .map(|name| match name {
                "string" if form["pattern"] == DURATION_PATTERN => "duration".to_owned(),
                "array" => self.container("list", &form["items"], path),
                "object" => self.container(
                    "map",
                    &form["additionalProperties"],
                    &format!("{path}.NAME"),
                ),
                _ => name.to_owned(),
            })
            .collect()
    }

    /// The type column. Maps that it links to are added to `maps`.
    fn kind(&mut self, schema: &'a Value, path: &str) -> String {
        let (mut names, mut maps) = (Vec::<String>::new(), Vec::new());
        for form in self.forms(schema) {
            if form["properties"].is_object() {
                maps.push(form);
            } else {
                names.extend(self.names(form, path));
            }
        }
        if !maps.is_empty() {
            names.push(self.link(maps, path));
        }
        names.dedup();
        if names.is_empty() {
            return "any".to_owned();
        }
        names.join(" or ")
    }

    /// `alternative`: the map of which this is the only key, and which has its description.
    fn cells(
        &mut self,
        schema: &'a Value,
        alternative: Option<&'a Value>,
        path: &str,
    ) -> [String; 3] {
        let kind = self.kind(schema, path);
        let forms = self.forms(alternative.unwrap_or(schema));
        let mut described = forms.iter().copied().chain(self.forms(&schema["items"]));
        let text = described.find_map(description).unwrap_or_default();
        let (mut text, default) = match text.split_once(" Default: ") {
            Some((text, default)) => (text.to_owned(), default.trim_end_matches('.').to_owned()),
            None => (text.clone(), default_value(schema, &kind)),
        };
        for form in &forms {
            if let Some((choice, meaning)) = form["const"].as_str().zip(description(form)) {
                text = format!("{text} `{choice}`: {meaning}");
            }
        }
        [kind, default, text.replace('|', r"\|")]
    }

    fn write(&mut self, index: usize, blocks: &mut Vec<String>) {
        let (path, maps) = self.maps[index].clone();
        let (first_nested, is_choice) = (self.maps.len(), maps.len() > 1);
        if !path.is_empty() {
            blocks.push(format!("## {path}"));
        }
        if is_choice {
            blocks.push("Set exactly one of these keys.".to_owned());
        } else {
            blocks.extend(description(maps[0]));
        }
        let mut rows = vec!["| Key | Type | Default | Description |\n|---|---|---|---|".to_owned()];
        for map in maps {
            for (key, schema) in map["properties"].as_object().unwrap() {
                let nested = format!("{path}.{key}");
                let nested = nested.trim_start_matches('.');
                let [kind, default, text] = self.cells(schema, is_choice.then_some(map), nested);
                let is_required =
                    !is_choice && items(&map["required"]).contains(&Value::from(key.as_str()));
                let default = if is_required {
                    "required"
                } else {
                    default.as_str()
                };
                rows.push(format!("| `{key}` | {kind} | {default} | {text} |"));
            }
        }
        blocks.push(rows.join("\n"));
        for nested in first_nested..self.maps.len() {
            self.write(nested, blocks);
        }
    }
}

#[test]
fn the_key_references_are_current_and_describe_every_key() {
    let schemas = windlass_service::schema::all();
    let write = |name: &str, path: &str, blocks: &mut Vec<String>| {
        let file = format!("{name}.json");
        let (_, root) = schemas.iter().find(|schema| schema.0 == file).unwrap();
        let maps = vec![(path.to_owned(), vec![root])];
        Tables { root, maps }.write(0, blocks);
    };
    let mut all = Vec::new();
    for (name, file, guide) in PAGES {
        let mut blocks = vec![
            format!("# Keys of {file}"),
            format!(
                "See [{guide}.md]({guide}.md) for examples. `windlass schema {name}` prints these keys as a JSON Schema for editors."
            ),
        ];
        write(name, "", &mut blocks);
        if name == "component" {
            write("component-test", "tests", &mut blocks);
        }
        compare(&format!("keys-{name}.md"), &blocks);
        all.extend(blocks);
    }
    let rows = all.iter().flat_map(|block| block.lines());
    let bare: Vec<&str> = rows.filter(|row| row.ends_with("|  |")).collect();
    assert!(bare.is_empty(), "these keys need a doc comment: {bare:#?}");
}
