//! The verdicts of a comparison, without machines: the definitions before and after a commit, and
//! what is observed before and after, give the regressions. The tables are read when the tests run.

#![cfg(test)]

mod observations;
mod repository;

use std::collections::BTreeSet;
use std::path::Path;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use windlass_engine::acceptance::reported;
use windlass_engine::outcome::Outcome;
use windlass_engine::regression::{Behaviour, Regression, TurnScope};
use windlass_model::ids::NodeName;

use observations::Observations;
use repository::{Edits, Repository, Roll};

/// The cluster from which every case starts.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Start {
    definitions: Edits,
    observed: Vec<String>,
    /// A commit that explains no difference.
    unrelated: Edits,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Case {
    name: String,
    /// Rolled out earlier.
    given: Edits,
    edit: Edits,
    /// How the cluster differs from the start before the roll, and what the roll changes.
    before: Vec<String>,
    after: Vec<String>,
    /// `after` is seen only in this node's turn.
    during: Option<NodeName>,
    /// The first turn that fails, and all of its entries for `policy.accept`.
    turn: Option<NodeName>,
    finds: BTreeSet<String>,
    /// What the same observations find after the unrelated commit. It shows that the edit is what
    /// explains them.
    otherwise: BTreeSet<String>,
}

fn load<T: DeserializeOwned>(file: &str) -> T {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/regressions");
    serde_yaml::from_str(&std::fs::read_to_string(folder.join(file)).unwrap()).unwrap()
}

/// Probes as a roll does, and stops at the first turn that fails.
fn verdict(roll: &Roll, start: &Start, case: &Case) -> (Option<NodeName>, BTreeSet<String>) {
    let (plan, comparison) = (&roll.plan, &roll.comparison);
    let old = Observations::new(&roll.bundle, &[&start.observed, &case.before]);
    let new = Observations::new(&roll.bundle, &[&start.observed, &case.before, &case.after]);
    let mut before = old.machines(comparison.nodes());
    old.answer(comparison.baseline_queries(plan, &before), &mut before);
    let mut pending: BTreeSet<NodeName> = plan.turns.keys().cloned().collect();
    for node in plan.waves.iter().flatten() {
        pending.remove(node);
        let scope = TurnScope::new(plan, node, pending.clone());
        let is_changed = case.during.as_ref().is_none_or(|turn| turn == node);
        let seen = if is_changed { &new } else { &old };
        let mut after: Behaviour = seen.machines([node]);
        seen.answer(comparison.queries(&scope, &before, &after), &mut after);
        let found = comparison.regressions(&scope, &before, &after);
        if !found.is_empty() {
            let without_reason = |line: &String| line[2..line.find("  #").unwrap()].to_owned();
            let entries = Regression::entries(&found);
            return (
                Some(node.clone()),
                entries.iter().map(without_reason).collect(),
            );
        }
    }
    (None, BTreeSet::new())
}

fn check_case(repository: &mut Repository, start: &Start, case: &Case) -> Result<(), String> {
    let found = verdict(&repository.roll(&case.given, &case.edit, &[])?, start, case);
    if (&found.0, &found.1) != (&case.turn, &case.finds) {
        return Err(format!("found {found:?}"));
    }
    if !case.otherwise.is_empty() {
        let unrelated = repository.roll(&case.given, &start.unrelated, &[])?;
        let (_, found) = verdict(&unrelated, start, case);
        if found != case.otherwise {
            return Err(format!("without its edit, found {found:?}"));
        }
    }
    Ok(())
}

/// The plan waits for exactly the warnings of `finds`, until all that it reported is accepted.
fn check_harm(repository: &mut Repository, _: &Start, case: &Case) -> Result<(), String> {
    let findings = repository.roll(&case.given, &case.edit, &[])?.plan.findings;
    let entries = reported(&Outcome::Refused { findings });
    let codes = entries
        .iter()
        .map(|entry| entry.subject.rsplit(['(', ')']).nth(1).unwrap().to_owned());
    if BTreeSet::from_iter(codes) != case.finds {
        return Err(format!("found {entries:?}"));
    }
    for count in 1..=entries.len() {
        let plan = repository
            .roll(&case.given, &case.edit, &entries[..count])?
            .plan;
        let is_complete = entries.iter().all(|entry| entries[..count].contains(entry));
        if plan.findings.has_errors() == is_complete {
            return Err(format!("with {count} accepted: {:?}", plan.findings));
        }
    }
    Ok(())
}

/// The plan has exactly the warnings of `finds`, and waits for none.
fn check_warnings(repository: &mut Repository, _: &Start, case: &Case) -> Result<(), String> {
    let findings = repository.roll(&case.given, &case.edit, &[])?.plan.findings;
    let codes = BTreeSet::from_iter(findings.iter().map(|found| found.code.to_string()));
    (codes == case.finds)
        .then_some(())
        .ok_or_else(|| format!("found {findings:?}"))
}

fn check(table: &str) {
    check_each(table, check_case);
}

fn check_each(table: &str, test: fn(&mut Repository, &Start, &Case) -> Result<(), String>) {
    let start: Start = load("start.yaml");
    let mut repository = Repository::new(&start.definitions);
    let mut wrong = Vec::new();
    for case in load::<Vec<Case>>(table) {
        if let Err(why) = test(&mut repository, &start, &case) {
            wrong.push(format!("{}: {why}", case.name));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn ports() {
    check("ports.yaml");
}

#[test]
fn names() {
    check("names.yaml");
}

#[test]
fn sites() {
    check("sites.yaml");
}

#[test]
fn machines() {
    check("machines.yaml");
}

#[test]
fn harmful_definitions() {
    check_each("harm.yaml", check_harm);
}

#[test]
fn published_addresses() {
    check_each("addresses.yaml", check_harm);
}

#[test]
fn warnings_of_a_change() {
    check_each("warnings.yaml", check_warnings);
}
