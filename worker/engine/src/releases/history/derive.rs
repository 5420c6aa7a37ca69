//! Derives an application's history from the rolls of its cluster.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::app_files::AppFiles;
use super::entries::{AppHistory, PastRelease, ReleaseFate, ReleaseRoll, ServedPeriod};
use crate::outcome::Outcome;

/// A report of the cluster, with the files that its roll had of one application.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppRoll {
    pub roll: ReleaseRoll,
    pub ending: RollEnding,
    /// Whether it is known what the roll has left out. Otherwise `files` are those of its commit.
    pub has_known_files: bool,
    /// Whether a renewed certificate has caused it.
    pub is_renewal: bool,
    /// `None` if the commit has no such application.
    pub files: Option<AppFiles>,
}

/// The part of a roll's outcome that bears on a history.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RollEnding {
    RolledOut,
    Unchanged,
    TakenBack,
    Failed,
    Stopped,
    Waiting,
    Refused,
    /// A later roll decides on its release.
    CalledOff,
}

impl RollEnding {
    pub fn of(outcome: &Outcome) -> Self {
        match outcome {
            Outcome::Overtaken { .. } => Self::CalledOff,
            _ if outcome.was_called_off() => Self::CalledOff,
            Outcome::RolledOut { .. } => Self::RolledOut,
            Outcome::Unchanged { .. } => Self::Unchanged,
            Outcome::TakenBack { .. } => Self::TakenBack,
            Outcome::RolledBack { kept, .. } if !kept.is_empty() => Self::Stopped,
            Outcome::RolledBack { failure, .. } if failure.waits() => Self::Waiting,
            Outcome::RolledBack { .. } => Self::Failed,
            Outcome::Stuck { .. } => Self::Stopped,
            Outcome::Refused { .. } => Self::Refused,
        }
    }
}

impl AppHistory {
    /// `rolls` begin with the oldest. `live` is what the nodes run, which counts more than the
    /// reports, because a roll from another machine has none here.
    pub fn derive(rolls: &[AppRoll], live: Option<&AppFiles>) -> Self {
        let mut derivation = Derivation::default();
        for roll in rolls {
            derivation.add(roll);
        }
        if let Some(files) = live {
            if !derivation.has_baseline {
                derivation.drop_foreign_failures(files);
            }
            derivation.find(files);
        }
        derivation.history
    }
}

#[derive(Default)]
struct Derivation {
    history: AppHistory,
    /// What the nodes run. It differs from the running release after an edit that changed no node.
    current: Option<AppFiles>,
    /// Whether the last roll that gave nodes a turn was the running release, so that a rollback undoes it.
    is_undoable: bool,
    /// Whether a roll has succeeded. Until then, it is unknown what a roll has changed.
    has_baseline: bool,
}

impl Derivation {
    fn add(&mut self, roll: &AppRoll) {
        let has_succeeded = matches!(roll.ending, RollEnding::RolledOut | RollEnding::Unchanged);
        if has_succeeded
            && !std::mem::replace(&mut self.has_baseline, true)
            && let Some(files) = &roll.files
        {
            self.drop_foreign_failures(files);
            let may_be_older = roll.is_renewal || roll.roll.commit != files.commit;
            if may_be_older && !self.is_left_out(files, roll) {
                return self.find(files);
            }
        }
        let files = roll.files.as_ref().filter(|it| self.is_new(it, roll));
        let fate = match (roll.ending, files) {
            (RollEnding::TakenBack, _) => return self.undo(&roll.roll),
            (RollEnding::RolledOut, files) => {
                self.is_undoable = files.is_some();
                if let Some(files) = files {
                    self.serve(files, Some(&roll.roll), ReleaseFate::RolledOut);
                }
                return;
            }
            (RollEnding::Unchanged, Some(files)) => return self.find(files),
            (RollEnding::Unchanged | RollEnding::CalledOff, _) => return,
            (RollEnding::Failed, _) => ReleaseFate::Failed,
            (RollEnding::Stopped, _) => ReleaseFate::Stopped,
            (RollEnding::Waiting, _) => ReleaseFate::Waiting,
            (RollEnding::Refused, _) => ReleaseFate::Refused,
        };
        // The rollback of a stopped roll undoes only that roll.
        self.is_undoable &= fate != ReleaseFate::Stopped;
        if let Some(files) = files {
            self.fail(files, &roll.roll, fate);
        }
    }

