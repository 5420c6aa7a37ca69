//! Renders the model to releases. Rendering is a pure function: the same commit gives the same
//! bytes on any machine, whatever the number of threads.
//!
//! Templates come from the repository, so they may be hostile. These limits hold here: templates
//! see nothing of the worker (no files, environment, clock or randomness), a file has a largest
//! size (`engine::MAX_OUTPUT`), Tera's parser limits nesting, includes cannot form a circle, and
//! macros cannot call themselves. Tera cannot limit the time and memory of loops that write
//! nothing, so the worker renders in a process that it can kill (`pipeline/render_guard`).

mod acme_reachability;
mod application_files;
mod audience;
mod bundle;
mod cache;
mod carriers;
mod certificates;
mod commands;
pub mod component_test_runner;
mod context;
mod each;
mod engine;
#[cfg(test)]
mod example;
mod fetched;
mod file_modes;
mod files;
mod filters;
mod forward_carriers;
#[cfg(test)]
mod fuzz_tests;
#[cfg(test)]
mod gate_tests;
mod gate_texts;
mod gate_values;
mod gates;
mod inline_templates;
mod inputs;
mod keys;
pub mod lame_delegations;
mod lockouts;
mod member_rules;
#[cfg(test)]
mod members_tests;
mod mesh_devices;
mod network_filters;
mod node_programs;
mod node_values;
mod offer_rules;
mod offered;
mod offered_lists;
mod offers;
#[cfg(test)]
mod offers_tests;
#[cfg(test)]
mod ordered_tests;
mod own_lines;
mod owner_lines;
mod placement_rules;
mod port_collisions;
mod release;
mod remarks;
mod roles;
mod rolling_tasks;
mod route_values;
mod scripts;
mod secret_exposure;
mod secret_holders;
mod shared_context;
mod slow_failover;
mod sources;
mod tasks;
#[cfg(test)]
mod tests;
mod timers;
mod typed_vars;
mod unread;
mod users;
mod values;
mod vars;
mod worker_login;
mod zone_values;

pub use acme_reachability::proven_over_http;
pub use bundle::{RenderResult, render};
pub use cache::RenderCache;
pub use inputs::Inputs;
pub use secret_holders::secret_holders;
pub use typed_vars::{typed_model, variable_findings};
pub use vars::var;
