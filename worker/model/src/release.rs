//! What one node should hold. A release is complete in itself: besides the files it carries what
//! its components do when they change, and how to probe that they work, because a node may have to
//! go back to it long after the repository moved on.

mod application_files;
mod application_roll;
mod format;
mod members;
mod offers;
mod part;
mod remarks;
mod review;
mod rolled_files;
mod script;
mod spelling;
mod steps;
mod takeover;
mod task;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use globset::{GlobBuilder, GlobMatcher};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::collect::CollectMap as _;
use crate::finding::Finding;
use crate::gate::{Gate, Sources};
use crate::ids::{ClusterName, ComponentName, Digest, NodeName, NodePath};

pub use application_files::{ApplicationFiles, OfferedFiles};
pub use application_roll::ApplicationRoll;
pub use format::{FormatVersion, NewerFormat};
pub use members::{Members, STATE_SECONDS};
pub use offers::{Audience, LOCAL, OfferedPort};
pub use part::Part;
pub use remarks::{Remarks, ShownThing};
pub use review::Reviewable;
pub use rolled_files::{EarlierFiles, RolledFiles, area_of};
pub use script::{Directives, Script};
pub use steps::ReleaseStep;
pub use takeover::Questions;
pub use task::{ReleaseTask, TASK_RECORDS, TIMERS_COMPONENT, TaskStage};

/// The placeholder for the SOA serial in a rendered zone file. The node replaces it at activation:
/// with the same serial while the file's other bytes are the same, else with a higher one (RFC
/// 1982).
pub const SERIAL_TOKEN: &str = "@WINDLASS_SERIAL@";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileMeta {
    /// Digest of the content (serial not yet bound).
    pub digest: Digest,
    /// Four octal digits, "0644".
    pub mode: String,
    /// "user:group", names as the node knows them.
    pub owner: String,
    pub component: ComponentName,
    /// Never shown, diffed or logged.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret: bool,
    /// The SOA serial binds late.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub serial: bool,
    /// The content only says where the node fetches the file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fetched: bool,
    /// Repository files that this file was made from: its template first, then every definition file that
    /// fed a value the template names. Answers "why does this file change?".
    pub inputs: Vec<String>,
}

/// A shell command with its words for people. `run` is text for `sh -eu`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Command {
    pub component: ComponentName,
    /// "reload haproxy".
    pub label: String,
    #[schemars(with = "String")]
    pub run: Script,
    /// Seconds until it is killed and counts as failed.
    pub timeout: u32,
}

/// A check: a program asked whether the candidate is good. Judged by `crate::check::judge` from the exit
/// status *and* the output, on the worker and on the node alike.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Check {
    pub command: Command,
    /// Output that means failure whatever the exit status (a regular expression of the regex crate).
    pub fail_on: Option<String>,
    /// Finds `file`, `line`, `message` in the output, by named groups; one finding a match.
    pub finding: Option<String>,
    /// Where it runs: both by default.
    pub on: CheckOn,
    /// Files (paths in the component's folder) that the command may run, with their content; they are placed in
    /// the command's working directory.
    pub scripts: BTreeMap<String, String>,
}

/// A command that only looks, on the machine as it is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Question {
    pub command: Command,
    /// Files of the component's folder that the command names, with their content.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub scripts: BTreeMap<String, String>,
    /// What it finds on its standard input. No part of what it does, so that no review shows it anew with each site.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub given: String,
    /// Glob patterns: it is asked as well where the component is there already and a file that matches is new.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub when: Vec<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CheckOn {
    #[default]
    Both,
    Worker,
    Node,
}

/// An action with the paths whose change calls for it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Apply {
    /// Glob patterns over node paths (`**` crosses slashes); empty: any file of the component.
    pub when: Vec<String>,
    /// Due only where nothing else of the component has changed, and then its only action.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub alone: bool,
    /// It runs on one node for all.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub once: bool,
    /// The shell text already holds the action and its `verify`.
    pub command: Command,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReleaseComponent {
    pub name: ComponentName,
    pub packages: Vec<String>,
    pub checks: Vec<Check>,
    pub apply: Vec<Apply>,
    pub drain: Vec<Command>,
    pub undrain: Vec<Command>,
    /// What to do after its files are gone because the component left the node.
    pub remove: Vec<Command>,
    /// systemd units whose last log lines explain a failure.
    pub units: Vec<String>,
    /// What a machine is asked that does not have the component yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub takeover: Vec<Question>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub members: Option<Members>,
    /// The components with `members` that it comes after on this node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<ComponentName>,
    /// Asked between rolls.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub watch: Vec<Gate>,
}

pub fn empty_component(name: ComponentName) -> ReleaseComponent {
    ReleaseComponent {
        name,
        packages: Vec::new(),
        checks: Vec::new(),
        apply: Vec::new(),
        drain: Vec::new(),
        undrain: Vec::new(),
        remove: Vec::new(),
        units: Vec::new(),
        takeover: Vec::new(),
        members: None,
        needs: Vec::new(),
        watch: Vec::new(),
    }
}

impl Apply {
    /// `once: first`.
    pub fn is_first(&self) -> bool {
        self.once && self.command.run.directives.first
    }
}

impl ReleaseComponent {
    /// Whether something of it may be asked or run between rolls.
    pub fn needs_membership_checks(&self) -> bool {
        let has_once = self.apply.iter().any(|apply| apply.once);
        self.members.is_some() || has_once || !self.needs.is_empty() || !self.watch.is_empty()
    }

