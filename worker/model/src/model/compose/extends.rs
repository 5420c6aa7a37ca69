//! Merges a service with the one that it `extends`.

use std::collections::BTreeMap;

use super::keys;
use super::reader::StackReader;
use crate::codes::definitions as codes;
use crate::yaml::{At, Written, YamlContent};

const LONGEST_CHAIN: usize = 8;
/// Lists that a service replaces instead of adding to them.
const REPLACED: &str = "command entrypoint test";
const ONE_OR_MANY: &str = "env_file label_file dns dns_search tmpfs";
/// Keys that take a list or a map.
const EITHER: &str = "args environment labels sysctls depends_on networks extra_hosts";

pub(super) fn resolved(
    reader: &mut StackReader<'_>,
    services: &Written,
    node: &Written,
) -> Written {
    let (mut merged, mut last) = (node.clone(), node);
    for depth in 0.. {
        let Some(extends) = last.get("extends") else {
            break;
        };
        if depth == LONGEST_CHAIN {
            let message = format!(
                "`extends` forms a cycle, or goes through more than {LONGEST_CHAIN} services"
            );
            reader.error(
                codes::STACK_REFERENCE,
                extends,
                &message,
                "extend a service that extends none",
            );
            break;
        }
        let Some(base) = base(reader, services, extends) else {
            break;
        };
        if reader.charge(size(base)).is_none() {
            break;
        }
        (merged, last) = (merge("", base.clone(), merged), base);
    }
    merged
}

/// Roughly the bytes that a copy takes.
fn size(node: &Written) -> usize {
    size_of::<Written>()
        + match &node.value {
            YamlContent::Map(entries) => entries.iter().map(|(key, it)| key.len() + size(it)).sum(),
            YamlContent::List(items) => items.iter().map(size).sum(),
            YamlContent::Text(text) => text.len(),
            YamlContent::Null => 0,
        }
}

fn base<'n>(
    reader: &mut StackReader<'_>,
    services: &'n Written,
    extends: &Written,
) -> Option<&'n Written> {
    let name = if extends.is_map() {
        reader.check_keys(extends, &keys::EXTENDS);
        reader
            .required(extends, "service")
            .filter(|_| extends.get("file").is_none())?
    } else {
        reader.text(extends)?
    };
    let base = services.get(&name);
    if base.is_none() {
        let known: Vec<&str> = services
            .entries()
            .iter()
            .map(|(name, _)| name.as_str())
            .collect();
        reader.unknown("service", &name, &known, "remove `extends`");
    }
    base
}

fn merge(key: &str, base: Written, over: Written) -> Written {
    let place = over.with(());
    if keys::has(ONE_OR_MANY, key) {
        return place.with(YamlContent::List([base.items(), over.items()].concat()));
    }
    if key == "build" && base.is_map() != over.is_map() {
        let in_full = |build: Written| match build.value {
            YamlContent::Map(entries) => entries,
            _ => vec![(build.with("context".to_owned()), build)],
        };
        return place.with(merge_maps(in_full(base), in_full(over)));
    }
    let is_mixed = keys::has(EITHER, key) && base.is_map() != over.is_map();
    place.with(match (base.value, over.value) {
        (YamlContent::List(list), YamlContent::Map(map)) if is_mixed => {
            merge_maps(as_entries(key, list), map)
        }
        (YamlContent::Map(map), YamlContent::List(list)) if is_mixed => {
            merge_maps(map, as_entries(key, list))
        }
        (YamlContent::Map(base), YamlContent::Map(over)) => merge_maps(base, over),
        (YamlContent::List(base), YamlContent::List(over)) if !keys::has(REPLACED, key) => {
            YamlContent::List([base, over].concat())
        }
        (_, over) => over,
    })
}

type Entries = Vec<(At<String>, Written)>;

fn merge_maps(base: Entries, over: Entries) -> YamlContent {
    let mut merged = BTreeMap::new();
    for (key, value) in base.into_iter().chain(over) {
        let value = match merged.remove(&key.value) {
            Some((_, earlier)) => merge(&key, earlier, value),
            None => value,
        };
        merged.insert(key.value.clone(), (key, value));
    }
    YamlContent::Map(merged.into_values().collect())
}

fn as_entries(key: &str, list: Vec<Written>) -> Entries {
    let entries = list.into_iter().map(|item| {
        let text = item.text().unwrap_or_default();
        let split = text.split_once(|c| c == '=' || c == ':' && key == "extra_hosts");
        let value = split.map_or(YamlContent::Null, |(_, value)| {
            YamlContent::Text(value.to_owned())
        });
        (
            item.with(split.map_or(text, |(name, _)| name).to_owned()),
            item.with(value),
        )
    });
    entries.collect()
}
