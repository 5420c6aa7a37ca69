//! The policy under a simulated clock.

use jiff::{SignedDuration, Timestamp};

use super::check_policy::DueStep;
use super::policy::{
    MembershipAction, MembershipMemory, MembershipPause, MembershipView, StepError, next,
};
use super::step::StepKind;

type Memory = MembershipMemory<&'static str, DueStep>;
type View = MembershipView<&'static str, DueStep>;

fn at(seconds: i64) -> Timestamp {
    Timestamp::from_second(1_800_000_000 + seconds).unwrap()
}

fn step(node: &str, kind: StepKind) -> DueStep {
    (node.parse().unwrap(), kind)
}

/// These steps are due, settled or not. The settle time is a minute.
fn view(steps: &[DueStep]) -> View {
    MembershipView {
        answers: "same",
        settle: Some(SignedDuration::from_mins(1)),
        early_steps: steps.to_vec(),
        settled_steps: steps.to_vec(),
        split_brain: false,
        in_transition: false,
        connected: Some(true),
    }
}

fn runs(view: &View, memory: &mut Memory, seconds: i64) -> Option<DueStep> {
    match next(view, memory, at(seconds)) {
        MembershipAction::Run(step) => Some(step),
        _ => None,
    }
}

fn waits(view: &View, memory: &mut Memory, seconds: i64) -> MembershipPause {
    match next(view, memory, at(seconds)) {
        MembershipAction::Wait(waiting) => waiting,
        other => panic!("{other:?}"),
    }
}

fn fail(memory: &mut Memory, step: &DueStep, seconds: i64) {
    memory.failed(step.clone(), StepError::Failed("no".into()), at(seconds));
}

#[test]
fn a_bootstrap_waits_until_no_answer_has_changed_for_the_settle_time() {
    let bootstrap = step("a", StepKind::Bootstrap);
    let mut view = view(std::slice::from_ref(&bootstrap));
    view.early_steps.clear();
    let mut memory = Memory::new(true);
    let waiting = waits(&view, &mut memory, 0);
    assert!(waiting.busy && waiting.interval.as_secs() == 2);
    view.answers = "changed";
    assert_eq!(runs(&view, &mut memory, 59), None);
    assert_eq!(runs(&view, &mut memory, 118), None);
    assert_eq!(runs(&view, &mut memory, 119), Some(bootstrap.clone()));
    assert_eq!(runs(&view, &mut memory, -3600), None, "the clock jumped");
    assert_eq!(runs(&view, &mut memory, -3540), Some(bootstrap));
}

#[test]
fn a_broken_link_vetoes_a_bootstrap_and_nothing_else() {
    let join = step("b", StepKind::Join);
    let mut founding = view(&[step("a", StepKind::Bootstrap), join.clone()]);
    let mut memory = Memory::new(true);
    founding.connected = None;
    let action = next(&founding, &mut memory, at(0));
    assert_eq!(action, MembershipAction::ProbeLinks);
    founding.set_connected(false);
    assert!(waits(&founding, &mut memory, 0).vetoed);
    let mut joining = view(std::slice::from_ref(&join));
    joining.set_connected(false);
    assert_eq!(runs(&joining, &mut memory, 0), Some(join));

    founding.early_steps.clear();
    founding.set_connected(true);
    assert!(
        waits(&founding, &mut memory, 600).busy,
        "the answers settle anew"
    );
    assert_eq!(runs(&founding, &mut memory, 659), None);
    assert!(runs(&founding, &mut memory, 660).is_some());
}

#[test]
fn a_failure_holds_up_its_own_node_and_a_failed_bootstrap_all() {
    let forget = step("a", StepKind::Forget("b".parse().unwrap()));
    let (remove, join) = (step("b", StepKind::Remove), step("c", StepKind::Join));
    let mut memory = Memory::new(true);
    fail(&mut memory, &forget, 0);
    let leaving = view(&[forget, remove, join.clone()]);
    assert_eq!(runs(&leaving, &mut memory, 1), Some(join.clone()));
    let bootstrap = step("a", StepKind::Bootstrap);
    fail(&mut memory, &bootstrap, 0);
    assert_eq!(runs(&view(&[bootstrap, join]), &mut memory, 1), None);
}

