//! Lists the texts of component.yaml that may contain template expressions, by names that say where
//! they are.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::model::clauses::{Clause, clauses};
use windlass_model::yaml::At;

use crate::component::Folder;
use crate::component::format::FileEntry;
use crate::component::offers::{Offers, PORTS};
use crate::gates::GateEntry;

/// Name, text, and whether it is a condition rather than a text.
type Entry<'a> = (String, &'a At<String>, bool);

/// The templates of actions, units, tasks, applications' names and gates' values, in the form of `texts`.
pub(super) fn step_texts(folder: &Folder) -> Vec<Entry<'_>> {
    let mut texts: Vec<Entry<'_>> = steps(folder)
        .into_iter()
        .flat_map(|step| step.texts)
        .collect();
    for (name, entry) in &folder.definition.tasks {
        let input = entry.input.as_ref();
        let keys = [
            ("input.run", input.map(|input| &input.run)),
            ("input.when", input.and_then(|input| input.when.as_ref())),
            ("input.plan", input.and_then(|input| input.plan.as_ref())),
            ("prepare", entry.prepare.as_ref()),
            ("run", Some(&entry.run)),
            ("when", entry.when.as_ref()),
            ("confirm", entry.confirm.as_ref()),
            ("at", entry.at.as_ref()),
        ];
        for (key, text) in keys {
            let is_condition = matches!(key, "when" | "input.when");
            texts.extend(text.map(|text| (task_template(name, key), text, is_condition)));
        }
    }
    for (entry, keys) in folder.definition.watch_entries() {
        texts.extend(
            keys.templates()
                .map(|(key, text)| (format!("{entry}.{key}"), text, false)),
        );
    }
    for value in &folder.gate_templates.values {
        texts.push((value.name.clone(), &value.text, false));
    }
    texts
}

pub(super) fn task_template(task: &str, key: &str) -> String {
    format!("tasks[{task}].{key}")
}

pub(super) fn texts(folder: &Folder) -> Vec<Entry<'_>> {
    let component = &folder.definition;
    let mut all = Vec::new();
    for (index, file) in component.files.iter().enumerate() {
        let name = |key| format!("files[{index}].{key}");
        all.push((name("path"), &file.path, false));
        all.extend(file.content.iter().map(|at| (name("content"), at, false)));
        all.extend(file.fetch().map(|(key, at)| (name(key), at, false)));
        all.extend(file.when.iter().map(|at| (name("when"), at, true)));
    }
    for (index, check) in component.checks.iter().enumerate() {
        all.push((format!("checks[{index}].run"), &check.run, false));
        let when = check.when.iter();
        all.extend(when.map(|at| (format!("checks[{index}].when"), at, true)));
    }
    for (index, question) in component.takeover.iter().enumerate() {
        let given = question.given.iter();
        all.push((format!("takeover[{index}].run"), &question.run, false));
        all.extend(given.map(|at| (format!("takeover[{index}].given"), at, false)));
    }
    let members = component.members.iter().flat_map(|own| own.texts());
    all.extend(members.map(|(key, at)| (format!("members.{key}"), at, false)));
    for (list, entries) in folder.gate_templates.lists() {
        all.extend(gates(list, entries));
    }
    let offered = offers(&component.offers).into_iter();
    all.extend(offered.flat_map(|entry| entry.texts));
    all
}

/// An action, or an entry of `units`.
struct StepTexts<'a> {
    /// How the names of its texts begin.
    name: String,
    each: Option<&'a At<String>>,
    texts: Vec<Entry<'a>>,
}

