//! Whether a commit that is on the nodes also serves. A roll ends before members have joined and
//! deferred actions have run, so its outcome alone would announce a site that is not there yet.

use std::collections::BTreeSet;

use jiff::Timestamp;
use windlass_engine::members::Standing;
use windlass_model::snapshot::Snapshot;

use super::facts::HealthFacts;
use super::item::HealthItem;
use super::sites::SiteStatus;
use super::state::HealthState;
use super::tracker::{AlertTracker, TrackedAlert};

/// What a deployment answers for even if it failed before.
#[derive(Debug, Clone, Default)]
pub enum DeployScope {
    #[default]
    Everything,
    /// Of the changed definitions: "shop" for `sites/shop.yaml` and for `stacks/shop/.env`.
    Names(BTreeSet<String>),
}

impl DeployScope {
    pub fn between(before: &Snapshot, after: &Snapshot) -> Self {
        let paths = before.entries.keys().chain(after.entries.keys());
        let changed = paths.filter(|path| before.entries.get(*path) != after.entries.get(*path));
        let names = changed.filter_map(|path| path.split('/').nth(1));
        Self::Names(
            names
                .map(|name| name.trim_end_matches(".yaml").to_owned())
                .collect(),
        )
    }

    pub fn contains(&self, name: &str) -> bool {
        match self {
            Self::Everything => true,
            Self::Names(names) => names.contains(name),
        }
    }

    fn has_site(&self, status: &SiteStatus, facts: &HealthFacts) -> bool {
        status.site.as_ref().is_some_and(|label| {
            let site = facts.topology.model.sites.get(label);
            let stack = site.and_then(|site| site.stack());
            self.contains(label.as_str()) || stack.is_some_and(|stack| self.contains(stack))
        })
    }
}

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
        scope: &DeployScope,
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
                HealthItem::Site(site)
                    if item.is_outage(facts) && (is_new || scope.has_site(site, facts)) =>
                {
                    site.name.as_str()
                }
                HealthItem::Watch(reading) => {
                    let (name, _) = reading.application.as_ref()?;
                    (is_new || scope.contains(name)).then_some(name.as_str())?
                }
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
        let note = if status.is_closed() { " (closed)" } else { "" };
        matches!(status.state, HealthState::Up | HealthState::Degraded)
            .then(|| format!("{scheme}://{}{note}", status.name))
    });
    addresses.collect()
}
