//! `windlass app list`: the applications with the versions that the nodes run.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use jiff::{Timestamp, ZonedDateTime};
use windlass_model::model::Model;
use windlass_model::snapshot::Snapshot;
use windlass_report::report::escape::clean;
use windlass_report::report::times::moment;

use crate::app::compose::stack_files::ReleasedStack;
use crate::app::history::records::{live_snapshot, release_state};
use crate::checkout::Checkout;
use crate::runtime::runtime;
use crate::setup::change::RepoChange;

const HEAD: [&str; 5] = ["APPLICATION", "HOST", "VERSION", "COMMITTED", "SUBJECT"];
const VERSION: usize = 2;
const NONE: &str = "-";

type Rows = BTreeMap<String, [String; 5]>;

pub fn run(session: &Checkout) -> Result<()> {
    let (change, console) = (RepoChange::open(session)?, session.console());
    change.text("cluster.yaml")?;
    let defined = rows(&change)?;
    let running = live_files(session, &*change.model()?).and_then(|it| rows(&change.showing(it)));
    let (rows, notes) = match running {
        Ok(running) => compare(defined, running),
        Err(why) => {
            let note = format!("These are the repository's versions, because {why}.");
            (defined, vec![clean(&note)])
        }
    };
    if rows.is_empty() {
        console.text("There is no application: see `windlass help app-add`.\n");
        return Ok(());
    }
    console.text(
        &console
            .layout()
            .table(HEAD, &Vec::from_iter(rows.into_values())),
    );
    for note in notes {
        console.note(&note);
    }
    Ok(())
}

fn live_files(session: &Checkout, model: &Model) -> Result<Snapshot> {
    let observing = async { anyhow::Ok(session.observe(&session.nodes(model)?, model).await) };
    let observed = runtime()?.block_on(observing)?;
    let state = release_state(&observed);
    let live = state.live.context("no node with a release responds")?;
    let answers = observed.states().filter(|state| state.current.is_some());
    if state.is_mixed || answers.count() < model.nodes.len() {
        let note = "Not all nodes report these versions; `windlass status` shows each node.";
        session.console().note(note);
    }
    live_snapshot(session, &live)
}

/// Adds the applications that do not run, and a note for each version that is only committed.
fn compare(defined: Rows, mut running: Rows) -> (Rows, Vec<String>) {
    let mut notes = Vec::new();
    for (name, mut row) in defined {
        let version = row[VERSION].clone();
        row[VERSION..].fill(NONE.to_owned());
        if running.entry(name.clone()).or_insert(row)[VERSION] != version {
            notes.push(format!(
                "{name}: the repository has {version}, which is not live."
            ));
        }
    }
    (running, notes)
}

fn rows(change: &RepoChange) -> Result<Rows> {
    let (model, mut rows) = (change.model()?, Rows::new());
    for defined in model.stacks() {
        let (name, stack) = (&defined.name, ReleasedStack::open(change, &defined.name)?);
        let commit = stack.compose.source("commit").map(|id| format!("{id:.7}"));
        let time = stack
            .compose
            .source("time")
            .and_then(|time| time.parse::<Timestamp>().ok());
        let mut sites = model.sites.values();
        let site = sites.find(|site| site.stack() == Some(name.as_str()));
        let cells = [
            Some(name.clone()),
            site.and_then(|site| Some(site.hosts.first()?.as_str().to_owned())),
            commit.or_else(|| Some(defined.version.clone())),
            time.map(|time| moment(time, &ZonedDateTime::now())),
            stack.compose.source("subject"),
        ];
        let cells = cells.map(|cell| clean(cell.as_deref().unwrap_or(NONE)));
        rows.insert(name.clone(), cells);
    }
    Ok(rows)
}
