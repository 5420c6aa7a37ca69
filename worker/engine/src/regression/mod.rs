//! Compares how the cluster behaves before a roll and after each turn. Gates prove what someone
//! thought of; this finds the rest of what a commit breaks or exposes.
//!
//! A difference is explained by the definitions that are rolled, not by their difference to one
//! earlier commit: nodes may run releases of several commits, or of one that is gone.

mod access;
pub mod answer;
mod baseline;
mod challenges;
mod check_results;
mod checks;
mod commit;
mod comparison;
mod difference;
mod expectation;
mod intent;
mod logins;
mod machine;
mod names;
mod ports;
mod query;
mod sites;

pub use access::OwnerAccess;
pub use baseline::RollBaseline;
pub use comparison::{Comparison, TurnScope};
pub(crate) use difference::parse_entry;
pub use difference::{ComparisonWarning, Regression};
pub use machine::MachineFacts;
pub use query::{
    Behaviour, DnsPrivilege, PageAnswer, PageClient, ProbeAnswer, ProbeQuery, ProbeRequest,
    TimedQuery,
};