fn steps(folder: &Folder) -> Vec<StepTexts<'_>> {
    let mut steps = Vec::new();
    for (index, unit) in folder.definition.units.iter().enumerate() {
        let name = format!("units[{index}]");
        let mut texts = vec![(format!("{name}.name"), &unit.name, false)];
        texts.extend(
            unit.when
                .iter()
                .map(|at| (format!("{name}.when"), at, true)),
        );
        let each = unit.each.as_ref();
        steps.push(StepTexts { name, each, texts });
    }
    for (list, actions) in folder.definition.action_lists() {
        for (index, action) in actions.iter().enumerate() {
            let name = format!("{list}[{index}]");
            let written = [
                ("reload", action.reload.as_ref()),
                ("restart", action.restart.as_ref()),
                ("start", action.start.as_ref()),
                ("stop", action.stop.as_ref()),
                ("run", action.run.as_ref()),
                ("verify", action.verify.as_ref()),
                ("label", action.label_template()),
            ];
            let globs = action.globs().iter().enumerate();
            let texts = written
                .into_iter()
                .filter_map(|(key, at)| Some((format!("{name}.{key}"), at?, false)))
                .chain(globs.map(|(number, at)| (format!("{name}.when[{number}]"), at, false)))
                .collect();
            let each = action.each.as_ref();
            steps.push(StepTexts { name, each, texts });
        }
    }
    steps
}

fn gates<'a>(list: &str, gates: &'a [GateEntry]) -> Vec<Entry<'a>> {
    let mut all = Vec::new();
    for (index, gate) in gates.iter().enumerate() {
        let name = |key| format!("{list}[{index}].{key}");
        let own = gate.templates();
        all.extend(own.map(|(key, at)| (name(key), at, false)));
        all.extend(gate.when.iter().map(|at| (name("when"), at, true)));
    }
    all
}

/// What gates look for in answers: the template's name, the key, the text.
pub(super) fn expectations(folder: &Folder) -> Vec<(String, String, At<String>)> {
    let mut texts = Vec::new();
    for (list, entries) in folder.gate_templates.lists() {
        for (index, gate) in entries.iter().enumerate() {
            let named = |(key, text)| (format!("{list}[{index}].{key}"), key, text);
            texts.extend(gate.expectations().map(named));
        }
    }
    texts
}

/// An entry of `offers`.
pub(super) struct OfferTexts<'a> {
    /// The name of its list.
    pub(super) list: &'a str,
    /// How the names of its texts begin.
    pub(super) name: String,
    pub(super) each: Option<&'a At<String>>,
    pub(super) texts: Vec<Entry<'a>>,
}

/// The beginning of the names of all texts of `offers`.
const OFFERS: &str = "offers[";

pub(super) fn is_offer(name: &str) -> bool {
    name.starts_with(OFFERS)
}

pub(super) fn is_gate(name: &str) -> bool {
    let list = name.split_once('[').map(|(list, _)| list);
    matches!(list, Some("before" | "gates" | "watch"))
}

/// The beginning of the names of an entry's texts.
pub(super) fn offer(list: &str, index: usize) -> String {
    format!("{OFFERS}{list}][{index}]")
}

pub(super) fn offers(offers: &Offers) -> Vec<OfferTexts<'_>> {
    let mut all = Vec::new();
    for (index, entry) in offers.ports.iter().enumerate() {
        let name = offer(PORTS, index);
        let ports = entry.port.iter().enumerate();
        let mut texts: Vec<Entry<'_>> = ports
            .map(|(number, at)| (format!("{name}.port[{number}]"), at, false))
            .collect();
        texts.extend(entry.on.iter().map(|at| (format!("{name}.on"), at, false)));
        texts.extend(
            entry
                .when
                .iter()
                .map(|at| (format!("{name}.when"), at, true)),
        );
        all.push(OfferTexts {
            list: PORTS,
            name,
            each: entry.each.as_ref(),
            texts,
        });
    }
    for (list, entries) in &offers.lists {
        for (index, entry) in entries.iter().enumerate() {
            let name = offer(list.as_str(), index);
            let mut values = Vec::new();
            for (key, value) in &entry.values {
                value.add_texts(format!("{name}.{}", key.as_str()), &mut values);
            }
            let texts = values.into_iter().map(|(name, at)| (name, at, false));
            let when = entry
                .when
                .iter()
                .map(|at| (format!("{name}.when"), at, true));
            all.push(OfferTexts {
                list: list.as_str(),
                each: entry.each.as_ref(),
                texts: texts.chain(when).collect(),
                name,
            });
        }
    }
    all
}

