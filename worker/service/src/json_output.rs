//! The JSON output of commands (`--format json`) that no other module has a type for.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;
use windlass_adapters::store::reports::Report;
use windlass_engine::members::Standing;
use windlass_engine::observed::Observed;
use windlass_engine::releases::{AppHistory, PastRelease, ReleaseFate};
use windlass_import::{ImportNote, ZoneComparison};
use windlass_model::ids::{Digest, NodeName};
use windlass_report::health::HealthGrid;
use windlass_report::report::applications::ApplicationTable;

use crate::certificates::CertificateView;
use crate::notify::coverage::NotifyCoverage;

/// What the nodes hold, what they serve, and how the last roll ended.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename = "Status")]
pub struct ClusterStatus {
    #[serde(flatten)]
    pub observed: Observed,
    pub certificates: Vec<CertificateView>,
    /// Those with `members`, `watch` or `once`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub components: Vec<Standing>,
    /// From entries of `watch` with `application`.
    #[serde(default, skip_serializing_if = "ApplicationTable::is_empty")]
    pub applications: ApplicationTable,
    /// Disks, memory, services, values and sites.
    #[schemars(with = "Option<HealthGrid>")]
    pub health: HealthGrid,
    /// One for each root cause, the worst first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub alerts: Vec<StatusAlert>,
    /// Absent if the backups lack nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backups: Option<StatusBackups>,
    /// Absent where the cluster has a worker that this command has not reached, or several nodes and no worker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notifications: Option<NotifyCoverage>,
    /// Of this state directory; absent where it knows of none.
    pub latest: Option<Report>,
    /// Begun, and not over: under way, or left by one who died.
    pub unfinished: Option<Unfinished>,
}

/// What the backups lack, according to the commit that the nodes run.
#[derive(Debug, Serialize, JsonSchema)]
pub struct StatusBackups {
    /// The data that has no backup at all, such as `galera` or `stack/shop`.
    pub missing: Vec<String>,
    /// What would be lost first, as in the text.
    pub warning: String,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct StatusAlert {
    /// As in notifications.
    pub subject: String,
    pub urgent: bool,
    pub title: String,
}

/// A roll that was begun and is not over: it is under way, or whoever carried it out has died.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Unfinished {
    pub commit: String,
    pub subject: String,
}

/// One release of an application.
#[derive(Debug, Serialize, JsonSchema)]
pub struct ListedRelease {
    /// The commit of the cluster's repository, for `app rollback --to`.
    pub commit: String,
    pub subject: String,
    /// Of a restored release: who asked for the rollback, or null if no report has that.
    pub author: Option<String>,
    /// A short commit of the application's own repository, or an image's tag.
    pub version: String,
    pub source_commit: Option<String>,
    pub source_subject: Option<String>,
    /// The end of its roll. Null if no report has that roll.
    #[schemars(with = "Option<String>")]
    pub time: Option<Timestamp>,
    pub outcome: ReleaseFate,
    /// Whether it has ever served.
    pub served: bool,
    /// Null while it runs, if it never served, and if no report has the time.
    #[schemars(with = "Option<String>")]
    pub served_until: Option<Timestamp>,
    pub running: bool,
}

impl ListedRelease {
    pub fn of(release: &PastRelease, history: &AppHistory) -> Self {
        let files = release.files.clone();
        Self {
            commit: files.commit,
            subject: files.subject,
            author: release.author().map(str::to_owned),
            version: files.version.name,
            source_commit: files.version.commit,
            source_subject: files.version.subject,
            time: release.roll.as_ref().map(|roll| roll.ended),
            outcome: release.fate,
            served: release.served.is_some(),
            served_until: release.served.and_then(|period| period.until),
            running: history.is_running(release),
        }
    }
}

/// What `render` wrote.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename = "Written")]
pub struct RenderSummary {
    pub bundle: Digest,
    /// The folder; what a node would hold is in the subfolder of its name.
    pub out: String,
    pub nodes: Vec<NodeName>,
    /// How many secret files were left out, because `--with-secrets` was not given.
    pub secrets_left_out: usize,
}

/// A component of the repository, or one that the program can add.
#[derive(Debug, Serialize, JsonSchema)]
pub struct ListedComponent {
    pub name: String,
    pub state: CopyState,
    /// Whether a current or outdated copy differs from its base.
    pub modified: bool,
    /// The first release with the files that the copy began with; null if no release has them.
    pub base: Option<String>,
    /// No base is recorded, so `base` is the most similar release.
    pub base_is_guessed: bool,
    /// Of an available component.
    pub description: Option<String>,
    pub missing_fixes: Vec<MissingFix>,
    /// Whether its files come from `built_in` of cluster.yaml, and not from a folder.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pinned: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CopyState {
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
pub struct MissingFix {
    pub id: String,
    /// Whether the problem is a security hole, or can lose data.
    pub security: bool,
    pub problem: String,
}

/// The result of `windlass import`.
#[derive(Debug, Serialize, JsonSchema)]
pub struct ImportSummary {
    /// Whether `files` were written.
    pub written: bool,
    /// Paths of the new definitions.
    pub files: Vec<String>,
    /// The input files, with those that they refer to.
    pub read: Vec<String>,
    pub zones: Vec<ZoneComparison>,
    pub notes: Vec<ImportNote>,
}
