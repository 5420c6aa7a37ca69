//! `members` of `component.yaml`: what makes a component one system on several machines.

use schemars::JsonSchema;
use serde::Deserialize;
use windlass_model::ids::ComponentName;
use windlass_model::model::scalars::Seconds;
use windlass_model::yaml::At;

use super::actions::Action;

/// How a clustered service is bootstrapped and joined. The commands are templates, and may run
/// scripts of the component's folder.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MembersEntry {
    /// A read-only command whose last line is `none`, `out [id=ID] [position=N]` or
    /// `in [id=ID] [members=A,B]`.
    pub state: At<String>,
    /// The address by which the service knows this member; other members get it as
    /// `$WINDLASS_ADDRESS`. Names and addresses in `nodes/` are recognised without it.
    pub address: Option<At<String>>,
    /// Actions that bootstrap the service from this node's data. Default: `apply`.
    #[serde(default)]
    #[schemars(extend("default" = []))]
    pub bootstrap: Vec<Action>,
    /// Runs on a member if a new node has not joined after `apply`. Its output is the input of
    /// `join`, and is kept only in memory.
    pub invite: Option<At<String>>,
    /// Runs on the new node, after `apply` and `invite`.
    pub join: Option<At<String>>,
    /// Runs on a member to remove another that is leaving, is dead and has lost its role, or was
    /// reinstalled. It may run twice.
    pub forget: Option<At<String>>,
    /// How long all members must report the same state before the service is bootstrapped after a
    /// full outage.
    #[serde(default = "a_minute")]
    pub settle: At<Seconds>,
    /// How long a started member may take to join. It is also the timeout of `invite`, `join` and
    /// `forget`.
    #[serde(default = "ten_minutes")]
    pub deadline: At<Seconds>,
    /// After a node bootstraps or joins, components that name this one in `after` or `wants` run `apply` there again. Use it if a rebuild loses what they deployed.
    #[serde(default)]
    pub reapply: bool,
    /// Lets joins and `forget` overlap with those of other components that set it, unless `after` orders them.
    #[serde(default)]
    pub parallel: bool,
    /// Lets `bootstrap` overlap in the same way, if no node has data yet.
    #[serde(default)]
    pub parallel_bootstrap: bool,
    /// The clustered service in `after` that elects this one's primary. Warnings and drills then count that service's majority.
    pub elected_by: Option<At<ComponentName>>,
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
