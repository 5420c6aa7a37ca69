//! `members` of `component.yaml`: what makes a component one system on several machines.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::actions::Action;
use crate::model::scalars::Seconds;
use crate::yaml::At;

/// One machine begins the system, the others join, and after a power cut somebody is first again. The texts are
/// templates, and may name files of the component's folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MembersEntry {
    /// Shell text that only looks. Its last line is `none`, `out [id=ID] [position=N]` or `in [id=ID] [members=A,B]`.
    pub state: At<String>,
    /// By which the system knows this machine: `$WINDLASS_ADDRESS` for the others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<At<String>>,
    /// Begins the system on this machine, with the data that is here; absent: `apply`.
    #[serde(default)]
    pub bootstrap: Vec<Action>,
    /// Runs on a member for a newcomer. What it prints is the input of `join`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invite: Option<At<String>>,
    /// Runs on the newcomer, after `apply`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub join: Option<At<String>>,
    /// Runs on a member for one that leaves, died or is an empty machine now. It may run twice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forget: Option<At<String>>,
    /// For how long all answers must stay the same before it is begun again after a power cut.
    #[serde(default = "a_minute")]
    pub settle: At<Seconds>,
    /// In which time a member that was started must be in; also the limit of `invite`, `join` and `forget`.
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
