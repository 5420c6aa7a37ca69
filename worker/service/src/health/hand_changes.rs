//! Reads from a node what was changed there by hand. Of secret files, and of those that were made
//! private on the node, only the kind of change is known.

use std::collections::BTreeMap;

use windlass_adapters::node::Nodes;
use windlass_adapters::ports::{NodeReader as _, NodeWriter as _};
use windlass_engine::observed::{DriftKind, Found, NodeState};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::release::{Command, FileMeta, Question, Questions};
use windlass_report::report::drift::{HandChange, changed_lines};

/// Prints path, mode and owner of the files that the question is about.
const ATTRIBUTES: &str = r#"xargs -r stat -c '%n %04a %U:%G' <"$WINDLASS_NEW""#;
const SECONDS: u32 = 10;

pub async fn of_node(nodes: &Nodes, node: &NodeName, state: &NodeState) -> Vec<HandChange> {
    let release = state.current.as_ref();
    let file = |path: &NodePath| release.and_then(|release| release.files.get(path));
    let drifted = state.drift.iter();
    let known = drifted.filter_map(|(path, kind)| Some((path, *kind, file(path)?)));
    let known: Vec<(&NodePath, DriftKind, &FileMeta)> = known
        .filter(|(_, kind, _)| *kind != DriftKind::Missing)
        .collect();
    let (stored, texts, attributes) = read(nodes, node, &known).await;
    let changes = state.drift.iter().map(|(path, kind)| {
        let lines = stored.get(path).zip(texts.get(path));
        let lines = lines.and_then(|(ours, theirs)| changed_lines(ours, theirs));
        let attributes = file(path).zip(attributes.get(path.as_str()));
        HandChange {
            node: node.clone(),
            path: path.clone(),
            kind: *kind,
            lines: lines.unwrap_or_default(),
            attributes: attributes.and_then(|(file, now)| instead(file, now)),
        }
    });
    changes.collect()
}

type Contents = BTreeMap<NodePath, Vec<u8>>;

/// What Windlass wrote, what is there now, and the modes and owners. What cannot be read is left
/// out.
async fn read(
    nodes: &Nodes,
    node: &NodeName,
    files: &[(&NodePath, DriftKind, &FileMeta)],
) -> (Contents, Contents, BTreeMap<String, String>) {
    let Some((_, _, first)) = files.first() else {
        return Default::default();
    };
    let asked = files.iter();
    let asked = asked.map(|(path, _, file)| ((*path).clone(), (file.digest, file.secret)));
    let command = Command {
        component: first.component.clone(),
        label: "modes and owners".to_owned(),
        run: ATTRIBUTES.into(),
        timeout: SECONDS,
    };
    let questions = Questions {
        files: asked.collect_map(),
        commands: vec![Question {
            command,
            scripts: BTreeMap::new(),
            given: String::new(),
            when: Vec::new(),
        }],
    };
    let modified = files
        .iter()
        .filter(|(_, kind, _)| *kind == DriftKind::Modified);
    let modified: Vec<NodePath> = modified.map(|(path, ..)| (*path).clone()).collect();
    let (stored, found) = tokio::join!(
        nodes.read_files(node, &modified),
        nodes.inspect(node, &questions),
    );
    let Ok(Found::Answers { texts, said, .. }) = found else {
        return Default::default();
    };
    let said = said.iter().flat_map(|(_, said)| said.lines());
    let attributes = said.filter_map(|line| line.split_once(' '));
    let attributes = attributes.map(|(path, now)| (path.to_owned(), now.to_owned()));
    (stored.unwrap_or_default(), texts, attributes.collect_map())
}

/// "mode 0600 instead of 0644". `now`: mode and owner on the node.
fn instead(file: &FileMeta, now: &str) -> Option<String> {
    let (mode, owner) = now.split_once(' ')?;
    let pairs = [("mode", mode, &file.mode), ("owner", owner, &file.owner)];
    let changed = pairs.into_iter().filter(|(_, now, wanted)| now != wanted);
    let changed = changed.map(|(what, now, wanted)| format!("{what} {now} instead of {wanted}"));
    let changed: Vec<String> = changed.collect();
    (!changed.is_empty()).then(|| changed.join(", "))
}
