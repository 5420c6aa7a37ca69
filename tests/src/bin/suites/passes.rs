//! A file that records on which sources each suite last passed, and how long it took.

use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::path::PathBuf;
use std::time::Duration;
use std::{fs, io};

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

/// Committed, so that a fresh clone knows which suites are due without a base commit.
pub const LOCK: &str = "tests/suites.lock";
const HEADER: &str = "# Written by the test runner: suite, digests of its inputs and of the product at its last pass (+: optimised), seconds.\n";
const FAILED: &str = "failed";

/// What a suite runs on.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
pub struct Digests {
    /// Of its inputs and its list of tests.
    pub inputs: String,
    /// It ends with `+` if the tests ran the optimised program.
    pub product: String,
}

impl fmt::Display for Digests {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.inputs, self.product)
    }
}

pub struct Passes {
    file: PathBuf,
    suites: BTreeMap<String, (String, u64)>,
}

impl Passes {
    pub fn read(file: PathBuf) -> Result<Self> {
        let text = match fs::read_to_string(&file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            text => text.with_context(|| format!("cannot read {}", file.display()))?,
        };
        let mut suites = BTreeMap::new();
        for (number, line) in (1..)
            .zip(text.lines())
            .filter(|(_, line)| !line.starts_with('#'))
        {
            let entry = match line.split_whitespace().collect::<Vec<_>>()[..] {
                [suite, digest, seconds] => {
                    seconds.parse().ok().map(|seconds| (suite, digest, seconds))
                }
                _ => None,
            };
            let (suite, digest, seconds) = entry.with_context(|| {
                format!(
                    "{}:{number}: expected a suite, a digest and seconds; delete this line",
                    file.display()
                )
            })?;
            suites.insert(suite.to_owned(), (digest.to_owned(), seconds));
        }
        Ok(Self { file, suites })
    }

    /// The product may have changed elsewhere since.
    pub fn has_on_inputs(&self, suite: &str, now: &Digests) -> bool {
        let recorded = self.suites.get(suite);
        recorded.is_some_and(|(digests, _)| digests.starts_with(&now.inputs))
    }

    /// A pass with the optimised program counts for the debug program too, but not the reverse.
    pub fn has_on_product(&self, suite: &str, now: &Digests) -> bool {
        let recorded = self.suites.get(suite);
        recorded.is_some_and(|(digests, _)| digests.starts_with(&now.to_string()))
    }

    /// Whether a pass or a failure is recorded, on whatever sources.
    pub fn has_result(&self, suite: &str) -> bool {
        self.suites.contains_key(suite)
    }

    pub fn duration(&self, suite: &str) -> Option<Duration> {
        self.suites
            .get(suite)
            .map(|(_, seconds)| Duration::from_secs(*seconds))
    }

    pub fn record(&mut self, suite: &str, digests: &Digests, took: Duration) {
        let pass = (digests.to_string(), took.as_secs());
        self.update(|suites| _ = suites.insert(suite.to_owned(), pass));
    }

    /// A failure cancels an earlier pass on the same sources. An earlier duration stays.
    pub fn record_failure(&mut self, suite: &str, took: Duration) {
        self.update(|suites| {
            let earlier = suites.get(suite).map(|(_, seconds)| *seconds);
            let seconds = earlier.unwrap_or(took.as_secs());
            suites.insert(suite.to_owned(), (FAILED.to_owned(), seconds));
        });
    }

    fn update(&mut self, change: impl FnOnce(&mut BTreeMap<String, (String, u64)>)) {
        // Another run, such as another part of `make test-all`, may have recorded passes meanwhile.
        if let Ok(current) = Self::read(self.file.clone()) {
            *self = current;
        }
        change(&mut self.suites);
        // Tests also run in a checkout that is read-only.
        if let Err(error) = self.write() {
            eprintln!(
                "warning: cannot record the result in {}: {error}",
                self.file.display()
            );
        }
    }

    fn write(&self) -> Result<()> {
        let mut text = HEADER.to_owned();
        for (suite, (digest, seconds)) in &self.suites {
            writeln!(text, "{suite:<24} {digest:<34} {seconds:>4}")?;
        }
        // Written in place, the file could be empty after a power loss, or for another run that reads it.
        let folder = self.file.parent().context("it is in no folder")?;
        let mut new = tempfile::Builder::new()
            .suffix("~")
            .permissions(fs::Permissions::from_mode(0o666))
            .tempfile_in(folder)?;
        new.write_all(text.as_bytes())?;
        new.as_file().sync_all()?;
        // Under sudo it must stay writable for the owner of the checkout. Other users cannot give it away.
        let owner = fs::metadata(folder)?;
        _ = chown(new.path(), Some(owner.uid()), Some(owner.gid()));
        new.persist(&self.file)?;
        Ok(())
    }
}
