//! Checks the `vars` of sites, forwards and zones against what their components take, so that no
//! line is lost, and none breaks out of its place.

use std::collections::BTreeMap;

use regex::Regex;
use serde_json::Value;
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::model::definitions::OwnVars;
use windlass_model::yaml::{At, did_you_mean, within};

use super::inputs::Inputs;
use super::unread::how_to_update;
use super::values::lines_of;
use crate::component::Folder;
use crate::component::definition_vars::{DefinitionVars, LineRule, LineRules};

type Declared = fn(&DefinitionVars) -> &BTreeMap<String, LineRules>;

pub(super) fn own_lines(inputs: &Inputs<'_>) -> Vec<Finding> {
    let model = inputs.model;
    let mut judge = Judge {
        inputs,
        patterns: BTreeMap::new(),
        seen: BTreeMap::new(),
        findings: Vec::new(),
    };
    for site in model.sites.values() {
        judge.file(&site.file, &site.vars, |all| &all.sites);
    }
    for forward in model.forwards.values() {
        judge.file(&forward.file, &forward.vars, |all| &all.forwards);
    }
    for zone in model.zones.values() {
        judge.file(&zone.file, &zone.vars, |all| &all.zones);
    }
    judge.findings
}

struct Judge<'a> {
    inputs: &'a Inputs<'a>,
    patterns: BTreeMap<&'a str, Option<Regex>>,
    /// By component, variable and what a rule of `unique` found.
    seen: BTreeMap<(&'a str, &'a str, String), Location>,
    findings: Vec<Finding>,
}

/// One variable as a file sets it.
#[derive(Clone, Copy)]
struct Variable<'a> {
    file: &'a str,
    folder: &'a Folder,
    key: &'a str,
    value: &'a At<Value>,
}

impl<'a> Judge<'a> {
    fn file(&mut self, file: &'a str, vars: &'a OwnVars, declared: Declared) {
        let components = self.inputs.components;
        for (name, values) in vars {
            for (key, value) in values {
                let Some(folder) = components.get(name.as_str()) else {
                    // A component that could not be read has its own finding.
                    if !components.names.contains(name) {
                        let known: Vec<&str> =
                            components.iter().map(|own| own.name().as_str()).collect();
                        let message =
                            format!("there is no component `{name}`, so `{key}` has no effect");
                        let finding =
                            Finding::error(codes::UNKNOWN_VAR, message).at(value.location(file));
                        self.findings
                            .push(finding.hint(did_you_mean(name.as_str(), &known)));
                    }
                    continue;
                };
                let variable = Variable {
                    file,
                    folder,
                    key,
                    value,
                };
                let known = declared(&folder.definition.definition_vars);
                match known.get(key) {
                    Some(rules) => self.lines(variable, rules),
                    None => self.findings.push(undeclared(variable, known)),
                }
            }
        }
    }

    fn lines(&mut self, variable: Variable<'a>, rules: &'a LineRules) {
        let Variable {
            file,
            folder,
            key,
            value,
        } = variable;
        if *rules == LineRules::default() {
            return;
        }
        let Some(lines) = lines_of(value) else {
            let message = format!("`{key}` takes lines of text");
            let finding = Finding::error(codes::OWN_LINE, message).at(value.location(file));
            let hint = format!(
                "write `{key}: |`, and the lines below it as `{}` reads them",
                folder.name()
            );
            return self.findings.push(finding.hint(hint));
        };
        for (index, line) in lines.iter().enumerate() {
            let line = line.trim();
            let refused = rules
                .refuse
                .iter()
                .find(|rule| self.find(rule, line).is_some());
            if let Some(rule) = refused {
                let shown: String = line.chars().take(80).collect();
                let message = format!("`{shown}` is not allowed in `{key}`");
                let finding =
                    Finding::error(codes::OWN_LINE, message).at(self.place(variable, index));
                // Each place costs a pass over the file.
                return self.findings.push(finding.hint(&rule.hint));
            }
            for rule in &rules.unique {
                let Some(word) = self.find(rule, line) else {
                    continue;
                };
                let known = (folder.name().as_str(), key, word.to_owned());
                let first = self
                    .seen
                    .entry(known)
                    .or_insert_with(|| value.location(file));
                if first.file != file {
                    let finding =
                        Finding::error(codes::OWN_LINE, format!("`{word}` is used in two files"));
                    let finding = finding
                        .related(first.clone(), "first used here")
                        .hint(&rule.hint);
                    return self.findings.push(finding.at(self.place(variable, index)));
                }
            }
        }
    }

    /// What the rule's first group finds, or the rule as a whole.
    fn find<'l>(&mut self, rule: &'a LineRule, line: &'l str) -> Option<&'l str> {
        let compiled = self.patterns.entry(rule.pattern.as_str());
        let compiled = compiled.or_insert_with(|| Regex::new(&rule.pattern).ok());
        let found = compiled.as_ref()?.captures(line)?;
        Some(found.get(1).or_else(|| found.get(0))?.as_str())
    }

    fn place(&self, Variable { file, value, .. }: Variable<'_>, index: usize) -> Location {
        let source = String::from_utf8_lossy(self.inputs.snapshot.file(file).unwrap_or_default());
        let Some(text) = value.as_str() else {
            return value.location(file);
        };
        let (line, column) = within(&source, (value.line, value.column), text, index + 1, 0);
        Location::new(file, line, column)
    }
}

fn undeclared(variable: Variable<'_>, known: &BTreeMap<String, LineRules>) -> Finding {
    let Variable {
        file,
        folder,
        key,
        value,
    } = variable;
    let name = folder.name();
    let known: Vec<&str> = known.keys().map(String::as_str).collect();
    let finding = if folder.definition.definition_vars.is_empty() {
        let message =
            format!("the component `{name}` reads no `vars` here, so `{key}` has no effect");
        let hint = format!(
            "declare it in `definition_vars` of {}. For one of the starter's: {}",
            folder.file,
            how_to_update(name.as_str())
        );
        Finding::error(codes::UNREAD, message).hint(hint)
    } else {
        let message = format!("the component `{name}` takes no variable `{key}` here");
        let hint = match folder.definition.vars.contains_key(key) {
            true => format!(
                "set it in cluster.yaml, below `components.{name}.vars`, or in a node's file"
            ),
            false => did_you_mean(key, &known),
        };
        Finding::error(codes::UNKNOWN_VAR, message).hint(hint)
    };
    finding.at(value.location(file))
}
