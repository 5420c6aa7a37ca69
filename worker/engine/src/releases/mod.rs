//! Decides which applications' releases a roll takes, from Git and the nodes alone. See
//! docs/decisions/0018-releases-on-the-nodes.md.

mod backlog;
mod choice;
mod files;
mod history;
mod record;
mod reports;
mod search;
#[cfg(test)]
mod simulation;
mod state;
mod trust;

pub use backlog::{BranchHistory, RENEWAL_TRAILER, ReleaseBacklog};
pub use choice::{RollCause, RollChoice, RollPurpose, choices};
pub use files::{NAMED_FOLDERS, application_of, stack_of};
pub use history::{
    AppFiles, AppHistory, AppRoll, AppVersion, PastRelease, ReleaseFate, ReleaseRoll, RollEnding,
    ServedPeriod,
};
pub use record::{NodeReleases, PlannedTurns, ReleaseRecord, TrialVerdict};
pub use reports::{ReleaseEvidence, ReportSummary, ReportedResult, failure_index};
pub use search::{ChoiceFinding, ChoiceSearch, ChoiceVerdict, PassOverReason};
pub use state::{AppChange, LeftOutReason, ReleaseState, VersionStatus};
pub use trust::is_credible;
