//! One step of a member as the node gets it: complete, so that the agent decides nothing.

use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::release::Command;

use super::table::Verb;
use crate::observed::DueMark;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum StepKind {
    Bootstrap,
    Join,
    Start,
    /// While nobody is in: only what does not run is started, and nobody waits for it.
    Wake,
    Invite(NodeName),
    Forget(NodeName),
    Remove,
    /// What a turn had to leave undone.
    Apply,
    Once,
}

impl From<Verb<NodeName>> for StepKind {
    fn from(verb: Verb<NodeName>) -> Self {
        match verb {
            Verb::Bootstrap => Self::Bootstrap,
            Verb::Join(_) => Self::Join,
            Verb::Start => Self::Start,
            Verb::Forget(other) => Self::Forget(other),
            Verb::Remove => Self::Remove,
        }
    }
}

impl StepKind {
    /// As `$WINDLASS_STEP` has it.
    pub fn word(&self) -> &'static str {
        match self {
            Self::Bootstrap => "bootstrap",
            Self::Join => "join",
            Self::Start | Self::Wake => "start",
            Self::Invite(_) => "invite",
            Self::Forget(_) => "forget",
            Self::Remove => "remove",
            Self::Apply => "apply",
            Self::Once => "once",
        }
    }

    /// "vps2 joins".
    pub fn words(&self, node: &NodeName) -> String {
        match self {
            Self::Bootstrap => format!("{node} bootstraps"),
            Self::Join => format!("{node} joins"),
            Self::Start | Self::Wake => format!("{node} starts"),
            Self::Invite(other) => format!("{node} invites {other}"),
            Self::Forget(other) => format!("{node} forgets {other}"),
            Self::Remove => format!("{node} leaves"),
            Self::Apply => format!("{node} applies its files"),
            Self::Once => format!("{node} runs the cluster-wide actions"),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MembershipStep {
    pub node: NodeName,
    pub component: ComponentName,
    pub kind: StepKind,
    /// The release and the record that the worker saw. With others nothing is done.
    pub release: Digest,
    pub record: Option<Digest>,
    /// `members.state` and what it said; nothing is done if it says something else now.
    pub expects: Option<(String, String)>,
    pub variables: Vec<(&'static str, String)>,
    pub commands: Vec<Command>,
    /// The component's units.
    pub units: Vec<String>,
    /// A failure that leaves it out ends by stopping the units: what hangs half way would be silent for ever.
    pub stops: bool,
    /// The record that the machine stores when it has ended well, so that no report can be lost.
    pub after: Option<Vec<u8>>,
    /// The marks that go then.
    pub clears: Vec<DueMark>,
}

impl MembershipStep {
    /// One that does nothing but end as a failure does.
    #[must_use]
    pub fn abandoned(mut self) -> Self {
        self.commands = vec![Command {
            component: self.component.clone(),
            label: "no invitation was received".to_owned(),
            run: "exit 1".into(),
            timeout: 1,
        }];
        self
    }
}
