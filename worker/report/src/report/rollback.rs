//! What `windlass rollback` asks, and how it ended.

use windlass_engine::outcome::{Outcome, StuckNode};
use windlass_model::finding::Findings;
use windlass_model::ids::NodeName;
use windlass_model::reason::StuckReason;

use super::message::{Level, Message, Step, Text};
use super::node_list::{MOST_NAMES, node_list, with_verb};

/// A commit's id and subject.
pub type NamedCommit = (String, String);

/// What is taken back.
#[derive(Debug, Clone, Default)]
pub struct TakenCommit {
    /// `None` where no node says what it holds.
    pub commit: Option<NamedCommit>,
    /// What the nodes had before it, where all had the same commit.
    pub before: Option<NamedCommit>,
    /// Where nothing is left to take back: when that was done, "at 17:15" or "already".
    pub earlier: Option<String>,
    /// What a person types to roll it again.
    pub retry: String,
    /// What a person typed to take it back.
    pub typed: String,
    /// Nodes that can go back although others do not answer.
    pub others: Vec<NodeName>,
}

impl TakenCommit {
    /// Which nodes go back to what, in the order in which they do.
    pub fn effect(&self, nodes: &[&NodeName]) -> Text {
        let verb = if nodes.len() == 1 { "rolls" } else { "roll" };
        let text = Text::from(format!("{} {verb} back to ", in_turn(nodes)));
        text.join(self.what_they_had()).words(".")
    }

    pub fn question(&self) -> Text {
        Text::from("Roll ").join(self.name()).words(" back?")
    }

    pub fn message(&self, outcome: &Outcome) -> Message {
        match outcome {
            Outcome::TakenBack { deferred, .. } if !deferred.is_empty() => {
                let headline = Text::from("The rollback is not finished: ");
                Message::new(Level::Attention, headline.words(not_returned(deferred)))
                    .step(await_deferred())
            }
            Outcome::TakenBack { nodes, .. } => self.taken_back(nodes),
            Outcome::Refused { findings } => self.refused(findings),
            Outcome::Stuck { nodes, .. } => stuck(nodes),
            // No rollback ends like this.
            other => Message::new(Level::Attention, format!("It is {}.", other.word())),
        }
    }

    fn name(&self) -> Text {
        match &self.commit {
            Some((id, subject)) => Text::commit(id, subject),
            None => "the latest roll".into(),
        }
    }

    fn what_they_had(&self) -> Text {
        match &self.before {
            Some((id, subject)) => Text::commit(id, subject),
            None => Text::from("the release from before ").join(self.short_name()),
        }
    }

    fn short_name(&self) -> Text {
        match &self.commit {
            Some((id, _)) => Text::commit(id, ""),
            None => "the latest roll".into(),
        }
    }

    fn taken_back(&self, nodes: &[NodeName]) -> Message {
        if nodes.is_empty() {
            return Message::new(Level::Fine, "Nothing to roll back: no node had a turn.");
        }
        if let Some(time) = &self.earlier {
            let text = Text::from("Nothing to roll back: ").join(self.short_name());
            return Message::new(Level::Fine, text.words(format!(" was rolled back {time}.")));
        }
        let all = nodes.len();
        let holds = match nodes {
            [node] => format!("Rolled back manually: {node} runs "),
            _ => format!("Rolled back manually: {all} of {all} nodes run "),
        };
        let headline = Text::from(holds)
            .join(self.what_they_had())
            .words(" again.");
        let again = Text::from("To roll ")
            .join(self.short_name())
            .words(" again:");
        Message::new(Level::Fine, headline).option(Step::new(again).command(&self.retry))
    }

    /// The rollback is refused, and not the commit that the nodes hold.
    fn refused(&self, findings: &Findings) -> Message {
        let nodes = findings.iter().filter_map(|finding| finding.node.as_ref());
        let nodes: Vec<&NodeName> = nodes.collect();
        let when = if nodes.len() == 1 {
            "it answers"
        } else {
            "they answer"
        };
        let silent = with_verb(nodes, "does not answer", "do not answer");
        let headline = format!("Nothing was rolled back: {silent}.");
        let codes = findings
            .iter()
            .next()
            .map(|finding| format!(" [{}]", finding.code));
        let headline = headline + &codes.unwrap_or_default();
        let reasons = findings.iter().map(|finding| finding.message.clone());
        let again = Step::new(format!("Run it again when {when}:"));
        let again = again.command(&self.typed).evidence(reasons);
        let message = Message::new(Level::Attention, headline).step(again);
        if self.others.is_empty() {
            return message;
        }
        let names: Vec<&str> = self.others.iter().map(NodeName::as_str).collect();
        let without = format!("windlass rollback {}", names.join(" "));
        message.option(Step::new("Or roll back only the others:").command(without))
    }
}

