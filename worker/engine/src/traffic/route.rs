//! A route is a method and a path in which `*` stands for any id or token.

use std::fmt;

use serde::{Deserialize, Serialize};
use windlass_model::model::names::PathPrefix;

const OTHER: &str = "other";
const LONGEST: usize = 160;

/// "POST /orders/*", or "other" for the requests that have no route of their own.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestRoute(String);

impl RequestRoute {
    /// A stranger chose the path, and an owner may have edited the counter, so this checks it again.
    pub fn new(method: &str, path: &str) -> Self {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/*._-".contains(&byte);
        let is_valid = !method.is_empty()
            && method.bytes().all(|byte| byte.is_ascii_uppercase())
            && path.starts_with('/')
            && path.bytes().all(is_plain)
            && method.len() + path.len() < LONGEST;
        match is_valid {
            true => Self(format!("{method} {path}")),
            false => Self::other(),
        }
    }

    pub fn other() -> Self {
        Self(OTHER.to_owned())
    }

    pub fn is_other(&self) -> bool {
        self.0 == OTHER
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The route with `*` for each segment but the first, because an id may look like a word.
    pub(super) fn family(&self) -> Option<Self> {
        let (method, path) = self.0.split_once(" /")?;
        let (first, rest) = path.split_once('/')?;
        let stars = "/*".repeat(rest.split('/').count());
        Some(Self(format!("{method} /{first}{stars}")))
    }

    /// Whether its requests may be for this path, or for one below it.
    pub(super) fn may_be_below(&self, prefix: &PathPrefix) -> bool {
        let mut segments = self.0.split('/').skip(1);
        prefix.as_str().split('/').skip(1).all(|wanted| {
            segments
                .next()
                .is_some_and(|own| own == "*" || own.eq_ignore_ascii_case(wanted))
        })
    }
}

impl fmt::Display for RequestRoute {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Routes that are judged together, the narrowest first. Each may be too rare to prove anything.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RouteScope {
    Route(RequestRoute),
    Family(RequestRoute),
    Site,
}

impl RouteScope {
    pub(super) fn around(route: &RequestRoute) -> impl Iterator<Item = Self> + use<> {
        let own = (!route.is_other()).then(|| Self::Route(route.clone()));
        let family = route.family().map(Self::Family);
        [own, family, Some(Self::Site)].into_iter().flatten()
    }

    pub(super) fn contains(&self, route: &RequestRoute) -> bool {
        match self {
            Self::Route(own) => own == route,
            Self::Family(family) => {
                let [own, other] = [family, route].map(|it| it.0.split('/'));
                own.clone().take(2).eq(other.clone().take(2)) && own.count() == other.count()
            }
            Self::Site => true,
        }
    }

    pub fn route(&self) -> Option<&RequestRoute> {
        match self {
            Self::Route(route) | Self::Family(route) => Some(route),
            Self::Site => None,
        }
    }
}
