//! Carries out a script's steps, as the owner, the developers and the workers would.

use std::collections::VecDeque;
use std::time::Duration;

use windlass_model::ids::Digest;
use windlass_model::release::RolledFiles;

use super::branch::{APPS, Branch, FOLDERS, Tree, position};
use super::nodes::{Content, Nodes};
use crate::follower::{
    AppFollower, FollowAnswer, FollowEffect, FollowSettings, LatestRelease, ReleaseOutcome,
    ReleaseStage,
};
use crate::releases::{
    ChoiceFinding, ChoiceSearch, ChoiceVerdict, PassOverReason, ReleaseEvidence, ReleaseRecord,
    ReleaseState, ReportSummary, ReportedResult, RollCause, RollChoice, RollPurpose, TrialVerdict,
    choices,
};

const POLL: Duration = Duration::from_secs(10);

/// A fault that the simulation must find.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Bug {
    /// Each worker keeps its own record, and releases do not say what they lack.
    LocalNotes,
    PushesFailTogether,
    StaleRollback,
    NoCatchUp,
    AncestorIsDeployed,
    FailureIsFinal,
}

pub(super) struct Version {
    pub(super) app: usize,
    pub(super) quality: TrialVerdict,
    /// Its definitions are valid only beside this version of shop, or a later one.
    needs_shop: u8,
    pub(super) has_run: bool,
    pub(super) status: Option<ReleaseStage>,
}

/// The choice that a worker rolls.
struct Chosen {
    choice: RollChoice,
    target: Content,
    is_reported: bool,
}

pub(super) struct World {
    bug: Option<Bug>,
    pub(super) branch: Branch,
    pub(super) nodes: Nodes,
    /// The first is what both applications begin with.
    pub(super) versions: Vec<Version>,
    pub(super) certificate: u8,
    pub(super) queue: VecDeque<RollCause>,
    followers: [[AppFollower<usize, ()>; 2]; 3],
    notes: [ReleaseRecord; 3],
    /// The state that each worker has read on the nodes last.
    seen: [ReleaseState; 3],
    /// The reports of all workers, the newest first. Their ids count from 1.
    pub(super) reports: Vec<ReportSummary>,
    quarantine: Vec<Content>,
    checkout: usize,
    now: Duration,
    /// What the last roll has replaced on all nodes.
    replaced: Option<(Content, RolledFiles)>,
    /// For each application, the version that its developer or the owner has chosen last.
    pub(super) wanted: [u8; 2],
    /// The versions of the last roll that passed, and of unfinished rolls since.
    pub(super) last_good: Vec<[u8; 2]>,
    /// The versions that the owner has undone.
    pub(super) undone: Vec<u8>,
}

fn followers() -> [AppFollower<usize, ()>; 2] {
    APPS.map(|_| {
        AppFollower::new(FollowSettings {
            poll: POLL,
            query_interval: POLL,
            waits_for_ci: false,
            needs_statuses: true,
        })
    })
}

impl World {
    pub(super) fn new(bug: Option<Bug>) -> Self {
        let mut world = Self {
            bug,
            branch: Branch {
                trees: vec![Tree::default()],
                released: [None; 2],
                hides_commits: bug == Some(Bug::PushesFailTogether),
            },
            nodes: Nodes::new(),
            versions: Vec::new(),
            certificate: 0,
            queue: VecDeque::new(),
            followers: [(); 3].map(|()| followers()),
            notes: Default::default(),
            seen: Default::default(),
            reports: Vec::new(),
            quarantine: Vec::new(),
            checkout: 0,
            now: Duration::ZERO,
            replaced: None,
            wanted: [0; 2],
            last_good: vec![[0; 2]],
            undone: Vec::new(),
        };
        world.push(0, TrialVerdict::Passed);
        world
    }

