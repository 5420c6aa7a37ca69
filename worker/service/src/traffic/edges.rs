//! Runs an edge's request counter.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use windlass_adapters::ports::NodeWriter;
use windlass_engine::observed::Observed;
use windlass_engine::traffic::{CountLoss, CountQuery, EdgeCount, TrafficSlot, next_page};
use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_model::reason::CommandEnd;
use windlass_model::release::RequestCounter;

/// Seconds for a count, and one more for each so many seconds that it covers.
const SECONDS: u32 = 15;
const COVERED_IN_A_SECOND: i64 = 10;

pub(crate) async fn count(
    nodes: &impl NodeWriter,
    node: &NodeName,
    counter: &RequestCounter,
    query: &CountQuery,
) -> Result<EdgeCount> {
    let ends = query.times.first().zip(query.times.last());
    let covered = ends.filter(|(first, _)| query.recent.is_empty() && **first > 0);
    let more = covered.map_or(0, |(first, last)| (last - first) / COVERED_IN_A_SECOND);
    let seconds = SECONDS + u32::try_from(more).unwrap_or(0);
    let script = query.script(counter);
    // The node's own timeout does not end the call to a frozen one.
    let limit = Duration::from_secs(u64::from(seconds) + 2);
    let answer = tokio::time::timeout(limit, nodes.run(node, &script, seconds)).await;
    match answer.unwrap_or(Ok((None, String::new())))? {
        (Some(0), output) => {
            EdgeCount::parse(&output).context("the counter's output is incomplete")
        }
        (Some(status), output) => {
            let last = output.lines().next_back().unwrap_or_default();
            bail!("{}: {last}", CommandEnd::Exit(status))
        }
        (None, _) => bail!("{}", CommandEnd::GateTimeout(seconds)),
    }
}

/// A node whose confirmed release counts requests.
pub(crate) struct CountingEdge<'a> {
    pub(crate) node: &'a NodeName,
    counter: RequestCounter,
}

/// The slots of one call, and the time from which the next one continues.
pub(crate) struct CountedPage {
    pub(crate) slots: Vec<(Label, TrafficSlot)>,
    pub(crate) missing: BTreeSet<CountLoss>,
    pub(crate) until: i64,
}

impl<'a> CountingEdge<'a> {
    pub(crate) fn all(observed: &'a Observed) -> impl Iterator<Item = Self> {
        observed.nodes.keys().filter_map(|node| {
            let release = observed.state(node)?.current.as_ref()?;
            let counter = release.request_counter.clone()?;
            Some(Self { node, counter })
        })
    }

    /// `None` once the period is counted, or the node's clock has not got further.
    pub(crate) async fn page(
        &self,
        nodes: &impl NodeWriter,
        period: std::ops::Range<i64>,
        marks: &[i64],
    ) -> Result<Option<CountedPage>> {
        let now = jiff::Timestamp::now().as_second();
        let Some(query) = next_page(period.start, period.end, now, marks) else {
            return Ok(None);
        };
        let count = count(nodes, self.node, &self.counter, &query).await?;
        Ok((count.end > period.start).then(|| CountedPage {
            slots: TrafficSlot::of_count(&query, &count),
            missing: count.missing.clone(),
            until: count.end.min(period.end),
        }))
    }
}
