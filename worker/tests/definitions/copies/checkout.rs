//! A cluster repository on disk, with the real program and the real Git.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output};

use serde_json::Value;
use tempfile::TempDir;

use crate::definitions::fixture::root;

pub(crate) const FIRST_RELEASE: &str = "4309652";

/// The folders of `tests/compat`.
pub(crate) fn releases() -> Vec<String> {
    let entries = fs::read_dir(root().join("tests/compat")).unwrap();
    let releases: Vec<String> = entries
        .map(Result::unwrap)
        .filter(|entry| entry.path().join("starter.tar.gz").exists())
        .map(|entry| entry.file_name().into_string().unwrap())
        .collect();
    assert!(releases.len() >= 3, "{releases:?}");
    releases
}

pub(crate) struct Checkout {
    home: TempDir,
}

impl Checkout {
    /// The cluster is in a subfolder, where paths from Git's root differ from its own.
    pub(crate) fn empty() -> Self {
        let home = tempfile::tempdir().unwrap();
        let checkout = Self { home };
        fs::create_dir_all(checkout.path("")).unwrap();
        checkout.sh("git init -q ..");
        checkout
    }

    pub(crate) fn today() -> Self {
        let checkout = Self::empty();
        checkout.run("init .", 0);
        checkout
    }

    pub(crate) fn of(release: &str) -> Self {
        let checkout = Self::empty();
        let archive = root().join(format!("tests/compat/{release}/starter.tar.gz"));
        checkout.sh(&format!("tar xzf '{}'", archive.display()));
        checkout
    }

    pub(crate) fn path(&self, path: &str) -> PathBuf {
        self.home.path().join("git/cluster").join(path)
    }

    pub(crate) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path(path)).unwrap()
    }

    pub(crate) fn write(&self, path: &str, text: &str) {
        fs::write(self.path(path), text).unwrap();
    }

    pub(crate) fn edit(&self, path: &str, from: &str, to: &str) {
        let text = self.read(path);
        assert!(text.contains(from), "{path} lacks {from:?}");
        self.write(path, &text.replacen(from, to, 1));
    }

    fn output(&self, command: &mut Command) -> Output {
        command
            .current_dir(self.path(""))
            .env("HOME", self.home.path())
            .env_remove("XDG_CONFIG_HOME")
            .env_remove("XDG_DATA_HOME")
            .env("XDG_STATE_HOME", self.home.path().join("state"))
            .output()
            .unwrap()
    }

    #[track_caller]
    pub(crate) fn sh(&self, script: &str) -> String {
        let output = self.output(Command::new("sh").args(["-ec", script]));
        let text = printed(&output);
        assert!(output.status.success(), "{script}\n{text}");
        text
    }

    pub(crate) fn commit(&self) {
        self.sh(
            "git add -A; git -c user.name=Test -c user.email=test@example.org commit -qm Change",
        );
    }

    pub(crate) fn windlass(&self, line: &str) -> Output {
        self.output(Command::new(env!("CARGO_BIN_EXE_windlass")).args(line.split(' ')))
    }

    /// Standard output and standard error of a command that must end with this code.
    #[track_caller]
    pub(crate) fn run(&self, line: &str, code: i32) -> String {
        let output = self.windlass(line);
        let text = printed(&output);
        assert_eq!(output.status.code(), Some(code), "{line}\n{text}");
        text
    }

    /// A command that must refuse with these words, and write nothing.
    #[track_caller]
    pub(crate) fn refuses(&self, line: &str, words: &str) -> String {
        let files = || self.sh("find . -type f -exec cksum {} + | sort");
        let before = files();
        let text = self.run(line, 1);
        assert!(text.contains(words), "{text}");
        assert_eq!(files(), before);
        text
    }

    pub(crate) fn json(&self, line: &str) -> Value {
        let output = self.windlass(&format!("{line} --format json"));
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", printed(&output)))
    }

    pub(crate) fn listed(&self, name: &str) -> Value {
        let list = self.json("component list");
        let mut components = list.as_array().unwrap().iter();
        let found = components.find(|entry| entry["name"] == name);
        found.unwrap().clone()
    }

    pub(crate) fn components(&self) -> Vec<String> {
        let names = self.sh("ls components");
        names.lines().map(str::to_owned).collect()
    }
}

fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr[..]].concat()).into_owned()
}