    /// Its packages for a line that people type: of alternatives, the first.
    pub fn preferred_packages(&self) -> impl Iterator<Item = &str> {
        self.packages
            .iter()
            .filter_map(|entry| entry.split('|').next())
            .map(str::trim)
    }
}

impl ReleaseMeta {
    /// A release that holds nothing.
    pub fn empty(cluster: ClusterName, node: NodeName) -> Self {
        Self {
            cluster,
            node,
            digest: Digest::of(b""),
            commit: String::new(),
            files: BTreeMap::new(),
            components: Vec::new(),
            gates: Vec::new(),
            sources: BTreeMap::new(),
            format: FormatVersion::default(),
            tasks: Vec::new(),
            application_files: ApplicationFiles::default(),
            request_counter: None,
            trials: None,
            rolled_files: None,
            application_roll: None,
        }
    }

    /// The digests have the tasks after the owner's components, and before the one that installs
    /// their timers.
    pub(crate) fn components_around_tasks(&self) -> (&[ReleaseComponent], &[ReleaseComponent]) {
        let is_owners = |component: &&ReleaseComponent| component.name.as_str() != TIMERS_COMPONENT;
        let owners = self.components.iter().take_while(is_owners);
        self.components.split_at(owners.count())
    }

    pub fn component(&self, name: &ComponentName) -> Option<&ReleaseComponent> {
        self.components.iter().find(|own| own.name == *name)
    }

    /// The JSON can have megabytes. Its code is compiled in this crate, which `cargo install`
    /// optimizes, and not in the caller's.
    #[inline(never)]
    pub fn to_json(&self) -> serde_json::Result<Vec<u8>> {
        serde_json::to_vec(self)
    }

    #[inline(never)]
    pub fn from_json(json: &[u8]) -> serde_json::Result<Self>
    where
        Self: Sized,
    {
        serde_json::from_slice(json)
    }

    /// The files whose change calls for one of the component's `once` actions.
    pub fn once_files(&self, name: &ComponentName) -> BTreeMap<&NodePath, &FileMeta> {
        let actions = self.component(name).into_iter().flat_map(|it| &it.apply);
        let once: Vec<&Apply> = actions.filter(|action| action.once).collect();
        let takes_all = once.iter().any(|action| action.when.is_empty());
        let globs: Vec<GlobMatcher> = once
            .iter()
            .flat_map(|action| &action.when)
            .filter_map(|glob| GlobBuilder::new(glob).literal_separator(true).build().ok())
            .map(|glob| glob.compile_matcher())
            .collect();
        self.files
            .iter()
            .filter(|(path, file)| {
                (takes_all && file.component == *name)
                    || globs.iter().any(|glob| glob.is_match(path.as_str()))
            })
            .collect_map()
    }
}

/// Everything of a release but the contents; stored on the node as `release.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self")]
pub struct ReleaseMeta {
    pub cluster: ClusterName,
    pub node: NodeName,
    pub digest: Digest,
    /// The commit it was first rendered from (not part of the digest).
    pub commit: String,
    pub files: BTreeMap<NodePath, FileMeta>,
    /// In the order in which they are applied.
    pub components: Vec<ReleaseComponent>,
    pub gates: Vec<Gate>,
    /// Content digest of every repository file that was an input (not part of the digest).
    pub sources: BTreeMap<String, Digest>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trials: Option<TrialProgram>,
    // `stored::release` stores the skipped fields within others.
    #[serde(skip)]
    pub format: FormatVersion,
    /// The tasks of all its components.
    #[serde(skip)]
    pub tasks: Vec<ReleaseTask>,
    #[serde(skip)]
    pub application_files: ApplicationFiles,
    #[serde(skip)]
    pub request_counter: Option<RequestCounter>,
    /// Set if anything of its commit was left out.
    #[serde(skip)]
    pub rolled_files: Option<RolledFiles>,
    /// Set if an application roll has staged it.
    #[serde(skip)]
    pub application_roll: Option<ApplicationRoll>,
}

/// An edge's entry of `offers.request_counters`. Its release has it, so that the worker counts
/// requests only with a command that the node has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestCounter {
    /// The path of a program.
    pub command: String,
}

/// A node's entry of `offers.trials`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TrialProgram {
    /// Its actions begin the trials.
    pub component: ComponentName,
    /// The path of a program.
    pub command: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Release {
    pub meta: ReleaseMeta,
    pub contents: BTreeMap<NodePath, Arc<[u8]>>,
}

/// The releases of all nodes for one commit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bundle {
    pub commit: String,
    pub digest: Digest,
    pub releases: BTreeMap<NodeName, Release>,
    /// Missing certificates and secrets, for which stand-ins were rendered: such a bundle can be
    /// checked and diffed, but not rolled.
    pub incomplete: Vec<Finding>,
    /// Hosts that are not yet served over TLS, because their certificate is being ordered.
    pub pending: BTreeSet<String>,
    /// What the components offer. It is kept outside the releases, because others read it.
    pub ports: Vec<OfferedPort>,
    /// What the gates follow from. It is kept outside the releases, because a line that moves
    /// changes none of them.
    pub sources: Sources,
    pub remarks: Remarks,
}

impl Bundle {
    pub fn new(commit: String, releases: BTreeMap<NodeName, Release>) -> Self {
        let parts: Vec<String> = releases
            .iter()
            .map(|(node, release)| format!("{node} {}", release.meta.digest))
            .collect();
        let digest = Digest::of_parts(parts.iter().map(String::as_bytes));
        Self {
            commit,
            digest,
            releases,
            incomplete: Vec::new(),
            pending: BTreeSet::new(),
            remarks: Remarks::default(),
            ports: Vec::new(),
            sources: Sources::new(),
        }
    }
}
