//! The model's records as the product reads and rewrites them, so that its rules about witnesses are
//! searched too.

use std::sync::LazyLock;

use jiff::Timestamp;
use windlass_model::ids::NodeName;

use super::plant::{ALL, Set, each};
use super::rules::Lines;
use crate::members::stored_record::{Beginner, Membership, RecordLine};
use crate::members::{StoredRecord, Witnesses};

static NAMES: LazyLock<[NodeName; 4]> =
    LazyLock::new(|| ["a", "b", "c", "d"].map(|name| name.parse().unwrap()));

fn index(node: &NodeName) -> usize {
    NAMES.iter().position(|own| own == node).unwrap()
}

fn line<T>(at: u8, value: T) -> RecordLine<T> {
    let at = Timestamp::from_second(at.into()).unwrap();
    RecordLine { at, value }
}

fn stored(lines: Lines) -> StoredRecord {
    let parts = each(ALL).filter(|i| lines[*i] != (0, 0)).map(|i| {
        let (at, bits) = lines[i];
        let (took_part, given_up) = (bits & 1 != 0, bits & 2 != 0);
        (
            NAMES[i].clone(),
            line(
                at,
                Membership {
                    took_part,
                    given_up,
                },
            ),
        )
    });
    let first = usize::from(lines[4].1).checked_sub(1).map(|i| Beginner {
        node: NAMES[i].clone(),
        by_a_person: false,
    });
    StoredRecord {
        machines: parts.collect(),
        begins: line(lines[4].0, first),
        ..StoredRecord::default()
    }
}

fn lines(record: &StoredRecord) -> Lines {
    let mut lines = Lines::default();
    for (node, RecordLine { at, value }) in &record.machines {
        let bits = u8::from(value.took_part) + 2 * u8::from(value.given_up);
        lines[index(node)] = (at.as_second() as u8, bits);
    }
    let first = record.begins.value.as_ref();
    let first = first.map_or(0, |first| index(&first.node) as u8 + 1);
    lines[4] = (record.begins.at.as_second() as u8, first);
    lines
}

fn hear(records: &[Lines; 4], reached: Set, wanted: Set) -> (Witnesses<'static>, StoredRecord) {
    let having = each(reached).filter(|i| records[*i] != Lines::default());
    let copies = having.map(|i| (&NAMES[i], stored(records[i]))).collect();
    let all_answer = wanted & !reached == 0;
    let wanted: Vec<NodeName> = each(wanted).map(|i| NAMES[i].clone()).collect();
    Witnesses::hear(copies, (&wanted, all_answer), Timestamp::UNIX_EPOCH)
}

pub(super) fn believed(records: &[Lines; 4], reached: Set, wanted: Set) -> Lines {
    lines(&hear(records, reached, wanted).1)
}

/// What machine `i` stores of the new record and of its own.
pub(super) fn copy_for(
    (records, i): (&[Lines; 4], usize),
    new: Lines,
    is_open: impl Fn(usize) -> bool,
) -> Lines {
    let (witnesses, _) = hear(records, 1 << i, 0);
    lines(&witnesses.copy_for(&NAMES[i], &stored(new), |about| is_open(index(about))))
}
