//! The table of nodes and services, for `windlass status` and the web UI.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;

use super::facts::HealthFacts;
use super::item::HealthItem;
use super::state::HealthState::{self, Degraded, Down, Unknown, Up};
use super::state::state_of;
use super::vitals::UnitActivity;
use crate::report::escape::clean;
use crate::report::message::Text;
use crate::report::node_list::MOST_NAMES;
use crate::report::terminal::Layout;

/// Shown as a warning, without an alert.
const LOW_MEMORY_PERCENT: u8 = 95;
const MOST_SITES: usize = 20;

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct GridCell {
    pub state: HealthState,
    pub text: String,
    /// May be empty.
    pub note: String,
}

/// By node. A node that the row does not apply to is left out.
pub(crate) type GridRow = BTreeMap<NodeName, GridCell>;

/// Rows by name.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct HealthGrid {
    /// The fullest disk, and the memory in use.
    pub resources: BTreeMap<String, GridRow>,
    /// Each component by the worst of its members, units and entries of `watch`; and the DNS answers.
    pub services: BTreeMap<String, GridRow>,
    /// From entries of `watch` with `value`.
    pub values: BTreeMap<String, GridRow>,
    /// As visitors find them.
    pub sites: BTreeMap<String, HealthState>,
}

impl GridCell {
    pub fn new(state: HealthState, text: &str, note: &str) -> Self {
        Self {
            state,
            text: clean(text),
            note: clean(note),
        }
    }

    pub fn plain(state: HealthState) -> Self {
        Self::new(state, state.word(), "")
    }
}

/// Of several cells in one place, the first of the worst stays.
fn put(rows: &mut BTreeMap<String, GridRow>, name: &str, node: &NodeName, cell: GridCell) {
    let row = rows.entry(clean(name)).or_default();
    if row.get(node).is_none_or(|known| cell.state < known.state) {
        row.insert(node.clone(), cell);
    }
}

impl HealthGrid {
    pub fn of(facts: &HealthFacts) -> Self {
        let mut grid = Self::default();
        for node in &facts.topology.order {
            grid.add_resources(node, facts);
            grid.add_units(node, facts);
        }
        for standing in &facts.standings {
            for member in &standing.machines {
                let state = if member.is_in { Up } else { Down };
                let cell = if state == Down && facts.is_deploying(standing) {
                    GridCell::new(Unknown, "deploying", "")
                } else {
                    GridCell::plain(facts.vitals.get(&member.node).map_or(Unknown, |_| state))
                };
                put(
                    &mut grid.services,
                    standing.component.as_str(),
                    &member.node,
                    cell,
                );
            }
        }
        grid.add_watches(facts);
        grid.add_answers(facts);
        grid
    }

    fn add_answers(&mut self, facts: &HealthFacts) {
        for zone in &facts.zones {
            for (node, server) in &zone.servers {
                let cell = match state_of(server.result.as_ref()) {
                    Down => GridCell::new(Down, "failing", &zone.name),
                    _ if zone.outdated().contains(&node) => {
                        GridCell::new(Degraded, "outdated", &zone.name)
                    }
                    state => GridCell::plain(state),
                };
                put(&mut self.services, "DNS answers", node, cell);
            }
        }
        for site in facts.sites.iter().filter(|it| it.site.is_some()) {
            for node in &site.unresolved {
                let cell = GridCell::new(Degraded, "wrong", &site.name);
                put(&mut self.services, "DNS answers", node, cell);
            }
            for (node, result) in &site.edges {
                let cell = match state_of(result.as_ref()) {
                    Down => GridCell::new(Down, "failing", ""),
                    state => GridCell::plain(state),
                };
                put(&mut self.services, "HTTP answers", node, cell);
            }
        }
        for (node, result) in facts.sites.iter().flat_map(|site| &site.ipv6) {
            let cell = match state_of(result.as_ref()) {
                Unknown => GridCell::new(Unknown, "unknown", "the worker has no IPv6"),
                state => GridCell::plain(state),
            };
            put(&mut self.services, "HTTP over IPv6", node, cell);
        }
        self.sites = facts
            .sites
            .iter()
            .map(|site| (clean(&site.name), site.state))
            .collect_map();
    }

