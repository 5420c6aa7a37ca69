//! What a node says of a failure: which step, whose output, and whether the release is to blame.

use windlass_adapters::ports::{NodeError, NodeWriter};
use windlass_model::release::{Command, Release};

use super::bench::{Bench, OLD, command, fence, release, turn};

fn labelled(label: &str, run: &str) -> Command {
    Command {
        label: label.to_owned(),
        ..command(run)
    }
}

async fn stage(bench: &Bench, token: &str, forward: &[Command], backward: &[Command]) -> Release {
    let new = release(&[(OLD, token)]);
    let mut first = turn(None, &new);
    first.forward = forward.to_vec();
    first.backward = backward.to_vec();
    let staged = bench.nodes.stage(&fence(1), token, &new, &first).await;
    staged.unwrap();
    new
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn an_answer_quotes_the_step_that_failed_and_no_other() {
    let bench = Bench::boot();
    let noise = command("echo noise");
    let migrate = labelled("migrate", "echo no such; echo table >&2; exit 3");
    let forward = [noise.clone(), migrate];
    stage(&bench, "1-a", &forward, &forward[..1]).await;
    let failed = bench.activate("1-a", 60).await;
    let Err(NodeError::Failed { log, .. }) = failed else {
        panic!("{failed:?}");
    };
    assert_eq!(log, ["no such", "table"]);

    let stop = labelled("stop named", "cat /root/words 2>/dev/null || true; exit 4");
    let later = labelled("reload haproxy", "echo a consequence; exit 5");
    stage(&bench, "1-b", &forward, &[noise, stop, later]).await;
    let why = |answer| match answer {
        Err(NodeError::Stuck { why, .. }) => why,
        other => panic!("{other:?}"),
    };
    let both = "migrate: exit status 3; rollback failed: stop named: exit status 4";
    assert_eq!(why(bench.activate("1-b", 60).await), both);
    bench.sh("echo it hangs >/root/words");
    assert_eq!(
        why(bench.rollback("1-b").await),
        "rollback: stop named: exit status 4: it hangs"
    );
    assert_eq!(bench.status().await.latest_turn.unwrap().reason, both);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn only_a_cancellation_is_blameless_and_no_name_that_looks_like_one() {
    let bench = Bench::boot();
    let mut blamed = Vec::new();
    for (token, label) in [("1-a", "cancelled-orders"), ("1-b", "cancelled")] {
        let new = stage(&bench, token, &[labelled(label, "false")], &[]).await;
        bench.activate(token, 60).await.unwrap_err();
        blamed.push(new.meta.digest);
        let state = bench.status().await;
        assert_eq!(state.rolled_back, blamed);
        assert!(!state.latest_turn.unwrap().reason.starts_with("cancelled: "));
    }
    for (token, reason, is_blamed) in [
        ("1-c", "cancelled-orders: vps1: no answer", true),
        ("1-d", "cancelled: ann stopped it", false),
    ] {
        let new = stage(&bench, token, &[], &[]).await;
        bench.activate(token, 60).await.unwrap();
        let (nodes, fence) = (&bench.nodes, fence(1));
        let back = nodes.rollback(&fence, token, &bench.name, reason).await;
        back.unwrap();
        blamed.extend(is_blamed.then_some(new.meta.digest));
        assert_eq!(bench.status().await.rolled_back, blamed);
    }
}
