//! Carries out plans. `driver` performs what `windlass_engine::roll::next` returns and decides
//! nothing itself. `journal` stores every step before it runs, so that after a crash the next
//! worker finishes or reverts the roll. `permit` keeps two processes from rolling one cluster.

mod access;
pub(crate) mod application_log;
mod baseline;
mod clock;
pub(crate) mod cluster_observation;
mod comparison;
pub(crate) mod driver;
mod error;
mod executor;
mod gate_pace;
mod gates;
mod instance_gates;
pub(crate) mod journal;
mod jumped_gates;
pub mod live_status;
pub(crate) mod observation_details;
pub mod observe;
mod observer;
mod outage_watch;
pub(crate) mod permit;
mod precheck;
pub(crate) mod progress;
mod remote_gates;
pub mod rolling_task;
mod run;
mod signals;
pub mod take_back;
pub(crate) mod trace;
mod traffic_soak;
mod trials;
pub(crate) mod turns;

#[cfg(test)]
pub(crate) mod tests;

pub use driver::Driver;
pub use journal::{Journal, StoreJournal};
pub use jumped_gates::Probes;
pub use observer::{AwaitedGate, Observer};
pub use permit::RollPermit;
pub use signals::RollSignals;
pub use traffic_soak::traffic_gate;
