//! What other commands tell the owner about the copies. Nothing here is an error: an old copy must
//! never block an urgent roll.

use std::collections::BTreeMap;

use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::model::Model;
use windlass_model::model::selector::Selector;
use windlass_model::pin::CLUSTER;
use windlass_render::component::ORIGIN_FILE;
use windlass_report::report::message::Text;

use super::catalog::{ComponentCatalog, FixKind};
use super::installed::{InstalledCopy, Lineage};

/// Further components are counted.
const MOST_NAMES: usize = 4;

pub fn outdated_line(copies: &[InstalledCopy<'_>]) -> Option<Text> {
    let outdated = copies.iter().filter(|copy| copy.is_outdated);
    let names: Vec<&str> = outdated.map(|copy| copy.name.as_str()).collect();
    let (noun, verb) = match names.len() {
        0 => return None,
        1 => ("component", "is"),
        _ => ("components", "are"),
    };
    let text = Text::from(format!("The {noun} ")).join(Text::list(names, MOST_NAMES));
    let text = text.words(format!(" {verb} outdated: see "));
    Some(text.name("`windlass component list`").words("."))
}

pub fn warnings(catalog: &ComponentCatalog, copies: &[InstalledCopy<'_>]) -> Findings {
    let mut findings = Findings::default();
    let mut untyped = Vec::new();
    for copy in copies {
        for fix in copy.missing_fixes(catalog) {
            match fix.kind {
                FixKind::Security => findings.push(lacking(copy, "a security fix", &fix.problem)),
                FixKind::Data => findings.push(lacking(copy, "a data safety fix", &fix.problem)),
                FixKind::Types => untyped.push(copy.name.as_str()),
                FixKind::Other => {}
            }
        }
        if copy.has_broken_origin {
            let finding = Finding::warning(codes::BROKEN_ORIGIN, "this file cannot be read");
            let at = Location::file(format!("components/{}/{ORIGIN_FILE}", copy.name));
            findings.push(finding.at(at).hint("restore it from Git, or delete it"));
        }
    }
    if let Some(first) = untyped.first() {
        let message = format!(
            "the variables of {} have no declared types, so a wrong value can pass unnoticed",
            Text::list(&untyped, MOST_NAMES).plain()
        );
        let finding = Finding::warning(codes::UNTYPED_COPY, message).at(definition_of(first));
        findings.push(finding.hint("run `windlass component update`"));
    }
    findings
}

fn lacking(copy: &InstalledCopy<'_>, fix: &str, problem: &str) -> Finding {
    let name = &copy.name;
    let lacks = match copy.lineage {
        Lineage::Guessed(_) => "appears to lack",
        _ => "lacks",
    };
    let (whose, at) = if copy.is_pinned {
        ("the pinned release", Location::file(CLUSTER))
    } else {
        ("your copy", definition_of(name))
    };
    let message = format!("{whose} of `{name}` {lacks} {fix}: {problem}");
    let finding = Finding::warning(codes::INSECURE_COPY, message).at(at);
    Finding {
        component: name.parse().ok(),
        ..finding.hint(format!("run `windlass component update {name}`"))
    }
}

fn definition_of(name: &str) -> Location {
    Location::file(format!("components/{name}/component.yaml"))
}

/// For each place where a node has the role of a component that is not in the repository, the hint
/// that adds it.
pub fn role_hints(
    catalog: &ComponentCatalog,
    copies: &[InstalledCopy<'_>],
    model: &Model,
) -> BTreeMap<Location, String> {
    let mut by_role: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    let is_missing = |name: &&str| copies.iter().all(|copy| copy.name != *name);
    for name in catalog.names().filter(is_missing) {
        let roles = match catalog.definition(name).map(|found| found.on) {
            Some(Selector::Role(role)) => vec![role],
            Some(Selector::Roles(roles)) => roles,
            Some(Selector::All | Selector::Nodes(_)) | None => Vec::new(),
        };
        for role in roles {
            by_role.entry(role.to_string()).or_default().push(name);
        }
    }
    let mut hints = BTreeMap::new();
    for node in model.nodes.values() {
        for role in &node.roles {
            if let Some(names) = by_role.get(role.as_str()) {
                // The others that select the role only build on the component of that name.
                let namesake = names.iter().find(|name| **name == role.as_str());
                let names = namesake.map_or_else(|| names.join(" "), ToString::to_string);
                let hint = format!("run `windlass component add {names}`, or remove the role");
                hints.insert(node.place(role), hint);
            }
        }
    }
    hints
}
