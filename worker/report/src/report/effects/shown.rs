//! Facts about what components show: applications, their versions, databases.

use windlass_engine::effects::{ShownChange, ShownChangeKind};

use super::fact::{FactPhrase, FactWeight, PublicFact};
use crate::report::message::Text;

pub(super) fn shown(changes: &[ShownChange]) -> impl Iterator<Item = PublicFact> {
    changes.iter().map(|shown| {
        let (weight, words) = match shown.change {
            ShownChangeKind::Removed => (
                FactWeight::TakenAway,
                ["removes {0}", "{0} is removed", "{0} is removed"],
            ),
            ShownChangeKind::Changed => (
                FactWeight::Moved,
                ["changes {0}", "{0} is rolled out", "{0} is rolled out"],
            ),
            ShownChangeKind::Added => (
                FactWeight::New,
                ["adds {0}", "{0} is added", "{0} is added"],
            ),
        };
        PublicFact {
            weight,
            count: 1,
            phrase: FactPhrase(words),
            parts: vec![Text::default().name(shown.text())],
            several: false,
        }
    })
}
