//! Visitors that POST to the shop through every edge, over connections that they keep open.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Stdio};

use anyhow::{Result, ensure};

use super::platform::Platform;
use crate::cluster::DOMAIN;

pub struct Writers {
    processes: Vec<Child>,
    logs: Vec<PathBuf>,
}

impl Writers {
    /// `run` makes the names that they store unique.
    pub fn start(platform: &Platform, run: &str) -> Result<Self> {
        Self::at(platform, "shop", run)
    }

    /// For any site. Each path begins with `run`.
    pub fn at(platform: &Platform, site: &str, run: &str) -> Result<Self> {
        Self::with(platform, site, run, &["--data", ""])
    }

    /// The same with GET, which an edge may repeat at another instance.
    pub fn reading(platform: &Platform, site: &str, run: &str) -> Result<Self> {
        Self::with(platform, site, run, &[])
    }

    fn with(platform: &Platform, site: &str, run: &str, options: &[&str]) -> Result<Self> {
        let mut writers = Self {
            processes: Vec::new(),
            logs: Vec::new(),
        };
        for edge in platform.edges() {
            let log = platform
                .cluster
                .dir()
                .join(format!("writer-{run}-{edge}").replace('/', "-"));
            let mut curl = platform.curl(edge, site);
            curl.args(["--rate", "3/s", "--output", "/dev/null"])
                .args(options)
                // curl buffers its standard output.
                .arg("--write-out")
                .arg("%{stderr}%{http_code} %{url} %{errormsg}%header{x-error}\n")
                .arg(format!("https://{site}.{DOMAIN}/{run}-{edge}-[1-1000000]"))
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(File::create(&log)?);
            writers.processes.push(curl.spawn()?);
            writers.logs.push(log);
        }
        Ok(writers)
    }

    /// Of each edge, a line for each request that has ended.
    fn answers(&self) -> Vec<Vec<String>> {
        let complete = |log: &PathBuf| {
            let text = fs::read_to_string(log).unwrap_or_default();
            let lines = text.split_inclusive('\n');
            lines
                .filter(|line| line.ends_with('\n'))
                .map(str::to_owned)
                .collect()
        };
        self.logs.iter().map(complete).collect()
    }

    /// The names that the shop said it has stored.
    pub fn acknowledged(&self) -> BTreeSet<String> {
        let name = |line: String| {
            let (_, name) = line.strip_prefix("200 ")?.rsplit_once('/')?;
            Some(name.trim().to_owned())
        };
        self.answers()
            .into_iter()
            .flatten()
            .filter_map(name)
            .collect()
    }

    /// Waits for a few more requests through each edge; none of all so far may have failed.
    pub fn unharmed(&self, platform: &Platform, by: &str) -> Result<()> {
        let before = self.answers();
        platform.until("requests arrive", || {
            let now = self.answers();
            now.iter()
                .zip(&before)
                .all(|(now, before)| now.len() > before.len() + 2)
        })?;
        let answers = self.answers().concat();
        let failed: Vec<&String> = answers
            .iter()
            .filter(|line| !line.starts_with("200 "))
            .collect();
        let (count, total) = (failed.len(), answers.len());
        ensure!(
            count == 0,
            "{by}: {count} of {total} requests failed: {failed:?}"
        );
        println!("{by}: none of {total} requests has failed");
        Ok(())
    }
}

impl Drop for Writers {
    fn drop(&mut self) {
        for process in &mut self.processes {
            drop(process.kill());
            drop(process.wait());
        }
    }
}
