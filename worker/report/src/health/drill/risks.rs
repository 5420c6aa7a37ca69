//! All that the loss of one node costs: outages, data, and addresses that stay in DNS.

use std::collections::BTreeSet;

use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_render::component::Components;

use super::dead_addresses;
use super::plan::SinglePoint;
use crate::health::backup_layout::BackupLayout;
use crate::report::message::Text;
use crate::report::terminal::Layout;

/// Of each list in the summary; the rest is counted.
const MOST_NAMED: usize = 3;
const MOST_HOSTS: usize = 20;

/// The worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum BackupPlace {
    Nowhere,
    SameNode,
    Elsewhere,
}

/// A volume, folder or database that only one node has.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct SoleCopy {
    backups: BackupPlace,
    node: NodeName,
    name: String,
}

impl SoleCopy {
    fn all(layout: &BackupLayout) -> impl Iterator<Item = Self> {
        layout.data.iter().filter_map(|data| {
            let [node] = data.nodes.as_slice() else {
                return None;
            };
            let backups = if layout.stores.is_empty() || !layout.sources.contains(node) {
                BackupPlace::Nowhere
            } else if layout.stores == data.nodes && layout.offsite.is_none() {
                BackupPlace::SameNode
            } else {
                BackupPlace::Elsewhere
            };
            Some(Self {
                backups,
                node: node.clone(),
                name: data.volume.as_ref().unwrap_or(&data.name).clone(),
            })
        })
    }

    fn label(&self) -> String {
        match self.backups {
            BackupPlace::SameNode => format!("{} with all its backups", self.name),
            BackupPlace::Nowhere | BackupPlace::Elsewhere => {
                format!("the only copy of {}", self.name)
            }
        }
    }

    fn sentence(&self) -> Text {
        let words = match self.backups {
            BackupPlace::Nowhere => "The only copy of {} is on {}, and it has no backup.",
            BackupPlace::SameNode => "The only copy and all backups of {} are on {}.",
            BackupPlace::Elsewhere => "The only live copy of {} is on {}.",
        };
        Text::fill(words, [self.name.as_str(), self.node.as_str()])
    }
}

/// The source of `drill --plan`, and of the line in `status` and the web UI.
#[derive(Debug)]
pub struct NodeRisks<'a> {
    model: &'a Model,
    only: Option<&'a NodeName>,
    /// What stops working.
    pub points: Vec<SinglePoint>,
    copies: BTreeSet<SoleCopy>,
    /// The hosts without DNS failover.
    hosts: BTreeSet<&'a str>,
}

impl<'a> NodeRisks<'a> {
    /// Of every node, or of `only` that one.
    pub fn of(model: &'a Model, components: &Components, only: Option<&'a NodeName>) -> Self {
        let counts = |node: &NodeName| only.is_none_or(|only| only == node);
        let nodes = model.in_order().filter(|(node, _)| counts(node));
        let layout = BackupLayout::with_components(model, components);
        Self {
            model,
            only,
            points: nodes
                .flat_map(|(node, _)| SinglePoint::all(model, components, node))
                .collect(),
            copies: SoleCopy::all(&layout)
                .filter(|copy| counts(&copy.node))
                .collect(),
            hosts: dead_addresses::hosts(model, only),
        }
    }

    /// The table of outages, and a sentence for each other risk.
    pub fn text(&self, layout: &Layout) -> String {
        let mut sentences = Vec::from_iter(self.copies.iter().map(SoleCopy::sentence));
        if !self.hosts.is_empty() {
            let hosts = Text::list(&self.hosts, MOST_HOSTS);
            let start = Text::from("A dead node's address stays in DNS for ");
            sentences.push(
                start
                    .join(hosts)
                    .words(", so clients must try the next address."),
            );
        }
        let sentences: String = sentences.iter().map(|it| layout.paragraph(it)).collect();
        let table = SinglePoint::text(&self.points, self.only, layout);
        match (self.points.is_empty(), sentences.is_empty()) {
            (_, true) => table,
            (true, false) => sentences,
            (false, false) => format!("{table}\n{sentences}"),
        }
    }

    /// The summary; `None` if nothing depends on one node.
    pub fn line(&self) -> Option<Text> {
        let in_service = self.model.in_order().filter(|(_, node)| !node.is_retired());
        let nodes = Vec::from_iter(in_service.map(|(name, _)| name));
        if let [node] = nodes.as_slice() {
            return Some(Text::fill(
                "Single point of failure: {} is the only node.",
                [node.as_str()],
            ));
        }
        let mut parts = Vec::from_iter(nodes.iter().filter_map(|node| self.summary_of(node)));
        if parts.len() > MOST_NAMED + 1 {
            let rest = parts.split_off(MOST_NAMED).len();
            parts.push(format!("{rest} more nodes"));
        }
        if !self.hosts.is_empty() {
            let hosts = Text::list(&self.hosts, MOST_NAMED).plain();
            parts.push(format!("no DNS failover for {hosts}"));
        }
        (!parts.is_empty()).then(|| {
            Text::from("Single points of failure: ")
                .join(Text::told(&parts.join("; ")))
                .words(". See `windlass drill --plan`.")
        })
    }

    /// Data comes first, because only its loss lasts.
    fn summary_of(&self, node: &NodeName) -> Option<String> {
        let copies = self.copies.iter().filter(|copy| copy.node == *node);
        let mut points = Vec::from_iter(self.points.iter().filter(|point| point.node == *node));
        points.sort_by_key(|point| point.duty().is_none());
        let outages = points.iter().map(|point| match point.duty() {
            Some(duty) => duty.label.to_owned(),
            None => point.subject.to_string(),
        });
        let labels = Text::list(copies.map(SoleCopy::label).chain(outages), MOST_NAMED);
        (!labels.is_empty()).then(|| format!("{node} ({})", labels.plain()))
    }
}