    pub(super) fn step(&mut self, step: &str) {
        let app = |name: &str| APPS.iter().position(|it| *it == name).unwrap();
        match Vec::from_iter(step.split(' '))[..] {
            ["push", name, "good"] => self.push(app(name), TrialVerdict::Passed),
            ["push", name, "bad"] => self.push(app(name), TrialVerdict::Failed),
            ["push", name, "waits"] => self.push(app(name), TrialVerdict::Waits),
            ["push", name, "invalid"] => {
                self.push_needing(app(name), TrialVerdict::Failed, u8::MAX)
            }
            ["push", "wiki", "needs-shop"] => {
                self.push_needing(1, TrialVerdict::Passed, self.upstream(0))
            }
            ["follow", worker] => self.follow(position(worker)),
            ["roll", worker] => self.roll(position(worker), None),
            ["crash", worker, turns] => {
                self.roll(position(worker), Some(position(turns)));
                self.followers[position(worker)] = followers();
            }
            ["wipe", worker] => {
                self.followers[position(worker)] = followers();
                self.notes[position(worker)] = ReleaseRecord::default();
                self.seen[position(worker)] = ReleaseState::default();
            }
            ["leave", node] => self.nodes.leave(position(node)),
            ["return"] => self.nodes.come_back(),
            ["renew"] => {
                self.certificate += 1;
                self.queue.push_back(RollCause::Renewal);
            }
            ["retry"] => self.queue.push_back(RollCause::Retry),
            ["pull"] => self.checkout = self.branch.head(),
            ["rollback", name] => self.roll_back(app(name)),
            ["undo"] => self.undo(),
            ["edit"] => self.commit(|tree| tree.cluster += 1),
            ["edit-both"] => self.commit(|tree| tree.settings = tree.settings.map(|it| it + 1)),
            ["readme"] => self.commit(|_| {}),
            _ => panic!("unknown step: {step}"),
        }
    }

    fn push(&mut self, app: usize, quality: TrialVerdict) {
        self.push_needing(app, quality, 0);
    }

    fn push_needing(&mut self, app: usize, quality: TrialVerdict, needs_shop: u8) {
        self.wanted[app] = self.versions.len() as u8;
        self.versions.push(Version {
            app,
            quality,
            needs_shop,
            has_run: false,
            status: None,
        });
    }

    pub(super) fn upstream(&self, app: usize) -> u8 {
        let newest = self.versions.iter().rposition(|it| it.app == app);
        newest.unwrap_or(0) as u8
    }

    fn commit(&mut self, edit: impl FnOnce(&mut Tree)) {
        let mut tree = self.branch.tip();
        edit(&mut tree);
        self.branch.trees.push(tree);
        if self.queue.back() != Some(&RollCause::Push) {
            self.queue.push_back(RollCause::Push);
        }
    }

    fn roll_back(&mut self, app: usize) {
        let head = self.branch.head();
        if self.bug != Some(Bug::StaleRollback) {
            self.checkout = head;
        }
        if let Some(version) = self.branch.previous(app, self.checkout) {
            // A push that is not released yet comes after the rollback.
            if self.branch.has_had(app, self.upstream(app)) {
                self.wanted[app] = self.branch.previous(app, head).unwrap_or(version);
            }
            self.commit(|tree| tree.versions[app] = version);
        }
    }

    /// The owner undoes only a roll of new versions.
    fn undo(&mut self) {
        let Some((before, files)) = self.replaced.take().filter(|_| self.nodes.up.len() == 3)
        else {
            return;
        };
        let mut now = self.nodes.contents[0];
        let versions = std::mem::replace(&mut now.tree.versions, before.tree.versions);
        if now == before {
            let changed = (0..2).filter(|app| versions[*app] != before.tree.versions[*app]);
            self.undone.extend(changed.map(|app| versions[app]));
            self.quarantine.push(self.nodes.contents[0]);
            self.nodes.undo(before, &files);
            self.last_good = vec![before.tree.versions];
        }
    }

    fn record(&self, worker: usize) -> &ReleaseRecord {
        ReleaseRecord::newest(&self.nodes.up).unwrap_or(&self.notes[worker])
    }

    fn store(&mut self, worker: usize, record: &ReleaseRecord) {
        match self.bug {
            Some(Bug::LocalNotes) => self.notes[worker].clone_from(record),
            _ => self.nodes.store(record),
        }
    }

    pub(super) fn state(&self, worker: usize) -> ReleaseState {
        self.record(worker).state(&self.nodes.up)
    }

    /// Two passes, because a version in a burst must be seen twice.
    pub(super) fn follow(&mut self, worker: usize) {
        let state = self.state(worker);
        for app in [0, 1, 0, 1] {
            self.now += POLL;
            let mut answer = Some(FollowAnswer::Woken {
                head: self.branch.head(),
                by_webhook: false,
            });
            while let Some(last) = answer {
                let effect = self.followers[worker][app].step(last, self.now);
                answer = self.answer(app, &effect, &state);
            }
        }
        self.seen[worker] = state;
    }

