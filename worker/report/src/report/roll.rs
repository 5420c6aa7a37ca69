//! Says how a roll ended: what the nodes hold, whether a site is down, and what a person must do.

use std::collections::BTreeMap;

use windlass_engine::acceptance::{entry_lines, reported};
use windlass_engine::outcome::{Outcome, RollFailure, StuckNode};
use windlass_engine::plan::Skipped;
use windlass_engine::regression::Regression;
use windlass_model::codes::nodes::FENCED;
use windlass_model::ids::{NodeName, short_commit};

use super::failure::{
    explained_action, explanation, failed, gate_name, http_answer, job_remains, rolled_back,
    waiting,
};
use super::log_excerpt::{about_site, around, excerpt, without_reload};
use super::message::{Level, Message, Step, Text};
use super::node_list::{MOST_NAMES, part_with_verb, with_verb};
use super::refusal::{hinted, refusal};
use super::rollback::{TakenCommit, await_deferred, not_returned};
use super::site_health::SiteHealth;
use super::traffic::unjudged;

/// Lines of a service's log; the others are counted.
const MOST_LINES: usize = 12;
const MOST_SITE_LINES: usize = 4;
/// Characters of a line; the rest is cut.
const LONGEST_LINE: usize = 300;

/// What an outcome belongs to.
#[derive(Debug, Clone, Copy, Default)]
pub struct RollSubject<'a> {
    pub commit: &'a str,
    pub subject: &'a str,
    /// All nodes of the cluster; 0: unknown.
    pub nodes: usize,
    /// What a person types to roll the same commit; `None` where a worker rolls.
    pub roll: Option<&'a str>,
    /// What to type to try again what went back: `windlass roll --retry`, or `windlass retry CLUSTER`
    /// with a worker.
    pub retry: &'a str,
    pub sites: Option<&'a SiteHealth>,
}

pub fn message(outcome: &Outcome, of: &RollSubject<'_>) -> Message {
    let deferred = outcome.deferred();
    let mut message = match outcome {
        Outcome::Unchanged { skipped } => {
            let standing = of.standing(skipped, " already.");
            of.with_skipped(Text::from("Nothing to do: ").join(standing), skipped)
        }
        Outcome::RolledOut {
            skipped, uncounted, ..
        } => of.rolled_out(skipped, uncounted),
        Outcome::RolledBack { failure, kept, .. } if failure.is_cancelled() => {
            let held = Text::from("Stopped: ").join(held_before(kept, deferred, of.release()));
            of.with_next_roll(Message::new(Level::Attention, held), "Roll it out again:")
        }
        Outcome::RolledBack { failure, kept, .. } if failure.waits() => {
            of.waiting(failure, held_before(kept, deferred, of.release()))
        }
        Outcome::RolledBack { failure, kept, .. } => {
            let message = Message::new(Level::Trouble, rolled_back(failure));
            let mut message = message.about(match kept.is_empty() && deferred.is_empty() {
                true if of.commit.is_empty() => "Every node runs its previous release.".into(),
                true => Text::from("Every node runs the release from before ")
                    .join(of.release())
                    .words("."),
                false => held_before(kept, deferred, of.release()),
            });
            message.about.extend(job_remains(failure));
            message.steps.extend(cause_in_log(failure));
            message.steps.extend(explained(failure));
            message.steps.extend(acceptance(outcome, of));
            if explained_action(failure).is_none_or(|action| action.remedy.is_none()) {
                let again = Step::new("Commit a fix, or retry:");
                message.steps.push(again.command(of.retry));
            }
            message
        }
        Outcome::Overtaken { by, nodes, left } => of.overtaken(by, nodes, left),
        Outcome::TakenBack { .. } => of.taken().message(outcome),
        Outcome::Refused { .. } if outcome.was_called_off() => {
            Message::new(Level::Attention, "Stopped: no node was touched.")
        }
        Outcome::Refused { findings } => {
            let what = match of.commit {
                "" => "The new release".into(),
                _ => of.release(),
            };
            let mut message = refusal(what.words(" was not rolled out"), findings, of.retry);
            offer_acceptance(&mut message, acceptance(outcome, of));
            // A newer roll may have taken over from one that had begun.
            match findings.iter().any(|found| found.code == FENCED) {
                true => message,
                false => message.about("No node was touched."),
            }
        }
        Outcome::Stuck { nodes, failure } => stuck(nodes, failure.as_ref()),
    };
    if matches!(outcome, Outcome::RolledBack { .. }) && !deferred.is_empty() {
        message.steps.push(await_deferred());
    }
    of.with_sites(message)
}

