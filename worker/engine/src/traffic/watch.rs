//! Follows one site between rolls: when a rise in failures becomes an incident, which release or
//! outage it began with, and when it is over.

use serde::{Deserialize, Serialize};
use windlass_model::model::traffic::TrafficPolicy;

use super::outage::ClusterOutage;
use super::rise::{CALM, RECOVERED, Rise, Timeline, is_raised, last_failure, recovery};
use super::route::RouteScope;
use super::site_release::{ReleaseResult, ReleaseTenure, SiteRelease};
use super::slots::TrafficSlot;
use super::tally::Tally;

/// Seconds that a rise must last, so that a restart raises no alert.
const CONFIRMATION: i64 = 20;
/// The same while a roll or a failover may end it unaided.
const HEALING: i64 = 180;
/// Seconds without a failure after which a rare route counts as recovered: after a change of the
/// site, after a success, and without either.
const QUIET_AFTER_CHANGE: i64 = 2 * 60;
const QUIET_AFTER_SUCCESS: i64 = 10 * 60;
const QUIET: i64 = 6 * 3600;
/// Seconds after a release within which a rise is related to it: if the routes had no requests in
/// between, and if they worked at first.
const UNTRIED: i64 = 24 * 3600;
const SOON: i64 = 15 * 60;
/// Successes after a release that are so unlike the rise show that it began later.
const WORKED: f64 = 7.0;
/// No release is rolled back automatically after so many seconds. Owners have moved on by then.
const LAST_ROLLBACK: i64 = 3600;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlamedRelease {
    pub release: SiteRelease,
    /// Otherwise the routes worked at first, and the release only came shortly before.
    pub began_with_it: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrafficIncident {
    pub rise: Rise,
    /// The rise's tally when the incident opened, which a recovery does not dilute.
    pub opened_with: Tally,
    /// Always a release that serves.
    pub blamed: Option<BlamedRelease>,
    /// Where an outage explains the failures, no release is blamed.
    #[serde(default)]
    pub outage: Option<ClusterOutage>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SiteWatch {
    #[default]
    Quiet,
    Suspected {
        since: i64,
    },
    Open(Box<TrafficIncident>),
}

#[derive(Debug, Clone, Copy)]
pub struct WatchInput<'a> {
    /// The last week, the oldest first.
    pub slots: &'a [TrafficSlot],
    /// The oldest first.
    pub releases: &'a [SiteRelease],
    pub outages: &'a [ClusterOutage],
    pub policy: &'a TrafficPolicy,
    /// A roll is in progress, or a node or a service has just failed.
    pub is_disturbed: bool,
    pub now: i64,
}

impl SiteWatch {
    #[must_use]
    pub fn advance(self, input: &WatchInput<'_>) -> Self {
        let since = match self {
            _ if !input.policy.alert => return Self::Quiet,
            Self::Open(incident) => return incident.advance(input),
            Self::Suspected { since } => since.min(input.now),
            Self::Quiet => input.now,
        };
        let Some(rise) = input.rise(None, i64::MIN) else {
            return Self::Quiet;
        };
        // Another rise may have raised the suspicion.
        let since = since.max(rise.since);
        let wait = if input.is_disturbed {
            HEALING
        } else {
            CONFIRMATION
        };
        // A scanner's burst has ended by now.
        let is_lasting = rise.is_regression || rise.last_failure >= since;
        let outage = input.outage(&rise);
        let may_have_healed = outage.is_some_and(|it| !it.is_outlasted_by(&rise));
        match input.now - since >= wait && is_lasting && !may_have_healed {
            true => Self::Open(Box::new(TrafficIncident::open(rise, input))),
            false => Self::Suspected { since },
        }
    }

    /// Seconds until the edges are read again.
    pub fn interval(&self) -> u32 {
        match self {
            Self::Quiet => 60,
            Self::Suspected { .. } => CONFIRMATION as u32,
            Self::Open(_) => 30,
        }
    }

    /// Where the next count should divide its periods, to show whether a rise has just ended.
    pub fn mark(&self, now: i64) -> Option<i64> {
        (*self != Self::Quiet).then_some(now - CONFIRMATION / 2)
    }

    pub fn incident(&self) -> Option<&TrafficIncident> {
        match self {
            Self::Open(incident) => Some(incident),
            Self::Quiet | Self::Suspected { .. } => None,
        }
    }
}

impl<'a> WatchInput<'a> {
    fn timeline(&self, known: Option<&'a RouteScope>) -> Timeline<'a> {
        Timeline {
            slots: self.slots,
            ignored: &self.policy.ignore,
            known,
        }
    }

    /// A rise that has shown since the last roll of the site. A rollback has ended what came before
    /// it, and what its releases have answered says nothing about the site's usual failures.
    fn rise(&self, known: Option<&'a RouteScope>, from: i64) -> Option<Rise> {
        let slots = Vec::from_iter(
            self.slots
                .iter()
                .filter_map(|it| self.without_withdrawn(it)),
        );
        let timeline = Timeline {
            slots: &slots,
            ..self.timeline(known)
        };
        let mut releases = self.releases.iter();
        let undone = releases.rfind(|it| it.result != ReleaseResult::RolledOut);
        let mut from = undone.map_or(from, |it| it.ended.max(from));
        loop {
            let rise = timeline.rise(from, self.now)?;
            match self.repair(&rise) {
                Some(release) if release.ended > from => from = release.ended,
                _ => return Some(rise),
            }
        }
    }

    /// The former version has served most of a failed roll, whose successes may be a route's only ones.
    fn without_withdrawn(&self, slot: &TrafficSlot) -> Option<TrafficSlot> {
        let mut slot = slot.clone();
        for release in self.releases {
            let period = release.withdrawn_period();
            if period.is_some_and(|it| slot.end > it.start && slot.start < it.end) {
                if release.result != ReleaseResult::Failed {
                    return None;
                }
                slot.traffic.forget_failures();
            }
        }
        Some(slot)
    }

    /// The first release since which the rise's worst route has not failed. What fails after it is
    /// another incident.
    fn repair(&self, rise: &Rise) -> Option<&SiteRelease> {
        let worst = RouteScope::Route(rise.worst.clone());
        let failed_at = last_failure(&self.timeline(None).points(&worst))?;
        self.releases.iter().find(|it| it.ended > failed_at)
    }

    /// The outage that the rise began with, unless a release came between the two.
    fn outage(&self, rise: &Rise) -> Option<&ClusterOutage> {
        let released = self.last_release_before(rise).map(|it| it.started);
        let outages = self.outages.iter().filter(|it| it.explains(rise));
        let outages = outages.filter(|it| released.is_none_or(|started| started <= it.at));
        outages.min_by_key(|it| &it.cause)
    }

    /// Without the releases that were rolled back by then.
    fn last_release_before(&self, rise: &Rise) -> Option<&SiteRelease> {
        self.releases.iter().rfind(|it| {
            let period = it.withdrawn_period();
            it.result == ReleaseResult::RolledOut
                && it.started < rise.first_end
                && period.is_none_or(|period| period.end > rise.since)
        })
    }

    /// The release that the rise followed, if it still serves.
    fn blame(&self, rise: &Rise) -> Option<BlamedRelease> {
        let release = self.last_release_before(rise)?;
        let points = self.timeline(None).points(&rise.scope);
        let between = points
            .iter()
            .filter(|it| it.start >= release.ended && it.start < rise.since);
        let between: Tally = between.map(|it| it.sums.fair_tally()).sum();
        let raised = rise.after.share().min(0.9);
        let gap = rise.since - release.ended;
        let began_with_it =
            gap <= UNTRIED && -between.log_odds(raised, rise.usual_share().min(raised)) < WORKED;
        // The failures may be left over from a release that was rolled back meanwhile.
        let is_interrupted = self.releases.iter().any(|it| {
            matches!(
                it.result,
                ReleaseResult::Undone | ReleaseResult::Returned | ReleaseResult::Reset
            ) && (release.ended..=rise.since).contains(&it.ended)
        });
        let is_related = release.tenure == ReleaseTenure::Serving
            && !release.former.is_empty()
            && !is_interrupted
            && (began_with_it || gap <= SOON);
        is_related.then(|| BlamedRelease {
            release: release.clone(),
            began_with_it,
        })
    }
}

impl TrafficIncident {
    fn open(rise: Rise, input: &WatchInput<'_>) -> Self {
        let mut incident = Self {
            blamed: None,
            outage: None,
            opened_with: rise.after,
            rise,
        };
        incident.find_cause(input);
        incident
    }

    /// An outage is kept, because a restarted worker knows only the nodes' last boots.
    fn find_cause(&mut self, input: &WatchInput<'_>) {
        let outages = input.outage(&self.rise).into_iter().chain(&self.outage);
        self.outage = outages.min_by_key(|it| &it.cause).cloned();
        self.blamed = input.blame(&self.rise).filter(|_| self.outage.is_none());
    }

    /// The rise that takes this one's place, because a lasting incident must not hide what a later
    /// release breaks.
    fn successor(&self, input: &WatchInput<'_>) -> Option<Rise> {
        let repair = input.repair(&self.rise);
        if let Some(later) = repair.and_then(|release| input.rise(None, release.ended)) {
            return Some(later);
        }
        let known = match &self.rise.scope {
            RouteScope::Site => &RouteScope::Route(self.rise.worst.clone()),
            scope => scope,
        };
        let later = input.rise(Some(known), self.rise.first_end)?;
        let is_blamed = |blamed: BlamedRelease| blamed.release.started >= self.rise.first_end;
        (later.is_regression && input.blame(&later).is_some_and(is_blamed)).then_some(later)
    }

    fn advance(mut self: Box<Self>, input: &WatchInput<'_>) -> SiteWatch {
        if let Some(later) = self.successor(input).filter(|_| !input.is_disturbed) {
            return SiteWatch::Open(Box::new(Self::open(later, input)));
        }
        let mut points = input.timeline(None).points(&self.rise.scope);
        points.retain(|point| point.end > self.rise.since);
        let Some(failed_at) = last_failure(&points) else {
            return SiteWatch::Quiet;
        };
        self.rise.last_failure = failed_at;
        self.rise.after = points.iter().map(|it| it.sums.sums.tally).sum();
        // The roll may have outlasted the alert's delay, or its report come from another worker.
        self.find_cause(input);
        // A share that has only fallen part of the way is no recovery.
        let usual = self.rise.usual_share();
        let raised = points
            .iter()
            .rposition(|it| is_raised(it.sums.fair_tally(), usual));
        let calm = &points[raised.map_or(0, |index| index + 1)..];
        let recovery = recovery(calm, self.opened_with.share(), usual);
        let mut changes = input.releases.iter();
        let quiet = match points.last() {
            _ if changes.any(|it| it.result != ReleaseResult::Failed && it.ended > failed_at) => {
                QUIET_AFTER_CHANGE
            }
            Some(last) if last.start > failed_at => QUIET_AFTER_SUCCESS,
            _ => QUIET,
        };
        let has_recovered = recovery.odds >= RECOVERED && input.now - recovery.since >= CALM;
        match has_recovered || input.now - failed_at >= quiet {
            true => SiteWatch::Quiet,
            false => SiteWatch::Open(self),
        }
    }

    /// The release to roll back automatically: one that its soak would have failed.
    pub fn condemned(&self, policy: &TrafficPolicy, now: i64) -> Option<&SiteRelease> {
        let blamed = self.blamed.as_ref().filter(|it| it.began_with_it)?;
        let tolerance = f64::from(policy.tolerance().get()) / 100.0;
        let is_condemned = policy.roll_back
            && self.rise.is_regression
            && self.opened_with.share() > tolerance
            && now - blamed.release.ended <= LAST_ROLLBACK;
        is_condemned.then_some(&blamed.release)
    }
}