    fn answer(
        &mut self,
        app: usize,
        effect: &FollowEffect<usize, ()>,
        state: &ReleaseState,
    ) -> Option<FollowAnswer<usize, ()>> {
        let branch = &self.branch;
        Some(match *effect {
            FollowEffect::ReadHead => {
                FollowAnswer::Latest(branch.released[app].map(|commit| LatestRelease {
                    commit,
                    version: branch.trees[commit].versions[app].into(),
                    age: Duration::ZERO,
                    changes_compose: false,
                }))
            }
            FollowEffect::Judge(commit, version) => {
                FollowAnswer::Outcome(self.judge(commit, version, state))
            }
            FollowEffect::SetStatus(version, stage) => {
                self.versions[version].status = Some(stage);
                FollowAnswer::Done
            }
            FollowEffect::Query => FollowAnswer::Newest(self.upstream(app).into()),
            FollowEffect::Search(version) => {
                FollowAnswer::InHistory(branch.has_had(app, version as u8))
            }
            FollowEffect::Release { version, .. } => {
                self.commit(|tree| tree.versions[app] = version as u8);
                self.branch.released[app] = Some(self.branch.head());
                FollowAnswer::Done
            }
            FollowEffect::AddWebhook | FollowEffect::ReadCi(_) | FollowEffect::ListAncestors(_) => {
                FollowAnswer::Done
            }
            FollowEffect::Sleep(..) => return None,
        })
    }

    fn judge(&self, commit: usize, version: usize, state: &ReleaseState) -> ReleaseOutcome {
        let Version { app, status, .. } = self.versions[version];
        let has = |live: &str| self.branch.trees[position(live)].versions[app] == version as u8;
        let (own, head) = (commit.to_string(), self.branch.head().to_string());
        let is_ancestor = || {
            state
                .live
                .iter()
                .any(|live| position(&live.commit) >= commit)
        };
        match (self.bug, status) {
            (Some(Bug::AncestorIsDeployed), _) if is_ancestor() => ReleaseOutcome::Live(None),
            (
                Some(Bug::FailureIsFinal),
                Some(ReleaseStage::Released(ReleaseOutcome::Failed(_))),
            ) => ReleaseOutcome::Failed(None),
            _ => {
                let evidence = ReleaseEvidence {
                    status: state.version_status((&own, &head), FOLDERS[app], has),
                    commit: &own,
                    live: state.live.as_ref().map(|live| live.commit.as_str()),
                    reports: &self.reports,
                    obstacle: self.refusal_of(commit),
                };
                evidence.outcome()
            }
        }
    }

    /// The id of the latest report, if that refuses invalid definitions which contain this commit.
    fn refusal_of(&self, commit: usize) -> Option<i64> {
        let last = self.reports.first()?;
        (last.bundle.is_none() && position(&last.commit) >= commit).then_some(last.id)
    }

    fn report(&mut self, commit: String, bundle: Option<Digest>, result: ReportedResult) {
        let report = ReportSummary {
            id: self.reports.len() as i64 + 1,
            commit,
            bundle,
            result,
        };
        self.reports.insert(0, report);
    }

    /// Takes the next event, or checks for drift. A worker that dies leaves its event in the queue.
    pub(super) fn roll(&mut self, worker: usize, dies_after: Option<usize>) {
        let cause = self.queue.pop_front().unwrap_or(RollCause::DriftCheck);
        let Some(chosen) = self.choose(worker, cause) else {
            return;
        };
        let (choice, target) = (chosen.choice, chosen.target);
        let (turns, files) = (self.nodes.plan(target), choice.files.clone());
        let (bundle, has_turns) = (turns.bundle, !turns.targets.is_empty());
        let mut record = self
            .record(worker)
            .before_roll(&self.nodes.up, choice, turns);
        let verdict = self.quality(target.tree);
        if chosen.is_reported && dies_after.is_none() {
            let result = match verdict {
                TrialVerdict::Passed => ReportedResult::Succeeded,
                _ => ReportedResult::Failed,
            };
            self.report(files.commit.clone(), Some(bundle), result);
        }
        if has_turns {
            self.take_turns(target, files, dies_after.unwrap_or(3));
        }
        if verdict == TrialVerdict::Passed && self.nodes.contents.iter().all(|it| *it == target) {
            self.last_good = vec![target.tree.versions];
            self.quarantine.clear();
        }
        if dies_after.is_some() {
            self.queue.push_front(cause);
        } else {
            self.queue.extend(record.conclude(bundle, verdict));
        }
        self.store(worker, &record);
    }