    /// The first files that are seen to serve may have served all along. The earlier rolls of other
    /// commits have then failed for another application.
    fn drop_foreign_failures(&mut self, serving: &AppFiles) {
        self.history.releases.retain(|release| {
            let mut rolls = release.roll.iter();
            release.files.digest != serving.digest || rolls.any(|it| it.commit == serving.commit)
        });
    }

    fn is_new(&self, files: &AppFiles, roll: &AppRoll) -> bool {
        let is_current = self.current.as_ref().map(|it| it.digest) == Some(files.digest);
        !is_current && !self.is_left_out(files, roll)
    }

    /// A failed release stays in the branch, and the rolls of later commits leave it out. A worker
    /// that was down meanwhile has only those commits, and must not conclude that it served.
    fn is_left_out(&self, files: &AppFiles, roll: &AppRoll) -> bool {
        let mut releases = self.history.releases.iter();
        let last = releases.rfind(|it| it.fate != ReleaseFate::Restored);
        !roll.has_known_files
            && last.is_some_and(|last| {
                let commit = &roll.roll.commit;
                let is_own = *commit == files.commit
                    || last.roll.as_ref().is_some_and(|it| it.commit == *commit);
                matches!(last.fate, ReleaseFate::Failed | ReleaseFate::Undone)
                    && (last.files.digest, &last.files.registries)
                        == (files.digest, &files.registries)
                    && !is_own
            })
    }

    /// Adds what runs without a reported roll. Only another version is a release then.
    fn find(&mut self, files: &AppFiles) {
        let running = self.history.running();
        if running.is_none_or(|it| !it.files.version.is_like(&files.version)) {
            self.is_undoable = false;
            self.serve(files, None, ReleaseFate::RolledOut);
        }
        self.current = Some(files.clone());
    }

    fn serve(&mut self, files: &AppFiles, roll: Option<&ReleaseRoll>, fate: ReleaseFate) {
        let from = roll.map(|it| it.ended);
        self.end_running(from);
        // A release that had to wait, or was on hold, is listed once.
        self.history.releases.pop_if(|it| {
            it.files.digest == files.digest
                && matches!(it.fate, ReleaseFate::Waiting | ReleaseFate::Refused)
        });
        self.history.releases.push(PastRelease {
            files: files.clone(),
            roll: roll.cloned(),
            fate,
            served: Some(ServedPeriod { from, until: None }),
        });
        self.current = Some(files.clone());
    }

    fn end_running(&mut self, until: Option<Timestamp>) {
        let mut releases = self.history.releases.iter_mut().rev();
        if let Some(period) = releases.find_map(|it| it.served.as_mut()) {
            period.until = until;
        }
    }

    fn fail(&mut self, files: &AppFiles, roll: &ReleaseRoll, fate: ReleaseFate) {
        let releases = &mut self.history.releases;
        let last = releases.iter().rfind(|it| it.fate != ReleaseFate::Restored);
        // The quarantine refuses a release after its failure or rollback.
        if fate == ReleaseFate::Refused && last.is_some_and(|it| it.files.digest == files.digest) {
            return;
        }
        releases.pop_if(|it| it.served.is_none() && it.files.digest == files.digest);
        releases.push(PastRelease {
            files: files.clone(),
            roll: Some(roll.clone()),
            fate,
            served: None,
        });
    }

    fn undo(&mut self, rollback: &ReleaseRoll) {
        if !std::mem::take(&mut self.is_undoable) {
            return;
        }
        let releases = self.history.releases.iter_mut().rev();
        let mut served = releases.filter(|it| it.served.is_some());
        let Some(undone) = served.next() else {
            return;
        };
        undone.fate = ReleaseFate::Undone;
        match served.next().map(|it| it.files.clone()) {
            Some(files) => self.serve(&files, Some(rollback), ReleaseFate::Restored),
            // Nothing of a first release is left.
            None => (undone.served, self.current) = (None, None),
        }
    }
}
