//! Rolls the commits of mistakes.yaml and valid.yaml. `WINDLASS_CASES=word,word` chooses cases by
//! name, and `WINDLASS_SEED` gives the valid changes other values and neighbours.

use std::time::Instant;

use anyhow::{Result, ensure};
use serde::Deserialize;
use sha2::{Digest as _, Sha256};

use super::fixture::{Trial, data};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    name: String,
    /// Rolled out first, and kept for the cases that follow.
    given: Option<String>,
    edit: String,
    /// The entry for `policy.accept` that the report must have.
    #[serde(default)]
    finds: String,
    /// Whose turn must fail.
    #[serde(default)]
    turn: String,
}

fn load(file: &str) -> Result<Vec<Vec<Case>>> {
    Ok(serde_yaml::from_str(&std::fs::read_to_string(data(file))?)?)
}

fn seeded(case: &Case) -> u64 {
    let seed = std::env::var("WINDLASS_SEED").unwrap_or_default();
    let digest = Sha256::digest(format!("{seed} {}", case.name));
    u16::from_be_bytes([digest[0], digest[1]]).into()
}

fn run(commits: &[Vec<Case>], test: fn(&Trial, &[Case]) -> Result<()>) -> Result<()> {
    let commits = commits.iter().map(Vec::as_slice);
    let chosen: Vec<&[Case]> = match std::env::var("WINDLASS_CASES") {
        Ok(words) => commits
            .filter(|cases| words.split(',').any(|word| names(cases).contains(word)))
            .collect(),
        Err(_) => commits.collect(),
    };
    ensure!(!chosen.is_empty(), "no case has such a name");
    let trial = Trial::rolled_out()?;
    let mut failed = Vec::new();
    for cases in chosen {
        let began = Instant::now();
        match test(&trial, cases) {
            Ok(()) => println!("ok, {:.0?}: {}", began.elapsed(), names(cases)),
            Err(error) => {
                println!("FAILED: {}: {error:#}", names(cases));
                failed.push(names(cases));
                trial.edit_base("policy on_regression ignore")?;
                trial.roll()?.ended(0);
            }
        }
    }
    ensure!(failed.is_empty(), "{failed:#?}");
    Ok(())
}

fn names(cases: &[Case]) -> String {
    Vec::from_iter(cases.iter().map(|case| case.name.as_str())).join("; ")
}

fn script(cases: &[Case]) -> String {
    let edit = |case: &Case| format!("N={}; {}", 10 + seeded(case) % 90, case.edit);
    Vec::from_iter(cases.iter().map(edit)).join("\n")
}

/// The comparison fails a turn only after all its gates have passed.
fn is_rolled_back(trial: &Trial, cases: &[Case]) -> Result<()> {
    for given in cases.iter().filter_map(|case| case.given.as_ref()) {
        trial.edit_base(given)?;
        let said = trial.roll()?;
        ensure!(said.code == Some(0), "{said}");
        trial.keep_as_base()?;
    }
    trial.edit_base(&script(cases))?;
    let said = trial.cluster.says(&["--format", "json", "roll", "--yes"])?;
    let outcome = said.json()?;
    ensure!(outcome["outcome"] == "rolled-back", "{said}");
    let failure = &outcome["failure"];
    for case in cases {
        let is_found = failure["log"]
            .to_string()
            .contains(&format!("- {}  #", case.finds));
        ensure!(
            is_found && failure["node"] == case.turn.as_str(),
            "{}: {said}",
            case.name
        );
    }
    Ok(())
}

fn is_rolled_out(trial: &Trial, cases: &[Case]) -> Result<()> {
    trial.edit_base(&script(cases))?;
    let said = trial.roll()?;
    let is_quiet = !said.err.contains("warning: turn of");
    ensure!(
        said.code == Some(0) && said.out.contains("Rolled out") && is_quiet,
        "{said}"
    );
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn mistakes() -> Result<()> {
    run(&load("mistakes.yaml")?, is_rolled_back)
}

#[test]
#[ignore = "lab: needs root"]
fn valid_changes() -> Result<()> {
    let mut cases = load("valid.yaml")?;
    cases.sort_by_key(|commit| commit.first().map(seeded));
    run(&cases, is_rolled_out)
}
