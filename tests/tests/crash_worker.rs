//! kill -9 of `windlass worker` in the middle of a push's roll, on real machines and with the
//! embedded queue: the next worker ends the roll, reports its outcome once, and every node holds
//! one whole release.

use std::time::Duration;

use windlass_tests::cluster::{Cluster, NOTE, Worker, two_machines};
use windlass_tests::lab::{Lab, wait_until};

/// Slow enough to be killed at every step, and broken where /root/bad exists. The gate differs for
/// each text, because one that failed before the roll would not count.
fn slow() -> String {
    let check = "checks:\n  - { run: sleep 1, on: node }\n";
    let gate = "  - { command: 'sleep 1; test ! -e /root/bad # {{ vars.text }}', deadline: 5s }\n";
    format!("{NOTE}{gate}{check}")
}

/// The one outcome that the worker reports about the commit, once it has completed every event.
fn outcome_of(worker: &Worker, commit: &str, when: &str) -> anyhow::Result<String> {
    let ended = wait_until(Duration::from_secs(90), || {
        worker.report(commit).is_ok_and(|report| report.is_some())
            && worker.is_idle().is_ok_and(|idle| idle)
    });
    assert!(ended.is_ok(), "{when}: {}", worker.log_tail(40));
    let all = worker.reports(commit)?;
    let [report] = all.as_slice() else {
        panic!(
            "{when}: told {} times: {all:#?}\n{}",
            all.len(),
            worker.log_tail(60)
        );
    };
    Ok(report.outcome.clone())
}

fn killed_when(
    cluster: &Cluster,
    worker: &mut Worker,
    node: &str,
    says: &str,
    text: &str,
) -> anyhow::Result<String> {
    let commit = cluster.noted(&slow(), text, 2)?;
    cluster.push()?;
    worker.until(node, says)?;
    worker.kill()?;
    worker.restart()?;
    outcome_of(
        worker,
        &commit,
        &format!("killed when {node} said {says:?}"),
    )
}

fn begin() -> anyhow::Result<(Lab, Cluster, Worker)> {
    let lab = two_machines()?;
    let cluster = Cluster::with_note(&lab)?;
    let worker = cluster.worker()?;
    let commit = cluster.noted(&slow(), "slow", 2)?;
    cluster.push()?;
    assert_eq!(outcome_of(&worker, &commit, "to begin with")?, "rolled-out");
    Ok((lab, cluster, worker))
}

#[test]
#[ignore = "lab: needs root"]
fn a_killed_worker_is_followed_by_one_that_ends_the_roll() -> anyhow::Result<()> {
    let (lab, cluster, mut worker) = begin()?;
    on_the_way_back(&lab, &cluster, &mut worker)?;
    on_the_way_out(&lab, &cluster, &mut worker)
}

fn on_the_way_out(lab: &Lab, cluster: &Cluster, worker: &mut Worker) -> anyhow::Result<()> {
    let mut held = "slow".to_owned();
    for (node, says, untouched) in [
        ("vps1", "checks it", true),
        ("homelab", "is changed", false),
        ("homelab", "must stay healthy", false),
        ("homelab", "runs the new release", false),
        ("vps1", "is changed", false),
        ("vps1", "is probed", false),
    ] {
        let text = format!("{node} {says}").replace(' ', "-");
        let outcome = killed_when(cluster, worker, node, says, &text)?;
        match outcome.as_str() {
            "rolled-out" => held = text,
            // The turn under way may have ended with its worker, but no other node goes back.
            "rolled-back" => assert!(!untouched, "{text}"),
            other => panic!("{text}: {other}"),
        }
        cluster.notes(lab, &held)?;
        cluster.is_whole(lab)?;
    }
    Ok(())
}

fn on_the_way_back(lab: &Lab, cluster: &Cluster, worker: &mut Worker) -> anyhow::Result<()> {
    lab.node("vps1").sh("touch /root/bad")?;
    for node in ["vps1", "homelab"] {
        let text = format!("bad-{node}");
        let outcome = killed_when(cluster, worker, node, "rolls back", &text)?;
        assert_eq!(outcome, "rolled-back", "{node}");
        cluster.notes(lab, "slow")?;
        cluster.is_whole(lab)?;
        let report = worker.report(&cluster.head()?)?.expect("it was told");
        assert_eq!(report.value["failure"]["step"], "gates", "{}", report.text);
        assert!(worker.is_quarantined(&report)?, "{}", report.text);
    }
    lab.node("vps1").sh("rm /root/bad").map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn a_stop_while_a_roll_is_resumed_takes_it_back_first() -> anyhow::Result<()> {
    let (lab, cluster, mut worker) = begin()?;
    lab.node("vps1").sh("touch /root/bad")?;
    // The gate keeps the resumed roll, and with it the start, waiting.
    let patient = slow().replace("deadline: 5s", "deadline: 200s");
    let commit = cluster.noted(&patient, "resumed", 2)?;
    cluster.push()?;
    worker.until("vps1", "is probed")?;
    worker.kill()?;
    worker.respawn()?;
    wait_until(Duration::from_secs(60), || {
        worker.log().is_ok_and(|log| log.contains("resuming an"))
    })?;
    assert!(worker.get("/readyz").is_err(), "{}", worker.log_tail(30));
    assert!(worker.terminate()?.success(), "{}", worker.log_tail(30));
    cluster.notes(&lab, "slow")?;
    cluster.is_whole(&lab)?;

    lab.node("vps1").sh("rm /root/bad")?;
    worker.restart()?;
    wait_until(Duration::from_secs(90), || {
        let report = worker.report(&commit);
        report.is_ok_and(|own| own.is_some_and(|own| own.outcome == "rolled-out"))
    })?;
    cluster.notes(&lab, "resumed")
}
