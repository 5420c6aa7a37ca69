//! The state between a roll's end and the moment when everything serves: *deploying*.

use windlass_report::health::{NotServing, TrackedAlert};
use windlass_report::report::message::{Level, Message, Text};
use windlass_report::report::refusal::hinted;

use super::known::{KnownCluster, is_renewal};
use crate::roll::progress::AwaitedCertificate;

const MOST_NAMES: usize = 4;

#[derive(Debug)]
pub(crate) enum DeploymentState {
    /// With what it waits for.
    Deploying(Text),
    Failing(Message),
    /// All else serves.
    Uncertified(Message),
    Serving,
}

impl DeploymentState {
    /// Of the commit that was rolled out last.
    pub(crate) fn of(known: &KnownCluster) -> Self {
        let progress = &known.observation.progress;
        let is_current = progress.seen == Some(known.stored_last.unwrap_or(0))
            && known
                .fresh_nodes()
                .is_some_and(|observation| observation.at >= progress.check_from);
        let Some(health) = known.observation.health.as_ref().filter(|_| is_current) else {
            return Self::Deploying("checking that everything serves".into());
        };
        let awaited = NotServing::all(
            &health.facts,
            &health.tracker,
            progress.began,
            &progress.scope,
        );
        // An alert from before the push stays open while the fix is being deployed.
        let is_final = |alert: &&TrackedAlert| {
            progress.is_stalled(known.now.timestamp())
                || !(progress.has_step || alert.diagnosis.is_converging())
        };
        if let Some(alert) = awaited.iter().filter_map(|item| item.alert).find(is_final) {
            return Self::Failing(alert.alert(&known.now).message);
        }
        if !awaited.is_empty() {
            let mut names = Vec::from_iter(awaited.iter().map(|item| item.name));
            names.dedup();
            return Self::Deploying(Text::from("waiting for ").join(Text::list(names, MOST_NAMES)));
        }
        match &progress.certificate {
            None => Self::Serving,
            Some(AwaitedCertificate::Ordered(name) | AwaitedCertificate::Issued(name)) => {
                Self::Deploying(format!("waiting for the certificate {name}").into())
            }
            Some(AwaitedCertificate::Failed(finding)) => {
                let mut message = Message::new(Level::Trouble, Text::sentence(&finding.message));
                message.steps.extend(finding.hint.as_deref().map(hinted));
                Self::Uncertified(message)
            }
        }
    }
}

pub(crate) fn is_deploying(known: &KnownCluster) -> bool {
    awaited(known).is_some()
}

fn awaited(known: &KnownCluster) -> Option<Text> {
    let (progress, latest) = (&known.observation.progress, known.latest.as_ref()?);
    let is_open = progress.began.is_some() || progress.is_unsettled(latest);
    if !is_open || progress.is_stalled(known.now.timestamp()) {
        return None;
    }
    match DeploymentState::of(known) {
        DeploymentState::Deploying(awaited) => Some(awaited),
        _ => None,
    }
}

/// The headline before a roll's first step, and after its last.
pub(crate) fn in_progress(known: &KnownCluster) -> Option<Message> {
    let (record, latest) = (&known.record, known.latest.as_ref());
    let is_new = |commit: &&String| {
        known.observation.progress.has_event
            && latest.is_none_or(|report| report.commit != **commit)
    };
    if let Some(commit) = record.seen.as_ref().filter(is_new) {
        let headline = match record.rolled {
            None => "The first roll is starting.".into(),
            Some(_) => release_of(known, commit).words(" is being checked before its roll."),
        };
        return Some(Message::new(Level::Fine, headline));
    }
    let headline = Text::from("Deploying ")
        .join(release_of(known, record.rolled.as_ref()?))
        .words(": ")
        .join(awaited(known)?);
    let mut message = Message::new(Level::Fine, headline.words("."));
    message.about.extend(activity(known));
    Some(message)
}

/// The commit, with the applications that it changes: "de38de0 (release of shop)".
pub(super) fn release_of(known: &KnownCluster, commit: &str) -> Text {
    let (named, names) = &known.observation.progress.applications;
    // A certificate is rolled with the commit that the nodes run already.
    let is_repeated = match &known.rolling {
        Some(_) => known.record.rolled.as_deref() == Some(commit),
        None => (known.latest.iter()).any(|it| it.commit == commit && is_renewal(it)),
    };
    if named != commit || names.is_empty() || is_repeated {
        return Text::commit(commit, "");
    }
    let text = Text::commit(commit, "").words(" (release of ");
    text.join(Text::list(names, MOST_NAMES)).words(")")
}

/// The current step, as a sentence. It is private, because it can be any line that an action prints.
pub(super) fn activity(known: &KnownCluster) -> Option<Text> {
    let words = known.observation.progress.activity.as_ref()?;
    let sentence = Text::from("Now: ").join(Text::told(words)).ended();
    Some(Text::private(sentence, ""))
}
