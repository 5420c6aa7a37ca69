//! `windlass app list`: the applications as the checkout defines them.

use anyhow::Result;
use jiff::{Timestamp, Zoned};
use windlass_report::report::escape::clean;
use windlass_report::report::times::moment;

use super::release::ReleasedStack;
use super::site::leads_to;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;

pub fn run(session: &Checkout) -> Result<()> {
    let change = RepoChange::open(session)?;
    change.text("cluster.yaml")?;
    let model = change.model()?;
    let mut rows = Vec::new();
    for (name, defined) in model.definitions.get("stacks").into_iter().flatten() {
        let stack = ReleasedStack::open(&change, name.as_str())?;
        let commit = stack.source("commit").map(|id| format!("{id:.7}"));
        let time = stack
            .source("time")
            .and_then(|time| time.parse::<Timestamp>().ok());
        let mut sites = model.sites.values();
        let site = sites.find(|site| leads_to(&change, &site.file, name.as_str()));
        let cells = [
            Some(name.to_string()),
            site.and_then(|site| Some(site.hosts.first()?.as_str().to_owned())),
            commit.or_else(|| defined["version"].as_str().map(str::to_owned)),
            time.map(|time| moment(time, &Zoned::now())),
            stack.source("subject"),
        ];
        rows.push(cells.map(|cell| clean(cell.as_deref().unwrap_or("-"))));
    }
    let console = session.console();
    if rows.is_empty() {
        console.text("There is no application: see `windlass help app-add`.\n");
    } else {
        let head = ["APPLICATION", "HOST", "VERSION", "COMMITTED", "SUBJECT"];
        console.text(&console.layout().table(head, &rows));
        console.note("These are the repository's versions. `windlass status` shows what runs.");
    }
    Ok(())
}