    fn add_resources(&mut self, node: &NodeName, facts: &HealthFacts) {
        let vitals = facts.vitals_of(node);
        let disks = vitals.into_iter().flat_map(|vitals| &vitals.disks);
        let disk = disks
            .min_by_key(|disk| (disk.state(), u8::MAX - disk.percent))
            .map(|disk| {
                let mount = if disk.mount == "/" {
                    ""
                } else {
                    disk.mount.as_str()
                };
                let text = if disk.state() != Up && disk.inode_percent > disk.percent {
                    format!("{}% of inodes", disk.inode_percent)
                } else {
                    format!("{}%", disk.percent)
                };
                GridCell::new(disk.state(), &text, mount)
            });
        let memory = vitals.and_then(|vitals| vitals.memory).map(|percent| {
            let state = if percent < LOW_MEMORY_PERCENT {
                Up
            } else {
                Degraded
            };
            GridCell::new(state, &format!("{percent}%"), "")
        });
        for (name, cell) in [("disk", disk), ("memory", memory)] {
            put(
                &mut self.resources,
                name,
                node,
                cell.unwrap_or_else(|| GridCell::plain(Unknown)),
            );
        }
    }

    fn add_units(&mut self, node: &NodeName, facts: &HealthFacts) {
        let Some(vitals) = facts.vitals_of(node) else {
            for (name, _) in facts
                .topology
                .placement
                .iter()
                .filter(|(_, on)| on.contains(node))
            {
                put(
                    &mut self.services,
                    name.as_str(),
                    node,
                    GridCell::plain(Unknown),
                );
            }
            return;
        };
        for unit in &vitals.units {
            let note = if unit.name == unit.component.as_str() {
                ""
            } else {
                unit.name.as_str()
            };
            let cell = match unit.activity {
                UnitActivity::Stopped => GridCell::new(Down, "stopped", note),
                UnitActivity::Failed => GridCell::new(Down, "failed", note),
                other => GridCell::plain(other.state()),
            };
            put(&mut self.services, unit.component.as_str(), node, cell);
        }
    }

    fn add_watches(&mut self, facts: &HealthFacts) {
        for reading in facts.watches.iter().filter(|it| it.application.is_none()) {
            let (node, state) = (&reading.node, reading.state);
            if let Some(name) = &reading.options.value {
                let cell = GridCell::new(
                    state,
                    &reading.shown(facts.now.timestamp()),
                    &reading.remark,
                );
                put(&mut self.values, name, node, cell);
                let placed = facts
                    .topology
                    .placement
                    .get(&reading.component)
                    .into_iter()
                    .flatten();
                for other in placed.filter(|other| facts.observed.state(other).is_none()) {
                    put(&mut self.values, name, other, GridCell::plain(Unknown));
                }
            } else if state.is_failing() {
                let cell =
                    GridCell::new(state, "check fails", &format!("expected: {}", reading.name));
                put(&mut self.services, reading.component.as_str(), node, cell);
            } else if reading
                .peer
                .iter()
                .all(|peer| facts.vitals.contains_key(peer))
            {
                // An entry about a node that is not probed shows in that node's column.
                put(
                    &mut self.services,
                    reading.component.as_str(),
                    node,
                    GridCell::plain(state),
                );
            }
        }
    }

    pub fn rows(&self) -> impl Iterator<Item = (&String, &GridRow)> {
        self.resources
            .iter()
            .chain(&self.services)
            .chain(&self.values)
    }

