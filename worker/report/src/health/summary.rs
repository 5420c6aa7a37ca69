//! The values of `watch` with `summary`, such as each member's role, as sentences. They are only
//! shown: no alert's identity depends on them, so they may change in every check.

use jiff::Timestamp;
use windlass_model::ids::NodeName;

use super::watch::WatchReading;
use crate::report::message::Text;
use crate::report::node_list::{MOST_NAMES, node_list};

/// "db role: primary on vps1; standby on vps2 and vps3." A node without a result is left out.
pub fn value_summaries<'a>(
    readings: impl IntoIterator<Item = &'a WatchReading>,
    now: Timestamp,
) -> Vec<Text> {
    let named = readings
        .into_iter()
        .filter(|reading| reading.options.summary && !reading.value.is_empty())
        .filter_map(|reading| {
            Some((
                reading.options.value.as_deref()?,
                (reading.shown(now), &reading.node),
            ))
        });
    grouped(named)
        .into_iter()
        .map(|(name, values)| sentence(name, values))
        .collect()
}

fn sentence(name: &str, values: Vec<(String, &NodeName)>) -> Text {
    let groups = grouped(values);
    let mut parts: Vec<String> = groups
        .iter()
        .take(MOST_NAMES)
        .map(|(value, nodes)| format!("{value} on {}", node_list(nodes.iter().copied())))
        .collect();
    if groups.len() > MOST_NAMES {
        parts.push(format!("and {} more", groups.len() - MOST_NAMES));
    }
    Text::told(&format!("{name}: {}", parts.join("; "))).ended()
}

/// In the order in which the keys first appear.
pub(super) fn grouped<K: PartialEq, V>(
    pairs: impl IntoIterator<Item = (K, V)>,
) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in pairs {
        match groups.iter_mut().find(|(known, _)| *known == key) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}
