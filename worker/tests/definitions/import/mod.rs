//! `windlass import`, compared with what BIND and HAProxy make of the same input. In `data/`, each
//! line that must be reported ends in `expect: not-imported` or `expect: review`.

mod haproxy;
mod zones;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use serde_json::Value;
use tempfile::TempDir;

use crate::definitions::fixture::{Repository, root};

fn data(name: &str) -> PathBuf {
    root()
        .join("worker/tests/definitions/import/data")
        .join(name)
}

/// The starter repository in a folder.
struct Checkout(TempDir);

impl Checkout {
    fn new() -> Self {
        let checkout = Self(tempfile::tempdir().unwrap());
        let init = checkout
            .windlass()
            .arg("init")
            .arg(checkout.path("cluster"))
            .output()
            .unwrap();
        assert!(init.status.success(), "{init:?}");
        checkout
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn input(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        fs::write(self.path(name), content).unwrap();
        self.path(name)
    }

    fn windlass(&self) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_windlass"));
        command.env("XDG_STATE_HOME", self.path("state"));
        command
    }

    fn repository(&self) -> Repository {
        Repository::at(&self.path("cluster"))
    }

    fn run(&self, args: &str, files: &[PathBuf]) -> Output {
        self.windlass()
            .current_dir(self.path("cluster"))
            .arg("import")
            .args(args.split(' '))
            .args(files)
            .output()
            .unwrap()
    }

    #[track_caller]
    fn import(&self, args: &str, files: &[PathBuf]) -> Value {
        let output = self.run(&format!("{args} --format json"), files);
        assert!(output.status.success(), "{}", printed(&output));
        serde_json::from_slice(&output.stdout).unwrap()
    }

    #[track_caller]
    fn writes_nothing(&self, args: &str, content: &str, code: i32, message: &str) {
        let before = self.repository().snapshot;
        let output = self.run(args, &[self.input("input", content)]);
        let text = printed(&output);
        assert!(
            output.status.code() == Some(code) && text.contains(message),
            "{message}: {}\n{text}",
            output.status
        );
        assert!(self.repository().snapshot == before, "{message}");
    }
}

fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&[output.stdout.as_slice(), &output.stderr].concat()).into_owned()
}

#[track_caller]
fn assert_notes(summary: &Value, file: &Path) {
    let text = fs::read_to_string(file).unwrap();
    let expected: BTreeMap<u64, &str> = (1..)
        .zip(text.lines())
        .filter_map(|(number, line)| Some((number, line.split_once("expect: ")?.1)))
        .collect();
    let mut reported = BTreeMap::new();
    for note in summary["notes"].as_array().unwrap() {
        if note["file"].as_str() == file.to_str() && note["kind"] != "replaced" && note["line"] != 0
        {
            let kind = note["kind"].as_str().unwrap();
            reported
                .entry(note["line"].as_u64().unwrap())
                .or_insert(kind);
        }
    }
    assert_eq!(
        reported,
        expected,
        "{}: {}",
        file.display(),
        summary["notes"]
    );
}
