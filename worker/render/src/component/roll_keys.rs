//! The keys `wants`, `once: first`, `always`, `finding`, `fallback`, `members.reapply`,
//! `members.parallel`, and `each` of actions and units, for which the public structs of the format
//! have no fields.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde::de::{Deserializer, Error, MapAccess, Unexpected, Visitor};
use serde_json::{Map, Value, json};
use windlass_model::ids::ComponentName;
use windlass_model::model::clauses;
use windlass_model::yaml::At;

use super::actions::Action;
use super::extended::{Extended, ExtraKeys};
use super::file::ComponentFile;
use super::members::MembersEntry;
use super::units::{self, UnitEntry, WrittenUnit};

const FIRST: &str = "first";

type WrittenActions = Vec<Extended<Action, ActionKeys>>;
pub(super) type WrittenComponent = Extended<ComponentFile, ComponentKeys>;

/// What a folder keeps of these keys.
#[derive(Debug, Default)]
pub(crate) struct RollKeys {
    pub(crate) reapply: bool,
    pub(crate) parallel: bool,
    pub(crate) fallback: At<bool>,
    pub(crate) units: Vec<UnitEntry>,
    /// By the list, such as `apply` or `members.bootstrap`, in its order.
    actions: BTreeMap<&'static str, Vec<ActionKeys>>,
}

#[derive(Debug, Default)]
pub(crate) struct ActionKeys {
    once: At<OnceKey>,
    pub(crate) always: At<bool>,
    pub(crate) finding: Option<At<String>>,
    pub(crate) each: Option<At<String>>,
    /// Only with `each`, where it is a template.
    pub(crate) label: Option<At<String>>,
    /// Those of `when`, each with the place that a template needs.
    pub(crate) globs: Vec<At<String>>,
}

#[derive(Deserialize)]
#[serde(transparent)]
struct EachKey(#[serde(deserialize_with = "clauses::read")] Option<At<String>>);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum OnceKey {
    #[default]
    No,
    First,
    Last,
}

#[derive(Default)]
pub(super) struct ComponentKeys {
    wants: Vec<At<ComponentName>>,
    fallback: At<bool>,
    units: Vec<At<WrittenUnit>>,
    lists: BTreeMap<&'static str, WrittenActions>,
    members: Option<Extended<MembersEntry, MembersKeys>>,
}

#[derive(Default)]
struct MembersKeys {
    reapply: bool,
    parallel: bool,
    bootstrap: WrittenActions,
}

impl RollKeys {
    pub(crate) fn of_action(&self, list: &str, index: usize) -> Option<&ActionKeys> {
        self.actions.get(list)?.get(index)
    }

    pub(super) fn findings(&self) -> impl Iterator<Item = &At<String>> {
        let actions = self.actions.values().flatten();
        actions.filter_map(|keys| keys.finding.as_ref())
    }

    fn take(&mut self, list: &'static str, written: WrittenActions) -> Vec<Action> {
        let split = |Extended { base, mut extra }: Extended<Action, ActionKeys>| {
            let once = extra.once.with(extra.once.value != OnceKey::No);
            let label = extra.label.as_ref().map(|label| label.value.clone());
            extra.label = extra.label.filter(|_| extra.each.is_some());
            if let Some(when) = &base.when {
                extra.globs = when.iter().map(|glob| when.with(glob.clone())).collect();
            }
            (
                Action {
                    once,
                    label,
                    ..base
                },
                extra,
            )
        };
        let (actions, keys) = written.into_iter().map(split).unzip();
        self.actions.insert(list, keys);
        actions
    }
}

impl ActionKeys {
    pub(crate) fn is_first(&self) -> bool {
        self.once.value == OnceKey::First
    }
}

impl WrittenComponent {
    /// `known`: the repository's components. Those of them that it `wants` count as named in `after`.
    pub(super) fn split(self, known: &BTreeSet<&str>) -> (ComponentFile, RollKeys) {
        let (mut file, mut written, mut keys) = (self.base, self.extra, RollKeys::default());
        let component = &mut file.definition;
        for name in written.wants {
            if known.contains(name.as_str()) && !component.after.contains(&name) {
                component.after.push(name);
            }
        }
        keys.fallback = written.fallback;
        keys.units = written.units.into_iter().map(UnitEntry::from).collect();
        component.units = keys.units.iter().map(|unit| unit.name.clone()).collect();
        let mut list = |name| keys.take(name, written.lists.remove(name).unwrap_or_default());
        component.apply = list("apply");
        component.drain = list("drain");
        component.undrain = list("undrain");
        component.remove = list("remove");
        component.members = written.members.map(|Extended { base, extra }| {
            keys.reapply = extra.reapply;
            keys.parallel = extra.parallel;
            let bootstrap = keys.take("members.bootstrap", extra.bootstrap);
            MembersEntry { bootstrap, ..base }
        });
        (file, keys)
    }
}

