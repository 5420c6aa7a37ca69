//! Deploys real commits to a small fleet in memory.

mod answering;
mod app_history;
mod broken_before;
mod buttons;
mod corrected;
mod deploying;
mod distributed_rolls;
mod drift;
mod failed_releases;
pub(crate) mod fake_forge;
mod fake_nodes;
mod fake_queue;
mod fixture;
mod following;
mod formats;
mod noticing;
mod overtaken;
mod pair;
mod pull_requests;
mod restore_certificates;
mod reviewing;
mod shared;
