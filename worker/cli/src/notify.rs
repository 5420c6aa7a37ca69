//! `windlass notify test`: sends to the targets directly, past quiet hours, limit and outbox.

use anyhow::{Context as _, ensure};
use clap::Subcommand;
use futures_util::FutureExt as _;
use futures_util::future::join_all;
use jiff::Timestamp;
use windlass_operations::console::Console as _;
use windlass_operations::runtime::runtime;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_service::notify::attempt::{NotifyError, SendOptions, SendRetry};
use windlass_service::notify::heartbeat;
use windlass_service::notify::notification::Notification;
use windlass_service::notify::targets::TargetConfigExt as _;

use super::Exit;
use super::options::ConfigArg;
use super::output::Output;
use super::worker::read;

const HEARTBEAT: &str = "heartbeat";

#[derive(Debug, Subcommand)]
pub enum NotifyCommand {
    /// Sends a test notification to every target, calls the heartbeat, and shows what each answered.
    Test {
        /// Only this one: a target's name, or `heartbeat`.
        target: Option<String>,
        #[command(flatten)]
        config: ConfigArg,
    },
}

pub(super) fn run(output: &Output, command: &NotifyCommand) -> anyhow::Result<Exit> {
    let NotifyCommand::Test { target, config } = command;
    let path = config.config.display();
    let config = read(&config.config)?;
    let notify = config.notify.as_ref().with_context(|| {
        format!("{path} has no `notify`; `windlass help notifications` shows how to add it")
    })?;
    let options = SendOptions::new(config.ca_file.clone());
    let public_url = config.public_url.as_ref().map(|url| url.as_str());
    let notification = Notification::test(public_url, Timestamp::now());
    let mut tests = Vec::new();
    for own in &notify.targets {
        tests.push((own.name(), own.send(&notification, &options).boxed()));
    }
    if let Some(own) = &notify.heartbeat {
        tests.push((HEARTBEAT.to_owned(), heartbeat::test(own, &options).boxed()));
    }
    if let Some(target) = target {
        let known: Vec<_> = tests.iter().map(|(name, _)| name.clone()).collect();
        tests.retain(|(name, _)| name == target);
        let known = known.join(", ");
        ensure!(
            !tests.is_empty(),
            "no target is named {target}; there is: {known}"
        );
    }
    let (names, tests): (Vec<_>, Vec<_>) = tests.into_iter().unzip();
    let results = runtime()?.block_on(join_all(tests));
    let message = message(&names, &results);
    output.text(&output.layout().message(&message));
    Ok(match message.level {
        Level::Fine => Exit::Done,
        _ => Exit::Findings,
    })
}

fn message(names: &[String], results: &[Result<(), NotifyError>]) -> Message {
    let (mut good, mut bad, mut steps) = (Vec::new(), Vec::new(), Vec::new());
    for (name, result) in names.iter().zip(results) {
        match result {
            Ok(()) => good.push(name),
            Err(error) if error.retry == SendRetry::Doubtful => {
                good.push(name);
                steps.push(Step::new(format!("Warning for {name}: {}", error.why)));
            }
            Err(error) => {
                bad.push(name);
                let step = Step::new(format!("Correct {name}, and test it again:"));
                let step = step.command(format!("windlass notify test {name}"));
                steps.push(step.evidence([error.why.clone()]));
            }
        }
    }
    let sentence = |words: &str, names: &[&String]| {
        let names = Text::list(names, usize::MAX);
        Text::from(words).join(names).words(".")
    };
    let accepted = sentence("The test was accepted by ", &good);
    if bad.is_empty() {
        return steps
            .into_iter()
            .fold(Message::new(Level::Fine, accepted), Message::option);
    }
    let mut message = Message::new(Level::Attention, sentence("The test failed for ", &bad));
    message.about.extend((!good.is_empty()).then_some(accepted));
    message.steps = steps;
    message
}
