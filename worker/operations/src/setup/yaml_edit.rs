//! Edits one value of a YAML text, and keeps the owner's layout and comments. Every result is
//! parsed and compared with the intended document, so an unusual file is refused and never damaged.
//! Values and items are given as one line of flow YAML.

use std::ops::Range;

use anyhow::{Context as _, Result};
use serde_json::Value;
use windlass_model::yaml;

use super::yaml_outline::{ValueSlot, YamlOutline, quoted_length};

pub(crate) fn get(text: &str, path: &[&str]) -> Option<Value> {
    let document = parse(text)?;
    let value = path.iter().try_fold(&document, |map, key| map.get(*key))?;
    Some(value.clone())
}

/// Creates missing maps on the way.
pub(crate) fn set(text: &str, path: &[&str], value: &str) -> Result<String> {
    let intended = parse_value(value)?;
    if get(text, path).as_ref() == Some(&intended) {
        return Ok(text.to_owned());
    }
    verified(text, path, &intended, with_value(text, path, value))
}

/// Like `set`, but the other entries of the section may inherit the new value through an anchor.
pub(crate) fn set_inherited(text: &str, path: [&str; 3], value: &str) -> Result<String> {
    let [section, _, key] = path;
    let rest = |text: &str| {
        let mut document = parse(text)?;
        let entries = document.get_mut(section)?.as_object_mut()?.values_mut();
        for entry in entries.filter_map(Value::as_object_mut) {
            entry.remove(key);
        }
        Some(document)
    };
    set(text, &path, value).or_else(|error| {
        let intended = Some(parse_value(value)?);
        with_value(text, &path, value)
            .filter(|edited| get(edited, &path) == intended && rest(edited) == rest(text))
            .ok_or(error)
    })
}

/// Adds a map to a section. Each line has one of its keys.
pub(crate) fn add_map(text: &str, path: [&str; 2], lines: &str) -> Result<String> {
    let (outline, lines) = (YamlOutline::new(text), Vec::from_iter(lines.lines()));
    let flow = format!("{{ {} }}", lines.join(", "));
    let block = outline.find(&path[..1]).map(|section| {
        let indent = format!("\n{}", "  ".repeat(outline.column(section.value.start)));
        let entry = format!("{}:{indent}{}", path[1], lines.join(&indent));
        with_entry(text, &section.value, "", &entry)
    });
    verified(text, &path, &parse_value(&flow)?, block).or_else(|_| set(text, &path, &flow))
}

/// Replaces a single value where it is written. The caller must verify the result.
pub(crate) fn with_scalar(text: &str, node: &yaml::Written, new: &str) -> Option<String> {
    let lines = text.split_inclusive('\n');
    let line: usize = lines
        .take(node.line.checked_sub(1)? as usize)
        .map(str::len)
        .sum();
    let (column, _) = text[line..]
        .char_indices()
        .nth(node.column.checked_sub(1)? as usize)?;
    let mut rest = &text[line + column..];
    while rest.starts_with(['&', '!']) {
        rest = rest.split_once(char::is_whitespace)?.1.trim_start();
    }
    let before = &text[..text.len() - rest.len()];
    let is_quoted = rest.starts_with(['"', '\'']);
    if !is_quoted {
        rest = rest.strip_prefix(node.text()?)?;
    }
    // Two single quotes stand for one.
    while rest.starts_with(['"', '\'']) {
        rest = &rest[quoted_length(rest.as_bytes())?..];
    }
    let is_name = new.starts_with(char::is_alphabetic) && !new.ends_with(':');
    let bare = new.replace([':', '#'], "-");
    let stays_plain = !is_quoted && is_name && scalar(&bare) == bare;
    let written = if stays_plain {
        new.to_owned()
    } else {
        scalar(new)
    };
    Some([before, &written, rest].concat())
}

/// Adds an item to a list, unless it is there. A single value becomes a list.
pub(crate) fn append(text: &str, path: &[&str], item: &str) -> Result<String> {
    let new = parse_value(item)?;
    let outline = YamlOutline::new(text);
    match get(text, path).unwrap_or_default() {
        Value::Null => set(text, path, &format!("[{item}]")),
        Value::Array(items) if items.contains(&new) => Ok(text.to_owned()),
        Value::Array(mut items) => {
            items.push(new);
            let list = outline.find(path);
            let edited = list.map(|list| with_entry(text, &list.value, "- ", item));
            verified(text, path, &Value::Array(items), edited)
        }
        single if single == new => Ok(text.to_owned()),
        single => set(text, path, &format!("[{single}, {item}]")),
    }
}

