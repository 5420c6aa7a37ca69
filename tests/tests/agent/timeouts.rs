//! A timeout or an interruption ends all processes of a command, but no service that it has started.

use std::time::Duration;

use windlass_adapters::ports::{NodeError, NodeWriter};
use windlass_model::release::Command;
use windlass_tests::lab::wait_until;

use super::bench::{Bench, OLD, command, fence, membership_step, release, turn};

const STEP_BYTES: &str = include_str!("../../../worker/service/src/members/step_bytes.sh");
const INTERRUPT: &str = include_str!("../../../worker/service/src/members/interrupt.sh");
/// Four processes leave the process group. One ignores SIGTERM, and has no parent or environment left.
const HANGS: &str = r#"
systemctl restart daemon
(env -i setsid sh -c 'trap "" TERM; exec /bin/sleep 7001' &)
setsid sleep 7002 &
runuser nobody -s /bin/sh -c 'sleep 7003; true' &
su - nobody -s /bin/sh -c 'sleep 7004; true' 2>/dev/null &
until [ "$(sh /run/count)" = 4 ]; do sleep 0.1; done
touch /run/hangs
wait"#;
const SET_UP: &str = r"
printf '[Service]\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/daemon.service
systemctl daemon-reload
echo 'grep -lsazx 700[1-4] /proc/[0-9]*/cmdline | wc -l' >/run/count";

fn hanging(timeout: u32) -> Command {
    Command {
        timeout,
        label: "hang".to_owned(),
        ..command(HANGS)
    }
}

fn assert_only_the_service_is_left(bench: &Bench) {
    let left = bench.sh("rm /run/hangs && sh /run/count && systemctl is-active daemon");
    assert_eq!(Vec::from_iter(left.lines()), ["0", "active"]);
}

fn has(bench: &Bench, path: &str) -> bool {
    let test = bench.node().try_sh(&format!("test -e {path}"));
    test.unwrap().status.success()
}

fn why<T: std::fmt::Debug>(answer: Result<T, NodeError>) -> String {
    match answer {
        Err(NodeError::Failed { why, .. }) => why,
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_timeout_or_an_interruption_leaves_only_services() {
    let bench = Bench::boot();
    let (nodes, name) = (&bench.nodes, &bench.name);
    let (one, two) = (release(&[(OLD, "one\n")]), release(&[(OLD, "two\n")]));
    bench.sh(SET_UP);
    bench.roll("1-a", &turn(None, &one), &one).await;

    assert_eq!(nodes.run(name, HANGS, 8).await.unwrap().0, None);
    assert_only_the_service_is_left(&bench);

    let mut step = membership_step(&one, &[]);
    step.commands = vec![hanging(8)];
    let failure = why(nodes.carry_out(&step, &[]).await);
    assert_eq!(failure, "hang: not done within 8 seconds");
    assert_only_the_service_is_left(&bench);

    step.commands = vec![hanging(600)];
    let other = bench.other_worker();
    let running = tokio::spawn(async move { other.carry_out(&step, &[]).await });
    wait_until(Duration::from_secs(60), || has(&bench, "/run/hangs")).unwrap();
    let script = format!("set -- demo\n{INTERRUPT}");
    assert_eq!(nodes.run(name, &script, 10).await.unwrap().0, Some(0));
    let failure = why(running.await.unwrap());
    assert!(failure.starts_with("hang: interrupted"), "{failure}");
    assert_only_the_service_is_left(&bench);

    let mut second = turn(Some(&one), &two);
    second.forward = vec![hanging(8)];
    nodes.stage(&fence(1), "1-b", &two, &second).await.unwrap();
    let failure = why(bench.activate("1-b", 60).await);
    assert!(failure.contains("not done within 8 seconds"), "{failure}");
    assert_only_the_service_is_left(&bench);

    a_transfer_counts_as_work(&bench).await;
}

async fn a_transfer_counts_as_work(bench: &Bench) {
    bench.sh("systemd-run -q --unit=transfer sh -c 'head -c 50M /dev/zero >/var/tmp/copy; touch /run/copied; sleep 600'");
    wait_until(Duration::from_secs(60), || has(bench, "/run/copied")).unwrap();
    // No process begins in the future, so with a negative age only the unit counts.
    for (arguments, counts) in [
        ("-60 transfer", true),
        ("-60 transfer.service", true),
        ("-60 daemon", false),
        // A new process of another service is not the step's.
        ("120 daemon", false),
    ] {
        let script = format!("set -- {arguments}\n{STEP_BYTES}");
        let (_, printed) = bench.nodes.run(&bench.name, &script, 10).await.unwrap();
        let bytes: u64 = printed.trim().parse().unwrap();
        assert_eq!(bytes >= 50 << 20, counts, "{arguments}: {bytes}");
    }
    let own = format!("head -c 50M /dev/zero >/var/tmp/copy; set -- 120 daemon\n{STEP_BYTES}");
    let (_, printed) = bench.nodes.run(&bench.name, &own, 30).await.unwrap();
    assert!(
        printed.trim().parse::<u64>().unwrap() >= 50 << 20,
        "{printed}"
    );
}
