//! The servers that a platform provides as add-ons.

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ServerKind {
    Postgres,
    MySql,
    Redis,
}
