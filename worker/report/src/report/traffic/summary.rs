//! A period's requests, as `windlass traffic` and the web UI show them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jiff::{Timestamp, ZonedDateTime};
use schemars::JsonSchema;
use serde::Serialize;
use windlass_engine::traffic::{CountGap, CountLoss, DURATION_BOUNDS, RequestSums, SiteTraffic};
use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;

use super::grouped;
use crate::report::message::Text;
use crate::report::terminal::Layout;
use crate::report::times::moment;

/// In each of a site's three lists.
const MOST_ROUTES: usize = 10;
const MOST_PRINTED: usize = 5;

/// The visitors' requests in one period.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct TrafficSummary {
    #[schemars(with = "String")]
    pub since: Timestamp,
    #[schemars(with = "String")]
    pub until: Timestamp,
    pub sites: Vec<SiteSummary>,
    /// The edges whose latest requests are missing, with the reason.
    pub unread: BTreeMap<NodeName, String>,
    /// The periods in which the figures are too low, because an edge's log lacks requests.
    pub gaps: Vec<GapSummary>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct GapSummary {
    pub edge: NodeName,
    #[schemars(with = "String")]
    pub since: Timestamp,
    #[schemars(with = "String")]
    pub until: Timestamp,
    pub reason: CountLoss,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct SiteSummary {
    pub name: Label,
    /// The stack that serves it.
    pub application: Option<String>,
    #[serde(flatten)]
    pub figures: TrafficFigures,
    /// The routes with the most requests.
    pub busiest: Vec<RouteSummary>,
    /// The routes with the most failures.
    pub failing: Vec<RouteSummary>,
    /// The routes with the longest mean response time.
    pub slowest: Vec<RouteSummary>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RouteSummary {
    /// A method and a path with `*` for ids, or `other`.
    pub route: String,
    #[serde(flatten)]
    pub figures: TrafficFigures,
}

#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
pub struct TrafficFigures {
    pub requests: u64,
    /// Requests with a 5xx answer, or none.
    pub failures: u64,
    /// The mean time until the answer began.
    pub mean_ms: u64,
    /// A time that half of the requests stayed within; `null` above 10,000.
    pub p50_ms: Option<u64>,
    /// The same for 95% of the requests.
    pub p95_ms: Option<u64>,
}

impl TrafficFigures {
    pub(crate) const HEADS: [&str; 5] = ["REQUESTS", "FAILED", "MEAN", "50% WITHIN", "95% WITHIN"];

    pub fn of(sums: &RequestSums) -> Self {
        Self {
            requests: sums.requests,
            failures: sums.tally.failed,
            mean_ms: sums.mean_millis(),
            p50_ms: sums.millis_within(50),
            p95_ms: sums.millis_within(95),
        }
    }

    /// In the order of `HEADS`.
    pub fn cells(&self) -> [String; 5] {
        let failed = match self.failures as f64 * 100.0 / self.requests.max(1) as f64 {
            _ if self.failures == 0 => "0".to_owned(),
            ..0.1 => format!("{} (<0.1%)", grouped(self.failures)),
            percent => format!("{} ({percent:.1}%)", grouped(self.failures)),
        };
        let [mean, half, most] =
            [Some(self.mean_ms), self.p50_ms, self.p95_ms].map(|millis| match millis {
                _ if self.requests == 0 => "-".to_owned(),
                Some(millis) => duration(millis),
                None => format!(
                    "over {}",
                    duration(DURATION_BOUNDS[DURATION_BOUNDS.len() - 1])
                ),
            });
        [grouped(self.requests), failed, mean, half, most]
    }

    fn row(&self, name: &str) -> Vec<String> {
        [name.to_owned()].into_iter().chain(self.cells()).collect()
    }
}

fn duration(millis: u64) -> String {
    match millis {
        ..1000 => format!("{millis} ms"),
        _ if millis.is_multiple_of(1000) => format!("{} s", millis / 1000),
        _ => format!("{:.1} s", millis as f64 / 1000.0),
    }
}

impl SiteSummary {
    pub fn new(name: Label, application: Option<String>, traffic: &SiteTraffic) -> Self {
        let top = |key: fn(&TrafficFigures) -> u64| {
            let mut routes = Vec::from_iter(traffic.routes().map(|(route, own)| RouteSummary {
                route: route.to_string(),
                figures: TrafficFigures::of(&own.sums),
            }));
            routes.sort_by_key(|route| Reverse(key(&route.figures)));
            routes.truncate(MOST_ROUTES);
            routes
        };
        let mut failing = top(|figures| figures.failures);
        failing.retain(|route| route.figures.failures > 0);
        Self {
            name,
            application,
            figures: TrafficFigures::of(&traffic.total()),
            busiest: top(|figures| figures.requests),
            failing,
            slowest: top(|figures| figures.mean_ms),
        }
    }

    /// The lists that are not empty, with their titles.
    pub fn lists(&self) -> impl Iterator<Item = (&'static str, &[RouteSummary])> {
        let all = [
            ("Failing", &self.failing),
            ("Busiest", &self.busiest),
            ("Slowest", &self.slowest),
        ];
        let lists = all.into_iter().map(|(title, routes)| (title, &routes[..]));
        lists.filter(|(_, routes)| !routes.is_empty())
    }
}

impl GapSummary {
    pub fn new(gap: CountGap) -> Result<Self, jiff::Error> {
        Ok(Self {
            edge: gap.edge,
            since: Timestamp::from_second(gap.period.start)?,
            until: Timestamp::from_second(gap.period.end)?,
            reason: gap.loss,
        })
    }
}

impl TrafficSummary {
    pub fn is_complete(&self) -> bool {
        self.unread.is_empty() && self.gaps.is_empty()
    }

    pub fn text(&self, with_routes: bool, layout: &Layout, now: &ZonedDateTime) -> String {
        let [since, until] = [self.since, self.until].map(|time| moment(time, now));
        let period = format!(
            "Visitors' requests from {since} to {until} {}:",
            now.strftime("%Z")
        );
        let head = |first: &str| {
            Vec::from_iter(
                [first]
                    .into_iter()
                    .chain(TrafficFigures::HEADS)
                    .map(str::to_owned),
            )
        };
        let mut rows = vec![head("SITE")];
        rows.extend(
            self.sites
                .iter()
                .map(|site| site.figures.row(site.name.as_str())),
        );
        for site in self.sites.iter().filter(|_| with_routes) {
            for (title, routes) in site.lists() {
                let title = match self.sites.len() {
                    1 => format!("{} ROUTES", title.to_uppercase()),
                    _ => format!("{} ROUTES OF {}", title.to_uppercase(), site.name),
                };
                rows.extend([Vec::new(), head(&title)]);
                rows.extend(
                    routes
                        .iter()
                        .take(MOST_PRINTED)
                        .map(|it| it.figures.row(&it.route)),
                );
            }
        }
        let mut text = layout.paragraph(&period.into()) + &layout.grid(&rows);
        for (node, why) in &self.unread {
            let missing = Text::from(format!("The latest requests at {node} are missing: "));
            text += &layout.paragraph(&missing.join(Text::told(why)).ended());
        }
        let earlier = self.gaps.len().saturating_sub(MOST_PRINTED);
        for gap in &self.gaps[earlier..] {
            let [since, until] = [gap.since, gap.until].map(|time| moment(time, now));
            let (edge, why) = (&gap.edge, gap.reason);
            let missing = format!("Requests at {edge} are missing from {since} to {until}: {why}.");
            text += &layout.paragraph(&missing.into());
        }
        if earlier > 0 {
            let more = format!("`--format json` lists {earlier} more of these gaps.");
            text += &layout.paragraph(&more.into());
        }
        text
    }
}
