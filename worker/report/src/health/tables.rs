//! What `windlass status` shows below its messages.

use super::facts::HealthFacts;
use super::grid::HealthGrid;
use super::summary::value_summaries;
use crate::report::applications::ApplicationTable;
use crate::report::members;
use crate::report::message::Text;
use crate::report::status::{self, ClusterFacts};
use crate::report::terminal::Layout;

/// Of each table in the short form.
const MOST_ROWS: usize = 6;

pub struct StatusTables<'a> {
    pub nodes: &'a ClusterFacts,
    pub health: &'a HealthFacts,
    pub grid: &'a HealthGrid,
    pub applications: &'a ApplicationTable,
    /// Sentences for the last paragraph.
    pub remarks: Vec<Text>,
}

impl StatusTables<'_> {
    pub fn full(&self, layout: &Layout) -> String {
        let (head, rows) = status::table(self.nodes);
        let mut blocks = vec![layout.table(head, &rows)];
        if !self.health.vitals.is_empty() {
            blocks.push(self.grid.text(self.health, layout));
        }
        if !self.applications.is_empty() {
            blocks.push(self.applications.text(&self.nodes.order, layout));
        }
        blocks.extend(self.paragraph(layout));
        blocks.join("\n")
    }

    /// Leaves out healthy checks, and what alerts report.
    pub fn short(&self, layout: &Layout) -> String {
        let (head, mut rows) = status::table(self.nodes);
        if rows.len() > MOST_ROWS {
            // Nodes in the same state share a row.
            rows.sort_by(|one, other| one[1..].cmp(&other[1..]));
            let groups = rows.chunk_by(|one, other| one[1..] == other[1..]);
            rows = Vec::from_iter(groups.map(|group| {
                let names = Text::list(group.iter().map(|[name, ..]| name), 3);
                let [_, state, commit] = group[0].clone();
                [names.plain(), state, commit]
            }));
        }
        let mut blocks = vec![layout.table(head, &rows)];
        if !self.applications.is_empty() {
            blocks.push(self.application_table(layout));
        }
        let summaries = value_summaries(&self.health.watches, self.health.now.timestamp());
        if !summaries.is_empty() {
            blocks.push(
                summaries
                    .iter()
                    .map(|text| layout.paragraph(text))
                    .collect(),
            );
        }
        let warnings = self.grid.warnings();
        if warnings.rows().next().is_some() {
            blocks.push(warnings.text(self.health, layout));
        }
        blocks.extend(self.paragraph(layout));
        blocks.join("\n")
    }

    fn application_table(&self, layout: &Layout) -> String {
        let (all, shown) = (self.applications, self.applications.worst(MOST_ROWS));
        let table = shown.text(&self.nodes.order, layout);
        match all.rows().len() - shown.rows().len() {
            0 => table,
            more => format!(
                "{table}and {more} more, {} of them healthy\n",
                all.healthy() - shown.healthy()
            ),
        }
    }

    fn paragraph(&self, layout: &Layout) -> Option<String> {
        let standings = self.health.standings.iter();
        let text = standings
            .filter(|service| service.is_well() && !service.machines.is_empty())
            .map(|service| Text::from(members::headline(service, &self.health.now)))
            .chain(self.remarks.iter().cloned())
            .reduce(|text, sentence| text.words(" ").join(sentence))?;
        Some(layout.paragraph(&text))
    }
}
