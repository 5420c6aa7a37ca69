//! Says in a few words what failed in a roll: "http://blog.example.org/ answered 503 on vps1".

use windlass_engine::outcome::{FailureKind, RollFailure};
use windlass_engine::regression::Regression;
use windlass_engine::roll::TurnAction;
use windlass_model::gate::subject;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::reason::{ExplainedFailure, GateFailure};

use super::message::{Step, Text};
use super::public::Public as _;

/// For a reader who does not get the step's evidence.
const WITHHELD_CAUSE: &str =
    "The cause can quote a log, so it is not shown here. `windlass status` has it.";

/// "Rolled back: http://blog.example.org/ answered 503 on vps1."
pub fn rolled_back(failure: &RollFailure) -> Text {
    Text::from("Rolled back: ").join(failed(failure)).ended()
}

/// "Waiting on vps1: prepare the stacks: not yet: shop:2 is not in the registry."
pub(crate) fn waiting(failure: &RollFailure) -> Text {
    let text = Text::from(format!("Waiting on {}: ", failure.node));
    text.join(Text::told(&failure.message)).ended()
}

/// What failed, and on which node.
pub fn failed(failure: &RollFailure) -> Text {
    if let Some(explained) = explained_action(failure) {
        return Text::told(explained.headline);
    }
    let (node, message) = (&failure.node, failure.message.as_str());
    match failure.kind() {
        // The message begins with the node.
        FailureKind::Declined => Text::told(message),
        FailureKind::RolledBackItself => {
            Text::from(format!("{node} rolled back automatically: ")).join(Text::told(message))
        }
        FailureKind::Waits => Text::from(format!("{node} waits: ")).join(Text::told(message)),
        FailureKind::Cancelled | FailureKind::GateOrStep => told(failure, &format!(" on {node}")),
    }
}

/// The same for a line that names the node already.
pub fn reason(failure: &RollFailure) -> Text {
    let Some(ExplainedFailure { headline, .. }) = explained_action(failure) else {
        return told(failure, "");
    };
    let on_node = format!(" on {}", failure.node);
    Text::told(headline.strip_suffix(&on_node).unwrap_or(headline))
}

pub(crate) fn explained_action(failure: &RollFailure) -> Option<ExplainedFailure<'_>> {
    let may_explain = failure.step == TurnAction::Activate.word()
        || failure.kind() == FailureKind::RolledBackItself
        || GateFailure::parse(&failure.message) == GateFailure::Fatal;
    ExplainedFailure::parse(&failure.message).filter(|_| may_explain)
}

/// "cms 2.0.0 crashed at start on vps1", if this message of a failed action explains itself.
pub fn headline(message: &str) -> Option<Text> {
    ExplainedFailure::parse(message).map(|explained| Text::told(explained.headline))
}

/// What a rollback leaves of a job that has failed.
pub(crate) fn job_remains(failure: &RollFailure) -> Option<Text> {
    let job = explained_action(failure)?.job()?;
    let words = "Data is not rolled back: what {} has changed stays, such as the migrations before the failed one.";
    Some(Text::fill(words, [job]))
}

/// The cause and the command of such a message. The cause is evidence, and so private.
pub fn explanation(message: &str) -> Vec<Step> {
    let Some(explained) = ExplainedFailure::parse(message) else {
        return Vec::new();
    };
    let fix = match explained.remedy {
        Some(remedy) => Step::new("Fix the cause, and push:").command(remedy),
        None => Step::new(Text::private("Fix the cause.".into(), WITHHELD_CAUSE)),
    };
    let mut steps = vec![fix.evidence([explained.cause.to_owned()])];
    let read = |command: &str| Step::new("Read the log:").command(command);
    steps.extend(explained.command.map(read));
    steps
}

/// `on`: the words that name the node.
fn told(failure: &RollFailure, on: &str) -> Text {
    // The parts of a message no longer show which of them a program has printed.
    Text::private(worded(failure, on), worded(&failure.public(), on))
}

fn worded(failure: &RollFailure, on: &str) -> Text {
    let (what, message) = (failure.what.as_str(), failure.message.as_str());
    if failure.waits() {
        return Text::told(message).words(on);
    }
    if what == Regression::FAILURE {
        // The message begins with the node that shows it, which need not be the turn's.
        return Text::from("regression on ").join(Text::told(message));
    }
    let mut probing = [TurnAction::Before, TurnAction::Gates, TurnAction::Soak].into_iter();
    if probing.any(|act| act.word() == failure.step) {
        return of_gate(gate_name(what, &failure.node), message, on);
    }
    // A step's message begins with the command that failed.
    let (what, seen) = match what == failure.step {
        true => message.split_once(": ").unwrap_or((message, "")),
        false => (what, message),
    };
    let text = Text::told(what).words(on);
    match seen.is_empty() {
        true => text,
        false => text.words(": ").join(Text::told(seen)),
    }
}

/// A gate as people name it: its label without component and node.
pub fn gate_name<'a>(label: &'a str, node: &NodeName) -> &'a str {
    let name = subject(label, node);
    match name.split_once(": ") {
        Some((component, rest)) if component.parse::<ComponentName>().is_ok() => rest,
        _ => name,
    }
}

fn of_gate(name: &str, seen: &str, on: &str) -> Text {
    if let Some(answer) = http_answer(name, seen) {
        let text = Text::default().name(name).words(" answered ");
        return text.join(Text::told(answer)).words(on);
    }
    let text = match is_address(name) {
        true => Text::default().name(name),
        false => Text::fill("the gate {} failed", [name]),
    };
    // A command may fail without any output.
    let seen = seen.trim_end().trim_end_matches(':');
    text.words(format!("{on}: ")).join(Text::told(seen))
}

