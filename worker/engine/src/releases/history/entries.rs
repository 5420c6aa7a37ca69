//! An application's history, and the questions that it answers.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::app_files::{AppFiles, AppVersion};

/// A release is a roll that changes an application's files. A renewed certificate, another
/// application's push and a repeated attempt are no release.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AppHistory {
    /// The oldest first.
    pub releases: Vec<PastRelease>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastRelease {
    pub files: AppFiles,
    /// `None` if the release was found on the nodes, and no report has its roll.
    pub roll: Option<ReleaseRoll>,
    pub fate: ReleaseFate,
    /// `None` if it was never rolled out.
    pub served: Option<ServedPeriod>,
}

/// The report of a release's roll.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReleaseRoll {
    /// The report's id in its store.
    pub report: i64,
    /// The roll's name, which is the same at every worker.
    pub name: Option<String>,
    /// The commit that the report names.
    pub commit: String,
    /// Who has asked for a rollback.
    pub by: Option<String>,
    pub started: Timestamp,
    pub ended: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ReleaseFate {
    RolledOut,
    /// It serves again, because `windlass rollback` has undone the next release. Its roll is that rollback.
    Restored,
    /// It was rolled out, and `windlass rollback` or the web UI has undone its roll.
    Undone,
    /// Its roll has failed, and every node has rolled back.
    Failed,
    /// Its roll has failed, and some nodes may still run it.
    Stopped,
    /// Its roll is tried again, as for an image that is not pushed yet.
    Waiting,
    /// It has reached no node.
    Refused,
}

/// From the end of one roll to the end of the next. A release gets its first requests earlier, during its roll.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ServedPeriod {
    /// `None` if no report has the time.
    pub from: Option<Timestamp>,
    /// `None` for the running release, and if no report has the time.
    pub until: Option<Timestamp>,
}

impl PastRelease {
    /// Who has made it. That is unknown after a rollback whose report names nobody.
    pub fn author(&self) -> Option<&str> {
        match self.fate {
            ReleaseFate::Restored => self.roll.as_ref()?.by.as_deref(),
            _ => Some(&self.files.author),
        }
    }
}

impl ReleaseFate {
    pub fn word(self) -> &'static str {
        match self {
            Self::RolledOut => "rolled out",
            Self::Restored => "restored",
            Self::Undone => "undone",
            Self::Failed => "failed",
            Self::Stopped => "stopped",
            Self::Waiting => "waiting",
            Self::Refused => "refused",
        }
    }
}

impl AppHistory {
    /// The release that serves now.
    pub fn running(&self) -> Option<&PastRelease> {
        self.releases.iter().rfind(|it| it.served.is_some())
    }

    /// Whether this one of its releases serves now.
    pub fn is_running(&self, release: &PastRelease) -> bool {
        self.running().is_some_and(|it| std::ptr::eq(it, release))
    }

    /// The newest release, if it has reached the nodes and does not run on all of them.
    pub fn rolled_back(&self) -> Option<&PastRelease> {
        use ReleaseFate::{Refused, Restored, RolledOut};
        let mut releases = self.releases.iter();
        let last = releases.rfind(|it| !matches!(it.fate, Restored | Refused));
        last.filter(|it| it.fate != RolledOut)
    }

    /// Where `app rollback` leads. If an earlier version is `committed` already, it goes further back.
    /// From a version that is not live yet, it leads to the running one.
    pub fn rollback_target(&self, committed: &AppVersion) -> Option<&PastRelease> {
        let versions = self.versions();
        match versions
            .iter()
            .rposition(|it| it.files.version.is_like(committed))
        {
            Some(index) => versions.get(index.checked_sub(1)?).copied(),
            None => self.running(),
        }
    }

    /// Adds the release that the nodes ran before the running one. It counts more than the reports,
    /// which lack the rolls and rollbacks from other machines.
    pub fn add_predecessor(&mut self, files: AppFiles) {
        let Some(index) = self.releases.iter().rposition(|it| it.served.is_some()) else {
            return;
        };
        let running = &self.releases[index];
        let mut earlier = self.releases[..index].iter();
        let before = earlier.rposition(|it| it.served.is_some());
        let is_known = |it: &PastRelease| it.files.version.is_like(&files.version);
        if is_known(running) || before.is_some_and(|at| is_known(&self.releases[at])) {
            return;
        }
        let until = running.roll.as_ref().map(|roll| roll.ended);
        if let Some(period) = before.and_then(|at| self.releases[at].served.as_mut()) {
            period.until = None;
        }
        let release = PastRelease {
            files,
            roll: None,
            fate: ReleaseFate::RolledOut,
            served: Some(ServedPeriod { from: None, until }),
        };
        self.releases.insert(index, release);
    }

    /// The newest release, if it was not rolled out.
    pub fn unsuccessful(&self) -> Option<&PastRelease> {
        self.releases.last().filter(|it| it.served.is_none())
    }

    /// The settings that were rolled back, and have gone live with the running release.
    /// `changes_between` gives the commits from one release to a later one, the oldest first.
    pub fn revived_settings(
        &self,
        changes_between: impl FnOnce(&AppFiles, &AppFiles) -> Vec<AppFiles>,
    ) -> Vec<AppFiles> {
        let mut served = self.releases.iter().rev().filter(|it| it.served.is_some());
        let (Some(running), Some(before)) = (served.next(), served.next()) else {
            return Vec::new();
        };
        let changes = changes_between(&before.files, &running.files);
        let was_rolled_back = |change: &AppFiles| {
            use ReleaseFate::{Failed, Stopped, Undone};
            let mut own = self
                .releases
                .iter()
                .filter(|it| it.files.digest == change.digest);
            own.any(|it| matches!(it.fate, Failed | Stopped | Undone))
        };
        let last = changes.iter().rposition(was_rolled_back);
        let rolled_back = &changes[..last.map_or(0, |last| last + 1)];
        let settings = before.files.version.settings_changes(rolled_back);
        settings.into_iter().cloned().collect()
    }

    /// The last release of each version that led to the running one, the oldest first. A return to
    /// a version drops those after it, so that a second rollback does not undo the first.
    fn versions(&self) -> Vec<&PastRelease> {
        let mut versions: Vec<&PastRelease> = Vec::new();
        for release in self.releases.iter().filter(|it| it.served.is_some()) {
            let is_like = |it: &&PastRelease| it.files.version.is_like(&release.files.version);
            if let Some(index) = versions.iter().rposition(is_like) {
                versions.truncate(index);
            }
            versions.push(release);
        }
        versions
    }
}