/// Removes an item from a list, if it is there.
pub(crate) fn remove_item(text: &str, path: &[&str], item: &str) -> Result<String> {
    let old = parse_value(item)?;
    match get(text, path).unwrap_or_default() {
        Value::Array(mut items) => {
            let Some(index) = items.iter().position(|item| *item == old) else {
                return Ok(text.to_owned());
            };
            items.remove(index);
            let edited = without_entry(text, path, index, "[]");
            verified(text, path, &Value::Array(items), edited)
        }
        single if single == old => set(text, path, "[]"),
        _ => Ok(text.to_owned()),
    }
}

/// Removes a key from a map, if it is there.
pub(crate) fn remove_key(text: &str, path: &[&str], key: &str) -> Result<String> {
    let Some(Value::Object(mut map)) = get(text, path) else {
        return Ok(text.to_owned());
    };
    let Some(index) = map.keys().position(|name| name == key) else {
        return Ok(text.to_owned());
    };
    map.remove(key);
    let edited = without_entry(text, path, index, "{}");
    verified(text, path, &Value::Object(map), edited)
}

/// Sets or removes a key where it is written, also in an anchor. The value's further lines are
/// indented from its key. The caller must verify the result.
pub(crate) fn unverified(text: &str, path: &[&str], value: Option<&str>) -> Option<String> {
    let outline = YamlOutline::new(text);
    let (key, above) = path.split_last()?;
    let map = outline.find(above)?.value;
    let Some(value) = value else {
        let entries = outline.entries(&map);
        let index = entries
            .iter()
            .position(|entry| outline.value_of(entry, key).is_some())?;
        return without_entry(text, above, index, "{}");
    };
    if !value.starts_with('\n') {
        return with_value(text, path, value);
    }
    let lines = value.replace(
        '\n',
        &format!("\n{}", " ".repeat(outline.column(map.start))),
    );
    let edited = with_value(text, path, &lines).filter(|_| !outline.is_flow(&map))?;
    Some(edited.replace(&format!(" {lines}"), &lines))
}

/// A text as a value, in quotes where YAML would read something else.
pub(crate) fn scalar(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._/@".contains(c);
    if text.chars().all(is_plain) && parse_value(text).is_ok_and(|read| read == text) {
        return text.to_owned();
    }
    Value::from(text).to_string()
}

fn parse(text: &str) -> Option<Value> {
    yaml::parse("edited.yaml", text.as_bytes()).ok()
}

fn parse_value(value: &str) -> Result<Value> {
    get(&format!("value: {value}\n"), &["value"])
        .with_context(|| format!("`{value}` is not a YAML value"))
}

fn verified(text: &str, path: &[&str], value: &Value, edited: Option<String>) -> Result<String> {
    let intended = parse(text).and_then(|mut document| {
        let mut place = &mut document;
        for key in path {
            if !place.is_object() && !place.is_null() {
                return None;
            }
            place = &mut place[*key];
        }
        *place = value.clone();
        Some(document)
    });
    let key = path.join(".");
    edited
        .filter(|edited| intended.is_some() && parse(edited) == intended)
        .with_context(|| {
            format!("`{key}` cannot be edited safely, for example because of an anchor; set it to {value} manually")
        })
}

fn with_value(text: &str, path: &[&str], value: &str) -> Option<String> {
    let outline = YamlOutline::new(text);
    if let Some(slot) = outline.find(path) {
        return Some(replaced(text, &slot, value));
    }
    let (key, above) = path.split_last()?;
    let entry = format!("{key}: {value}");
    if get(text, above).is_some_and(|map| map.is_object()) {
        return Some(with_entry(text, &outline.find(above)?.value, "", &entry));
    }
    with_value(text, above, &format!("{{ {entry} }}"))
}

fn replaced(text: &str, slot: &ValueSlot, value: &str) -> String {
    spliced(text, slot.after_key..slot.value.end, &format!(" {value}"))
}

