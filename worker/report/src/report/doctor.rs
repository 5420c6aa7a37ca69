//! The checks of `windlass doctor`, and what they come to: what this machine can do, and what a
//! person must do first.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::message::{Level, Message, Step, Text};
use super::node_list::part_with_verb;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Examined")]
pub struct DoctorCheck {
    pub what: String,
    pub ok: bool,
    /// What was seen, and where it is not fine what would mend it.
    pub said: String,
}

/// What does not work without it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// Asking the programs that read the files.
    Check,
    Roll,
    /// It is a node's answer.
    Node,
}

/// One thing that was looked at.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Examined {
    pub name: String,
    pub purpose: Purpose,
    /// Empty where it is fine.
    pub lacks: Vec<Lack>,
}

/// Something that is missing or does not work.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lack {
    /// "the secret `xfer_key` is missing"
    pub state: String,
    /// What a person does about it.
    pub step: Step,
}

impl Lack {
    pub fn new(state: impl Into<String>, step: impl Into<Step>) -> Self {
        Self {
            state: state.into(),
            step: step.into(),
        }
    }
}

/// What this machine can do, and what to do first where it cannot.
pub fn message(all: &[Examined]) -> Message {
    let lacking = |purpose: Purpose| -> Vec<&Lack> {
        let own = all.iter().filter(|one| one.purpose == purpose);
        own.flat_map(|one| &one.lacks).collect()
    };
    let (check, roll) = (lacking(Purpose::Check), lacking(Purpose::Roll));
    let state = match (check.is_empty(), roll.is_empty()) {
        (true, true) => "This machine can check and roll",
        (true, false) => "This machine can check, but not roll",
        (false, true) => "This machine can roll, but not run every check",
        (false, false) => "This machine can neither roll nor run every check",
    };
    let missing: Vec<&Lack> = roll.into_iter().chain(check).collect();
    let mut headline = Text::from(state);
    if let Some(first) = missing.first() {
        headline = headline.words(": ").join(Text::told(&first.state));
    }
    if missing.len() > 1 {
        headline = headline.words(format!("; and {} more", missing.len() - 1));
    }
    let silent = lacking(Purpose::Node);
    let level = match missing.is_empty() && silent.is_empty() {
        true => Level::Fine,
        false => Level::Attention,
    };
    let mut message = match (answers(all), missing.is_empty()) {
        (None, _) => Message::new(level, headline.words(".")),
        (Some(nodes), true) => Message::new(level, headline.words(format!("; {nodes}."))),
        (Some(nodes), false) => {
            let nodes = Text::sentence(&nodes);
            Message::new(level, headline.words(".")).about(nodes)
        }
    };
    // The first sentence has the state of a lone one.
    let alone = missing.len() == 1;
    let missing = missing.into_iter().map(|lack| step(lack, alone));
    let silent = silent.into_iter().map(|lack| lack.step.clone());
    message.steps = missing.chain(silent).collect();
    message
}

/// "OK: sandbox, ssh and haproxy.", where anything is.
pub fn well(all: &[Examined]) -> Option<Text> {
    let fine = all.iter().filter(|one| one.lacks.is_empty());
    let fine: Vec<&str> = fine.map(|one| one.name.as_str()).collect();
    let names = Text::list(&fine, usize::MAX);
    (!fine.is_empty()).then(|| Text::from("OK: ").join(names).words("."))
}

/// "3 of 4 nodes answer"; `None` if none was asked.
fn answers(all: &[Examined]) -> Option<String> {
    let nodes = all.iter().filter(|one| one.purpose == Purpose::Node);
    let answering = nodes.clone().filter(|one| one.lacks.is_empty()).count();
    let asked = nodes.count();
    (asked > 0).then(|| part_with_verb(answering, asked, "answers", "answer"))
}

fn step(lack: &Lack, alone: bool) -> Step {
    let mut step = lack.step.clone();
    if !alone {
        step.text = Text::sentence(&lack.state).words(" ").join(step.text);
    }
    step
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::terminal::Layout;

    fn fine(name: &str, purpose: Purpose) -> Examined {
        Examined {
            name: name.to_owned(),
            purpose,
            lacks: Vec::new(),
        }
    }

    fn lacking(name: &str, purpose: Purpose, lack: Lack) -> Examined {
        Examined {
            lacks: vec![lack],
            ..fine(name, purpose)
        }
    }

    fn secret(name: &str) -> Lack {
        let command = format!("windlass secret set {name}");
        let step = Step::new("Put it into the repository:").command(command);
        Lack::new(format!("the secret `{name}` is missing"), step)
    }

    fn said(all: &[Examined]) -> String {
        Layout::default().message(&message(all))
    }

    #[test]
    fn one_sentence_says_what_this_machine_can_do() {
        let mut all = vec![
            fine("sandbox", Purpose::Check),
            fine("ssh", Purpose::Roll),
            fine("vps1", Purpose::Node),
        ];
        assert_eq!(
            said(&all),
            "This machine can check and roll; the node answers.\n"
        );
        assert_eq!(well(&all).unwrap().plain(), "OK: sandbox, ssh and vps1.");
        all.push(lacking("secrets", Purpose::Roll, secret("xfer_key")));
        assert_eq!(
            said(&all),
            "This machine can check, but not roll: the secret `xfer_key` is missing.\n\
             The node answers.\n\n\
             1. Put it into the repository:    windlass secret set xfer_key\n"
        );
    }

    #[test]
    fn several_lacks_are_told_one_by_one() {
        let away = Lack::new("vps1 does not answer", "vps1: no route to host");
        let all = [
            lacking("secrets", Purpose::Roll, secret("a")),
            lacking("secrets", Purpose::Roll, secret("b")),
            lacking("vps1", Purpose::Node, away),
        ];
        let said = said(&all);
        assert!(
            said.contains("the secret `a` is missing; and 1 more."),
            "{said}"
        );
        assert!(
            said.contains("\n2. The secret `b` is missing. Put it"),
            "{said}"
        );
        assert!(said.contains("\n3. vps1: no route to host\n"), "{said}");
    }
}