/// What an address answered: "503", "302 Found to https://www.example.org/". `None` where it did not
/// answer, or the gate asks for something else.
pub(crate) fn http_answer<'s>(gate: &str, seen: &'s str) -> Option<&'s str> {
    let (status, rest) = seen.split_once(' ').unwrap_or((seen, ""));
    let is_status = status.len() == 3 && status.bytes().all(|byte| byte.is_ascii_digit());
    if !is_address(gate) || !is_status {
        return None;
    }
    // "Service Unavailable" says no more than 503; where a redirect leads does.
    let is_phrase = rest.chars().all(|c| c.is_ascii_alphabetic() || c == ' ');
    Some(if is_phrase { status } else { seen })
}

fn is_address(gate: &str) -> bool {
    gate.starts_with("http://") || gate.starts_with("https://")
}

#[cfg(test)]
mod tests {
    use windlass_engine::plan::fixtures::node;

    use super::*;

    #[test]
    fn an_action_that_explains_itself_leads_with_its_headline() {
        let message = "replace containers: cms 2 crashed at start on vps1; cause: KeyError: 'a'; see `windlass run stacks logs cms`";
        let failure = RollFailure::new(&node("vps1"), "activate", "activate", message);
        assert_eq!(failed(&failure).plain(), "cms 2 crashed at start on vps1");
        assert_eq!(reason(&failure).plain(), "cms 2 crashed at start");
        let steps = explanation(message);
        assert_eq!(steps[0].evidence, ["KeyError: 'a'"]);
        assert_eq!(
            steps[1].command.as_deref(),
            Some("windlass run stacks logs cms")
        );

        assert_eq!(
            explanation("a: b; cause: c; see `windlass x; reboot`").len(),
            1
        );
        assert!(headline("a: exit status 1: printed; cause: c").is_none());
    }

    #[test]
    fn a_reader_who_does_not_get_the_cause_is_told_where_it_is() {
        let step = &explanation("a: b; cause: KeyError")[0];
        assert_eq!(step.text.plain(), "Fix the cause.");
        assert!(
            step.public()
                .text
                .plain()
                .contains("`windlass status` has it")
        );
    }

    #[test]
    fn only_a_failed_job_leaves_its_changes() {
        let remains = |headline: &str| {
            let message = format!("run migrations: {headline} on vps1; cause: it in its job x");
            let failure = RollFailure::new(&node("vps1"), "activate", "activate", &message);
            job_remains(&failure).map(|text| text.plain())
        };
        let text = remains("hc 2 failed in its job migrate").unwrap();
        assert!(text.contains("what migrate has changed stays"), "{text}");
        assert_eq!(remains("hc 2 crashed at start"), None);
    }

    #[test]
    fn only_the_end_of_a_message_names_its_remedy() {
        let commands = |end: &str| {
            let steps = explanation(&format!("a: b; cause: c{end}"));
            Vec::from_iter(steps.into_iter().filter_map(|step| step.command))
        };
        let remedy = "windlass app set a --volume ./data:/data";
        assert_eq!(commands(&format!("; fix with `{remedy}`")), [remedy]);
        let quoted = "; fix with `windlass app remove a`; see `windlass app logs a`";
        assert_eq!(commands(quoted), ["windlass app logs a"]);
        assert!(commands("; fix with `windlass app env a B=$(id)`").is_empty());
    }

    #[test]
    fn only_a_fatal_gate_explains_itself() {
        let told = |message: &str| {
            let failure = RollFailure::new(&node("vps1"), "soak", "stacks: up on vps1", message);
            failed(&failure).plain()
        };
        let crash = "cms 2 crashed after a healthy start on vps1";
        assert_eq!(told(&format!("fatal: {crash}; cause: KeyError")), crash);
        assert!(told("302 Found to a: b; cause: c").starts_with("the gate up failed"));
    }

    #[test]
    fn a_failure_is_told_in_words() {
        let of = |step: &str, what: &str, message: &str| {
            RollFailure::new(&node("vps1"), step, what, message)
        };
        let told = |step: &str, what: &str, message: &str| failed(&of(step, what, message)).plain();
        let site = "haproxy: http://blog.example.org/ on vps1";
        let texts = [
            told("gates", site, "503 Service Unavailable"),
            told("soak", site, "302 Found to https://x.example.org/"),
            told("gates", site, "refused"),
            told("gates", "bind: answers for example.org on vps1", "SERVFAIL"),
            told("gates", "note: test -e /a: b", "exit status 1"),
            told("activate", "activate", "restart note: exit status 1"),
            told("activate", "activate", "the disk is full"),
            told(
                "activate",
                "the node refused",
                "vps1 refused: a newer roll has it",
            ),
            told(
                "confirm",
                "went back by itself",
                "the release was not confirmed in time",
            ),
        ];
        insta::assert_snapshot!(texts.join("\n"), @"
        http://blog.example.org/ answered 503 on vps1
        http://blog.example.org/ answered 302 Found to https://x.example.org/ on vps1
        http://blog.example.org/ on vps1: refused
        the gate answers for example.org failed on vps1: SERVFAIL
        the gate test -e /a: b failed on vps1: exit status 1
        restart note on vps1: exit status 1
        the disk is full on vps1
        vps1 refused: a newer roll has it
        vps1 rolled back automatically: the release was not confirmed in time
        ");
        let beside = reason(&of("gates", site, "503 Service Unavailable"));
        assert_eq!(beside.plain(), "http://blog.example.org/ answered 503");
        let beside = reason(&of("activate", "activate", "restart note: exit status 1"));
        assert_eq!(beside.plain(), "restart note: exit status 1");
    }
}
