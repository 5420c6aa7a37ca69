//! Every test of the workspace, as its binary lists it. This works without cargo-nextest.

use std::fmt;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

pub struct Test {
    /// As cargo-nextest names it.
    pub binary: String,
    pub name: String,
    pub is_ignored: bool,
}

impl fmt::Display for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.binary, self.name)
    }
}

pub fn list() -> Result<Vec<Test>> {
    let mut build = Command::new("scripts/cargo.sh");
    build.args(["test", "--workspace", "--no-run", "--quiet"]);
    let messages = output(build.arg("--message-format=json-render-diagnostics"))?;
    let mut tests = Vec::new();
    for line in messages.lines() {
        let message: Value = serde_json::from_str(line)?;
        let Some(program) = message["executable"].as_str() else {
            continue;
        };
        if message["profile"]["test"] != true {
            continue;
        }
        let binary = binary_id(&message).with_context(|| format!("cannot name {program}"))?;
        let ignored = names(program, &["--ignored"])?;
        tests.extend(names(program, &[])?.into_iter().map(|name| Test {
            binary: binary.clone(),
            is_ignored: ignored.contains(&name),
            name,
        }));
    }
    tests.sort_by_cached_key(Test::to_string);
    Ok(tests)
}

fn binary_id(message: &Value) -> Option<String> {
    // `URL#NAME@VERSION`, or `URL#VERSION` if the folder has the package's name.
    let (url, fragment) = message["package_id"].as_str()?.rsplit_once('#')?;
    let package = match fragment.split_once('@') {
        Some((name, _)) => name,
        None => url.rsplit('/').next()?,
    };
    let target = message["target"]["name"].as_str()?;
    Some(match message["target"]["kind"][0].as_str()? {
        "lib" => package.to_owned(),
        "test" => format!("{package}::{target}"),
        kind => format!("{package}::{kind}/{target}"),
    })
}

fn names(program: &str, options: &[&str]) -> Result<Vec<String>> {
    let listed = output(
        Command::new(program)
            .args(["--list", "--format=terse"])
            .args(options),
    )?;
    let names = listed
        .lines()
        .filter_map(|line| line.strip_suffix(": test"));
    Ok(names.map(str::to_owned).collect())
}

fn output(command: &mut Command) -> Result<String> {
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.with_context(|| format!("cannot start {command:?}"))?;
    ensure!(output.status.success(), "{command:?} failed");
    Ok(String::from_utf8(output.stdout)?)
}
