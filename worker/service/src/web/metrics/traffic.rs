//! The sums of each site's requests. They have no routes, because `/metrics` needs no login.

use windlass_adapters::store::StoreError;
use windlass_engine::traffic::DURATION_BOUNDS;

use super::exposition::Family;
use crate::worker_state::Api;

pub(super) async fn write(text: &mut String, api: &Api) -> Result<(), StoreError> {
    let mut sites = Vec::new();
    for cluster in &api.clusters {
        if let Some(traffic) = api.live.observations().get(cluster).traffic {
            let totals = traffic.store.totals().await?.into_iter();
            sites.extend(totals.map(|(site, sums)| (cluster.as_str(), site, sums)));
        }
    }
    let help = "Visitors' requests at all edges.";
    let mut requests = Family::new(text, "windlass_site_requests_total", "counter", help);
    for (cluster, site, sums) in &sites {
        requests.sample(&[("cluster", cluster), ("site", site)], sums.requests);
    }
    let help = "Visitors' requests that got a 5xx answer, or none.";
    let mut failures = Family::new(text, "windlass_site_failures_total", "counter", help);
    for (cluster, site, sums) in &sites {
        failures.sample(&[("cluster", cluster), ("site", site)], sums.tally.failed);
    }
    let help = "The time until the answer to a visitor's request began.";
    let mut times = Family::new(text, "windlass_site_response_seconds", "histogram", help);
    let seconds = |millis: u64| millis as f64 / 1000.0;
    for (cluster, site, sums) in &sites {
        let labels = [("cluster", *cluster), ("site", site.as_str())];
        let bounds = DURATION_BOUNDS.map(|millis| seconds(millis).to_string());
        let mut count: u64 = 0;
        for (bound, own) in bounds
            .iter()
            .map(String::as_str)
            .chain(["+Inf"])
            .zip(sums.durations)
        {
            count = count.saturating_add(own);
            times.part("_bucket", &[labels[0], labels[1], ("le", bound)], count);
        }
        times.part("_sum", &labels, seconds(sums.millis));
        times.part("_count", &labels, count);
    }
    Ok(())
}