/// For a command that also ran deferred actions or membership steps, and so had something to do.
pub fn message_after_steps(outcome: &Outcome, of: &RollSubject<'_>) -> Message {
    let mut message = message(outcome, of);
    if let Outcome::Unchanged { skipped } = outcome {
        message.headline = Text::from("Ran the pending steps: ").join(of.standing(skipped, "."));
    }
    message
}

impl RollSubject<'_> {
    /// Named by its commit, if that is known.
    fn release(&self) -> Text {
        if self.commit.is_empty() {
            return "the new release".into();
        }
        Text::commit(self.commit, self.subject)
    }

    /// The same commit where a person takes it back.
    fn taken(&self) -> TakenCommit {
        let commit = (self.commit.to_owned(), self.subject.to_owned());
        TakenCommit {
            commit: Some(commit).filter(|(id, _)| !id.is_empty()),
            retry: self.retry.to_owned(),
            ..TakenCommit::default()
        }
    }

    /// How many nodes hold the release.
    fn standing(&self, skipped: &[Skipped], end: &str) -> Text {
        let nodes = match (self.nodes, skipped.len()) {
            (0, 0) => "every node runs".to_owned(),
            (0, _) => "all other nodes run".to_owned(),
            (all, away) => part_with_verb(all.saturating_sub(away), all, "runs", "run"),
        };
        Text::from(nodes + " ").join(self.release()).words(end)
    }

    fn rolled_out(&self, skipped: &[Skipped], uncounted: &BTreeMap<NodeName, String>) -> Message {
        let headline = Text::from("Rolled out: ").join(self.standing(skipped, "."));
        let mut message = self.with_skipped(headline, skipped);
        message.about.extend(unjudged(uncounted));
        message
    }

    fn with_sites(&self, mut message: Message) -> Message {
        if let Some(sites) = self.sites {
            message.about.extend(sites.sentence());
            if !sites.down.is_empty() {
                message.level = Level::Trouble;
            }
        }
        message
    }

    fn with_skipped(&self, headline: Text, skipped: &[Skipped]) -> Message {
        if skipped.is_empty() {
            return Message::new(Level::Fine, headline);
        }
        let mut message = Message::new(Level::Attention, headline);
        for Skipped { node, why } in skipped.iter().take(MOST_NAMES) {
            let text = Text::from(format!("{node} is behind: "));
            message = message.about(text.join(Text::told(why)).ended());
        }
        match skipped.len().saturating_sub(MOST_NAMES) {
            0 => {}
            1 => message = message.about("1 more is behind."),
            more => message = message.about(format!("{more} more are behind.")),
        }
        if self.roll.is_none() {
            return message.about("The worker brings the rest up to date later.");
        }
        self.with_next_roll(message, "Bring the rest up to date later:")
    }

    fn waiting(&self, failure: &RollFailure, held: Text) -> Message {
        let held = Text::from("Meanwhile ").join(held);
        let message = Message::new(Level::Attention, waiting(failure)).about(held);
        if self.roll.is_none() {
            return message
                .about("The worker retries until it succeeds or a newer commit arrives.");
        }
        self.with_next_roll(message, "Nothing is quarantined. Try again later:")
    }

    /// By hand a person rolls next; a worker does so by itself.
    fn with_next_roll(&self, message: Message, words: &str) -> Message {
        match self.roll {
            Some(roll) => message.option(Step::new(words).command(roll)),
            None => message,
        }
    }

    fn overtaken(&self, by: &str, nodes: &[NodeName], left: &[NodeName]) -> Message {
        let headline = Text::from("Overtaken: ").join(self.release());
        let headline = headline.words(" is rolled out together with ");
        let headline = headline
            .join(Text::commit(by, ""))
            .words(", which is newer.");
        let message = Message::new(Level::Attention, headline);
        let message = match nodes {
            [] => message,
            nodes => message.about(with_verb(nodes, "has it already.", "have it already.")),
        };
        match left {
            [] => message,
            left => message.about(with_verb(
                left,
                "gets it with the newer commit.",
                "get it with the newer commit.",
            )),
        }
    }
}

