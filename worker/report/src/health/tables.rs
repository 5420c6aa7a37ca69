//! What `windlass status` shows below its messages.

use windlass_engine::members::Standing;

use super::facts::HealthFacts;
use super::grid::HealthGrid;
use super::summary::{grouped, value_summaries};
use crate::report::applications::ApplicationTable;
use crate::report::members;
use crate::report::message::{Message, Text};
use crate::report::node_list::{MOST_NAMES, node_list};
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
        let services = self.healthy_services();
        let services = services.map(|it| members::headline(it, &self.health.now).into());
        blocks.extend(self.paragraph(services, layout));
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
        let summaries = self.summaries();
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
        blocks.extend(self.paragraph(self.services_by_nodes(), layout));
        blocks.join("\n")
    }

    /// A message above the short form need not say what that shows.
    pub fn drop_repetitions(&self, message: &mut Message) {
        let summaries = self.summaries();
        message.about.retain(|text| !summaries.contains(text));
    }

    fn summaries(&self) -> Vec<Text> {
        value_summaries(&self.health.watches, self.health.now.timestamp())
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

    fn healthy_services(&self) -> impl Iterator<Item = &Standing> {
        let standings = self.health.standings.iter();
        standings.filter(|service| service.is_well() && !service.machines.is_empty())
    }

    /// One sentence for all services that have the same members.
    fn services_by_nodes(&self) -> impl Iterator<Item = Text> {
        let services = self.healthy_services().map(|service| {
            let nodes = Vec::from_iter(service.machines.iter().map(|member| &member.node));
            (nodes, service.component.as_str())
        });
        grouped(services).into_iter().map(|(nodes, names)| {
            let verb = if names.len() == 1 { "is" } else { "are" };
            Text::list(names, MOST_NAMES).words(format!(" {verb} up on {}.", node_list(nodes)))
        })
    }

    fn paragraph(&self, services: impl Iterator<Item = Text>, layout: &Layout) -> Option<String> {
        let text = services
            .chain(self.remarks.iter().cloned())
            .reduce(|text, sentence| text.words(" ").join(sentence))?;
        Some(layout.paragraph(&text))
    }
}
