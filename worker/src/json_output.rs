//! The JSON output of commands (`--format json`) that no other module has a type for.

use schemars::JsonSchema;
use serde::Serialize;
use windlass_core::health::HealthGrid;
use windlass_core::ids::{Digest, NodeName};
use windlass_core::import::{ImportNote, ZoneComparison};
use windlass_core::members::Standing;
use windlass_core::observed::Observed;
use windlass_core::report::applications::ApplicationTable;

use crate::certificates::CertificateView;
use crate::store::reports::Report;

/// What the nodes hold, what they serve, and how the last roll ended.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename = "Status")]
pub(crate) struct ClusterStatus {
    #[serde(flatten)]
    pub(crate) observed: Observed,
    pub(crate) certificates: Vec<CertificateView>,
    /// Those with `members`, `watch` or `once`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) components: Vec<Standing>,
    /// From entries of `watch` with `application`.
    #[serde(default, skip_serializing_if = "ApplicationTable::is_empty")]
    pub(crate) applications: ApplicationTable,
    /// Disks, memory, services, values and sites.
    #[schemars(with = "Option<HealthGrid>")]
    pub(crate) health: HealthGrid,
    /// One for each root cause, the worst first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) alerts: Vec<StatusAlert>,
    /// Of this state directory; absent where it knows of none.
    pub(crate) latest: Option<Report>,
    /// Begun, and not over: under way, or left by one who died.
    pub(crate) unfinished: Option<Unfinished>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct StatusAlert {
    /// As in notifications.
    pub(crate) subject: String,
    pub(crate) urgent: bool,
    pub(crate) title: String,
}

/// A roll that was begun and is not over: it is under way, or whoever carried it out has died.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Unfinished {
    pub(crate) commit: String,
    pub(crate) subject: String,
}

/// What `render` wrote.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename = "Written")]
pub(crate) struct RenderSummary {
    pub(crate) bundle: Digest,
    /// The folder; what a node would hold is in the subfolder of its name.
    pub(crate) out: String,
    pub(crate) nodes: Vec<NodeName>,
    /// How many secret files were left out, because `--with-secrets` was not given.
    pub(crate) secrets_left_out: usize,
}

/// A component of the repository, or one that the program can add.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct ListedComponent {
    pub(crate) name: String,
    pub(crate) state: CopyState,
    /// Whether a current or outdated copy differs from its base.
    pub(crate) modified: bool,
    /// The first release with the files that the copy began with; null if no release has them.
    pub(crate) base: Option<String>,
    /// No base is recorded, so `base` is the most similar release.
    pub(crate) base_is_guessed: bool,
    /// Of an available component.
    pub(crate) description: Option<String>,
    pub(crate) missing_fixes: Vec<MissingFix>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum CopyState {
    /// Based on this program's component.
    Current,
    /// Based on an older one.
    Outdated,
    /// Written by a newer program.
    Newer,
    /// Not a copy of one of the program's components.
    Yours,
    /// In the program, and not in the repository.
    Available,
}

/// Something that an update of the copy corrects.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct MissingFix {
    pub(crate) id: String,
    /// Whether the problem is a security hole, or can lose data.
    pub(crate) security: bool,
    pub(crate) problem: String,
}

/// The result of `windlass import`.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct ImportSummary {
    /// Whether `files` were written.
    pub(crate) written: bool,
    /// Paths of the new definitions.
    pub(crate) files: Vec<String>,
    /// The input files, with those that they refer to.
    pub(crate) read: Vec<String>,
    pub(crate) zones: Vec<ZoneComparison>,
    pub(crate) notes: Vec<ImportNote>,
}
