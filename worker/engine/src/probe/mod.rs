//! What a probe observes and how it fails, for gates, health checks and comparisons alike.
//!
//! `windlass_adapters::probe` observes from the worker, and `on_node` from a node. Neither judges:
//! that is left to `verdict` for gates, and to `regression` for comparisons.

mod dns;
mod error;
mod observation;
pub(crate) mod on_node;
pub mod verdict;

pub use dns::{AnswerRecord, DnsAnswer};
pub use error::ProbeError;
pub use observation::{OpenPort, ResponseHead, VerifiedCertificate};
