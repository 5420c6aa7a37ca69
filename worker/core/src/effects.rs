//! What a commit changes for the outside: sites, DNS records, ports open to everyone, certificates.
//! People read this before any file.

mod change;
#[cfg(test)]
pub(crate) mod fixtures;
mod listening;
mod permissions;
mod ports;
mod records;
mod shown;
mod surface;

pub use change::{Extent, PublicChange, PublicThing, SitePort};
pub use listening::new_ports;
pub(crate) use ports::by_definition;
pub(crate) use records::{absolute, upwards};
#[doc(hidden)]
pub use shown::shown_between;
pub(crate) use shown::{ShownChange, ShownChangeKind, StoredEffects};
pub use surface::{Surface, between};

#[cfg(test)]
mod tests;
