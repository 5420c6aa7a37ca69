//! The changes as lines of a difference.

use std::collections::{BTreeMap, BTreeSet};

use windlass_engine::effects::{PublicChange, PublicThing, ShownChange, ShownChangeKind};
use windlass_model::collect::CollectMap as _;

use super::lasting::lasting;
use super::place::{is_everywhere, place};
use crate::report::escape::clean;
use crate::report::message::Text;

/// A DKIM key of 2048 bits fits.
const LONGEST_VALUE: usize = 420;
/// Longer names do not push the column behind them further.
const WIDEST_NAME: usize = 40;
/// Further names of a certificate are counted.
const MOST_HOSTS: usize = 5;

struct Row {
    added: bool,
    kind: String,
    name: String,
    /// Empty for sites.
    value: String,
}

/// For a `diff` block: "- site  http://blog.example.org/", "+ A     blog.example.org  192.0.2.11",
/// "+ port  5432/tcp  from everywhere". Removed ones first, at most `most`, then a line that counts
/// the rest. What components show stands above, with a limit of its own.
pub fn lines(changes: &[PublicChange], most: usize) -> Vec<String> {
    let mut lines = shown_lines(&ShownChange::among(changes), most);
    lines.extend(table(changes, most));
    lines
}

/// "~ stack shop 1.4.1 → 1.4.2"
fn shown_lines(changes: &[ShownChange], most: usize) -> Vec<String> {
    let lines = changes.iter().take(most).map(|shown| {
        let sign = match shown.change {
            ShownChangeKind::Removed => '-',
            ShownChangeKind::Changed => '~',
            ShownChangeKind::Added => '+',
        };
        format!("{sign} {}", clean(&cut(&shown.text())))
    });
    let more = changes.len().saturating_sub(most);
    let rest = (more > 0).then(|| format!("  and {more} more"));
    lines.chain(rest).collect()
}

fn table(changes: &[PublicChange], most: usize) -> Vec<String> {
    let mut rows = rows(changes);
    rows.sort_by_key(|row| row.added);
    let (shown, rest) = rows.split_at(most.min(rows.len()));
    let width = |text: &str| text.chars().count();
    let kinds = shown.iter().map(|row| width(&row.kind));
    let kinds = kinds.max().unwrap_or_default();
    let names = shown.iter().filter(|row| !row.value.is_empty());
    let names = names.map(|row| width(&row.name));
    let names = names.filter(|width| *width <= WIDEST_NAME);
    let names = names.max().unwrap_or_default();
    let lines = shown.iter().map(|row| {
        let sign = if row.added { '+' } else { '-' };
        let (kind, name, value) = (&row.kind, &row.name, &row.value);
        let line = format!("{sign} {kind:<kinds$}  {name:<names$}  {value}");
        line.trim_end().to_owned()
    });
    let mut lines: Vec<String> = lines.collect();
    let removed = rest.iter().filter(|row| !row.added).count();
    match (rest.len(), removed) {
        (0, _) => {}
        (more, 0) => lines.push(format!("  and {more} more")),
        (more, _) => lines.push(format!("  and {more} more, {removed} of them removed")),
    }
    lines
}

/// Type, name and value.
type Value<'a> = (&'a str, &'a str, &'a str);

fn value(change: &PublicChange) -> Option<(Value<'_>, u32)> {
    match &change.what {
        PublicThing::Record {
            rtype,
            name,
            value,
            ttl,
        } => Some(((rtype.as_str(), name.as_str(), value.as_str()), *ttl)),
        _ => None,
    }
}

fn rows(changes: &[PublicChange]) -> Vec<Row> {
    let (added, removed): (Vec<_>, Vec<_>) = changes.iter().partition(|change| change.added);
    let added: BTreeSet<Value<'_>> = added
        .into_iter()
        .filter_map(value)
        .map(|(value, _)| value)
        .collect();
    // Values that only get another TTL, with their old one.
    let staying: BTreeMap<Value<'_>, u32> = removed
        .into_iter()
        .filter_map(value)
        .filter(|(value, _)| added.contains(value))
        .collect_map();
    let mut told = BTreeSet::new();
    let mut rows = Vec::new();
    for change in changes {
        let known = value(change).and_then(|(value, ttl)| Some((value, ttl, staying.get(&value)?)));
        match known {
            None => rows.extend(row(change)),
            Some(((rtype, name, _), ttl, old)) if change.added && told.insert((rtype, name)) => {
                rows.push(Row {
                    added: true,
                    kind: "TTL".to_owned(),
                    name: clean(name),
                    value: format!("{rtype}: {} instead of {}", lasting(ttl), lasting(*old)),
                });
            }
            Some(_) => {}
        }
    }
    rows
}

/// `None` for what components show, which is not part of the table.
fn row(change: &PublicChange) -> Option<Row> {
    let (kind, name, value) = match &change.what {
        PublicThing::Site { url } => ("site", url, String::new()),
        PublicThing::Record {
            rtype, name, value, ..
        } => (rtype.as_str(), name, clean(&cut(value))),
        PublicThing::Port { port } if is_everywhere(change) => {
            ("port", port, "from everywhere".to_owned())
        }
        PublicThing::Port { port } => ("port", port, format!("from everywhere{}", place(change))),
        PublicThing::Guard { of } => ("guard", of, format!("restricts access{}", place(change))),
        PublicThing::Certificate { name, hosts } => {
            let hosts = Text::list(hosts, MOST_HOSTS).plain();
            ("cert", name, format!("for {hosts}"))
        }
        PublicThing::Shown(_) => return None,
    };
    Some(Row {
        added: change.added,
        kind: kind.to_owned(),
        name: clean(name),
        value,
    })
}

fn cut(value: &str) -> String {
    let end = value.char_indices().nth(LONGEST_VALUE).map(|(end, _)| end);
    match end.and_then(|end| value.split_at_checked(end)) {
        Some((start, rest)) => format!("{start}… and {} more characters", rest.chars().count()),
        None => value.to_owned(),
    }
}
