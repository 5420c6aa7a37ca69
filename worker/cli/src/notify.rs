//! `windlass notify`. A test goes to the targets directly, past quiet hours, limit and outbox.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use clap::Subcommand;
use clap::builder::PossibleValuesParser;
use futures_util::FutureExt as _;
use futures_util::future::join_all;
use jiff::Timestamp;
use windlass_model::model;
use windlass_operations::console::Console as _;
use windlass_operations::notify::{self, HEARTBEAT, NewNotifyTarget};
use windlass_operations::runtime::runtime;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_service::config::{Config, NotifyConfig, SERVICE_CONFIG};
use windlass_service::daemon::notifications::RolledTargets;
use windlass_service::daemon::operator_requests::open_store;
use windlass_service::notify::attempt::{NotifyError, SendOptions, SendRetry};
use windlass_service::notify::committed::{self, CommittedTargets};
use windlass_service::notify::coverage::NotifyCoverage;
use windlass_service::notify::heartbeat;
use windlass_service::notify::notification::Notification;
use windlass_service::notify::targets::KINDS;

use super::Exit;
use super::options::ConfigArg;
use super::output::Output;
use super::session::Session;
use super::worker::{built_in, read};

#[derive(Debug, Subcommand)]
pub(super) enum NotifyAction {
    /// Tests a new target, and commits it with its encrypted secret, which you type or pipe in.
    Add {
        /// The kind of target.
        #[arg(value_parser = PossibleValuesParser::new(KINDS.iter().copied().chain([HEARTBEAT])))]
        kind: String,
        /// Its other keys, which are committed unencrypted; see `windlass help notifications`.
        #[arg(value_name = "KEY=VALUE")]
        settings: Vec<String>,
        /// The target's name (default: its kind).
        #[arg(long)]
        name: Option<String>,
        /// Encrypt this key, read from FILE or else from a prompt or standard input.
        #[arg(long, value_name = "KEY[=FILE]")]
        secret: Vec<String>,
        /// Allow plain HTTP or SMTP, in a network that you trust.
        #[arg(long)]
        unencrypted: bool,
        /// Commit without a test, for a target that only the workers can reach.
        #[arg(long)]
        no_test: bool,
    },
    /// Lists the repository's targets.
    List,
    /// Removes a target and its secrets, and commits that.
    Remove {
        /// A target's name, or `heartbeat`.
        name: String,
    },
    /// Sends a test notification to every target, calls the heartbeat, and shows what each answered.
    Test {
        /// Only this one: a target's name, or `heartbeat`.
        target: Option<String>,
        #[command(flatten)]
        config: ConfigArg,
    },
}

pub(super) fn run(session: &Session<'_>, action: NotifyAction) -> anyhow::Result<Exit> {
    let message = match action {
        NotifyAction::Add {
            kind,
            settings,
            name,
            secret,
            unencrypted,
            no_test,
        } => {
            let name = name.unwrap_or_else(|| kind.clone());
            let new = NewNotifyTarget {
                kind,
                name,
                settings,
                secrets: secret,
                unencrypted,
                no_test,
            };
            notify::add(session, &new)?
        }
        NotifyAction::List => notify::list(session)?,
        NotifyAction::Remove { name } => notify::remove(session, &name)?,
        NotifyAction::Test { target, config } => {
            TestedTargets::find(session, &config.config)?.test(target.as_deref())?
        }
    };
    session
        .output
        .text(&session.output.layout().message(&message));
    Ok(match message.level {
        Level::Fine => Exit::Done,
        _ => Exit::Findings,
    })
}

/// `None` on another machine than the worker's, which alone knows its `worker.yaml`.
pub(super) fn coverage(session: &Session<'_>) -> Option<NotifyCoverage> {
    let (worker, snapshot) = (session.worker?, session.snapshot(None).ok()?);
    let local = worker.notify.iter();
    let mut groups = Vec::from_iter(local.map(|it| (it.clone(), SendOptions::new(None))));
    match CommittedTargets::open(&snapshot, &worker.directories.age_identities) {
        Ok(targets) => groups.extend(targets.map(|it| (it.config.clone(), it.options(None)))),
        Err(_) if groups.is_empty() => return Some(NotifyCoverage::UNUSABLE),
        Err(_) => {}
    }
    let model = model::load(&snapshot).model;
    Some(NotifyCoverage::read(
        &groups,
        model.as_deref(),
        &worker.state,
    ))
}

