//! From empty machines to a cluster with `init`, `node` and `doctor`, as an owner types them.

mod application;
mod cloudflare;
mod component_update;
mod dns_failover;
mod faults;
mod frameworks;
mod growth;
mod lifetime;
mod lockouts;
mod on_the_node;
mod owner;
mod provider;
mod push_to_deploy;
mod quick_start;
mod refusals;
mod registrar;
mod three_applications;
mod tutorial;
mod vps;
