//! Compares how the cluster behaves before a roll and after each turn. Gates prove what someone
//! thought of; this finds the rest of what a commit breaks or exposes.
//!
//! A difference is explained by the definitions that are rolled, not by their difference to one
//! earlier commit: nodes may run releases of several commits, or of one that is gone.

mod commit;
mod comparison;
mod difference;
mod expectation;
mod intent;
mod logins;
mod machine;
mod names;
mod node_script;
mod ports;
mod query;
mod sites;
mod stored;

pub use comparison::{Comparison, TurnScope};
pub use difference::{ComparisonWarning, Regression};
pub use machine::MachineFacts;
pub use node_script::{node_answers, node_script};
pub use query::{
    Behaviour, DnsPrivilege, PageAnswer, PageClient, ProbeAnswer, ProbeQuery, ProbeRequest,
    TimedQuery,
};
pub use stored::RollBaseline;
