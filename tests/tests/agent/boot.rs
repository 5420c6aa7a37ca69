//! Going back at boot: the files before any service starts, the steps when all have started.

use std::time::Duration;

use windlass_adapters::ports::NodeWriter;
use windlass_engine::observed::TurnRecordPhase;
use windlass_model::release::Release;
use windlass_tests::lab::wait_until;

use super::bench::{Bench, OLD, command, fence, release, turn};

const JOURNAL: &str = "/var/lib/windlass/journal";

/// A slow service, and one that is ordered like the firewall. Both note what they started with.
fn services(text: &str) -> Release {
    let slow = format!(
        "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStartPost=/bin/sleep 3\n\
         ExecStart=/bin/sh -c 'echo {text} unit >>/root/started; cat {OLD} >>/root/started'\n\
         [Install]\nWantedBy=multi-user.target\n"
    );
    let early = format!(
        "[Unit]\nDefaultDependencies=no\nAfter=local-fs.target\n[Service]\nType=oneshot\n\
         RemainAfterExit=yes\nExecStart=/bin/cp {OLD} /root/early\n[Install]\nWantedBy=sysinit.target\n"
    );
    release(&[
        (OLD, &format!("{text}\n")),
        ("/etc/systemd/system/slow.service", &slow),
        ("/etc/systemd/system/windlass-firewall.service", &early),
    ])
}

/// Activates `new` over `old` as "1-b", with this backward step.
async fn activate(bench: &Bench, old: &Release, new: &Release, backward: &str) {
    let mut second = turn(Some(old), new);
    second.backward = vec![command(backward)];
    let staged = bench.nodes.stage(&fence(1), "1-b", new, &second).await;
    staged.unwrap();
    bench.activate("1-b", 600).await.unwrap();
}

async fn unconfirmed(backward: &str) -> Bench {
    let bench = Bench::boot();
    let (old, new) = (release(&[(OLD, "old\n")]), release(&[(OLD, "new\n")]));
    bench.roll("1-a", &turn(None, &old), &old).await;
    activate(&bench, &old, &new, backward).await;
    bench
}

fn wait_for_journal(bench: &Bench, words: &str) {
    let is_there = || bench.read(JOURNAL).contains(words);
    let waited = wait_until(Duration::from_secs(60), is_there);
    assert!(waited.is_ok(), "no {words:?} in {}", bench.read(JOURNAL));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn no_service_starts_with_unconfirmed_files_and_the_steps_wait_for_the_boot() {
    let bench = Bench::boot();
    let (old, new) = (services("old"), services("new"));
    let mut first = turn(None, &old);
    // The recovery was enabled a moment ago, and must not start in the middle of this turn.
    first.forward = vec![command("systemctl -q enable --now slow windlass-firewall")];
    bench.roll("1-a", &first, &old).await;
    activate(&bench, &old, &new, "systemctl is-active slow >>/root/met").await;
    bench.sh("rm /root/started /root/early");
    bench.cut_power();
    bench.wait_rolled_back().await;
    assert_eq!(bench.read("/root/started"), "old unit\nold\n");
    assert_eq!(bench.read("/root/early"), "old\n");
    assert_eq!(bench.read("/root/met"), "active\n");
    let state = bench.status().await;
    assert_eq!(state.rolled_back, [new.meta.digest]);
    let reason = state.latest_turn.unwrap().reason;
    assert_eq!(
        reason,
        "the node went down before the release was confirmed"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_step_that_fails_at_boot_is_tried_again_and_the_lock_is_free_meanwhile() {
    let bench = unconfirmed("test -e /root/address").await;
    bench.cut_power();
    wait_for_journal(&bench, "trying again");
    assert_eq!(bench.phase().await, TurnRecordPhase::RollingBack);
    bench.sh("flock -w 20 /var/lib/windlass/lock touch /root/address");
    bench.wait_rolled_back().await;
    assert!(!bench.read(JOURNAL).contains("stuck"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn the_boot_gives_up_in_the_end_and_a_person_gets_an_answer_at_once() {
    let bench = unconfirmed("echo tried >>/root/tries; test -e /root/mended").await;
    bench.sh(
        "cd /etc/systemd/system; mkdir windlass-recover.service.d
         printf '[Service]\\nEnvironment=\"WINDLASS_BOOT_PAUSES=0 0\"\\n' >windlass-recover.service.d/quick.conf",
    );
    bench.cut_power();
    wait_for_journal(&bench, " stuck");
    assert_eq!(bench.read("/root/tries").lines().count(), 3);
    let answer = bench.sh("sh /var/lib/windlass/agent recover || true");
    assert!(answer.contains("phase\tstuck"), "{answer}");
    assert_eq!(bench.read("/root/tries").lines().count(), 4);
    bench.sh("touch /root/mended; sh /var/lib/windlass/agent recover");
    assert_eq!(bench.phase().await, TurnRecordPhase::RolledBack);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_cancelled_roll_stays_blameless_when_going_back_is_interrupted() {
    let bench = unconfirmed("if mkdir /root/begun; then sleep 20; fi").await;
    bench.sh("systemd-run -q sh /var/lib/windlass/agent rollback \
         --fence 1 --holder roll-1 --cluster example 1-b 'cancelled: ann stopped it'");
    wait_until(Duration::from_secs(60), || bench.exists("/root/begun")).unwrap();
    bench.cut_power();
    bench.wait_rolled_back().await;
    let state = bench.status().await;
    assert_eq!(state.rolled_back, []);
    assert_eq!(
        state.latest_turn.unwrap().reason,
        "cancelled: ann stopped it"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_boot_undoes_a_drain_from_before_it_and_not_that_of_a_turn_under_way() {
    let bench = Bench::boot();
    let one = release(&[(OLD, "old\n")]);
    let mut first = turn(None, &one);
    first.drain = vec![command("touch /root/drained")];
    first.undrain = vec![command("rm /root/drained")];
    let (nodes, fence) = (&bench.nodes, fence(1));
    nodes.stage(&fence, "1-a", &one, &first).await.unwrap();
    nodes.drain(&fence, "1-a", &bench.name).await.unwrap();
    bench.sh("systemctl start --wait windlass-recover");
    assert!(bench.exists("/root/drained"));
    bench.cut_power();
    wait_until(Duration::from_secs(60), || !bench.exists("/root/drained")).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_damaged_agent_and_damaged_recovery_units_are_installed_again() {
    let bench = Bench::boot();
    let one = release(&[(OLD, "old\n")]);
    bench.stage("1-a", None, &one).await;
    let agent = bench.sh("readlink /var/lib/windlass/agent");
    let whole = bench.read(&agent);
    for damaged in ["", &whole[..whole.len() / 2], "no-such-program\n"] {
        std::fs::write(bench.path(&agent), damaged).unwrap();
        assert_eq!(bench.phase().await, TurnRecordPhase::Staged);
        assert!(bench.read(&agent) == whole);
    }
    bench.sh("cd /etc/systemd/system; true >windlass-recover.service
         rm sysinit.target.wants/windlass-recover-files.service");
    bench.stage("1-b", None, &one).await;
    let enabled = bench.sh("systemctl is-enabled windlass-recover windlass-recover-files");
    assert_eq!(enabled, "enabled\nenabled");
}
