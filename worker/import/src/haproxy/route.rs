//! What happens to the requests for one path, in the terms of a site.

use std::collections::{BTreeMap, BTreeSet};

use ipnet::IpNet;

use super::router::RequestFate;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PathRoute {
    pub(super) fate: RequestFate,
    /// The sets of users that a visitor must be in. Empty: no password is needed.
    pub(super) logins: BTreeSet<String>,
    /// What is removed from the beginning of the path.
    pub(super) stripped: String,
    /// Empty: everyone.
    pub(super) allow: Vec<IpNet>,
}

impl PathRoute {
    pub(super) fn is_served(&self) -> bool {
        matches!(
            self.fate,
            RequestFate::Backend(_) | RequestFate::Redirect { .. }
        )
    }
}

/// By path; the empty path is the whole host.
pub(super) type Routes = BTreeMap<String, PathRoute>;
