//! The order in which a node's components are applied: each after those that it names, and by name
//! where nothing else decides, so that the order never changes by itself.

use std::collections::BTreeSet;
use std::sync::Arc;

use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Findings};
use windlass_model::yaml::nearest;

use super::folder::Folder;

/// `incomplete`: some components could not be read, so an unknown name may be one of them.
pub(super) fn ordered(
    folders: Vec<Arc<Folder>>,
    incomplete: bool,
    findings: &mut Findings,
) -> Vec<Arc<Folder>> {
    let known: BTreeSet<String> = folders.iter().map(|f| f.name().to_string()).collect();
    if !incomplete {
        findings.extend(unknown(&folders, &known));
    }
    let mut waiting = folders;
    let mut done: Vec<Arc<Folder>> = Vec::new();
    let mut names: BTreeSet<String> = BTreeSet::new();
    loop {
        let ready = waiting.iter().position(|folder| {
            let mut after = folder.definition.after.iter();
            after.all(|at| names.contains(at.as_str()) || !known.contains(at.as_str()))
        });
        let Some(index) = ready.and_then(|index| earliest(&waiting, index)) else {
            break;
        };
        let folder = waiting.remove(index);
        names.insert(folder.name().to_string());
        done.push(folder);
    }
    findings.extend(circle(&waiting));
    done
}

/// This component, or what must come before it; `None` in a circle. What precedes it moves up, so
/// that the order of all others stays as it is without `precedes`.
fn earliest(waiting: &[Arc<Folder>], mut index: usize) -> Option<usize> {
    for _ in waiting {
        let own = &waiting.get(index)?.definition;
        let earlier = waiting.iter().position(|other| {
            let other = &other.definition;
            other.precedes.contains(&own.name) || own.after.contains(&other.name)
        });
        match earlier {
            Some(earlier) => index = earlier,
            None => return Some(index),
        }
    }
    None
}

fn unknown(folders: &[Arc<Folder>], known: &BTreeSet<String>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for folder in folders {
        for name in &folder.definition.after {
            if !known.contains(name.as_str()) {
                let message = format!("there is no component `{name}`");
                let finding = Finding::error(codes::ORDER, message)
                    .at(folder.place(name))
                    .in_component(folder.name());
                let near = nearest(name.as_str(), known.iter().map(String::as_str));
                findings.push(finding.hint(near.map_or_else(
                    || format!("add the component (`windlass component add {name}`, if Windlass has it), or remove it from `after`"),
                    |near| format!("did you mean `{near}`?"),
                )));
            }
        }
    }
    findings
}

/// Every component that is left waits for another one that is left.
fn circle(waiting: &[Arc<Folder>]) -> Option<Finding> {
    let first = waiting.first()?;
    let names: Vec<String> = waiting.iter().map(|f| f.name().to_string()).collect();
    let own = &first.definition;
    let named = own.after.iter().chain(&own.precedes).next();
    let place = first.place(named.unwrap_or(&own.name));
    let message = format!("{} wait for each other", names.join(", "));
    Some(
        Finding::error(codes::ORDER, message)
            .at(place)
            .hint("remove one `after` to break the cycle"),
    )
}
