//! What a commit changes for the outside: sites, DNS records, ports open to everyone, certificates.
//! People read this before any file.

mod change;
mod firewall;
#[cfg(any(test, feature = "fixtures"))]
pub mod fixtures;
mod listening;
mod permissions;
mod ports;
mod records;
mod shown;
mod surface;

pub use change::{Extent, PublicChange, PublicThing, ShownChange, ShownChangeKind, SitePort};
pub use firewall::{ALL_PORTS, between_commits};
pub use listening::new_ports;
pub(crate) use ports::by_definition;
pub(crate) use records::absolute;
pub use records::upwards;
pub use shown::shown_between;
pub use surface::{Surface, between};

#[cfg(test)]
mod tests;
