//! The protocol of an edge's request counter, which docs/component-yaml.md describes.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use windlass_model::model::names::Label;
use windlass_model::release::RequestCounter;
use windlass_model::shell::shell_quote;

use super::loss::CountLoss;
use super::route::RequestRoute;
use super::sums::{RequestSums, RouteSums};
use super::tally::Tally;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CountQuery {
    /// Two neighbours bound a period. A time that is not positive is relative to the node's clock.
    pub times: Vec<i64>,
    /// Whether rows are divided by instance, and waiting requests are counted.
    pub by_instance: bool,
    /// If it names sites, only these are counted, and only in the log's newest lines.
    pub recent: Vec<Label>,
}

impl CountQuery {
    /// Visitors need the processor more.
    pub fn script(&self, counter: &RequestCounter) -> String {
        let mut words = vec!["exec nice".to_owned(), shell_quote(&counter.command)];
        words.extend(self.by_instance.then(|| "--instances".to_owned()));
        if !self.recent.is_empty() {
            let sites = Vec::from_iter(self.recent.iter().map(Label::as_str));
            words.push(format!("--recent {}", sites.join(",")));
        }
        words.extend(self.times.iter().map(i64::to_string));
        words.join(" ")
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EdgeCount {
    pub rows: Vec<CountedRow>,
    /// By site and instance, the requests that have had no answer for five seconds.
    pub waiting: BTreeMap<(Label, String), u64>,
    /// Why the rows lack requests, if they do.
    pub missing: BTreeSet<CountLoss>,
    /// Up to when the node has counted, by its clock. It differs from the query's last time if
    /// that is still to come, the rows did not fit, or nothing was logged after it.
    pub end: i64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CountedRow {
    /// The index of its start among the query's times.
    pub period: usize,
    pub site: Label,
    pub instance: String,
    pub route: RequestRoute,
    pub sums: RouteSums,
}

impl EdgeCount {
    /// `None` if the output was cut. Other lines, such as a warning of `journalctl`, are skipped.
    pub fn parse(output: &str) -> Option<Self> {
        let mut count = Self::default();
        for line in output.lines() {
            match Vec::from_iter(line.split(' '))[..] {
                ["row", ref words @ ..] => count.rows.extend(CountedRow::parse(words)),
                ["waiting", site, instance, requests] => {
                    let key = site.parse().ok().map(|site| (site, instance.to_owned()));
                    count.waiting.extend(key.zip(requests.parse().ok()));
                }
                ["missing", why] => count.missing.extend(CountLoss::parse(why)),
                ["end", time] if output.ends_with('\n') => {
                    count.end = time.parse().ok()?;
                    return Some(count);
                }
                _ => {}
            }
        }
        None
    }
}

impl CountedRow {
    fn parse(words: &[&str]) -> Option<Self> {
        fn next<T: FromStr>(words: &mut std::slice::Iter<'_, &str>) -> Option<T> {
            words.next()?.parse().ok()
        }
        let tally = |words: &mut std::slice::Iter<'_, &str>| {
            let (succeeded, failed) = (next(words)?, next(words)?);
            Some(Tally { succeeded, failed })
        };
        let words = &mut words.iter();
        let period = next::<usize>(words)?.checked_sub(1)?;
        let (site, instance) = (next(words)?, next(words)?);
        let route = RequestRoute::new(words.next()?, words.next()?);
        let (requests, all) = (next(words)?, tally(words)?);
        let millis = words.nth(1)?.parse().ok()?;
        let durations = words.next()?.split(',').map(|count| count.parse().ok());
        let sums = RequestSums {
            requests,
            tally: all,
            millis,
            durations: durations.collect::<Option<Vec<u64>>>()?.try_into().ok()?,
        };
        let visitor = Some((next(words)?, tally(words)?));
        let visitors = BTreeMap::from_iter(visitor.filter(|(_, tally)| tally.total() > 0));
        Some(Self {
            period,
            site,
            instance,
            route,
            sums: RouteSums { sums, visitors },
        })
    }
}
