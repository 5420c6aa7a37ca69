//! Why an application cannot be added as it is, and the command that corrects that.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use anyhow::{Result, bail};
use windlass_report::report::escape::clean;

use super::missing::without_secret;
use crate::app::source::code_fault::{self, CodeFault};
use crate::app::source::given::AppSource;

#[derive(Default)]
pub(super) struct Refusal {
    pub(super) faults: Vec<CodeFault>,
    /// The variables that need another value, each with its problem and that value.
    variables: BTreeMap<String, (String, String)>,
}

impl Refusal {
    pub(super) fn set_variable(&mut self, problem: String, name: &str, value: &str) {
        let correction = (problem, value.to_owned());
        self.variables.insert(name.to_owned(), correction);
    }

    /// Fails if there is anything to correct. `typed` has the command's arguments.
    pub(super) fn raise(&self, source: &AppSource, typed: &[String]) -> Result<()> {
        let (mut list, mut steps) = (String::new(), Vec::new());
        if !self.faults.is_empty() {
            let step;
            (list, step) = code_fault::explain(&self.faults, &source.root, source.remote.is_some());
            steps.push(step);
        }
        let mut words = typed.to_vec();
        for (name, (problem, value)) in &self.variables {
            writeln!(list, "- {}", clean(problem))?;
            let starts = ["", "-e", "--env="].map(|option| format!("{option}{name}="));
            let given = words.iter_mut().find_map(|word| {
                let start = starts.iter().find(|it| word.starts_with(it.as_str()))?;
                Some((word, start))
            });
            match given {
                Some((word, start)) => *word = format!("{start}{value}"),
                None => words.extend(["-e".to_owned(), format!("{name}={value}")]),
            }
        }
        if !self.variables.is_empty() {
            let words = Vec::from_iter(words.iter().map(|word| without_secret(word)));
            steps.push(format!(
                "Complete the command:\n  windlass {}",
                clean(&words.join(" "))
            ));
        }
        if steps.is_empty() {
            return Ok(());
        }
        bail!(
            "the application is not safe to run as it is, so nothing was changed\n{list}{}",
            steps.join("\n")
        )
    }
}
