//! Loads a snapshot's `components/`, in the order in which the components are applied.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rayon::prelude::*;
use windlass_model::codes::components as codes;
use windlass_model::codes::definitions::NOT_TEXT;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::model::Model;
use windlass_model::snapshot::{Snapshot, SnapshotEntry, not_text};
use windlass_model::{pin, yaml};

use super::folder::Folder;
use super::format::{Carried, Component};
use super::gate_templates::GateTemplates;
use super::{order, source_folders, tasks, validate, variables};

/// Records what a folder is a copy of. It is no part of the component, so it changes no release.
pub const ORIGIN_FILE: &str = ".origin";

/// All components, each after those that it names in `after`.
#[derive(Debug, Clone, Default)]
pub struct Components {
    pub(crate) ordered: Vec<Arc<Folder>>,
    /// All names, including those of components that a test left out.
    pub(crate) names: BTreeSet<ComponentName>,
    /// The names of all lists that these offer.
    pub(crate) offered: BTreeSet<String>,
}

impl Components {
    pub fn iter(&self) -> impl Iterator<Item = &Folder> {
        self.ordered.iter().map(AsRef::as_ref)
    }

    /// False where a test left some out.
    pub(crate) fn is_complete(&self) -> bool {
        self.ordered.len() == self.names.len()
    }

    pub fn get(&self, name: &str) -> Option<&Folder> {
        self.iter()
            .find(|folder| folder.definition.name.as_str() == name)
    }

    /// The nodes that ask the instances of sites, in the cluster's order: the edge, and shims.
    pub fn proxies<'a>(&self, model: &'a Model) -> Vec<&'a NodeName> {
        let is_proxy = |folder: &&Folder| folder.definition.carries.contains(&Carried::Http);
        let nodes = model.in_order().filter(|(name, node)| {
            node.has_role(model.cluster.edge.role.as_str())
                || self
                    .iter()
                    .filter(is_proxy)
                    .any(|folder| folder.is_on(model, name, node))
        });
        nodes.map(|(name, _)| name).collect()
    }
}

/// Reads every component. Those with errors are left out, so that the others can still be checked.
pub fn load(snapshot: &Snapshot) -> (Components, Findings) {
    let mut findings = Findings::default();
    let mut folders = Vec::new();
    let written = by_folder(snapshot);
    let known: BTreeSet<&str> = written.keys().copied().collect();
    let judged = Vec::from_iter(written).into_par_iter();
    let judged = judged.map(|(name, files)| match read(name, files, &known) {
        Ok(folder) => {
            let mut found = validate::folder(&folder);
            found.extend(unreadable(&folder));
            ((!found.has_errors()).then_some(folder), found)
        }
        Err(errors) => (None, errors),
    });
    for (folder, found) in judged.collect::<Vec<_>>() {
        folders.extend(folder.map(Arc::new));
        findings.extend(found);
    }
    let is_incomplete = findings.has_errors() || pin::is_unresolved(snapshot);
    let ordered = order::ordered(folders, is_incomplete, &mut findings);
    findings.extend(validate::secrets_agree(&ordered));
    findings.extend(validate::electors(&ordered));
    let names = ordered.iter().map(|folder| folder.name().clone()).collect();
    let lists = ordered
        .iter()
        .flat_map(|f| f.definition.offers.lists.keys());
    let offered = lists.map(|name| name.as_str().to_owned()).collect();
    let components = Components {
        ordered,
        names,
        offered,
    };
    (components, findings.sorted())
}

/// Templates that are not text, and scripts whose CRLF `.gitattributes` keeps.
fn unreadable(folder: &Folder) -> impl Iterator<Item = Finding> {
    folder.files.iter().filter_map(|(name, bytes)| {
        let path = folder.path_of(name);
        let entries = folder.definition.files.iter();
        let mut templates = entries.filter_map(|file| file.template.as_ref());
        let is_template = name.ends_with(".tera") || templates.any(|own| own.value == *name);
        if is_template && str::from_utf8(bytes).is_err() {
            let cause = not_text(&path, bytes)?;
            let finding = Finding::error(codes::TEMPLATE_SYNTAX, cause.message);
            return Some(finding.at(cause.at).hint(cause.hint));
        }
        let first = bytes
            .strip_prefix(b"#!")?
            .split(|byte| *byte == b'\n')
            .next()?;
        first.ends_with(b"\r").then(|| {
            let message = "the script has Windows line endings (CRLF), so a node cannot run it";
            let hint =
                format!("save it with LF, or add `{path} text` at the end of .gitattributes");
            let finding = Finding::error(NOT_TEXT, message);
            finding.at(Location::new(&path, 1, 1)).hint(hint)
        })
    })
}

type Files = BTreeMap<String, Arc<[u8]>>;

fn by_folder(snapshot: &Snapshot) -> BTreeMap<&str, Files> {
    let mut folders: BTreeMap<&str, Files> = BTreeMap::new();
    for (path, entry) in &snapshot.entries {
        let below = path.strip_prefix("components/");
        let Some((folder, name)) = below.and_then(|below| below.split_once('/')) else {
            continue;
        };
        if name == ORIGIN_FILE {
            continue;
        }
        let files = folders.entry(folder).or_default();
        if let SnapshotEntry::File(bytes) = entry
            && !name.starts_with("tests/")
        {
            files.insert(name.to_owned(), Arc::clone(bytes));
        }
    }
    folders
}

/// Those of the `known` components that it `wants` count as named in `after`.
fn order_after_wanted(component: &mut Component, known: &BTreeSet<&str>) {
    for name in &component.wants {
        if known.contains(name.as_str()) && !component.after.contains(name) {
            component.after.push(name.clone());
        }
    }
}

fn read(name: &str, files: Files, known: &BTreeSet<&str>) -> Result<Folder, Findings> {
    let file = format!("components/{name}/component.yaml");
    let Some(bytes) = files.get("component.yaml") else {
        let finding = Finding::error(
            codes::FILE_MISSING,
            format!("components/{name} has no component.yaml"),
        );
        let mut names = files.keys();
        let hint = match names.find(|name| name.to_lowercase().starts_with("component.y")) {
            Some(other) => format!("rename `{other}` to `component.yaml`"),
            None => "write one, or delete the folder".to_owned(),
        };
        return Err(Findings::from_iter([finding
            .at(Location::file(file))
            .hint(hint)]));
    };
    let mut definition: Component = yaml::parse(&file, bytes)?;
    order_after_wanted(&mut definition, known);
    if definition.name.as_str() != name {
        let finding = Finding::error(
            codes::BAD_COMPONENT_VALUE,
            format!(
                "the component in components/{name} has the name `{}`",
                definition.name
            ),
        );
        return Err(Findings::from_iter([finding
            .at(definition.name.location(&file))
            .hint(format!("write `name: {name}`, or rename the folder"))]));
    }
    definition.files = source_folders::expand(definition.files, &file, &files)?;
    let var_types = variables::declare(&file, bytes, &mut definition)?;
    let gate_templates = GateTemplates::of(&file, &definition)
        .map_err(|wrong| Findings::from_iter([wrong.in_component(&definition.name)]))?;
    tasks::check(&file, bytes, &definition)?;
    let parts = files
        .iter()
        .flat_map(|(name, bytes)| [name.as_bytes(), bytes.as_ref()]);
    let digest = Digest::of_parts(parts);
    Ok(Folder {
        definition,
        file,
        files,
        digest,
        gate_templates,
        var_types,
    })
}
