//! What ran, what was skipped, and what was not run at all.

use std::time::Duration;

pub enum Outcome {
    Passed(Duration),
    PassedEarlier,
    Failed(Duration),
    /// Its packages or its image could not be had.
    NotPrepared,
    AllSkipped,
}

pub struct JobResult {
    pub name: String,
    pub outcome: Outcome,
    /// Skipped because this machine cannot boot the lab.
    pub without_lab: usize,
    /// Skipped because their data is not part of the project.
    pub without_data: usize,
}

impl JobResult {
    /// `may_skip`: also if the lab's tests could not run.
    pub fn is_success(&self, may_skip: bool) -> bool {
        match self.outcome {
            Outcome::Failed(_) | Outcome::NotPrepared => false,
            Outcome::AllSkipped => may_skip,
            Outcome::Passed(_) | Outcome::PassedEarlier => may_skip || self.without_lab == 0,
        }
    }

    fn describe(&self) -> String {
        let mut text = match self.outcome {
            Outcome::Passed(took) => format!("passed in {} s", took.as_secs()),
            Outcome::PassedEarlier => "passed earlier, on the same product".to_owned(),
            Outcome::Failed(_) => "FAILED".to_owned(),
            Outcome::NotPrepared => "FAILED to install what it needs".to_owned(),
            Outcome::AllSkipped => "not run".to_owned(),
        };
        for (count, what) in [
            (self.without_lab, "the lab"),
            (self.without_data, "recorded data"),
        ] {
            if count > 0 {
                text = format!("{text}; {count} skipped without {what}");
            }
        }
        text
    }
}

pub fn print(results: &[JobResult], not_run: &[&str], due: &[&str], no_lab: Option<&str>) {
    println!();
    for result in results {
        println!("{:<24} {}", result.name, result.describe());
    }
    for (label, names) in [
        ("Not run", not_run),
        ("Not run, and due (make test-due)", due),
    ] {
        if !names.is_empty() {
            println!("{label}: {}", names.join(", "));
        }
    }
    if let Some(reason) = no_lab.filter(|_| results.iter().any(|result| result.without_lab > 0)) {
        println!("{reason}");
    }
}
