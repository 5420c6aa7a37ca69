//! `members` of `component.yaml`: what makes a component one system on several machines.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::model::scalars::Seconds;
use windlass_model::yaml::At;

use super::actions::Action;

/// How a clustered service is bootstrapped and joined. The commands are templates, and may run
/// scripts of the component's folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MembersEntry {
    /// A read-only command whose last line is `none`, `out [id=ID] [position=N]` or
    /// `in [id=ID] [members=A,B]`.
    pub state: At<String>,
    /// The address by which the service knows this member; other members get it as
    /// `$WINDLASS_ADDRESS`. Names and addresses in `nodes/` are recognised without it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<At<String>>,
    /// Actions that bootstrap the service from this node's data. Default: `apply`.
    #[serde(default)]
    pub bootstrap: Vec<Action>,
    /// Runs on a member if a new node has not joined after `apply`. Its output is the input of
    /// `join`, and is kept only in memory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invite: Option<At<String>>,
    /// Runs on the new node, after `apply` and `invite`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub join: Option<At<String>>,
    /// Runs on a member to remove another that is leaving, is dead and has lost its role, or was
    /// reinstalled. It may run twice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forget: Option<At<String>>,
    /// How long all members must report the same state before the service is bootstrapped after a
    /// full outage.
    #[serde(default = "a_minute")]
    pub settle: At<Seconds>,
    /// How long a started member may take to join. It is also the timeout of `invite`, `join` and
    /// `forget`.
    #[serde(default = "ten_minutes")]
    pub deadline: At<Seconds>,
}

impl MembersEntry {
    /// Its templates, with their keys.
    pub(crate) fn texts(&self) -> impl Iterator<Item = (&'static str, &At<String>)> {
        let all = [
            ("state", Some(&self.state)),
            ("address", self.address.as_ref()),
            ("invite", self.invite.as_ref()),
            ("join", self.join.as_ref()),
            ("forget", self.forget.as_ref()),
        ];
        all.into_iter().filter_map(|(key, text)| Some((key, text?)))
    }
}

fn a_minute() -> At<Seconds> {
    At::nowhere(Seconds::new(60))
}

fn ten_minutes() -> At<Seconds> {
    At::nowhere(Seconds::new(600))
}
