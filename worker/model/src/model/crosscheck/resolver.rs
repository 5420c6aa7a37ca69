//! Answers for a name as a resolver would, as far as the repository's zones say.

use super::view::View;
use crate::model::record_set::{RecordSet, relative};
use crate::model::{RecordType, derive};

/// BIND and Unbound give up after so many aliases.
const MOST_ALIASES: usize = 11;

/// Where the aliases of a name end.
pub(super) enum LookupAnswer<'v> {
    Records(&'v [RecordSet]),
    /// At a name of `edge.aliases`, which has addresses and nothing else.
    Edge,
    /// At a name whose records the repository does not know.
    Elsewhere,
    /// At this name, which has no record.
    Missing(String),
    Endless,
}

enum Step<'v> {
    Alias(String),
    End(LookupAnswer<'v>),
}

impl<'v> LookupAnswer<'v> {
    pub(super) fn set(&self, kind: RecordType) -> Option<&'v RecordSet> {
        match self {
            Self::Records(sets) => sets.iter().find(|set| set.kind == kind),
            _ => None,
        }
    }

    pub(super) fn addresses(&self) -> impl Iterator<Item = &'v String> + use<'v> {
        let sets = [RecordType::A, RecordType::Aaaa].map(|kind| self.set(kind));
        sets.into_iter().flatten().flat_map(|set| &set.values)
    }
}

/// `name` is absolute, without the dot at its end.
pub(super) fn resolve<'v>(view: &'v View<'_>, name: &str) -> LookupAnswer<'v> {
    let mut name = name.to_owned();
    for _ in 0..=MOST_ALIASES {
        match step(view, &name) {
            Step::Alias(target) => name = target,
            Step::End(answer) => return answer,
        }
    }
    LookupAnswer::Endless
}

fn step<'v>(view: &'v View<'_>, name: &str) -> Step<'v> {
    if derive::is_edge_alias(view.model, name) {
        return Step::End(LookupAnswer::Edge);
    }
    let Some(zone) = view.zone_of(name) else {
        return Step::End(LookupAnswer::Elsewhere);
    };
    let owner = relative(name, zone.name);
    // Only the worker knows the records of the challenge zone.
    if zone.is_dynamic || zone.cut(&owner).is_some() {
        return Step::End(LookupAnswer::Elsewhere);
    }
    if let Some(dname) = zone.redirection(&owner) {
        let below = name.strip_suffix(&zone.absolute(&dname.name));
        return Step::Alias(format!("{}{}", below.unwrap_or_default(), target(dname)));
    }
    let Some(sets) = zone.source(&owner).and_then(|name| zone.owners.get(name)) else {
        return Step::End(LookupAnswer::Missing(name.to_owned()));
    };
    match sets.iter().find(|set| set.kind == RecordType::Cname) {
        Some(alias) => Step::Alias(target(alias).to_owned()),
        None => Step::End(LookupAnswer::Records(sets)),
    }
}

fn target(alias: &RecordSet) -> &str {
    let value = alias.values.first().map_or("", String::as_str);
    value.trim_end_matches('.')
}
