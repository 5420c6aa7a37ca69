//! The alerts about visitors' failed requests.

use windlass_report::health::HealthState;
use windlass_report::report::alert::{Alert, AlertKey, AlertKind};
use windlass_report::report::traffic::TrafficAlert;

use super::known::KnownCluster;

/// `causes`: the alerts of the health check.
pub(super) fn alerts(known: &KnownCluster, causes: &[Alert]) -> Vec<Alert> {
    let watches = || known.observation.traffic.iter().map(|it| &it.watch);
    let alerts = watches().flat_map(|it| &it.alerts);
    let alerts = alerts.map(|found| Alert {
        silenced: is_explained(known, found, causes),
        ..found.alert(&known.now)
    });
    let uncounted = watches().flat_map(|it| it.uncounted(&known.now));
    alerts.chain(uncounted).collect()
}

/// The site is down, or its application unhealthy. Only the traffic's alert names a release, though.
fn is_explained(known: &KnownCluster, found: &TrafficAlert, causes: &[Alert]) -> bool {
    let mut sites = known
        .observation
        .health
        .iter()
        .flat_map(|it| &it.facts.sites);
    let is_down =
        sites.any(|it| it.site.as_ref() == Some(&found.site) && it.state == HealthState::Down);
    let application = found
        .stack
        .as_ref()
        .map(|stack| AlertKind::application(stack));
    let is_blamed = found
        .incident
        .blamed
        .as_ref()
        .is_some_and(|it| it.began_with_it);
    !is_blamed
        && (is_down
            || causes
                .iter()
                .any(|it| Some(&it.key) == application.as_ref()))
}

pub(super) fn recoveries(known: &KnownCluster) -> impl Iterator<Item = (AlertKey, String)> {
    let sites = known
        .observation
        .traffic
        .iter()
        .flat_map(|it| &it.recovered);
    sites.map(|site| (TrafficAlert::key(site), TrafficAlert::recovery(site)))
}
