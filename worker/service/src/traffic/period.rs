//! Sums up a period: from a worker's history, and from the edges' logs for what that lacks.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use anyhow::{Result, ensure};
use futures_util::future::join_all;
use jiff::Timestamp;
use windlass_adapters::ports::NodeWriter;
use windlass_adapters::store::StoreError;
use windlass_adapters::store::traffic::TrafficStore;
use windlass_engine::observed::{NodeObservation, Observed};
use windlass_engine::traffic::{CountGaps, CountLoss, Resolution, SiteTraffic};
use windlass_model::model::Model;
use windlass_model::model::names::Label;
use windlass_report::report::traffic::{GapSummary, SiteSummary, TrafficSummary};

use super::edges::CountingEdge;
use super::view::StoredWatch;

/// Of a site in a whole period.
const MOST_ROUTES: usize = 500;

/// Every node has responded, and neither they nor the worker's history count requests.
#[derive(Debug, thiserror::Error)]
#[error("no node counts requests: roll out the component haproxy")]
pub struct NoRequestCounter;

/// Whole slots of the finest resolution that reaches back to its start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TrafficPeriod {
    resolution: Resolution,
    seconds: Range<i64>,
}

impl TrafficPeriod {
    pub fn new(since: Timestamp, until: Timestamp, now: Timestamp) -> Result<Self> {
        let [since, until, now] = [since, until, now].map(Timestamp::as_second);
        ensure!(
            since < until.min(now),
            "the period must begin in the past, and before its end"
        );
        let (resolution, reach) = (Resolution::reaching(now - since), Resolution::Hour.reach());
        ensure!(
            now - since <= reach,
            "traffic is kept for {} days",
            reach / 86_400
        );
        let end = resolution.floor(until + resolution.seconds() - 1).min(now);
        Ok(Self {
            resolution,
            seconds: resolution.floor(since)..end,
        })
    }
}

/// The site of this name, and those of the stack of this name.
pub fn sites_named<'a>(model: &'a Model, name: &str) -> Vec<&'a Label> {
    let sites = model.sites.iter();
    let named = sites.filter(|(own, site)| own.as_str() == name || site.stack() == Some(name));
    named.map(|(name, _)| name).collect()
}

pub(crate) async fn stored_traffic(
    store: &TrafficStore,
    site: &Label,
    period: &TrafficPeriod,
) -> Result<SiteTraffic, StoreError> {
    let mut traffic = SiteTraffic::default();
    for slot in store
        .slots(site, period.resolution, period.seconds.clone())
        .await?
    {
        traffic.add(&slot.traffic);
    }
    Ok(traffic)
}

/// `store` is absent without a worker.
pub async fn summary(
    nodes: &impl NodeWriter,
    observed: &Observed,
    store: Option<&TrafficStore>,
    sites: BTreeMap<Label, Option<String>>,
    period: &TrafficPeriod,
) -> Result<TrafficSummary> {
    let (mut traffic, mut counted) = (BTreeMap::<Label, SiteTraffic>::new(), BTreeMap::new());
    while let Some(store) = store {
        counted = store.counted_until().await?;
        for site in sites.keys() {
            traffic.insert(site.clone(), stored_traffic(store, site, period).await?);
        }
        // Otherwise the worker has added requests meanwhile, which would be counted twice.
        if counted == store.counted_until().await? {
            break;
        }
    }
    let mut gaps = stored_gaps(store).await?;
    let edges = Vec::from_iter(CountingEdge::all(observed));
    ensure!(
        !(edges.is_empty() && counted.is_empty())
            || observed.states().count() < observed.nodes.len(),
        NoRequestCounter
    );
    let Range { start, end } = period.seconds;
    let rest = edges.iter().map(|edge| {
        let from = counted
            .get(edge.node)
            .map_or(start, |from| start.max(*from));
        logged_traffic(nodes, edge, from..end)
    });
    let mut unread = BTreeMap::new();
    for (edge, logged) in edges.iter().zip(join_all(rest).await) {
        match logged {
            Ok(logged) => {
                for (site, more) in logged.sites {
                    traffic.entry(site).or_default().add(&more);
                }
                for (losses, period) in &logged.missing {
                    gaps.add(edge.node, losses, period);
                }
            }
            Err(error) => drop(unread.insert(edge.node.clone(), format!("{error:#}"))),
        }
    }
    let has_no_store = store.is_none();
    for (node, seen) in &observed.nodes {
        let may_lack = counted.get(node).map_or(has_no_store, |it| *it < end);
        if may_lack && let NodeObservation::Unreachable(why) | NodeObservation::Refused(why) = seen
        {
            unread.insert(node.clone(), why.clone());
        }
    }
    let sites = sites.into_iter().map(|(site, stack)| {
        let own = traffic.remove(&site).unwrap_or_default();
        SiteSummary::new(site, stack, &own)
    });
    let gaps = gaps.within(start..end).map(GapSummary::new);
    Ok(TrafficSummary {
        since: Timestamp::from_second(start)?,
        until: Timestamp::from_second(end)?,
        sites: sites.collect(),
        unread,
        gaps: gaps.collect::<Result<_, _>>()?,
    })
}

async fn stored_gaps(store: Option<&TrafficStore>) -> Result<CountGaps, StoreError> {
    let Some(store) = store else {
        return Ok(CountGaps::default());
    };
    let watch = store.watch::<StoredWatch>().await?;
    Ok(watch.map(|(_, watch)| watch.gaps).unwrap_or_default())
}

#[derive(Default)]
struct LoggedTraffic {
    sites: BTreeMap<Label, SiteTraffic>,
    missing: Vec<(BTreeSet<CountLoss>, Range<i64>)>,
}

async fn logged_traffic(
    nodes: &impl NodeWriter,
    edge: &CountingEdge<'_>,
    mut seconds: Range<i64>,
) -> Result<LoggedTraffic> {
    let mut logged = LoggedTraffic::default();
    while let Some(page) = edge.page(nodes, seconds.clone(), &[]).await? {
        for (site, slot) in page.slots {
            let traffic = logged.sites.entry(site).or_default();
            traffic.add(&slot.traffic);
            traffic.bound(MOST_ROUTES);
        }
        logged
            .missing
            .push((page.missing, seconds.start..page.until));
        seconds.start = page.until;
    }
    Ok(logged)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_has_whole_slots_that_are_still_kept() {
        let time = |text: &str| -> Timestamp { format!("2027-01-{text}Z").parse().unwrap() };
        let period =
            |since, until| TrafficPeriod::new(time(since), time(until), time("31T12:34:56"));
        for (since, until, start, end) in [
            ("31T11:34:56", "31T12:34:56", "31T11:34:00", "31T12:34:56"),
            ("31T11:00:00", "31T11:05:01", "31T11:00:00", "31T11:06:00"),
            ("30T12:34:56", "30T13:00:00", "30T12:30:00", "30T13:00:00"),
            ("02T12:34:56", "02T12:35:00", "02T12:00:00", "02T13:00:00"),
        ] {
            let wanted = time(start).as_second()..time(end).as_second();
            assert_eq!(period(since, until).unwrap().seconds, wanted, "{since}");
        }
        assert!(period("01T12:00:00", "02T12:00:00").is_err());
        assert!(period("31T12:00:00", "31T11:00:00").is_err());
        assert!(period("31T13:00:00", "31T14:00:00").is_err());
    }
}