impl ExtraKeys for ComponentKeys {
    const NAME: &'static str = "Component";
    const KEYS: &'static [&'static str] = &[
        "wants", "fallback", "units", "members", "apply", "drain", "undrain", "remove",
    ];

    fn read<'de, A: MapAccess<'de>>(
        &mut self,
        key: &'static str,
        map: &mut A,
    ) -> Result<(), A::Error> {
        match key {
            "wants" => self.wants = map.next_value()?,
            "fallback" => self.fallback = map.next_value()?,
            "units" => self.units = map.next_value()?,
            "members" => self.members = map.next_value()?,
            list => drop(self.lists.insert(list, map.next_value()?)),
        }
        Ok(())
    }
}

impl ExtraKeys for MembersKeys {
    const NAME: &'static str = "MembersEntry";
    const KEYS: &'static [&'static str] = &["reapply", "parallel", "bootstrap"];

    fn read<'de, A: MapAccess<'de>>(
        &mut self,
        key: &'static str,
        map: &mut A,
    ) -> Result<(), A::Error> {
        match key {
            "reapply" => self.reapply = map.next_value()?,
            "parallel" => self.parallel = map.next_value()?,
            _ => self.bootstrap = map.next_value()?,
        }
        Ok(())
    }
}

impl ExtraKeys for ActionKeys {
    const NAME: &'static str = "Action";
    const KEYS: &'static [&'static str] = &["once", "always", "finding", "each", "label"];

    fn read<'de, A: MapAccess<'de>>(
        &mut self,
        key: &'static str,
        map: &mut A,
    ) -> Result<(), A::Error> {
        match key {
            "once" => self.once = map.next_value()?,
            "always" => self.always = map.next_value()?,
            "each" => self.each = map.next_value::<EachKey>()?.0,
            "label" => self.label = map.next_value()?,
            _ => self.finding = map.next_value()?,
        }
        Ok(())
    }
}

impl<'de> Deserialize<'de> for OnceKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(OnceVisitor)
    }
}

struct OnceVisitor;

impl Visitor<'_> for OnceVisitor {
    type Value = OnceKey;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("`true`, `false` or `first`")
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<OnceKey, E> {
        Ok(if value { OnceKey::Last } else { OnceKey::No })
    }

    fn visit_str<E: Error>(self, value: &str) -> Result<OnceKey, E> {
        match value {
            FIRST => Ok(OnceKey::First),
            // Quoted, as earlier versions accepted them.
            "true" => Ok(OnceKey::Last),
            "false" => Ok(OnceKey::No),
            _ => Err(E::invalid_value(Unexpected::Str(value), &self)),
        }
    }
}

impl JsonSchema for WrittenComponent {
    fn schema_name() -> Cow<'static, str> {
        ComponentFile::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = ComponentFile::json_schema(generator);
        if let Some(properties) = schema.get_mut("properties") {
            describe_top(properties);
        }
        describe_nested(generator.definitions_mut());
        schema
    }
}

/// Adds these keys to the published schema of a component.
pub fn describe(schema: &mut Value) {
    describe_top(&mut schema["properties"]);
    if let Some(definitions) = schema["definitions"].as_object_mut() {
        describe_nested(definitions);
    }
}

fn describe_top(properties: &mut Value) {
    let mut wants = properties["after"].clone();
    wants["description"] = json!(
        "Like `after`, for components that the repository may lack. `windlass component add` does not add them."
    );
    properties["wants"] = wants;
    properties["fallback"] = json!({
        "description": "Set this on a second carrier of a protocol. It then gets a forward without `by` only if the node has no other carrier.",
        "type": "boolean",
        "default": false,
    });
    properties["units"]["items"] = units::entry_schema();
}

fn describe_nested(definitions: &mut Map<String, Value>) {
    if let Some(action) = definitions.get_mut("Action") {
        action["properties"]["once"] = json!({
            "description": "Only in `apply`: runs on one node for the whole cluster. `true` runs it in the last turn, and `first` in the first, before the component's other actions.",
            "anyOf": [{ "type": "boolean" }, { "type": "string", "const": FIRST }],
            "default": false,
        });
        action["properties"]["always"] = json!({
            "description": "Only in `drain` and `undrain`: runs in every turn of the node, except one that adds or removes the component. It never causes a turn.",
            "type": "boolean",
            "default": false,
        });
        action["properties"]["each"] = units::each_schema(
            "Creates one action per item, as in `peer in members`. It excludes `once` and `alone`.",
        );
        action["properties"]["finding"] = json!({
            "description": "A regular expression with the group `message`. Its last match in the output of a failed action replaces the exit status in reports.",
            "type": ["string", "null"],
        });
    }
    if let Some(members) = definitions.get_mut("MembersEntry") {
        members["properties"]["reapply"] = json!({
            "description": "After a node bootstraps or joins, components that name this one in `after` or `wants` run `apply` there again. Use it if a rebuild loses what they deployed.",
            "type": "boolean",
            "default": false,
        });
        members["properties"]["parallel"] = json!({
            "description": "Lets joins and `forget` overlap with those of other components that set it, unless `after` orders them.",
            "type": "boolean",
            "default": false,
        });
    }
}
