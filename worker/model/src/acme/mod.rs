//! Decides about ACME certificates without any I/O: which ones a cluster needs, when each is to be
//! ordered or renewed, how long to wait after a failure, and the steps of an order. An order's
//! state is a fold over its stored entries, so that the next worker resumes it wherever one was
//! killed.

pub mod desired;
pub mod due;
pub(crate) mod failure;
mod issued;
pub mod order;
pub mod served;

pub use desired::{DesiredCertificate, desired};
pub use due::{Due, DueReason, OrderHistory, RenewalWindow, due, due_meanwhile, meanwhile};
pub use failure::{FailedAttempt, OrderFailure};
pub use issued::{Issued, Lifetime};
pub use order::{ChallengeProof, Order, OrderEntry, OrderStep};
pub use served::{SeenCertificate, Served, ServedStatus, TlsEndpoint, places};

#[cfg(test)]
mod tests;
