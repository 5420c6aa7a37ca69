//! A worker's folder with `notify` in its configuration.

use std::fs;
use std::process::Command;

use crate::daemon::fixture::DaemonFixture;

/// What the file `token` holds; every secret of these tests contains it.
pub(super) const SECRET: &str = "Hunter2Hunter2";
pub(super) const PAGE: &str = "https://windlass.example.org";

impl DaemonFixture {
    pub(super) fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), format!("{text}\n")).unwrap();
    }

    /// Replaces what an earlier call added. `more`: further keys of `notify`, or of the file.
    pub(super) fn notify(&self, targets: &[String], more: &str) {
        let config = fs::read_to_string(self.path("worker.yaml")).unwrap();
        let config = config.split("public_url:").next().unwrap();
        let targets = targets.join(" }, { ");
        let notify = format!("notify:\n  targets: [{{ {targets} }}]\n{more}");
        self.write(
            "worker.yaml",
            &format!("{config}public_url: {PAGE}\n{notify}"),
        );
        // As an editor on Windows saves it.
        self.write("token", &format!("\u{feff}{SECRET}\r"));
    }

    /// The exit code and the output of `windlass notify test`, on one line.
    pub(super) fn notify_test(&self, words: &[&str]) -> (i32, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_windlass"));
        command.args(["notify", "test"]).args(words).arg("--config");
        let output = command.arg(self.path("worker.yaml")).output().unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(!printed.contains(SECRET), "{printed}");
        let words: Vec<_> = printed.split_whitespace().collect();
        (output.status.code().unwrap(), words.join(" "))
    }

    pub(super) fn notify_test_gives(&self, code: i32, words: &str) {
        let (found, printed) = self.notify_test(&[]);
        assert!(
            found == code && printed.contains(words),
            "{words}: {found}: {printed}"
        );
    }
}
