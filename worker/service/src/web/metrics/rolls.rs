//! The counters of rolls. Every outcome is there from the start, because `increase()` misses the
//! first roll of a series that begins at 1.

use std::collections::BTreeSet;

use windlass_adapters::store::counters::RollCount;
use windlass_adapters::store::{Store, StoreError};
use windlass_model::ids::ClusterName;

use super::exposition::Family;

const OUTCOMES: [&str; 7] = [
    "unchanged",
    "rolled out",
    "rolled back",
    "overtaken",
    "taken back",
    "refused",
    "stuck",
];
/// Seconds.
const BUCKETS: [i64; 10] = [1, 5, 15, 30, 60, 120, 300, 600, 1800, 3600];

pub(super) async fn write(
    text: &mut String,
    store: &Store,
    clusters: &BTreeSet<ClusterName>,
) -> Result<(), StoreError> {
    let mut series = Vec::new();
    for cluster in clusters {
        let counts = store.roll_counts(cluster).await?;
        for outcome in OUTCOMES {
            let own = counts.iter().filter(|count| count.outcome == outcome);
            let labels = [("cluster", cluster.as_str()), ("outcome", outcome)];
            series.push((labels, own.cloned().collect::<Vec<_>>()));
        }
    }
    let help = "Rolls that this worker ended, by outcome.";
    let mut total = Family::new(text, "windlass_rolls_total", "counter", help);
    for (labels, counts) in &series {
        total.sample(labels, within(counts, i64::MAX));
    }
    let help = "How long the rolls took that this worker ended, from the event to the report.";
    let mut took = Family::new(text, "windlass_roll_duration_seconds", "histogram", help);
    for (labels, counts) in &series {
        histogram(&mut took, *labels, counts);
    }
    let help = "Rolls that this worker ended because a gate of the component failed on the node.";
    let mut failures = Family::new(text, "windlass_gate_failures_total", "counter", help);
    for cluster in clusters {
        for failed in store.gate_failure_counts(cluster).await? {
            let labels = [
                ("cluster", cluster.as_str()),
                ("node", &failed.node),
                ("component", &failed.component),
            ];
            failures.sample(&labels, failed.count);
        }
    }
    Ok(())
}

fn histogram(family: &mut Family<'_>, labels: [(&str, &str); 2], counts: &[RollCount]) {
    let [cluster, outcome] = labels;
    for bound in BUCKETS {
        let labels = [cluster, outcome, ("le", &bound.to_string())];
        family.part("_bucket", &labels, within(counts, bound));
    }
    let all = within(counts, i64::MAX);
    family.part("_bucket", &[cluster, outcome, ("le", "+Inf")], all);
    let millis: i64 = counts.iter().map(|count| count.millis).sum();
    let seconds = format!("{}.{:03}", millis / 1000, millis % 1000);
    family.part("_sum", &labels, seconds);
    family.part("_count", &labels, all);
}

fn within(counts: &[RollCount], seconds: i64) -> i64 {
    let counts = counts.iter().filter(|count| count.seconds <= seconds);
    counts.map(|count| count.count).sum()
}
