//! Shows a cluster's certificates to operators and carries out what they ask for, on the worker's
//! machine with its database and folders. Guards against two costly mistakes: an order repeated
//! because a command did not know of the worker's, and a private key that leaks on the way.

#[cfg(test)]
pub(crate) mod fixture;
pub(crate) mod issued_event;
mod manager;
pub(crate) mod monitor;
mod operations;
mod probe;
mod renewal_reply;
pub(crate) mod renewer;
mod revoke;
pub(crate) mod scheduler;
mod status_cache;
pub(crate) mod text;
pub(crate) mod view;

pub use manager::{CertificateManager, DesiredCertificates, issued, rolled};
pub use operations::OperationError;
pub use probe::{judged, probe_endpoints, seen_from_outside};
pub(crate) use status_cache::{CertificateStatus, StatusCache};
pub use text::{summary, table, whole};
pub use view::CertificateView;
