//! Reads a file that does not fit its type as it is written. One value is a list of one, a number
//! may stand for a text and the reverse, and a list or map with nothing below its key is left out.
//!
//! What is still wrong is reported all at once. Deserializing stops at the first value that does
//! not fit, so the file is read again without that value, until what is left fits.

use schemars::Schema;
use serde_yaml::{DuplicateKeyPolicy, Error, Options};

use super::advice::Adviser;
use super::erased::ErasedSlot;
use super::read::options;
use super::reread::{Changes, Pass, ReadFailure, read_into};
use super::shape::Shape;
use super::tree::{Placed, Steps, Tree};
use super::{empty_switches, explain, traps};
use crate::finding::Findings;

/// Enough to correct at once. It also limits how often a hostile file is read.
const MOST: usize = 20;

/// What a file is read as.
pub(super) struct FileFormat<'a> {
    /// Its name in the phrasebook.
    pub(super) kind: &'a str,
    pub(super) schema: fn() -> Schema,
}

pub(super) fn read(
    slot: &mut dyn ErasedSlot,
    format: &FileFormat<'_>,
    file: &str,
    text: &str,
) -> Result<(), Findings> {
    let tree = match serde_yaml::from_str_with_options::<Placed>(text, lenient()) {
        Ok(tree) => tree,
        // Not YAML at all, or over a limit: further mistakes cannot be found.
        Err(error) => {
            return read_into(slot, text, options(), None)
                .map_err(|_| Findings::from_iter([traps::finding(file, text, &error)]));
        }
    };
    let mut findings = Findings::default();
    let mut changes = Changes::default();
    for (steps, key) in tree.twice() {
        findings.push(explain::duplicate(&key).at(key.location(file)));
        changes.left_out.insert(steps);
    }
    for (steps, finding) in empty_switches::findings(format.kind, file, text, &tree) {
        findings.push(finding);
        changes.left_out.insert(steps);
    }
    // Most files need no more than a list of one, and making a schema takes longer than reading.
    if attempt(slot, text, &tree, &changes).is_ok() {
        return outcome(findings);
    }
    let schema = (format.schema)();
    let shape = Shape::of(schema.as_value());
    adapt(&tree, &shape, &mut Steps::new(), &mut changes);
    let mut adviser = Adviser::new(format.kind, (file, text), &tree, shape);
    for _ in 0..MOST {
        let (error, failure) = match attempt(slot, text, &tree, &changes) {
            Ok(()) => return outcome(findings),
            Err(failed) => *failed,
        };
        let found = adviser.findings(&error, &failure.steps);
        if found.is_empty() && findings.is_empty() {
            findings.push(explain::finding(file, text, &error));
        }
        findings.extend(found);
        if failure.whole.is_empty() || !changes.left_out.insert(failure.whole) {
            break;
        }
    }
    Err(findings.sorted())
}

fn outcome(findings: Findings) -> Result<(), Findings> {
    if findings.is_empty() {
        Ok(())
    } else {
        Err(findings.sorted())
    }
}

/// Keys that stand twice are found in the tree, all at once.
fn lenient() -> Options {
    let mut lenient = options();
    lenient.duplicate_keys = DuplicateKeyPolicy::PassThrough;
    lenient
}

fn attempt(
    slot: &mut dyn ErasedSlot,
    text: &str,
    tree: &Placed,
    changes: &Changes,
) -> Result<(), Box<(Error, ReadFailure)>> {
    let pass = Pass::new(tree, changes);
    let read = read_into(slot, text, lenient(), Some(&pass));
    read.map_err(|error| Box::new((error, pass.failure().unwrap_or_default())))
}

/// Notes what the schema would take if it were written a little otherwise.
fn adapt(tree: &Tree, shape: &Shape<'_>, at: &mut Steps, changes: &mut Changes) {
    if shape.is_free() {
        return;
    }
    let single = shape.single();
    match tree {
        Tree::List(values) => {
            let item = shape.item();
            for (index, value) in values.iter().enumerate() {
                at.push(index);
                adapt(value, &item, at, changes);
                at.pop();
            }
        }
        Tree::Map(entries) => {
            let required = single.required();
            for (index, (key, value)) in entries.iter().enumerate() {
                let below = single.below(key);
                let holds_others = below.takes("array") || below.takes("object");
                let may_go = holds_others && !required.contains(&key.as_str());
                at.push(index);
                if may_go && matches!(**value, Tree::Null) {
                    changes.left_out.insert(at.clone());
                }
                adapt(value, &below, at, changes);
                at.pop();
            }
        }
        Tree::Plain(value) => {
            let is_number = value.parse::<bool>().is_err();
            if is_number && single.takes("string") && !single.takes_number() {
                changes.texts.insert(at.clone());
            }
        }
        Tree::Text(value) => {
            let number = value.parse::<u64>().ok();
            let number = number.filter(|number| number.to_string() == *value);
            if let Some(number) = number.filter(|_| single.takes_number()) {
                changes.numbers.insert(at.clone(), number);
            }
        }
        Tree::Null => {}
    }
}
