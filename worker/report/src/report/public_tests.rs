use windlass_engine::acceptance::reported;
use windlass_engine::outcome::StuckNode;
use windlass_engine::plan::fixtures::node;
use windlass_model::codes::plan::QUARANTINED;

use super::*;
use crate::report::message::Text;
use crate::report::roll::{RollSubject, message};
use crate::report::terminal::Layout;

const CRASH: &str =
    "replace: shop 2 crashed on vps1; cause: no user jane; see `windlass app logs shop --failed`";
const ROUTE: &str = "9 of 9 requests for POST /users/jane of shop failed";

#[test]
fn a_reason_keeps_only_what_windlass_wrote() {
    for (stored, public) in [
        ("503 Service Unavailable", "503 Service Unavailable"),
        ("reload: exit status 1: jane", "reload: exit status 1"),
        ("no end within 9 s: a; cause: jane", "no end within 9 s"),
        ("shop crashed; cause: jane\njane", "shop crashed"),
        (
            "a: b; cause: exit status 1: jane",
            "a: b; cause: (withheld)",
        ),
        (
            CRASH,
            "replace: shop 2 crashed on vps1; cause: (withheld); see `windlass app logs shop --failed`",
        ),
        (
            "a: b; cause: jane; see `jane@example.org`",
            "a: b; cause: (withheld)",
        ),
        (ROUTE, "9 of 9 requests for one POST route of shop failed"),
        (
            "requests for GET /jane and other routes of a; requests for GET /ja",
            "requests for one GET route and other routes of a; requests for one GET route",
        ),
        ("9 of 9 requests for shop", "9 of 9 requests for shop"),
    ] {
        assert_eq!(public_reason(stored), public);
        assert_eq!(public_reason(public), public);
    }
}

fn failure(step: &str, what: &str, message: &str, log: &str) -> RollFailure {
    RollFailure {
        log: vec![log.to_owned()],
        ..RollFailure::new(&node("vps1"), step, what, message)
    }
}

fn failed_requests(message: &str) -> RollFailure {
    let entry = format!("- requests-failing shop  # vps1: {ROUTE}");
    failure("soak", Regression::FAILURE, message, &entry)
}

fn rolled_back(failure: RollFailure) -> Outcome {
    Outcome::RolledBack {
        failure,
        nodes: vec![node("vps1")],
        kept: Vec::new(),
        deferred: Vec::new(),
    }
}

/// Each has the visitor's name in another place.
fn outcomes() -> Vec<Outcome> {
    let failures = [
        failure("activate", "activate", CRASH, "jane"),
        failure("drain", "drain", CRASH, ""),
        failure("activate", "activate", "exit status 1: jane", ""),
        failure("activate", "activate", "reload: exit status 1", "jane"),
        failure("gates", "stacks: up on vps1", "exit status 2: jane", ""),
        failure("confirm", "went back by itself", CRASH, ""),
        failed_requests(&format!("vps1: {ROUTE}")),
        failed_requests(&format!("fatal: {ROUTE} on vps1; cause: jane")),
    ];
    let stuck = |why: &str, failure| Outcome::Stuck {
        nodes: vec![StuckNode {
            node: node("vps1"),
            why: why.to_owned(),
            mend: "log in".to_owned(),
        }],
        failure,
    };
    let refused = |finding| Outcome::Refused {
        findings: [finding].into_iter().collect(),
    };
    let others = [
        stuck("start: exit status 1: jane", None),
        stuck("", Some(failure("gates", "up", "exit status 1: jane", ""))),
        refused(Finding::error(QUARANTINED, format!("rolled back: {CRASH}"))),
        refused(Finding::error(STEP_FAILED, "it failed").hint("check the log: jane")),
    ];
    failures
        .into_iter()
        .map(rolled_back)
        .chain(others)
        .collect()
}

#[test]
fn only_the_owner_reads_a_visitors_name_in_a_report() {
    for outcome in outcomes() {
        let message = message(&outcome, &RollSubject::default());
        let [whole, public] = [&message, &message.public()].map(|it| Layout::default().message(it));
        assert!(whole.contains("jane"), "{whole}");
        assert!(!public.contains("jane"), "{public}");
        let json = serde_json::to_string(&outcome.public()).unwrap();
        assert!(!json.contains("jane"), "{json}");
    }
}

#[test]
fn a_public_regression_still_names_what_can_be_accepted() {
    let outcome = rolled_back(failed_requests(ROUTE));
    assert_eq!(reported(&outcome).len(), 1);
    assert_eq!(reported(&outcome.public()), reported(&outcome));
}

#[test]
fn our_words_after_a_private_part_stay() {
    let text = Text::from("Failed: ").join(Text::told("exit status 1: jane."));
    let text = text.ended().words(" Try again.");
    assert_eq!(text.plain(), "Failed: exit status 1: jane. Try again.");
    assert_eq!(text.public().plain(), "Failed: exit status 1. Try again.");
}
