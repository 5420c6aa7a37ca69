//! Chooses the tests to run, by the suites of `tests/suites.yaml`. `scripts/suites.sh` builds it
//! and starts it in the root of the checkout; tests/README.md describes the commands.

mod catalog;
mod inventory;
mod passes;
mod report;
mod runner;
mod schedule;
mod sources;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use clap::Parser;

use catalog::{Catalog, Job};
use runner::Runner;
use schedule::Budget;
use sources::Sources;

#[derive(Parser)]
enum Command {
    /// Run the tests of `make test`, or these suites, or the tests that a filter matches.
    Test {
        #[arg(long)]
        suite: Vec<String>,
        filter: Vec<String>,
    },
    /// Run the suites whose inputs changed since their last pass.
    Due,
    /// Run the due suites and then others, as far as they fit into so many seconds.
    Ci {
        #[arg(allow_negative_numbers = true)]
        seconds: i64,
    },
    /// Run every suite that has not passed on these sources yet.
    All {
        /// K/N: every Nth suite, beginning with the Kth.
        #[arg(long, value_parser = part, default_value = "1/1")]
        part: (usize, usize),
    },
    /// List the suites.
    List,
}

fn part(text: &str) -> Result<(usize, usize)> {
    let (index, count) = text.split_once('/').context("write it as 2/4")?;
    let (index, count) = (index.parse()?, count.parse()?);
    ensure!(
        (1..=count).contains(&index),
        "there is no part {index} of {count}"
    );
    Ok((index, count))
}

fn main() -> ExitCode {
    match run(Command::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::from(2)
        }
    }
}

fn run(command: Command) -> Result<bool> {
    let began = Instant::now();
    // First, because cargo may write its lock file.
    let tests = inventory::list()?;
    let sources = Sources::read()?;
    let catalog = Catalog::load(tests, &sources)?;
    let jobs = catalog.jobs();
    let mut runner = Runner::new(&sources)?;
    let (default, suites) = jobs.split_first().context("there are no suites")?;
    // Whoever asks for particular tests must not get a success for skipped tests.
    let mut may_skip = false;
    match command {
        Command::List => {
            runner.list(&jobs);
            return Ok(true);
        }
        Command::Test { suite, filter } => {
            may_skip = suite.is_empty() && filter.is_empty();
            let named = suite.iter().map(|name| Job::named(&jobs, name));
            let named: Vec<&Job<'_>> = named.collect::<Result<_>>()?;
            match (&named[..], &filter[..]) {
                ([], []) => runner.run(default)?,
                (_, []) => named.iter().try_for_each(|job| runner.run(job))?,
                ([], _) => runner.run(&Job::filtered(
                    jobs.iter().filter(|job| !job.is_repeat),
                    &filter,
                )?)?,
                _ => runner.run(&Job::filtered(named, &filter)?)?,
            }
        }
        Command::Due => {
            for job in schedule::order(suites, &runner, &sources) {
                if runner.is_due(job) {
                    runner.run(job)?;
                }
            }
        }
        Command::Ci { seconds } => {
            may_skip = true;
            let budget = Budget::new(Duration::from_secs(seconds.try_into().unwrap_or(0)));
            for job in schedule::order(suites, &runner, &sources) {
                if budget.allows(
                    began.elapsed(),
                    runner.last_duration(job),
                    runner.is_due(job),
                ) {
                    runner.run(job)?;
                }
            }
            return Ok(runner.report(suites, may_skip));
        }
        Command::All {
            part: (index, count),
        } => {
            for job in jobs.iter().skip(index - 1).step_by(count) {
                runner.resume(job)?;
            }
            runner.end_resumption(&jobs);
        }
    }
    Ok(runner.report(&jobs, may_skip))
}