/// `kept`: nodes that were done, and keep the new `release`.
fn held_before(kept: &[NodeName], deferred: &[NodeName], release: Text) -> Text {
    let others = match (deferred, kept) {
        ([], []) => "every node runs its previous release.".to_owned(),
        ([], _) => "every other node runs its previous release.".to_owned(),
        _ => not_returned(deferred),
    };
    if kept.is_empty() {
        return others.into();
    }
    let keeps = with_verb(kept, "keeps ", "keep ");
    let text = Text::from(keeps).join(release);
    text.words(format!(", as the policy requires; {others}"))
}

/// Of an action that explains itself: its cause, the lines around that, and its command.
fn cause_in_log(failure: &RollFailure) -> Vec<Step> {
    let Some(explained) = explained_action(failure) else {
        return Vec::new();
    };
    let finding = failure
        .log
        .iter()
        .rposition(|line| line.contains(explained.headline));
    let printed = &failure.log[..finding.unwrap_or(failure.log.len())];
    let lines = around(printed, explained.cause, MOST_LINES);
    let mut steps = explanation(&failure.message);
    // The log of a regression has only its entries, which a later step shows.
    if let Some(first) = steps
        .first_mut()
        .filter(|_| failure.what != Regression::FAILURE)
    {
        first.evidence.extend(readable(lines, lines.len()));
    }
    steps
}

/// What helps to find the cause: places in the repository, attempts to reach the node, its log.
fn explained(failure: &RollFailure) -> Option<Step> {
    // The changed files are only a guess.
    if explained_action(failure).is_some() {
        return None;
    }
    let mut causes = failure.causes.iter();
    let first = causes.next();
    let mut evidence: Vec<String> = causes.map(ToString::to_string).collect();
    evidence.extend(failure.attempts.iter().map(ToString::to_string));
    let log = failure_log(failure);
    if !log.is_empty() && failure.what != Regression::FAILURE {
        evidence.push(format!("{} logged:", failure.node));
        evidence.extend(log.into_iter().map(|line| format!("  {line}")));
    }
    let text = match first {
        Some(cause) => Text::from("Look here first: ").join(Text::told(&cause.to_string())),
        None if evidence.is_empty() => return None,
        None => Text::from(format!("Check the log of {}.", failure.node)),
    };
    Some(Step::new(text.ended()).evidence(evidence))
}

/// The command that accepts what stopped the roll, if that can be accepted.
pub fn acceptance(outcome: &Outcome, of: &RollSubject<'_>) -> Option<Step> {
    if reported(outcome).is_empty() {
        return None;
    }
    let command = match of.roll {
        Some(_) => "windlass roll --accept",
        None => "windlass accept",
    };
    let command = format!("{command} {}", short_commit(of.commit));
    let entries = grouped_by_cause(&entry_lines(outcome));
    let step = Step::new("If this is intended, accept it for this commit:");
    Some(step.command(command.trim_end()).evidence(entries))
}

/// Several steps of a refusal are its numbered reasons, and the command is not one of them.
fn offer_acceptance(refusal: &mut Message, step: Option<Step>) {
    match step.as_ref().and_then(|step| step.command.as_ref()) {
        Some(command) if refusal.steps.len() > 1 => {
            refusal.about.push(Text::fill(
                "If this is intended, accept it with {}.",
                [command],
            ));
        }
        _ => refusal.steps.extend(step),
    }
}

/// Of entries that differ only in their host, the first is shown, and the other hosts are listed.
fn grouped_by_cause(entries: &[String]) -> Vec<String> {
    let mut groups: Vec<(String, &String, Vec<&str>)> = Vec::new();
    for entry in entries {
        let url = entry.split_once("://").map_or("", |(_, rest)| rest);
        let host = url.split('/').next().unwrap_or_default();
        let cause = entry.replace(&format!("://{host}/"), ":///");
        match groups.iter_mut().find(|(known, ..)| *known == cause) {
            Some((.., hosts)) => hosts.push(host),
            None => groups.push((cause, entry, Vec::new())),
        }
    }
    let mut lines = Vec::new();
    for (_, entry, hosts) in groups {
        lines.push(entry.clone());
        lines.extend((!hosts.is_empty()).then(|| format!("  # the same for {}", hosts.join(", "))));
    }
    lines
}

