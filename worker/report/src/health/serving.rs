//! Whether a commit that is on the nodes also serves. A roll ends before members have joined and
//! deferred actions have run, so its outcome alone would announce a site that is not there yet.

use jiff::Timestamp;
use windlass_engine::members::Standing;

use super::facts::HealthFacts;
use super::item::HealthItem;
use super::state::HealthState;
use super::tracker::{AlertTracker, TrackedAlert};

/// A service, application or site that a deployment waits for.
#[derive(Debug)]
pub struct NotServing<'a> {
    pub name: &'a str,
    /// The open alert that explains it.
    pub alert: Option<&'a TrackedAlert>,
}

impl<'a> NotServing<'a> {
    /// `began`: the start of the roll, unless everything has served since.
    pub fn all(
        facts: &'a HealthFacts,
        tracker: &'a AlertTracker,
        began: Option<Timestamp>,
    ) -> Vec<Self> {
        let mut items = HealthItem::all(facts);
        items.retain(|item| item.state(facts).is_failing());
        let awaited = items.into_iter().filter_map(|item| {
            let (id, mut alerts) = (item.id(), tracker.alerts.values());
            let alert =
                alerts.find(|alert| alert.is_present && alert.diagnosis.faults.contains(&id));
            let is_new = alert
                .zip(began)
                .is_some_and(|(alert, began)| alert.since >= began);
            let name = match item {
                HealthItem::Service(service) if is_awaited(service, facts, began.is_some()) => {
                    service.component.as_str()
                }
                HealthItem::Site(site) if item.is_outage(facts) => site.name.as_str(),
                // Last night's failed job is no fault of this commit.
                HealthItem::Watch(reading) if is_new => reading.application.as_ref()?.0.as_str(),
                _ => return None,
            };
            let alert = alert.filter(|alert| alert.is_open);
            Some(Self { name, alert })
        });
        awaited.collect()
    }
}

/// A member that is unreachable or was stopped manually holds up no deployment.
fn is_awaited(service: &Standing, facts: &HealthFacts, follows_roll: bool) -> bool {
    if service.is_down() {
        return true;
    }
    if service.founded.is_none() {
        let mut missing = facts.missing(service).into_iter();
        return !service.next.is_empty()
            || missing.any(|node| facts.observed.state(node).is_some());
    }
    follows_roll && (facts.is_converging(service) || !service.failed.is_empty())
}

/// The URLs of the sites that answer.
pub fn site_addresses(facts: &HealthFacts) -> Vec<String> {
    let addresses = facts.sites.iter().filter_map(|status| {
        let site = facts.topology.model.sites.get(status.site.as_ref()?)?;
        let scheme = site.certificate().map_or("http", |_| "https");
        matches!(status.state, HealthState::Up | HealthState::Degraded)
            .then(|| format!("{scheme}://{}", status.name))
    });
    addresses.collect()
}