/// By the template's name: the names of the items with which `each` renders it.
pub(super) fn items(folder: &Folder) -> BTreeMap<String, BTreeSet<String>> {
    let component = &folder.definition;
    let mut items: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    let mut add = |template: String, each: Option<&At<String>>, depth: usize| {
        for clause in each.into_iter().flat_map(|each| clauses(each)).take(depth) {
            let names = items.entry(template.clone()).or_default();
            names.insert(clause.item.to_owned());
        }
    };
    for (index, file) in component.files.iter().enumerate() {
        let keys = ["path", "content", "url", "sha256", "inside", "when"];
        let inline = keys.map(|key| format!("files[{index}].{key}"));
        let template = file.template.iter().map(|at| at.value.clone());
        for name in inline.into_iter().chain(template) {
            add(name, file.each.as_ref(), usize::MAX);
        }
    }
    for (list, entries) in folder.gate_templates.lists() {
        for (index, gate) in entries.iter().enumerate() {
            let keys = gate.templates().map(|(key, _)| key).chain([
                "when",
                "application",
                "value",
                "impact",
                "advice",
            ]);
            let expected = gate.expectations().map(|(key, _)| key);
            for key in keys.map(str::to_owned).chain(expected) {
                let name = format!("{list}[{index}].{key}");
                add(name, gate.each.as_ref(), usize::MAX);
            }
        }
    }
    for value in &folder.gate_templates.values {
        add(value.name.clone(), value.each.as_ref(), usize::MAX);
    }
    for entry in offers(&component.offers) {
        for (name, ..) in entry.texts {
            add(name, entry.each, usize::MAX);
        }
    }
    for step in steps(folder) {
        for (name, ..) in step.texts {
            add(name, step.each, usize::MAX);
        }
    }
    for (entry, each) in loops(folder) {
        for (depth, _) in clauses(each).enumerate() {
            add(clause_name(&entry, depth), Some(each), depth);
        }
    }
    items
}

/// The name of the template that gives a file its text; `None` where the file is copied as it is.
pub(super) fn body(index: usize, file: &FileEntry) -> Option<String> {
    match &file.template {
        Some(template) => Some(template.value.clone()),
        None => file
            .content
            .as_ref()
            .map(|_| format!("files[{index}].content")),
    }
}

/// Every `each`, with how the names of its entry's templates begin.
fn loops(folder: &Folder) -> Vec<(String, &At<String>)> {
    let component = &folder.definition;
    let mut entries = Vec::from_iter(steps(folder).into_iter().map(|step| (step.name, step.each)));
    for (index, file) in component.files.iter().enumerate() {
        entries.push((format!("files[{index}]"), file.each.as_ref()));
    }
    for (list, gates) in folder.gate_templates.lists() {
        for (index, gate) in gates.iter().enumerate() {
            entries.push((format!("{list}[{index}]"), gate.each.as_ref()));
        }
    }
    let offered = offers(&component.offers).into_iter();
    entries.extend(offered.map(|entry| (entry.name, entry.each)));
    entries
        .into_iter()
        .filter_map(|(entry, each)| Some((entry, each?)))
        .collect()
}

/// The name of the template that works out the list of a clause.
pub(super) fn clause_name(entry: &str, depth: usize) -> String {
    format!("{entry}.each[{depth}]")
}

/// The clauses that are more than a path: the template's name, the `each`, the clause.
pub(super) fn expressions(folder: &Folder) -> Vec<(String, &At<String>, Clause<'_>)> {
    let mut found = Vec::new();
    for (entry, each) in loops(folder) {
        for (depth, clause) in clauses(each).enumerate() {
            if !clause.is_path() {
                found.push((clause_name(&entry, depth), each, clause));
            }
        }
    }
    found
}

/// The clauses of all `each` that only name a value.
pub(super) fn paths(folder: &Folder) -> impl Iterator<Item = Clause<'_>> {
    let written = loops(folder).into_iter();
    written
        .flat_map(|(_, each)| clauses(each))
        .filter(|clause| clause.is_path())
}
