//! Each reason reads back as it was written, and its text is the one that released versions store.

use super::*;
use crate::ids::NodeName;

#[test]
fn rollback_reasons_read_back() {
    let nodes: [NodeName; 2] = ["vps1", "vps2"].map(|name| name.parse().unwrap());
    let failed = |what, message| RollbackReason::Failed {
        what,
        node: &nodes[1],
        message,
    };
    for (reason, text) in [
        (RollbackReason::Cancelled("stopped"), "cancelled: stopped"),
        (RollbackReason::Manual, "a person asked for it"),
        (failed("a: up", "b: vps1: c"), "a: up: vps2: b: vps1: c"),
        (
            failed("cancelled-orders: up", "503"),
            "cancelled-orders: up: vps2: 503",
        ),
        (
            failed("cancelled: up", "503"),
            "failed: cancelled: up: vps2: 503",
        ),
        (
            RollbackReason::OnNode("cancelled: x"),
            "failed: cancelled: x",
        ),
        (RollbackReason::OnNode("failed: x"), "failed: x"),
    ] {
        assert_eq!(reason.to_string(), text);
        assert_eq!(RollbackReason::parse(text, &nodes), reason);
        let is_cancelled = matches!(reason, RollbackReason::Cancelled(_));
        assert_eq!(RollbackReason::is_cancelled(text), is_cancelled);
    }
}

#[test]
fn stuck_reasons_read_back() {
    for (reason, text) in [
        (
            StuckReason::Unreachable("timeout (ssh)"),
            "it does not answer any more: timeout (ssh)",
        ),
        (
            StuckReason::TakenOver("fence 7"),
            "a newer roll took over (fence 7)",
        ),
        (
            StuckReason::KeptForMembers("vps2"),
            "it keeps the new release while another member is not in (vps2)",
        ),
        (
            StuckReason::Interrupted,
            "it was stopped before this turn was taken back",
        ),
        (StuckReason::RollbackFailed("run x"), "run x"),
    ] {
        assert_eq!(reason.to_string(), text);
        assert_eq!(StuckReason::parse(text), reason);
    }
}

#[test]
fn probe_failures_read_back_with_and_without_details() {
    use ProbeFailure::{Certificate, HostUnreachable, NoRoute, Other, Refused, Status, TimedOut};
    let silent = [Refused, TimedOut, HostUnreachable, NoRoute];
    for failure in silent.into_iter().chain([Status(503), Certificate, Other]) {
        assert_eq!(failure.is_silent(), silent.contains(&failure));
        for detail in ["", " within 5 s", ": more"] {
            assert_eq!(ProbeFailure::parse(&format!("{failure}{detail}")), failure);
        }
    }
    for seen in ["refused-1 cannot be reached", "5034 rows", "é", ""] {
        assert_eq!(ProbeFailure::parse(seen), Other, "{seen}");
    }
}

#[test]
fn output_is_found_after_every_ending() {
    for (end, text) in [
        (CommandEnd::Exit(-1), "exit status -1"),
        (CommandEnd::GateTimeout(30), "no end within 30 s"),
        (CommandEnd::StepTimeout(60), "not done within 60 seconds"),
    ] {
        assert_eq!(end.to_string(), text);
        let line = format!("restart app: {end}");
        assert_eq!(CommandEnd::before_output(&line), None);
        let quoting = format!("{line}: password, exit status 2: more");
        assert_eq!(CommandEnd::before_output(&quoting), Some(line.as_str()));
    }
}

#[test]
fn review_blocks_skips_and_advice_read_back() {
    let held = ReviewBlock::Held {
        pull_request: 7,
        by: "a is held by b",
    };
    let diverged = ReviewBlock::Diverged {
        pull_requests: vec![7, 12],
    };
    for block in [&held, &diverged] {
        assert_eq!(ReviewBlock::parse(&block.to_string()).as_ref(), Some(block));
    }
    let released = "merging request 7, 12 rolls something else than was reviewed";
    assert_eq!(ReviewBlock::parse(released), Some(diverged));
    assert_eq!(
        ReviewBlock::parse("request 7 is held by a is held by b"),
        Some(held)
    );
    for skip in [
        SkipReason::WaitsForMembers("for vps2"),
        SkipReason::Other("it was not asked"),
    ] {
        assert_eq!(SkipReason::parse(&skip.to_string()), skip);
    }
    let advice = Advice::new("windlass check", "see why");
    assert_eq!(Advice::parse(&advice.to_string()), Some(advice));
}

#[test]
fn remedies_for_secrets_read_back() {
    let (name, path) = ("mesh.vps1", "secrets/mesh.vps1.age");
    for remedy in [
        SecretRemedy::Make,
        SecretRemedy::Derive,
        SecretRemedy::Set { name, path },
    ] {
        assert_eq!(SecretRemedy::parse(&remedy.to_string()), Some(remedy));
    }
    assert_eq!(
        SecretRemedy::parse("delete it and run `windlass secret make`"),
        None
    );
}

#[test]
fn a_timeout_is_told_from_a_wrong_answer() {
    use GateFailure::{BadGateway, Fatal, Unanswered, Wrong};
    for (seen, failure) in [
        ("no answer within 4 s", Unanswered),
        ("TLS: no answer within 5 s", Unanswered),
        ("no end within 30 s: ", Unanswered),
        ("exit status 75: web fails its health check", Unanswered),
        ("vps1 cannot be reached: timed out", Unanswered),
        ("503 Service Unavailable", BadGateway),
        ("500", Wrong),
        ("refused", Wrong),
        ("the host cannot be reached", Wrong),
        ("exit status 1: no answer", Wrong),
        ("exit status 1: fatal: a; cause: b", Wrong),
        ("fatal: not a git repository", Wrong),
        ("fatal: shop 2 crashed; cause: no answer", Fatal),
    ] {
        assert_eq!(GateFailure::parse(seen), failure, "{seen}");
    }
}
