//! The comment, the status and the notice after the merge, outcome by outcome.

use windlass_engine::outcome::{Cause, RollFailure, StuckNode};
use windlass_engine::plan::{Merge, ReviewState};
use windlass_model::codes::Code;
use windlass_model::codes::plan::{
    CANCELLED, DIVERGED, FROZEN, HELD, LOCKED, NODE_DOWN, QUARANTINED,
};

use super::*;
use crate::preview::{
    comment_merged, is_preview_comment, noticed, result_comment, result_notice, result_status,
    status_merged,
};

const ROLL: &str = "5b0e0ab5-7e3c-4f4e-9a3f-4a3f0f3b7c11";

fn refused(code: Code, words: &str) -> Outcome {
    Outcome::Refused {
        findings: Findings::from_iter([Finding::error(code, words)]),
    }
}

fn failure(step: &str, what: &str, message: &str) -> RollFailure {
    let mut failure = RollFailure::new(&node("vps2"), step, what, message);
    failure.log = ["/close", "```", "refused", "refused", "refused"]
        .map(str::to_owned)
        .to_vec();
    failure.causes.push(Cause {
        at: Location::new("sites/blog.yaml", 3, 7),
        why: "probably this port: does the application listen there?".to_owned(),
    });
    failure
}

fn back(failure: RollFailure) -> Outcome {
    Outcome::RolledBack {
        failure,
        nodes: vec![node("vps1"), node("vps2")],
        kept: vec![],
        deferred: Vec::new(),
    }
}

fn unavailable() -> RollFailure {
    let what = "haproxy: https://blog.example.org/ on vps2";
    failure("gates", what, "503 Service Unavailable")
}

/// How a merge ended that was reviewed as it was rolled, and who gets a notice.
fn outcomes() -> Vec<(&'static str, Outcome, bool)> {
    let both = || vec![node("vps1"), node("vps2")];
    let kept = Outcome::RolledBack {
        failure: unavailable(),
        nodes: vec![node("vps2")],
        kept: vec![node("vps1")],
        deferred: Vec::new(),
    };
    vec![
        ("unchanged", Outcome::Unchanged { skipped: vec![] }, false),
        (
            "rolled_out",
            Outcome::RolledOut {
                nodes: both(),
                skipped: vec![],
                uncounted: [].into(),
            },
            false,
        ),
        (
            "rolled_out_with_a_node_behind",
            Outcome::RolledOut {
                nodes: both(),
                skipped: vec![skipped("home", "connection timed out")],
                uncounted: [].into(),
            },
            false,
        ),
        ("rolled_back", back(unavailable()), true),
        ("rolled_back_in_part", kept, true),
        (
            "rolled_back_for_a_command",
            back(failure("activate", "reload haproxy", "exit status 1")),
            true,
        ),
        (
            "called_off",
            back(failure("cancel", "cancelled", "alice stopped it")),
            false,
        ),
        (
            "overtaken",
            Outcome::Overtaken {
                by: "0123456789abcdef".repeat(2),
                nodes: vec![node("vps1")],
                left: vec![node("vps2")],
            },
            false,
        ),
        (
            "taken_back",
            Outcome::TakenBack {
                nodes: both(),
                deferred: Vec::new(),
            },
            false,
        ),
    ]
}

/// After these a person must act, or nothing was rolled out.
fn standstills() -> Vec<(&'static str, Outcome, bool)> {
    let stuck = StuckNode {
        node: node("vps2"),
        why: "tar: keep.tar: Cannot open: No such file or directory".to_owned(),
        mend: "look at vps2".to_owned(),
    };
    vec![
        (
            "stuck",
            Outcome::Stuck {
                nodes: vec![stuck],
                failure: Some(unavailable()),
            },
            true,
        ),
        (
            "refused_after_the_merge",
            refused(NODE_DOWN, "vps2 cannot be reached"),
            true,
        ),
        (
            "in_quarantine",
            refused(QUARANTINED, "the same release was rolled back: vps2"),
            true,
        ),
        (
            "locked",
            refused(LOCKED, "the cluster is locked: we move"),
            false,
        ),
        (
            "held_after_the_merge",
            refused(HELD, "request 12 is on hold by alice"),
            false,
        ),
        (
            "another_is_held",
            refused(HELD, "request 11 is on hold by @dora"),
            false,
        ),
        (
            "another_is_not_reviewed",
            refused(
                DIVERGED,
                "merging request 11 rolls something else than was reviewed",
            ),
            false,
        ),
    ]
}

