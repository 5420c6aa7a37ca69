//! What the last health check measured, and whether the periodic tasks still run. What is unknown has
//! no sample.

use std::collections::BTreeMap;

use windlass_report::health::HealthState;

use super::exposition::Family;
use crate::worker_state::Api;

pub(super) fn write(text: &mut String, api: &Api) {
    let checks = api.clusters.iter().filter_map(|cluster| {
        Some((
            cluster.as_str(),
            api.live.observations().get(cluster).health?,
        ))
    });
    let checks: Vec<_> = checks.collect();
    let help = "Sites that fail at some of the addresses that DNS hands out.";
    let mut degraded = Family::new(text, "windlass_sites_degraded", "gauge", help);
    for (cluster, check) in &checks {
        let sites = check
            .facts
            .sites
            .iter()
            .filter(|it| it.state == HealthState::Degraded);
        degraded.sample(&[("cluster", cluster)], sites.count());
    }
    let help = "How full each local file system of a node is.";
    let mut disks = Family::new(text, "windlass_disk_used_ratio", "gauge", help);
    for (cluster, check) in &checks {
        for (node, vitals) in &check.facts.vitals {
            for disk in vitals.iter().flat_map(|vitals| &vitals.disks) {
                let labels = [
                    ("cluster", *cluster),
                    ("node", node.as_str()),
                    ("mount", disk.mount.as_str()),
                ];
                disks.sample(&labels, f64::from(disk.percent) / 100.0);
            }
        }
    }
    let help = "The number that an entry of `watch` with `value` reports.";
    let mut values = Family::new(text, "windlass_watch_value", "gauge", help);
    for (cluster, check) in &checks {
        let samples = check.facts.watches.iter().filter_map(|reading| {
            let (name, number) = reading.sample()?;
            let (component, node) = (reading.component.as_str(), reading.node.as_str());
            Some((
                [
                    ("cluster", *cluster),
                    ("component", component),
                    ("name", name),
                    ("node", node),
                ],
                number,
            ))
        });
        // Two entries may have one name, and the format allows a series only once.
        for (labels, number) in BTreeMap::from_iter(samples) {
            values.sample(&labels, number);
        }
    }
    write_tasks(text, api);
}

fn write_tasks(text: &mut String, api: &Api) {
    let help =
        "When each periodic task of this worker last ended a pass without an error; 0 if never.";
    let mut tasks = Family::new(
        text,
        "windlass_task_last_success_timestamp_seconds",
        "gauge",
        help,
    );
    for ((cluster, task), at) in api.live.tasks.all() {
        tasks.sample(
            &[("cluster", cluster.as_str()), ("task", task)],
            at.as_second(),
        );
    }
}