/// What a failed action printed, then as much of its units' journal as a report shows beside it.
pub fn action_log(mut printed: Vec<String>, mut journal: Vec<String>) -> Vec<String> {
    if printed.is_empty() {
        return journal;
    }
    // An action may write to both.
    journal.retain(|entry| {
        let text = entry.split_once("]: ").map(|(_, text)| text.trim());
        !printed.iter().any(|line| Some(line.trim()) == text)
    });
    let room = MOST_LINES.saturating_sub(printed.len());
    printed.extend(excerpt(&journal, room));
    printed
}

/// Only the lines about the site, if a site is the probable cause and the log names it.
fn failure_log(failure: &RollFailure) -> Vec<String> {
    let file = failure.causes.first().map(|cause| cause.at.file.as_str());
    let site = file.and_then(|file| file.strip_prefix("sites/")?.strip_suffix(".yaml"));
    match site.map(|site| about_site(&failure.log, site)) {
        Some(lines) if !lines.is_empty() => {
            readable(&excerpt(&lines, MOST_SITE_LINES), failure.log.len())
        }
        // The edge has answered, so the log of its reload explains nothing.
        Some(_)
            if http_answer(gate_name(&failure.what, &failure.node), &failure.message).is_some() =>
        {
            service_log(&without_reload(&failure.log))
        }
        _ => service_log(&failure.log),
    }
}

/// The first errors and the last lines, as people read them.
pub fn service_log(log: &[String]) -> Vec<String> {
    readable(&excerpt(log, MOST_LINES), log.len())
}

fn readable(lines: &[String], total: usize) -> Vec<String> {
    let count = match total - lines.len() {
        0 => None,
        1 => Some("(1 more line is in the JSON output)".to_owned()),
        more => Some(format!("({more} more lines are in the JSON output)")),
    };
    let shown = lines
        .iter()
        .map(|line| without_time(line).chars().take(LONGEST_LINE).collect());
    count.into_iter().chain(shown).collect()
}

/// Without what journalctl begins a line with: the time, the machine, the number of the process.
fn without_time(line: &str) -> String {
    let mut parts = line.splitn(3, ' ');
    let time = parts.next().unwrap_or_default();
    let is_time = time.len() > 18 && time.as_bytes().get(10) == Some(&b'T');
    let Some(rest) = parts.nth(1).filter(|_| is_time) else {
        return line.to_owned();
    };
    let (process, text) = rest.split_once("]: ").unwrap_or_default();
    match process.split_once('[') {
        Some((name, number)) if number.bytes().all(|byte| byte.is_ascii_digit()) => {
            format!("{name}: {text}")
        }
        _ => rest.to_owned(),
    }
}

fn stuck(nodes: &[StuckNode], failure: Option<&RollFailure>) -> Message {
    let are = |one, more| with_verb(nodes.iter().map(|stuck| &stuck.node), one, more);
    let headline = if nodes.iter().all(StuckNode::is_silent) {
        are(
            "stopped responding in the middle of its turn.",
            "stopped responding in the middle of their turns.",
        )
    } else if nodes.iter().all(StuckNode::is_taken_over) {
        are(
            "was taken over by a newer roll.",
            "were taken over by a newer roll.",
        )
    } else {
        are(
            "is stuck between two releases.",
            "are stuck between two releases.",
        )
    };
    let mut message = Message::new(Level::Trouble, headline);
    // The first failure may be that a node is stuck, which is said already.
    let is_known = |failure: &&RollFailure| {
        failure.is_cancelled() || nodes.iter().any(|stuck| stuck.why == failure.message)
    };
    if let Some(failure) = failure.filter(|failure| !is_known(failure)) {
        let text = Text::from("What failed first: ");
        message = message.about(text.join(failed(failure)).ended());
    }
    for StuckNode { why, mend, .. } in nodes.iter().take(MOST_NAMES) {
        message = message.step(hinted(mend).evidence([why.clone()]));
    }
    match nodes.len().saturating_sub(MOST_NAMES) {
        0 => message,
        1 => message.step("Do the same for 1 more node."),
        more => message.step(format!("Do the same for {more} more nodes.")),
    }
}
