//! One outcome, reported the same everywhere, with the node, the gate and the last lines of the
//! service's log: in `roll`'s exit code and JSON, in `status`, in the worker's log and its API.

use std::time::Duration;

use serde_json::Value;
use windlass_tests::cluster::{Cluster, Report};
use windlass_tests::lab::{Lab, LabSpec, wait_until};

use super::fits;
use super::sentences::{begins, shown};

/// What every report of a failed gate must contain.
struct Failed {
    node: String,
    url: String,
    log: Vec<String>,
    /// Where to look first: file and line.
    place: String,
}

impl Failed {
    fn of(outcome: &Value) -> Self {
        let failure = &outcome["failure"];
        let text = |value: &Value| value.as_str().expect("a text").to_owned();
        let log = failure["log"].as_array().expect("lines");
        let at = &failure["causes"][0]["at"];
        let failed = Self {
            node: text(&failure["node"]),
            url: text(&failure["what"])
                .split(' ')
                .nth(1)
                .map(str::to_owned)
                .unwrap_or_default(),
            log: log.iter().map(text).collect(),
            place: format!("{}:{}", text(&at["file"]), at["line"]),
        };
        assert_eq!(outcome["outcome"], "rolled-back");
        assert_eq!(failure["step"], "gates");
        assert!(failed.url.contains("blog"), "{failure:#}");
        assert!(failed.place.starts_with("sites/blog.yaml:"), "{failure:#}");
        assert!(!failed.log.is_empty(), "no line of the service's log");
        failed
    }

    /// Texts that each report must contain.
    fn words(&self) -> Vec<&str> {
        let cause = "Server site-blog/vps1 is DOWN";
        let log = &self.log;
        assert!(log.iter().any(|line| line.contains(cause)), "{log:#?}");
        vec![&self.node, &self.url, &self.place, cause]
    }
}

#[test]
#[ignore = "lab: needs root"]
fn a_failed_gate_is_told_the_same_everywhere() -> anyhow::Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = Cluster::make(&lab)?;
    cluster.write_site("blog", 8082)?;
    cluster.commit("Add the blog")?;
    cluster.says(&["roll", "--yes"])?.ended(0);

    cluster.replace("sites/blog.yaml", "/health", "/helth")?;
    cluster.commit("Move the health page")?;
    let rolled = cluster.says(&["roll", "--yes", "--format", "json"])?;
    let outcome = rolled.ended(1).json()?;
    fits("outcome", &outcome);
    let failed = Failed::of(&outcome);
    let status = cluster.says(&["status", "--format", "json"])?.ended(1);
    let status = status.json()?;
    fits("status", &status);
    let latest = &status["latest"];
    assert_eq!(latest["commit"], cluster.head()?.as_str());
    for key in ["outcome", "failure", "nodes", "kept"] {
        assert_eq!(latest[key], outcome[key], "{key}");
    }
    let back = "Rolled back: https://blog.example.org/helth";
    begins(&cluster, &["status"], 1, back)?
        .names(&failed.words())
        .names(&["Move the health page"]);
    let again = shown(&cluster, &["roll", "--yes", "--retry"])?;
    assert_eq!(again.code, Some(1), "{again}");
    again
        .has_once(back)
        .has_once("windlass roll --retry")
        .has_sentence(back);

    by_the_worker(&cluster)
}

/// The worker must report the same. It needs another commit, because this one is not retried.
fn by_the_worker(cluster: &Cluster) -> anyhow::Result<()> {
    cluster.replace("sites/blog.yaml", "/helth", "/heelth")?;
    let commit = cluster.commit("Move it elsewhere")?;
    cluster.push()?;
    let mut worker = cluster.worker()?;
    let mut report: Option<Report> = None;
    wait_until(Duration::from_secs(120), || {
        report = worker.report(&commit).ok().flatten();
        report.is_some()
    })?;
    worker.kill()?;
    let api = report.expect("a report").value;
    let failed = Failed::of(&api);
    let log = worker.log_tail(usize::MAX);
    for word in failed.words() {
        assert!(log.contains(word), "{word:?} is not in {log}");
    }
    let next = "next=\"windlass retry demo\"";
    let mut lines = log.lines();
    let told = lines.any(|line| line.contains(" rolled back ") && line.contains(next));
    assert!(told, "the log does not tell it:\n{log}");
    let state = cluster.dir().join("state").display().to_string();
    let status = cluster.says(&["status", "--state", &state, "--format", "json"])?;
    assert_eq!(status.ended(1).json()?["latest"], api);
    cluster
        .says(&["status", "--state", &state])?
        .ended(1)
        .names(&failed.words());
    Ok(())
}
