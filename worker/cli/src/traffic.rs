//! `windlass traffic`: what visitors asked for in a period, what failed, and how long it took.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail};
use jiff::{Timestamp, ZonedDateTime};
use windlass_adapters::store::traffic::TrafficStore;
use windlass_model::snapshot::Snapshot;
use windlass_operations::component_need::ComponentNeed;
use windlass_operations::console::Console as _;
use windlass_report::report::message::Text;
use windlass_service::traffic::{self, NoRequestCounter, TrafficPeriod};

use super::Exit;
use super::session::Session;
use super::time_argument::TimeArgument;

const MOST_NAMES: usize = 20;

#[derive(Debug, clap::Args)]
pub(super) struct TrafficArgs {
    /// An application or a site, whose routes are shown too (default: the sums of every site).
    name: Option<String>,
    /// The start: a time ago, such as `30m` or `7d`, or a date and time in UTC, such as `2027-01-04 12:00`.
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = TimeArgument::parse)]
    since: TimeArgument,
    /// The end, in the same forms (default: now).
    #[arg(long, value_name = "TIME", value_parser = TimeArgument::parse)]
    until: Option<TimeArgument>,
}

pub(super) async fn run(session: &Session<'_>, args: &TrafficArgs) -> anyhow::Result<Exit> {
    let now = Timestamp::now();
    let period = TrafficPeriod::new(
        args.since.at(now),
        args.until.map_or(now, |it| it.at(now)),
        now,
    )?;
    let Some((model, best)) = session.known_nodes()? else {
        return Ok(Exit::Findings);
    };
    let named = args
        .name
        .as_ref()
        .map(|name| traffic::sites_named(&model, name));
    if named.as_ref().is_some_and(Vec::is_empty) {
        let names = Text::list(model.sites.keys().map(|name| name.as_str()), MOST_NAMES);
        match names.is_empty() {
            true => bail!("the cluster has no sites"),
            false => bail!(
                "no site has that name, or serves an application with it; the sites are {}",
                names.plain()
            ),
        }
    }
    let sites = model
        .sites
        .iter()
        .filter(|(name, _)| named.as_ref().is_none_or(|all| all.contains(name)));
    let sites = BTreeMap::from_iter(
        sites.map(|(name, site)| (name.clone(), site.stack().map(str::to_owned))),
    );
    let path = session
        .existing_state()
        .map(|state| TrafficStore::path(&state, &model.cluster.name));
    let store = path
        .filter(|path| path.is_file())
        .map(|path| TrafficStore::open(&path));
    let store = store
        .transpose()
        .context("cannot open the worker's history of traffic")?;
    let nodes = session.nodes_to_check(&model)?;
    let observed = session.observe(&nodes, &model).await;
    let summary = traffic::summary(&*nodes, &observed, store.as_ref(), sites, &period).await;
    let summary =
        summary.map_err(|error| explain(error, session.snapshot(None).ok().as_deref()))?;
    let (layout, now) = (session.output.layout(), ZonedDateTime::now());
    let text = || summary.text(named.is_some(), &layout, &now);
    session.output.result(&summary, text)?;
    Ok(if summary.is_complete() {
        best
    } else {
        Exit::Findings
    })
}

/// An outdated `haproxy` is the reason why no node counts requests, but for no other error.
fn explain(error: anyhow::Error, snapshot: Option<&Snapshot>) -> anyhow::Error {
    let need = ComponentNeed::Key(&["offers", "request_counters"]);
    snapshot
        .filter(|_| error.is::<NoRequestCounter>())
        .and_then(|snapshot| need.require(snapshot, "haproxy").err())
        .unwrap_or(error)
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;

    use super::*;

    #[test]
    fn an_outdated_haproxy_hides_no_other_error() {
        let (old, new) = ("offers: { rules: [] }", "offers: { request_counters: [] }");
        for (definition, error, expected) in [
            (old, anyhow!(NoRequestCounter), "a newer version of haproxy"),
            (new, anyhow!(NoRequestCounter), "no node counts requests"),
            (old, anyhow!("database is locked"), "database is locked"),
        ] {
            let files = [("components/haproxy/component.yaml", definition)];
            let shown = explain(error, Some(&Snapshot::of_texts("HEAD", files))).to_string();
            assert!(shown.contains(expected), "{shown}");
        }
    }
}
