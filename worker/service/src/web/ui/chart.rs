//! Draws an application's requests over a day or a week, with its releases, as SVG.

use std::fmt::Write as _;

use jiff::Timestamp;
use serde_json::{Value, json};
use windlass_engine::traffic::{ReleaseResult, RequestSums, Resolution, SiteRelease};
use windlass_model::model::names::Label;
use windlass_report::report::message::Text;
use windlass_report::report::traffic::{TrafficFigures, grouped};

use super::layout::Template;
use super::view::PageView;
use crate::traffic::TrafficView;

static CHART: Template = Template::new(include_str!("chart.html"));

/// Of the highest bar, in the picture's units, in which a bar is 1 wide.
const HEIGHT: f64 = 100.0;
/// So that a bar of few requests still shows.
const LOWEST: f64 = 4.0;

#[derive(Debug, Clone, Copy)]
pub(super) struct ChartPeriod {
    pub(super) title: &'static str,
    pub(super) seconds: i64,
    resolution: Resolution,
    /// What one bar covers.
    unit: &'static str,
    /// For the times below the picture.
    format: &'static str,
}

impl ChartPeriod {
    pub(super) const DAY: Self = Self {
        title: "Last day",
        seconds: 24 * 3600,
        resolution: Resolution::TenMinutes,
        unit: "10 minutes",
        format: "%a %H:%M",
    };
    pub(super) const WEEK: Self = Self {
        title: "Last week",
        seconds: 7 * 24 * 3600,
        resolution: Resolution::Hour,
        unit: "an hour",
        format: "%-d %b",
    };
}

/// The sums of these sites, as HTML.
pub(super) async fn chart(
    view: &PageView,
    traffic: &TrafficView,
    sites: &[&Label],
    period: ChartPeriod,
) -> anyhow::Result<String> {
    let step = period.resolution.seconds();
    let end = period
        .resolution
        .floor(view.known().now.timestamp().as_second())
        + step;
    let start = end - period.seconds;
    let mut bars = vec![RequestSums::default(); usize::try_from(period.seconds / step)?];
    let mut total = RequestSums::default();
    for site in sites {
        for (time, sums) in traffic.store.series(site, period.resolution, start).await? {
            if let Some(bar) = bars.get_mut(usize::try_from((time - start) / step)?) {
                bar.add(&sums);
                total.add(&sums);
            }
        }
    }
    let releases = sites.iter().filter_map(|site| traffic.releases.get(*site));
    let mut releases = Vec::from_iter(releases.flatten().filter(|it| it.ended >= start));
    releases.sort_by_key(|release| release.ended);
    releases.dedup_by_key(|release| &release.roll);
    let x = |release: &SiteRelease| (release.ended - start) as f64 / step as f64;
    let marks = releases.into_iter().map(|it| mark(view, it, x(it)));
    let peak = bars.iter().map(|bar| bar.requests).max().unwrap_or(0);
    let [requests, failed, _, _, most] = TrafficFigures::of(&total).cells();
    let time = |second| Timestamp::from_second(second).map(|at| view.time(at, period.format));
    CHART.render(&json!({
        "title": period.title,
        "is_empty": total.requests == 0,
        "has_failures": total.tally.failed > 0,
        "requests": requests,
        "failed": failed,
        "most": most,
        "peak": format!("{} in {}", grouped(peak), period.unit),
        "width": bars.len(),
        "requests_path": outline(bars.iter().map(|bar| (bar.requests, bar.requests)), peak),
        "failures_path": outline(bars.iter().map(|bar| (bar.tally.failed, bar.requests)), peak),
        "marks": Vec::from_iter(marks),
        "start": time(start)?,
    }))
}

fn mark(view: &PageView, release: &SiteRelease, x: f64) -> Value {
    let (class, outcome) = match release.result {
        ReleaseResult::RolledOut => ("release", "rolled out"),
        ReleaseResult::Failed | ReleaseResult::Undone => ("rollback", "rolled back"),
        ReleaseResult::Returned => ("rollback", "returned to an earlier version"),
        ReleaseResult::Reset => ("release", "returned to earlier settings"),
    };
    let commit = Text::commit(&release.commit, &release.subject).plain();
    let time = view.moment(Timestamp::from_second(release.ended).unwrap_or_default());
    json!({ "x": format!("{x:.2}"), "class": class, "title": format!("{time}: {commit} {outcome}") })
}

/// One path for a part of each bar, given as that part and the whole. Bars grow upwards from y = 0.
fn outline(bars: impl Iterator<Item = (u64, u64)>, peak: u64) -> String {
    let mut path = String::new();
    for (x, (part, whole)) in bars.enumerate().filter(|(_, (part, _))| *part > 0) {
        let bar = (whole as f64 * HEIGHT / peak.max(whole) as f64).max(LOWEST);
        let height = (bar * part as f64 / whole.max(part) as f64).ceil();
        let _ = write!(path, "M{x} 0v-{height}h1V0z");
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bar_is_as_high_as_its_share_of_the_peak_and_never_vanishes() {
        let bars = [(9000, 9000), (0, 10), (4500, 9000), (1, 1), (1, 9000)];
        let wanted = "M0 0v-100h1V0zM2 0v-50h1V0zM3 0v-4h1V0zM4 0v-1h1V0z";
        assert_eq!(outline(bars.into_iter(), 9000), wanted);
    }
}