/// For `status`, whose exit code it leaves alone.
pub(super) fn mention_nobody(output: &Output, coverage: Option<&NotifyCoverage>) {
    if let Some(warning) = coverage
        .and_then(|it| it.warning)
        .filter(|_| !output.is_json())
    {
        output.text(&format!(
            "\n{}",
            output.layout().paragraph(&Text::told(warning))
        ));
    }
}

#[derive(Default)]
struct TestedTargets {
    /// Each with the prefix of its targets' names.
    groups: Vec<(String, NotifyConfig, SendOptions)>,
    /// The files that cannot be used, and why.
    unusable: Vec<(String, NotifyError)>,
    public_url: Option<String>,
}

impl TestedTargets {
    /// The worker's targets; on a machine without a worker, the checkout's.
    fn find(session: &Session<'_>, config: &Path) -> anyhow::Result<Self> {
        let has_worker = config != Path::new(SERVICE_CONFIG) || config.exists();
        if has_worker || !session.repo().join(committed::FILE).exists() {
            return Self::of_worker(session, &read(config)?);
        }
        let mut all = Self::default();
        let opened = CommittedTargets::open(&*session.snapshot(None)?, session.age_identities());
        all.add(String::new(), opened, session.ca_file());
        Ok(all)
    }

    fn of_worker(session: &Session<'_>, config: &Config) -> anyhow::Result<Self> {
        let mut all = Self {
            public_url: config
                .public_url
                .as_ref()
                .map(|url| url.as_str().to_owned()),
            ..Self::default()
        };
        if let Some(notify) = &config.notify {
            let options = SendOptions::new(config.ca_file.clone());
            all.groups
                .push((String::new(), notify.value.clone(), options));
        }
        // A worker that has never run has no database, and no commit.
        if let Ok(store) = open_store(config) {
            let built_in = built_in(session.built_in(), config);
            for cluster in &config.clusters {
                let rolled = RolledTargets::new(config, cluster, store.clone(), &built_in);
                let opened = runtime()?.block_on(rolled.read());
                all.add(
                    format!("{}/", cluster.name),
                    opened,
                    config.ca_file.as_deref(),
                );
            }
        }
        Ok(all)
    }

    fn add(
        &mut self,
        prefix: String,
        opened: anyhow::Result<Option<CommittedTargets>>,
        ca_file: Option<&Path>,
    ) {
        match opened {
            Ok(Some(targets)) => {
                let options = targets.options(ca_file.map(PathBuf::from));
                self.groups.push((prefix, targets.config, options));
            }
            Ok(None) => {}
            Err(error) => self
                .unusable
                .push((prefix + committed::FILE, format!("{error:#}").into())),
        }
    }

    fn test(&self, only: Option<&str>) -> anyhow::Result<Message> {
        let notification = Notification::test(self.public_url.as_deref(), Timestamp::now());
        let mut tests = Vec::new();
        for (prefix, notify, options) in &self.groups {
            for own in &notify.targets {
                tests.push((
                    format!("{prefix}{}", own.name()),
                    own.send(&notification, options).boxed(),
                ));
            }
            if let Some(own) = &notify.heartbeat {
                tests.push((
                    format!("{prefix}{HEARTBEAT}"),
                    heartbeat::test(own, options).boxed(),
                ));
            }
        }
        for (file, error) in &self.unusable {
            tests.push((file.clone(), std::future::ready(Err(error.clone())).boxed()));
        }
        ensure!(
            !tests.is_empty(),
            "no target is rolled out, and worker.yaml has no `notify`; run `windlass notify add KIND`, and push"
        );
        if let Some(target) = only {
            let known = Vec::from_iter(tests.iter().map(|(name, _)| name.as_str())).join(", ");
            tests.retain(|(name, _)| name == target || name.ends_with(&format!("/{target}")));
            ensure!(
                !tests.is_empty(),
                "no target is named {target}; there is: {known}"
            );
        }
        let (names, tests): (Vec<_>, Vec<_>) = tests.into_iter().unzip();
        let results = runtime()?.block_on(join_all(tests));
        Ok(message(&names, &results))
    }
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
                let step = if name.ends_with(committed::FILE) {
                    step.command("windlass notify test")
                } else {
                    step.command(format!("windlass notify test {name}"))
                };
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