#[test]
fn each_outcome_after_the_merge() {
    let reviewed = new_site();
    for (name, outcome, is_noticed) in outcomes().into_iter().chain(standstills()) {
        let after = merged(&reviewed, &outcome);
        let text = result_comment(&after, &limits());
        let roll = ROLL;
        let notice = result_notice(&PostMerge { roll, ..after }, &limits());
        assert_eq!(notice.is_some(), is_noticed, "{name}");
        let notice = notice.unwrap_or_else(|| "none\n".to_owned());
        let told = told(&result_status(&after), &text);
        insta::assert_snapshot!(name, format!("{told}\nNotice: {notice}"));
    }
}

/// Without an effect for the outside the nodes are named.
#[test]
fn a_file_is_rolled_out_to_its_nodes() {
    let reviewed = changing(OLD, NEW).0;
    let outcome = Outcome::RolledOut {
        nodes: vec![node("vps1"), node("vps2")],
        skipped: vec![],
        uncounted: [].into(),
    };
    let after = merged(&reviewed, &outcome);
    assert_eq!(
        result_status(&after).description,
        "rolled out to vps1 and vps2"
    );
    let text = result_comment(&after, &limits());
    assert!(
        text.starts_with("**Rolled out to vps1 and vps2.**\n"),
        "{text}"
    );
}

#[test]
fn what_is_not_as_reviewed_is_told_with_what_differs() {
    let reviewed = new_site();
    let (mut files, _) = changing(OLD, &NEW.replace("2000", "3000"));
    files.effects = site(true);
    let mut port = files.clone();
    port.effects.push(PublicChange {
        added: true,
        what: PublicThing::Port {
            port: "5432/tcp".to_owned(),
        },
        nodes: vec![node("vps1")],
        extent: Extent::default(),
        at: None,
    });
    let never = Preview::new(cluster(), pull_request(), Verdict::Checking);
    let waits = refused(
        DIVERGED,
        "merging request 12 rolls something else than was reviewed",
    );
    // As earlier versions stored it.
    let held = refused(HELD, "request 12 is held by alice");
    let rolled = Outcome::RolledOut {
        nodes: vec![node("vps1")],
        skipped: vec![],
        uncounted: [].into(),
    };
    let commands = with_a_command(reviewed.clone());
    let cases = [
        ("waits_for_a_port", &reviewed, &port, &waits),
        ("waits_for_a_file", &reviewed, &files, &waits),
        ("waits_for_a_command", &reviewed, &commands, &waits),
        ("waits_never_reviewed", &never, &files, &waits),
        ("held_and_not_as_reviewed", &reviewed, &port, &held),
        ("rolled_out_not_as_reviewed", &reviewed, &port, &rolled),
    ];
    for (name, reviewed, planned, outcome) in cases {
        let after = PostMerge {
            planned: Some(planned),
            ..merged(reviewed, outcome)
        };
        let text = result_comment(&after, &limits());
        insta::assert_snapshot!(name, told(&result_status(&after), &text));
    }
}

#[test]
fn a_merge_says_that_it_waits_for_its_roll() {
    let reviewed = new_site();
    for (name, holder) in [("merged", None), ("merged_and_held", Some("alice"))] {
        let text = comment_merged(&reviewed, holder, &limits());
        insta::assert_snapshot!(name, told(&status_merged(&cluster(), holder), &text));
    }
}

