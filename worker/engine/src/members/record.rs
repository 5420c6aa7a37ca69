//! What the machines remember of a component, so that a worker without its database, a disk that was
//! not mounted, or three new machines at once do not lead to a second, empty cluster.

use std::collections::BTreeSet;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MembershipRecord<N> {
    /// Asked to begin or to join, and not left since: they are waited for.
    pub took_part: BTreeSet<N>,
    /// Their data does not count until they are in: a person gave them up, or their join did not end.
    pub given_up: BTreeSet<N>,
    /// Who is to begin, until that is done.
    pub begins: Option<N>,
}

impl<N> Default for MembershipRecord<N> {
    fn default() -> Self {
        Self {
            took_part: BTreeSet::new(),
            given_up: BTreeSet::new(),
            begins: None,
        }
    }
}

impl<N: Ord + Clone> MembershipRecord<N> {
    /// Those whose data counts.
    pub fn members(&self) -> impl Iterator<Item = &N> {
        self.took_part.difference(&self.given_up)
    }

    /// Before a first founding it says who is to begin, and not yet that there is a cluster: else a
    /// power cut would leave all waiting for data that never was.
    #[must_use]
    pub(crate) fn before_bootstrap(mut self, node: &N) -> Self {
        if self.members().next().is_none() {
            self.begins = Some(node.clone());
        }
        self
    }

    /// Who is asked in may take writes before anybody hears of it, so it is waited for from now on.
    #[must_use]
    pub(crate) fn before_join(mut self, node: &N) -> Self {
        self.took_part.insert(node.clone());
        self.given_up.insert(node.clone());
        self
    }

    #[must_use]
    pub(crate) fn came_in(mut self, node: &N) -> Self {
        self.took_part.insert(node.clone());
        self.given_up.remove(node);
        self.begins = None;
        self
    }

    #[must_use]
    pub fn left(mut self, node: &N) -> Self {
        self.took_part.remove(node);
        self
    }
}