/// A sentence about nodes whose rollback has deferred its actions.
pub(super) fn not_returned(deferred: &[NodeName]) -> String {
    with_verb(
        deferred,
        "has its previous files, but its services can still run the new release.",
        "have their previous files, but their services can still run the new release.",
    )
}

pub(super) fn await_deferred() -> Step {
    Step::new("See what the rollback waits for:").command("windlass status")
}

fn stuck(nodes: &[StuckNode]) -> Message {
    let names = node_list(nodes.iter().map(|stuck| &stuck.node));
    let headline = format!("{names} did not roll back.");
    let steps = nodes.iter().map(|stuck @ StuckNode { node, why, .. }| {
        // Nothing is wrong with a node that was not reached before a person stopped the command.
        let step = Step::new(match stuck.reason() {
            StuckReason::Interrupted => format!("Roll {node} back too:"),
            _ => format!("Fix the cause on {node}, then continue:"),
        });
        let step = step.command(format!("windlass rollback {node}"));
        step.evidence([why.clone()])
    });
    let mut message = Message::new(Level::Trouble, headline);
    message.steps = steps.collect();
    message
}

/// "vps2, then vps1, then homelab"
fn in_turn(nodes: &[&NodeName]) -> String {
    if nodes.len() > MOST_NAMES {
        return node_list(nodes.iter().copied());
    }
    let names: Vec<&str> = nodes.iter().map(|node| node.as_str()).collect();
    names.join(", then ")
}

#[cfg(test)]
mod tests {
    use windlass_engine::plan::fixtures::node;
    use windlass_model::codes::nodes::UNREACHABLE;
    use windlass_model::finding::Finding;

    use super::*;
    use crate::report::terminal::Layout;

    fn taken() -> TakenCommit {
        let commit = |id: &str, subject: &str| Some((id.repeat(6), subject.to_owned()));
        TakenCommit {
            commit: commit("02ad392", "Move the blog"),
            before: commit("69c5eba", "Our machines"),
            retry: "windlass roll --retry".to_owned(),
            typed: "windlass rollback".to_owned(),
            ..TakenCommit::default()
        }
    }

    #[test]
    fn a_rollback_says_what_goes_back_to_what() {
        let (one, two) = (node("vps1"), node("homelab"));
        let nodes = vec![one.clone(), two.clone()];
        let unknown = TakenCommit {
            before: None,
            ..taken()
        };
        let again = TakenCommit {
            earlier: Some("at 17:15".to_owned()),
            ..taken()
        };
        let alone = TakenCommit {
            others: vec![two.clone()],
            ..taken()
        };
        let why = "cannot tell whether vps1 has a turn to roll back: no route to host";
        let findings = [Finding::error(UNREACHABLE, why).on(&one)];
        let refused = Outcome::Refused {
            findings: findings.into_iter().collect(),
        };
        let stuck = Outcome::Stuck {
            nodes: vec![StuckNode {
                node: two.clone(),
                why: "homelab is stuck: tar: keep.tar: Cannot open".to_owned(),
                mend: "fix that on homelab, then run `windlass rollback homelab` again".to_owned(),
            }],
            failure: None,
        };
        let back = |nodes: &[NodeName]| Outcome::TakenBack {
            nodes: nodes.to_vec(),
            deferred: Vec::new(),
        };
        let layout = Layout {
            width: Some(80),
            ..Layout::default()
        };
        let said = [
            taken().effect(&[&one, &two]).plain(),
            taken().question().plain(),
            layout.message(&taken().message(&back(&nodes))),
            unknown.effect(&[&one]).plain(),
            layout.message(&unknown.message(&back(&nodes[..1]))),
            layout.message(&again.message(&back(&nodes))),
            layout.message(&taken().message(&back(&[]))),
            layout.message(&alone.message(&refused)),
            layout.message(&taken().message(&stuck)),
        ];
        insta::assert_snapshot!(said.join("\n"));
    }
}