#[test]
fn only_where_the_new_site_fails_its_application_is_to_be_started() {
    let reviewed = new_site();
    for (what, is_told) in [
        ("haproxy: https://blog.example.org/healthz on vps2", true),
        ("haproxy: https://www.example.org/ on vps2", false),
        ("bind: example.org on vps2", false),
    ] {
        let outcome = back(failure("gates", what, "refused"));
        let text = result_comment(&merged(&reviewed, &outcome), &limits());
        assert_eq!(text.contains("Start the application:"), is_told, "{text}");
        assert_eq!(text.contains("Look here first"), !is_told, "{text}");
    }
}

#[test]
fn a_notice_is_found_by_its_roll_and_is_not_the_preview() {
    let (reviewed, outcome) = (new_site(), back(unavailable()));
    let of = |roll| PostMerge {
        roll,
        ..merged(&reviewed, &outcome)
    };
    let text = result_notice(&of(ROLL), &limits()).unwrap();
    assert_eq!(noticed(&text.replace('\n', "\r\n"), &cluster()), Some(ROLL));
    assert_eq!(noticed(&text, &"other".parse().unwrap()), None);
    assert!(!is_preview_comment(&text, &cluster()));
    assert_eq!(
        noticed(&result_comment(&of(ROLL), &limits()), &cluster()),
        None
    );
    for roll in ["", "a b", "--> x", "a\nb"] {
        assert_eq!(result_notice(&of(roll), &limits()), None, "{roll}");
    }
}

/// The words of a finding say who holds a pull request.
#[test]
fn who_holds_a_merge_is_read_from_what_the_review_says() {
    let merge = Merge {
        pull_request: 12,
        reviewed: None,
        merged: None,
        released: false,
        held: Some("alice".to_owned()),
    };
    let state = ReviewState {
        merges: vec![merge],
        released: None,
    };
    let now = new_site().reviewable().unwrap();
    let outcome = Outcome::Refused {
        findings: state.findings(&now, windlass_model::model::OnDivergence::Roll),
    };
    let reviewed = new_site();
    let status = result_status(&merged(&reviewed, &outcome));
    assert!(
        status.description.starts_with("merged, on hold by alice "),
        "{status:?}"
    );
}

#[test]
fn nobody_is_noticed_of_what_ends_by_itself() {
    let reviewed = new_site();
    for code in [FROZEN, CANCELLED] {
        let outcome = refused(code, "until Monday");
        let roll = ROLL;
        let after = PostMerge {
            roll,
            ..merged(&reviewed, &outcome)
        };
        assert_eq!(result_notice(&after, &limits()), None);
    }
}

#[test]
fn a_forge_gets_no_log_line_and_no_path_of_a_route() {
    let crash = "replace: shop 2 crashed on vps2; cause: no jane; see `windlass app logs shop`";
    let requests = "vps2: 9 of 9 requests for GET /jane of shop failed";
    let mut regression = RollFailure::new(&node("vps2"), "soak", "regression", requests);
    regression.log = vec![format!("- requests-failing shop  # {requests}")];
    let mut crashed = failure("activate", "activate", crash);
    crashed.log.push("jane".to_owned());
    let reviewed = new_site();
    for (outcome, words) in [
        (back(crashed), "windlass app logs shop"),
        (back(regression), "one GET route of shop"),
        (
            back(failure("gates", "up", "exit status 1: jane")),
            "exit status 1",
        ),
        (refused(QUARANTINED, crash), "shop 2 crashed"),
    ] {
        let after = PostMerge {
            roll: ROLL,
            ..merged(&reviewed, &outcome)
        };
        let (status, notice) = (
            result_status(&after),
            result_notice(&after, &limits()).unwrap(),
        );
        let sent = status.description + &notice + &result_comment(&after, &limits());
        assert!(sent.contains(words) && !sent.contains("jane"), "{sent}");
    }
}
