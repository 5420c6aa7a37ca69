//! `windlass adopt`: a roll that may replace files which were changed by hand or come from another
//! source.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::bail;
use windlass_engine::observed::{InPlace, Observed};
use windlass_engine::plan::Adopt;
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::model::Model;
use windlass_operations::console::Console as _;
use windlass_operations::shell_word::quoted;
use windlass_report::report::message::Text;
use windlass_service::pipeline::plan::PlanOptions;

use super::Exit;
use super::candidate::{Looked, candidate};
use super::roll::{Begun, broken, carry_out};
use super::session::Session;

/// Further files are counted, not named.
const MOST_NAMED: usize = 8;

/// What the operator allows the roll to replace.
pub(super) struct Allowed<'a> {
    /// Nodes, and paths on them.
    pub(super) what: &'a [String],
    pub(super) all: bool,
    pub(super) end: &'a [String],
}

pub(super) async fn adopt(
    session: &Session<'_>,
    allowed: &Allowed<'_>,
    yes: bool,
) -> anyhow::Result<Exit> {
    let begun = Begun::now("adopt", yes, (allowed.typed(), allowed.typed()));
    let candidate = match candidate(session, "HEAD")? {
        Looked::Sound(candidate) => candidate,
        Looked::Broken(prepared) => return broken(session, &prepared, begun).await,
    };
    let (nodes, paths) = allowed.named(&candidate.rendered.model)?;
    let ended = each(&nodes, allowed.end);
    let options = |observed: &Observed| {
        let paths = match paths.is_empty() {
            true => in_the_way(observed, &nodes),
            false => each(&nodes, &paths),
        };
        announce(session, &paths);
        PlanOptions {
            adopt: Adopt { paths, ended },
            retry: true,
        }
    };
    carry_out(session, candidate, begun, options).await
}

/// Says what the roll may replace, before the question whether it should begin.
fn announce(session: &Session<'_>, paths: &BTreeSet<(NodeName, NodePath)>) {
    let mut nodes: BTreeMap<&NodeName, Vec<&str>> = BTreeMap::new();
    for (node, path) in paths {
        nodes.entry(node).or_default().push(path.as_str());
    }
    for (node, paths) in nodes {
        let text = Text::from(format!("On {node} the roll may overwrite "));
        let text = text.join(Text::list(paths, MOST_NAMED));
        let text = text.words(". A copy is kept on the node, in /var/lib/windlass/adopted.");
        session.output.note(&text.plain());
    }
}

impl Allowed<'_> {
    /// The command that allows the same.
    fn typed(&self) -> String {
        let what = self.what.iter().map(|word| format!(" {}", quoted(word)));
        let end = self.end.iter();
        let end = end.map(|name| format!(" --end {}", quoted(name)));
        let all = if self.all { " --all" } else { "" };
        format!("windlass adopt{all}{}", what.chain(end).collect::<String>())
    }

    /// The nodes and paths that the command line names. An unknown node is an error.
    fn named(&self, model: &Model) -> anyhow::Result<(BTreeSet<NodeName>, BTreeSet<NodePath>)> {
        let (paths, nodes): (Vec<&String>, Vec<&String>) =
            self.what.iter().partition(|word| word.starts_with('/'));
        let paths = paths.into_iter().map(|path| path.parse());
        let paths = paths.collect::<Result<BTreeSet<NodePath>, _>>()?;
        let nodes = nodes.into_iter().map(|name| name.parse());
        let mut nodes = nodes.collect::<Result<BTreeSet<NodeName>, _>>()?;
        if self.all {
            nodes.extend(model.nodes.keys().cloned());
        }
        if nodes.is_empty() {
            bail!("name the nodes whose files may be replaced, or give --all");
        }
        if let Some(unknown) = nodes.iter().find(|name| !model.nodes.contains_key(*name)) {
            bail!("there is no node {unknown} in HEAD");
        }
        Ok((nodes, paths))
    }
}

fn each<'a, T: Ord + Clone + 'a>(
    nodes: &BTreeSet<NodeName>,
    all: impl IntoIterator<Item = &'a T> + Copy,
) -> BTreeSet<(NodeName, T)> {
    let pairs = |node: &NodeName| {
        let node = node.clone();
        all.into_iter().map(move |one| (node.clone(), one.clone()))
    };
    nodes.iter().flat_map(pairs).collect()
}

/// Files that were changed by hand, and foreign files where the release has one of its own.
fn in_the_way(observed: &Observed, nodes: &BTreeSet<NodeName>) -> BTreeSet<(NodeName, NodePath)> {
    let mut paths = BTreeSet::new();
    for node in nodes {
        let drifted = observed.state(node);
        let drifted = drifted.into_iter().flat_map(|state| state.drift.keys());
        let found = observed.found.get(node).into_iter();
        let found = found.flat_map(|found| found.in_place());
        let found = found.filter(|(_, kind)| *kind == InPlace::File);
        let all = drifted.chain(found.map(|(path, _)| path));
        paths.extend(all.map(|path| (node.clone(), path.clone())));
    }
    paths
}