/// Replaces a range. The comments within it move to the lines below.
fn spliced(text: &str, range: Range<usize>, new: &str) -> String {
    let outline = YamlOutline::new(text);
    let line_start = range.start - outline.column(range.start);
    let line_end = outline.line_end(range.end);
    let head = &text[line_start..range.start];
    let indent = &head[..head.len() - head.trim_start().len()];
    let line = [head, new, &text[range.end..line_end]].concat();
    let mut edited = text[..line_start].to_owned();
    if !line.trim().is_empty() {
        edited.extend([line.as_str(), "\n"]);
    }
    for comment in outline.comments_in(&range) {
        edited.extend([indent, comment, "\n"]);
    }
    edited + text.get(line_end + 1..).unwrap_or_default()
}

/// `marker` precedes the entry in block style.
fn with_entry(text: &str, collection: &Range<usize>, marker: &str, entry: &str) -> String {
    let outline = YamlOutline::new(text);
    let (at, inserted) = if !outline.is_flow(collection) {
        let indent = " ".repeat(outline.column(collection.start));
        let line = format!("\n{indent}{marker}{entry}");
        (outline.line_end(collection.end), line)
    } else if let Some(last) = outline.entries(collection).last() {
        (last.end, format!(", {entry}"))
    } else {
        (collection.start + 1, entry.to_owned())
    };
    [&text[..at], inserted.as_str(), &text[at..]].concat()
}

fn without_entry(text: &str, path: &[&str], index: usize, empty: &str) -> Option<String> {
    let outline = YamlOutline::new(text);
    let slot = outline.find(path)?;
    let entries = outline.entries(&slot.value);
    let entry = entries.get(index)?.clone();
    if entries.len() == 1 {
        return Some(replaced(text, &slot, empty));
    }
    let range = if !outline.is_flow(&slot.value) {
        entry
    } else if let Some(next) = entries.get(index + 1) {
        entry.start..next.start
    } else {
        entries[index - 1].end..entry.end
    };
    Some(spliced(text, range, ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_item_is_added_in_the_owners_style_and_removed_without_a_trace() {
        for (before, after) in [
            ("l: [a]  # é, ]\n", "l: [a, z]  # é, ]\n"),
            ("l: []\n", "l: [z]\n"),
            ("---\nl:\n- a # x\nm: 1\n", "---\nl:\n- a # x\n- z\nm: 1\n"),
            (
                "l:\n  - a\n\n# m\nm: 1\n",
                "l:\n  - a\n  - z\n\n# m\nm: 1\n",
            ),
            ("l: [\n  a, # x\n  ]\n", "l: [\n  a, z, # x\n  ]\n"),
            ("{\"l\": ['a, #b']}\n", "{\"l\": ['a, #b', z]}\n"),
            ("t: |\n  l: [\nl: [a]\n", "t: |\n  l: [\nl: [a, z]\n"),
        ] {
            assert_eq!(append(before, &["l"], "z").unwrap(), after);
            assert_eq!(append(after, &["l"], "z").unwrap(), after);
            assert_eq!(remove_item(after, &["l"], "z").unwrap(), before);
        }
        assert_eq!(append("l: a\n", &["l"], "z").unwrap(), "l: [\"a\", z]\n");
    }

    #[test]
    fn a_value_is_set_below_maps_of_any_style() {
        for (before, after) in [
            ("x: 1", "x: 1\na: { b: 2 }"),
            ("a: # why\nx: 1\n", "a: { b: 2 } # why\nx: 1\n"),
            ("a: { c: 1 }\n", "a: { c: 1, b: 2 }\n"),
            ("a:\n    c: 1\n", "a:\n    c: 1\n    b: 2\n"),
            ("a:\n  b: # why\n  - 1\n", "a:\n  b: 2\n  # why\n"),
        ] {
            assert_eq!(set(before, &["a", "b"], "2").unwrap(), after);
        }
        assert_eq!(remove_key("a: 1\nb: 2\n", &[], "a").unwrap(), "b: 2\n");
    }

    #[test]
    fn an_edit_that_would_change_another_value_is_refused() {
        assert!(append("l: &all [a]\nm: *all\n", &["l"], "z").is_err());
        assert!(set("a: text\n", &["a", "b"], "2").is_err());
    }
}
