//! Says why something is refused, and what to type. One reason is part of the first sentence,
//! several are a numbered list.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::codes::{Code, plan as codes};
use windlass_model::finding::{Finding, Findings, Severity};
use windlass_model::ids::NodeName;
use windlass_model::reason::Advice;

use super::drift::settled;
use super::message::{Level, Message, Step, Text};
use super::node_list::{MOST_NAMES, node_list};
use super::public::has_log_in_hint;

/// Further reasons are counted, not shown.
const MOST_REASONS: usize = 40;

struct Reason {
    code: Code,
    text: Text,
    /// The same as a sentence of its own.
    sentence: Text,
    steps: Vec<Step>,
}

/// `what`: "2345e6b cannot be rolled out", without its end. `retry`: what to type to try the same
/// again.
pub fn refusal(what: Text, findings: &Findings, retry: &str) -> Message {
    let mut reasons = reasons(findings, retry);
    let message = if reasons.len() > 1 {
        let what = what.words(format!(" for {} reasons.", reasons.len()));
        let more = reasons.len().saturating_sub(MOST_REASONS);
        reasons.truncate(MOST_REASONS);
        let steps = reasons.into_iter().map(Reason::listed);
        let message = steps.fold(Message::new(Level::Attention, what), Message::step);
        match more {
            0 => message,
            more => message.step(format!("{more} more reasons are in the JSON output.")),
        }
    } else if let Some(Reason {
        code, text, steps, ..
    }) = reasons.pop()
    {
        let text = what.words(": ").join(text).ended();
        let message = Message::new(Level::Attention, text.words(format!(" [{code}]")));
        if steps.is_empty() {
            let more = Step::new("More about it:").command(format!("windlass explain {code}"));
            message.option(more)
        } else {
            steps.into_iter().fold(message, Message::step)
        }
    } else {
        Message::new(Level::Attention, what.ended())
    };
    warnings(&related(findings)).fold(message, Message::option)
}

/// Where each error has its file, warnings about other files would only distract from them.
fn related(findings: &Findings) -> Findings {
    let errors = findings
        .iter()
        .filter(|found| found.severity == Severity::Error);
    let files: Option<BTreeSet<&str>> = errors
        .map(|error| Some(error.at.as_ref()?.file.as_str()))
        .collect();
    let is_related = |found: &&Finding| {
        let both = files.as_ref().zip(found.at.as_ref());
        both.is_none_or(|(files, at)| files.contains(at.file.as_str()))
    };
    findings.iter().filter(is_related).cloned().collect()
}

/// What is worth a look, and stops nothing.
pub(super) fn warnings(findings: &Findings) -> impl Iterator<Item = Step> {
    let warnings = findings.iter();
    let warnings = warnings.filter(|found| found.severity == Severity::Warning);
    warnings.map(finding_step)
}

/// A finding with what to do about it, as one step of a list.
pub fn finding_step(finding: &Finding) -> Step {
    reason(finding, "").listed()
}

/// A hint as a step. What it says to type has its own place there.
pub fn hinted(hint: &str) -> Step {
    if let Some(Advice { command, purpose }) = Advice::parse(hint) {
        let aim = Text::from("To ").join(Text::told(purpose));
        return Step::new(aim.words(":")).command(command);
    }
    let mut hint = hint.to_owned();
    // It begins with what to do, unless it begins with what to type.
    let is_verb = |word: &str| word.bytes().all(|byte| byte.is_ascii_lowercase());
    if hint.split(' ').next().is_some_and(is_verb)
        && let Some(letter) = hint.get_mut(..1)
    {
        letter.make_ascii_uppercase();
    }
    let typed = hint.strip_suffix('`');
    match typed.and_then(|rest| rest.rsplit_once('`')) {
        Some((words, command)) if command.starts_with("windlass ") => {
            Step::new(Text::told(words.trim_end_matches([' ', ':'])).words(":")).command(command)
        }
        _ => Step::new(Text::told(&hint).ended()),
    }
}

