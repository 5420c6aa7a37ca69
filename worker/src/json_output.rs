//! The JSON output of commands (`--format json`) that no other module has a type for.

use schemars::JsonSchema;
use serde::Serialize;
use windlass_core::ids::{Digest, NodeName};
use windlass_core::members::Standing;
use windlass_core::observed::Observed;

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
    /// Of this state directory; absent where it knows of none.
    pub(crate) latest: Option<Report>,
    /// Begun, and not over: under way, or left by one who died.
    pub(crate) unfinished: Option<Unfinished>,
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