#[test]
fn retries_back_off_to_a_quarter_of_an_hour_except_for_not_yet() {
    let pauses = |kind: StepKind, error: StepError| {
        let step = step("a", kind);
        let (view, mut memory) = (view(std::slice::from_ref(&step)), Memory::new(true));
        let tries = (0..3000).filter(|now| {
            let is_run = runs(&view, &mut memory, *now).is_some();
            if is_run {
                memory.failed(step.clone(), error.clone(), at(*now));
            }
            is_run
        });
        let tries: Vec<i64> = tries.take(7).collect();
        Vec::from_iter(tries.windows(2).map(|pair| pair[1] - pair[0]))
    };
    let (failed, broke) = (
        StepError::Failed(String::new()),
        StepError::BrokeGates(String::new()),
    );
    let backoff = [60, 120, 240, 480, 900, 900];
    assert_eq!(pauses(StepKind::Join, failed.clone()), backoff);
    assert_eq!(pauses(StepKind::Once, failed), [30; 6]);
    assert_eq!(pauses(StepKind::Once, broke), backoff);
}

#[test]
fn only_the_first_retries_bring_the_next_check_forward() {
    let apply = step("a", StepKind::Apply);
    let (mut view, mut memory) = (view(std::slice::from_ref(&apply)), Memory::new(true));
    view.settle = None;
    let intervals = Vec::from_iter((0..10).map(|_| {
        memory.failed(apply.clone(), StepError::NotYet(String::new()), at(0));
        waits(&view, &mut memory, 5).interval.as_secs()
    }));
    assert_eq!(intervals, [10, 10, 10, 10, 10, 10, 10, 10, 30, 30]);
}

#[test]
fn progress_brings_only_a_workers_retry_of_not_yet_forward() {
    let apply = step("a", StepKind::Apply);
    let view = view(std::slice::from_ref(&apply));
    for (retries, error, is_retried) in [
        (true, StepError::NotYet(String::new()), true),
        (true, StepError::Failed(String::new()), false),
        (true, StepError::BrokeGates(String::new()), false),
        (true, StepError::Ineffective, false),
        (false, StepError::NotYet(String::new()), false),
    ] {
        let mut memory = Memory::new(retries);
        memory.failed(apply.clone(), error.clone(), at(0));
        assert_eq!(runs(&view, &mut memory, 1), None);
        memory.retry_waiting(at(1));
        let step = runs(&view, &mut memory, 1);
        assert_eq!(step.is_some(), is_retried, "{error:?}");
    }
}

#[test]
fn a_command_does_not_retry_until_a_roll_has_ended() {
    let join = step("a", StepKind::Join);
    let (view, mut memory) = (view(std::slice::from_ref(&join)), Memory::new(false));
    fail(&mut memory, &join, 0);
    assert_eq!(runs(&view, &mut memory, 100_000), None);
    memory.forget_failures();
    assert_eq!(runs(&view, &mut memory, 100_000), Some(join));
}

#[test]
fn a_step_that_succeeds_three_times_without_effect_counts_as_failed() {
    let start = step("a", StepKind::Start);
    let (due, mut memory) = (view(std::slice::from_ref(&start)), Memory::new(true));
    for _ in 0..3 {
        assert_eq!(runs(&due, &mut memory, 0), Some(start.clone()));
        memory.succeeded(start.clone(), at(0));
    }
    assert_eq!(runs(&due, &mut memory, 1), None);
    let error = memory.failure(&start).map(|failure| &failure.error);
    assert_eq!(error, Some(&StepError::Ineffective));
    let waiting = waits(&view(&[]), &mut memory, 61);
    assert!(!waiting.busy && waiting.interval.as_secs() == 30);
    assert!(memory.failure(&start).is_none(), "it is no longer due");
}

#[test]
fn a_split_brain_is_reported_only_when_it_lasts() {
    let (mut view, mut memory) = (view(&[]), Memory::new(true));
    view.split_brain = true;
    assert!(!waits(&view, &mut memory, 0).reportable);
    assert!(waits(&view, &mut memory, 60).reportable);
}