fn reasons(findings: &Findings, retry: &str) -> Vec<Reason> {
    let errors = || {
        let all = findings.iter();
        all.filter(|found| found.severity == Severity::Error)
    };
    let stuck = errors().filter(|found| found.code == codes::STUCK);
    let stuck: BTreeSet<&NodeName> = stuck.filter_map(|found| found.node.as_ref()).collect();
    let (mut by_hand, mut away, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for found in errors() {
        let is_stuck = found.node.as_ref().is_some_and(|node| stuck.contains(node));
        match found.code {
            // A node that is stuck half way differs from its release in any case.
            codes::DRIFT if is_stuck => {}
            codes::DRIFT => by_hand.push(found),
            codes::NODE_DOWN => away.push(found),
            _ => others.push(reason(found, retry)),
        }
    }
    let mut reasons: Vec<Reason> = changed_by_hand(&by_hand).into_iter().collect();
    reasons.extend(unreachable(&away));
    reasons.extend(others);
    reasons
}

fn reason(finding: &Finding, retry: &str) -> Reason {
    let hint = finding.hint.as_deref();
    let mut steps: Vec<Step> = Vec::new();
    match hint {
        Some(_) if finding.code == codes::QUARANTINED && !retry.is_empty() => {
            let step = Step::new("Commit a fix, or retry:");
            steps.push(step.command(retry));
        }
        Some(hint) if has_log_in_hint(finding) => {
            let text = Text::private(hinted(hint).text, "Check the node's log.");
            steps.push(Step::new(text));
        }
        Some(hint) => steps.push(hinted(hint)),
        None => {}
    }
    let evidence = evidence(finding);
    if !evidence.is_empty() {
        let step = steps.pop().unwrap_or_else(|| Step::new("Correct this:"));
        steps.push(step.evidence(evidence));
    }
    let node = finding.node.as_ref();
    let is_name = node.is_some_and(|node| finding.message.starts_with(node.as_str()));
    let text = Text::told(&finding.message);
    Reason {
        code: finding.code,
        sentence: match is_name {
            true => text.clone().ended(),
            false => Text::sentence(&finding.message),
        },
        text,
        steps,
    }
}

/// Where the finding leads: a place in the repository, and the line that a program refused.
fn evidence(finding: &Finding) -> Vec<String> {
    let place = finding.at.as_ref().map(|at| match at.line {
        0 => format!("--> {}", at.file),
        line => format!("--> {}:{line}:{}", at.file, at.column),
    });
    let excerpt = finding.excerpt.as_ref();
    let excerpt = excerpt.map(|own| format!("{}:{} | {}", own.path, own.line, own.text));
    place.into_iter().chain(excerpt).collect()
}

/// All files that were changed on the nodes, as one reason.
fn changed_by_hand(findings: &[&Finding]) -> Option<Reason> {
    let first = findings.first()?;
    let nodes = findings.iter().filter_map(|found| found.node.as_ref());
    let nodes: BTreeSet<&NodeName> = nodes.collect();
    let text = match findings.len() {
        1 => Text::told(&first.message),
        count => {
            let on = node_list(nodes.iter().copied());
            format!("{count} files on {on} were changed by hand").into()
        }
    };
    Some(Reason {
        code: first.code,
        sentence: text.clone().ended(),
        text,
        steps: settled(nodes).into(),
    })
}

/// Nodes that are away for the same reason are named together.
fn unreachable(findings: &[&Finding]) -> Vec<Reason> {
    let mut alike: BTreeMap<&str, (Code, Vec<&str>)> = BTreeMap::new();
    for found in findings {
        let node = found.node.as_ref().map_or("", NodeName::as_str);
        let rest = found.message.strip_prefix(node);
        let rest = rest.unwrap_or(&found.message).trim_start();
        let (_, nodes) = alike
            .entry(rest)
            .or_insert_with(|| (found.code, Vec::new()));
        nodes.push(node);
    }
    let reason = |(rest, (code, nodes)): (&str, (Code, Vec<&str>))| {
        let text = Text::list(nodes, MOST_NAMES).words(" ");
        let text = text.join(Text::told(rest));
        Reason {
            code,
            sentence: text.clone().ended(),
            text,
            steps: Vec::new(),
        }
    };
    alike.into_iter().map(reason).collect()
}

impl Reason {
    /// All of it as one step of a list.
    fn listed(mut self) -> Step {
        let text = self.sentence.words(format!(" [{}]", self.code));
        match self.steps.pop() {
            Some(step) => Step {
                text: text.words(" ").join(step.text),
                ..step
            },
            None => Step::new(text),
        }
    }
}