    /// The worker begins with the state that it has seen last, which other rolls may have changed.
    fn choose(&mut self, worker: usize, cause: RollCause) -> Option<Chosen> {
        let (state, head) = (self.state(worker), self.branch.head().to_string());
        let is_dropped = cause == RollCause::FollowUp && state.left_out.len() == 1;
        if self.bug == Some(Bug::NoCatchUp) && is_dropped {
            return None;
        }
        let fresh = choices(&state, &self.nodes.running(), &self.branch, &head, cause);
        let mut search = ChoiceSearch::new(match self.seen[worker] == state {
            true => fresh.clone(),
            false => choices(&self.seen[worker], &[], &self.branch, &head, cause),
        });
        self.seen[worker] = state;
        while let Some(choice) = search.current().cloned() {
            let target = Content {
                tree: self.branch.compose(&choice.files),
                certificate: self.certificate,
            };
            let finding = match self.is_valid(target.tree) {
                true => search.outdated_by(&fresh),
                false => Some(ChoiceFinding::Invalid),
            };
            let finding = finding.unwrap_or_else(|| self.examine_plan(&choice, target, cause));
            let verdict = search.judge(finding);
            match verdict {
                ChoiceVerdict::Roll | ChoiceVerdict::RollQuietly => {
                    return Some(Chosen {
                        choice,
                        target,
                        is_reported: verdict == ChoiceVerdict::Roll,
                    });
                }
                ChoiceVerdict::Refuse => return None,
                ChoiceVerdict::PassOver(PassOverReason::Invalid) if search.current().is_none() => {
                    self.report(choice.files.commit, None, ReportedResult::Other);
                }
                ChoiceVerdict::PassOver(_) | ChoiceVerdict::StartAgain => {}
                ChoiceVerdict::GiveUp => panic!("no node changes while a worker plans"),
            }
        }
        None
    }

    fn is_valid(&self, tree: Tree) -> bool {
        let needs = tree
            .versions
            .map(|it| self.versions[usize::from(it)].needs_shop);
        needs.into_iter().all(|shop| shop <= tree.versions[0])
    }

    fn examine_plan(
        &self,
        choice: &RollChoice,
        target: Content,
        cause: RollCause,
    ) -> ChoiceFinding {
        let is_exempt = cause == RollCause::Retry || choice.purpose == RollPurpose::Alone;
        let is_skipped = self.bug == Some(Bug::NoCatchUp) && choice.purpose == RollPurpose::CatchUp;
        if self.quarantine.contains(&target) && !is_exempt {
            ChoiceFinding::Refused
        } else if is_skipped || self.nodes.contents.iter().all(|it| *it == target) {
            ChoiceFinding::Idle
        } else {
            ChoiceFinding::HasWork
        }
    }

    pub(super) fn quality(&self, tree: Tree) -> TrialVerdict {
        let qualities = tree
            .versions
            .map(|it| self.versions[usize::from(it)].quality);
        let worst = qualities.into_iter().find(|it| *it != TrialVerdict::Passed);
        worst.unwrap_or(TrialVerdict::Passed)
    }

    fn take_turns(&mut self, target: Content, mut files: RolledFiles, most: usize) {
        let (first, quality) = (self.nodes.contents[0], self.quality(target.tree));
        self.replaced = None;
        if most == 0 {
            return;
        }
        if quality != TrialVerdict::Passed {
            let is_at_fault = quality == TrialVerdict::Failed;
            self.quarantine.extend(is_at_fault.then_some(target));
            return self.nodes.reject(target.digest(), is_at_fault);
        }
        if most == 3 && self.nodes.contents == [first; 3] {
            self.replaced = Some((first, self.nodes.up[0].files.clone()));
        }
        if self.bug == Some(Bug::LocalNotes) {
            files.earlier.clear();
        }
        self.last_good.push(target.tree.versions);
        self.nodes.confirm(target, &files, most);
        for version in target.tree.versions {
            self.versions[usize::from(version)].has_run = true;
        }
    }
}
