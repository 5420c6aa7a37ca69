//! One component with the files of its folder.

use std::collections::BTreeMap;
use std::sync::Arc;

use windlass_model::collect::CollectMap as _;
use windlass_model::finding::Location;
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::model::clauses::{Clause, single_path};
use windlass_model::model::selector::Selector;
use windlass_model::model::{Defined, Model, Node};
use windlass_model::yaml::At;

use super::actions::Action;
use super::format::Component;
use super::gate_templates::GateTemplates;
use super::secret_entry::SecretEntry;
use super::variables::VarTypes;

#[derive(Debug)]
pub struct Folder {
    pub definition: Component,
    /// `components/<name>/component.yaml`.
    pub file: String,
    /// Path below the folder → content; without the tests.
    pub(crate) files: BTreeMap<String, Arc<[u8]>>,
    /// Of everything that rendering takes from the folder.
    pub(crate) digest: Digest,
    pub(crate) gate_templates: GateTemplates,
    /// The defaults in `definition` have the normal form of these.
    pub(crate) var_types: VarTypes,
}

impl Folder {
    pub fn name(&self) -> &ComponentName {
        &self.definition.name
    }

    pub fn place<T>(&self, value: &At<T>) -> Location {
        value.location(&self.file)
    }

    /// The list of one clause of an `each`, with its place where it is written without escapes.
    pub(crate) fn clause(&self, each: &At<String>, clause: Clause<'_>) -> At<String> {
        let mut list = each.with(clause.list.to_owned());
        if single_path(each).is_some() {
            return list;
        }
        let bytes = self.files.get("component.yaml");
        let text = String::from_utf8_lossy(bytes.map_or(&[][..], |bytes| bytes));
        let written = format!("{} in {}", clause.item, clause.list);
        let lines = (1..).zip(text.lines());
        let lines = lines.skip((each.line as usize).saturating_sub(1));
        let found = lines.take(each.lines().count()).find_map(|(number, line)| {
            let start = line.find(&written)? + written.len() - clause.list.len();
            Some((number, u32::try_from(line[..start].chars().count()).ok()?))
        });
        if let Some((line, before)) = found {
            (list.line, list.column) = (line, before + 1);
        }
        list
    }

    /// The path in the repository of a file of this folder.
    pub(crate) fn path_of(&self, name: &str) -> String {
        format!("components/{}/{name}", self.name())
    }

    /// Its nodes: as cluster.yaml says, else as it says itself.
    pub(crate) fn selector<'a>(&'a self, model: &'a Model) -> &'a Selector {
        let overridden = model.cluster.placement(self.name().as_str());
        overridden.map_or(&self.definition.on, |on| &on.value)
    }

    /// Whether any of its files has this text.
    pub(crate) fn mentions(&self, text: &str) -> bool {
        let finder = memchr::memmem::Finder::new(text);
        self.files.values().any(|own| finder.find(own).is_some())
    }

    /// The names of these, in the cluster's order.
    pub fn nodes(&self, model: &Model) -> Vec<NodeName> {
        let own = model
            .in_order()
            .filter(|(name, node)| self.is_on(model, name, node));
        own.map(|(name, _)| name.clone()).collect()
    }

    /// The secrets with `make` or `each` that its nodes need, by their stored names.
    pub fn declared_secrets(&self, model: &Model) -> BTreeMap<String, &SecretEntry> {
        let entries = self.definition.secrets.iter();
        let all = entries.filter(|entry| !entry.is_plain()).flat_map(|entry| {
            let members = self.members(model);
            members.map(move |(node, _)| (entry.stored_name(node), entry))
        });
        all.collect_map()
    }

    /// The secrets that it only names, each with the place that names it.
    pub fn secrets<'a>(&'a self, model: &'a Model) -> impl Iterator<Item = (&'a str, Location)> {
        let entries = self.definition.secrets.iter().filter(|own| own.is_plain());
        entries.flat_map(|entry| model.named_secrets(entry, &self.file))
    }

    pub fn var_types(&self) -> &VarTypes {
        &self.var_types
    }

    /// Whether something of it may be asked or run between rolls, whatever it comes after.
    pub fn needs_membership_checks(&self) -> bool {
        let own = &self.definition;
        own.members.is_some()
            || own.apply.iter().any(Action::is_once)
            || !own.watch.is_empty()
            || own
                .tasks
                .values()
                .any(|task| task.at.is_some() || task.turn)
    }

    /// `members.elected_by`.
    pub fn elector(&self) -> Option<&At<ComponentName>> {
        self.definition.members.as_ref()?.elected_by.as_ref()
    }

    /// Whether an entry of `watch` has `summary`.
    pub fn has_summary(&self) -> bool {
        let mut entries = self.definition.watch.iter();
        entries.any(|entry| entry.summary == Some(true))
    }

    pub fn has_rolling_tasks(&self) -> bool {
        self.definition.tasks.values().any(|task| task.turn)
    }

    /// Whether every node has it, retired ones too.
    pub fn is_on_all(&self, model: &Model) -> bool {
        *self.selector(model) == Selector::All
    }

    pub fn is_on(&self, model: &Model, name: &NodeName, node: &Node) -> bool {
        self.selector(model).covers(name, node)
    }

    /// The nodes that have it, by name.
    pub fn members<'a>(
        &'a self,
        model: &'a Model,
    ) -> impl Iterator<Item = (&'a NodeName, &'a Defined<Node>)> {
        let nodes = model.nodes.iter();
        nodes.filter(|(name, node)| self.is_on(model, name, node))
    }
}
