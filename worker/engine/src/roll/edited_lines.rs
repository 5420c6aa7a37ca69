//! Puts the edited lines of a site before those that its failed gate merely suggests.

use windlass_model::finding::Location;
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::single_values;

use crate::outcome::{Cause, Outcome};

/// Further edited keys are not named.
const MOST_KEYS: usize = 2;

/// `before` is the commit that was rolled out last, and `now` the one that failed.
pub fn blame_edited_lines(outcome: &mut Outcome, before: &Snapshot, now: &Snapshot) {
    if let Outcome::RolledBack { failure, .. } = outcome
        && let Some(causes) = reordered(&failure.causes, before, now)
    {
        failure.causes = causes;
    }
}

pub(super) fn reordered(causes: &[Cause], before: &Snapshot, now: &Snapshot) -> Option<Vec<Cause>> {
    let guess = &causes.first()?.at;
    let file = Some(&guess.file).filter(|file| guess.line > 0 && file.starts_with("sites/"))?;
    let (old_text, text) = (before.file(file)?, now.file(file)?);
    let (old_values, values) = (single_values(file, old_text), single_values(file, text));
    let mut edited = Vec::from_iter(values.iter().filter(|value| {
        !old_values.iter().any(|old| {
            old.path == value.path
                && old_text.get(old.range.clone()) == text.get(value.range.clone())
        })
    }));
    edited.dedup_by_key(|value| value.path.first().cloned());
    let key_at = |at: &Location| {
        let mut values = values.iter();
        values
            .find(|value| (value.at.line, value.at.column) >= (at.line, at.column))?
            .path
            .first()
    };
    let is_edited = |key: &str| {
        edited
            .iter()
            .any(|value| value.path.first().is_some_and(|it| it == key))
    };
    if is_edited(key_at(guess)?) {
        return None;
    }
    let first = edited.iter().take(MOST_KEYS).map(|value| {
        let keys = value
            .path
            .iter()
            .filter(|key| key.parse::<usize>().is_err());
        Cause {
            at: value.at.clone(),
            why: format!(
                "`{}` changed in this roll",
                Vec::from_iter(keys.cloned()).join(".")
            ),
        }
    });
    // These keys decide the answer themselves. After others, such as `on`, the port may still be wrong.
    let is_explained = is_edited("vars") || is_edited("health");
    Some(
        first
            .chain(causes.iter().filter(|_| !is_explained).cloned())
            .collect(),
    )
}
