//! Who reads an HTTP response, and so whether it may quote logs and routes.

use windlass_report::report::public::Public;

/// An extension of each request to the API.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HttpReader {
    Anybody,
    /// Has signed in, or has sent the API's token.
    Owner,
}

impl HttpReader {
    pub(crate) fn sees<T: Public>(self, value: T) -> T {
        match self {
            Self::Anybody => value.public(),
            Self::Owner => value,
        }
    }
}
