//! GitHub's merge queue, with a worker that only polls. The repository defines no nodes.

use std::fs::{self, File};
use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, Result};
use windlass_tests::cluster::program;
use windlass_tests::forge::{Fake, ForgeKind, State, Status};
use windlass_tests::lab::wait_until;

use super::fixture::SOON;

struct Worker(Child);

impl Worker {
    /// It logs to the file `log` of the fake's folder.
    fn start(fake: &Fake) -> Result<Self> {
        let (dir, address) = (fake.dir.path(), fake.address());
        let access = "token_file: token, ca_file: ca.pem";
        let config = format!(
            "state: state\nlisten: 127.0.0.1:0\nclusters:\n  - name: example\n    \
             repository: {{ url: {address}/ops/cluster.git, {access} }}\n    \
             forge: {{ kind: github, url: '{address}', project: ops/cluster, {access}, poll: 5s }}\n"
        );
        fs::write(dir.join("worker.yaml"), config)?;
        let mut command = Command::new(program()?);
        command
            .args(["worker", "--config"])
            .arg(dir.join("worker.yaml"));
        let log = File::create(dir.join("log"))?;
        Ok(Self(command.stdin(Stdio::null()).stderr(log).spawn()?))
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

fn status(commit: &str, state: &str, context: &str) -> Status {
    Status {
        commit: commit.to_owned(),
        state: state.to_owned(),
        description: "changes 2 nodes".to_owned(),
        context: context.to_owned(),
        link: "https://windlass.example.org/previews/12".to_owned(),
    }
}

#[test]
fn a_commit_of_the_merge_queue_follows_the_status_of_its_pull_request() -> Result<()> {
    let fake = Fake::start(ForgeKind::GitHub);
    fake.push_main(&[("a", "1")]);
    let merged_head = fake.open(11, "alice", &[("b", "1")]);
    fake.merge(11);
    // A stranger's pull request stays pending.
    let head = fake.open(12, "mallory", &[("a", "2")]);
    let (merged, queued) = ("a".repeat(40), "b".repeat(40));
    fake.state().merge_queue = Some([(11, merged.clone()), (12, queued.clone())].into());
    let passed = status(&merged_head, "success", "windlass/example");
    fake.state().statuses.push(passed);
    let _worker = Worker::start(&fake)?;
    let until = |holds: &dyn Fn(&State) -> bool| {
        let log = || fs::read_to_string(fake.dir.path().join("log")).unwrap_or_default();
        wait_until(SOON, || holds(&fake.state())).with_context(log)
    };
    until(&|state| {
        state
            .status(&queued)
            .is_some_and(|it| it.state == "pending")
    })?;

    // As another worker would set it, beside the statuses of other clusters.
    fake.state().statuses.extend([
        status(&head, "success", "windlass/example"),
        status(&head, "failure", "windlass/other"),
    ]);
    let copy = status(&queued, "success", "windlass/example");
    until(&|state| state.status(&queued) == Some(&copy))?;

    let polls = |state: &State| state.asked("GET", "/matching-refs/");
    let before = polls(&fake.state());
    until(&|state| polls(state) >= before + 2)?;
    let state = fake.state();
    assert_eq!(state.statuses.iter().filter(|it| **it == copy).count(), 1);
    assert_eq!(state.status(&merged), None);
    Ok(())
}
