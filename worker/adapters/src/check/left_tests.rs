//! Runs that are aborted at any moment, also while their sandbox is being made, leave no process
//! behind.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use crate::check::cgroup::cages;
use crate::check::{Program, Sandbox};

const CHILD: &str = "WINDLASS_TEST_LOOKS";
/// Microseconds. A sandbox is ready after some 20 ms, so runs that are aborted within this time
/// reach every step of its making.
const LONGEST: u64 = 40_000;
const AT_ONCE: usize = 8;
/// Sets the number of aborted runs, for longer tests.
const LOOKS: &str = "WINDLASS_TEST_ROUNDS";

/// The same moments every time.
fn moments() -> impl Iterator<Item = Duration> {
    let mut seed: u64 = 0x5eed;
    std::iter::repeat_with(move || {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        Duration::from_micros((seed >> 33) % LONGEST)
    })
}

fn waits_for_ever() -> Program {
    Program {
        file: PathBuf::from("/bin/dash"),
        argument: "-s",
        cpu_seconds: 2,
        wall: Duration::from_secs(600),
        data_bytes: 64 << 20,
        processes: 16,
        output_bytes: 1 << 20,
    }
}

/// The living processes: their own id, the parent's and the group's.
fn processes() -> Vec<(u32, u32, u32)> {
    let stats = std::fs::read_dir("/proc").unwrap().flatten();
    let stats = stats.filter_map(|entry| std::fs::read_to_string(entry.path().join("stat")).ok());
    let of = |stat: String| {
        let (pid, rest) = stat.split_once(' ')?;
        let mut rest = rest.rsplit_once(") ")?.1.split(' ');
        let alive = rest.next()? != "Z";
        let mut number = || rest.next()?.parse().ok();
        alive.then_some((pid.parse().ok()?, number()?, number()?))
    };
    stats.filter_map(of).collect()
}

#[track_caller]
fn wait_until(mut is_true: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(30);
    while !is_true() {
        assert!(Instant::now() < deadline, "{:?}", processes());
        std::thread::yield_now();
    }
}

/// Waits until these groups are empty. Each sandbox has a group of its own, named after the process
/// that the test started.
#[track_caller]
fn are_gone(groups: &BTreeSet<u32>) {
    wait_until(|| {
        !processes()
            .iter()
            .any(|(_, _, group)| groups.contains(group))
    });
}

async fn run_until(sandbox: Sandbox, until: Duration) -> u32 {
    let begun = sandbox.begin(waits_for_ever()).await.unwrap();
    let group = begun.id().unwrap();
    let ended = tokio::time::timeout(until, sandbox.run_with_input(begun, b"sleep 1000\n"));
    assert!(ended.await.is_err(), "it ended by itself");
    group
}

#[tokio::test]
async fn looks_that_were_given_up_leave_nothing() {
    let rounds = std::env::var(LOOKS).map_or(250, |rounds| rounds.parse().unwrap());
    let (sandbox, mut running, mut groups) = (Sandbox::default(), JoinSet::new(), BTreeSet::new());
    for until in moments().take(rounds) {
        if running.len() == AT_ONCE {
            groups.insert(running.join_next().await.unwrap().unwrap());
        }
        running.spawn(run_until(sandbox.clone(), until));
    }
    groups.extend(running.join_all().await);
    are_gone(&groups);
    if let Ok(cages) = cages() {
        assert_eq!(cages.left(), 0, "cgroups are left");
    }
}

/// The child process of the test below.
#[tokio::main(flavor = "current_thread")]
async fn look_for_ever() {
    let mut running = JoinSet::new();
    for until in moments() {
        if running.len() == AT_ONCE {
            running.join_next().await;
        }
        running.spawn(run_until(Sandbox::default(), until));
    }
}

#[test]
fn a_worker_that_is_killed_leaves_no_sandbox() {
    if std::env::var_os(CHILD).is_some() {
        return look_for_ever();
    }
    for after in moments().take(10) {
        let mut worker = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "--nocapture"])
            .arg("check::enter::tests::a_worker_that_is_killed_leaves_no_sandbox")
            .env(CHILD, "1")
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        let of_worker = |(_, parent, _): &(u32, u32, u32)| *parent == worker.id();
        wait_until(|| processes().iter().any(of_worker));
        std::thread::sleep(after);
        // A stopped worker begins no further sandbox while the test lists the existing ones, which
        // go on.
        let stop = ["-STOP".to_owned(), worker.id().to_string()];
        assert!(Command::new("kill").args(stop).status().unwrap().success());
        let mut own = processes();
        own.retain(of_worker);
        worker.kill().unwrap();
        worker.wait().unwrap();
        are_gone(&own.into_iter().map(|(pid, ..)| pid).collect());
    }
}