    /// For a cluster without alerts: "All healthy: 4 nodes, 3 sites, galera 3/3.", and whether
    /// everything was checked.
    pub fn summary(&self, facts: &HealthFacts) -> (String, bool) {
        let counted = |count: usize, what: &str| {
            format!("{count} {what}{}", if count == 1 { "" } else { "s" })
        };
        let mut parts = vec![counted(facts.topology.order.len(), "node")];
        parts.extend((!facts.sites.is_empty()).then(|| counted(facts.sites.len(), "site")));
        let closed = facts.sites.iter().filter(|site| site.is_closed());
        let closed = Text::list(closed.map(|site| &site.name), MOST_NAMES);
        parts.extend(
            (!closed.is_empty()).then(|| format!("{} closed for maintenance", closed.plain())),
        );
        for standing in facts.standings.iter().filter(|it| !it.machines.is_empty()) {
            let up = standing
                .machines
                .iter()
                .filter(|member| member.is_in)
                .count();
            parts.push(format!(
                "{} {up}/{}",
                standing.component,
                standing.machines.len()
            ));
        }
        let items = HealthItem::all(facts);
        let unknown = items
            .iter()
            .filter(|item| item.state(facts) == Unknown)
            .count();
        let mut cells = self.rows().flat_map(|(_, row)| row.values());
        let is_healthy =
            cells.all(|cell| cell.state == Up) && items.iter().all(|it| it.state(facts) == Up);
        let state = match unknown {
            0 if is_healthy => "All healthy".to_owned(),
            0 => "No alerts".to_owned(),
            _ => format!(
                "No alerts, but {} without a result",
                counted(unknown, "check")
            ),
        };
        (format!("{state}: {}.", parts.join(", ")), unknown == 0)
    }

    /// The resources and values that fail, some of which raise no alert.
    pub(super) fn warnings(&self) -> Self {
        let failing = |rows: &BTreeMap<String, GridRow>| {
            let mut rows = rows.clone();
            rows.retain(|_, row| row.values().any(|cell| cell.state.is_failing()));
            rows
        };
        Self {
            resources: failing(&self.resources),
            values: failing(&self.values),
            ..Self::default()
        }
    }

    pub fn text(&self, facts: &HealthFacts, layout: &Layout) -> String {
        let order = &facts.topology.order;
        let line = |name: &str, cells: Vec<String>| [vec![name.to_owned()], cells].concat();
        let mut lines = vec![line(
            "HEALTH",
            order.iter().map(NodeName::to_string).collect(),
        )];
        for (name, row) in self.rows() {
            let cells = order.iter().map(|node| match row.get(node) {
                Some(cell) if cell.state.is_failing() => format!("{} (!)", cell.text),
                Some(cell) => cell.text.clone(),
                None => String::new(),
            });
            lines.push(line(name, cells.collect()));
        }
        let mut sites = Vec::from_iter(&self.sites);
        sites.sort_by_key(|(_, state)| **state);
        let shown = sites.iter().take(MOST_SITES);
        let mut rows: Vec<_> = shown
            .map(|(name, state)| {
                let site = facts.sites.iter().find(|site| site.name == **name);
                [
                    (*name).clone(),
                    site.map_or_else(|| state.word(), |site| site.word())
                        .to_owned(),
                ]
            })
            .collect();
        if sites.len() > MOST_SITES {
            rows.push([
                format!("and {} more", sites.len() - MOST_SITES),
                String::new(),
            ]);
        }
        let table = layout.grid(&lines) + self.remarks().as_str();
        if rows.is_empty() {
            return table;
        }
        table + "\n" + &layout.table(["SITE", "STATE"], &rows)
    }

    /// What the failing values stand for. A value without an alert is explained nowhere else.
    fn remarks(&self) -> String {
        let mut lines = BTreeSet::new();
        for (name, row) in &self.values {
            let failing = row
                .values()
                .filter(|cell| cell.state.is_failing() && !cell.note.is_empty());
            lines.extend(failing.map(|cell| format!("(!) {}: {}\n", clean(name), cell.note)));
        }
        lines.into_iter().collect()
    }
}
