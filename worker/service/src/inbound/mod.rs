//! What the worker receives over HTTP. A webhook only wakes it: whatever the delivery says, the
//! worker fetches from its configured remote and checks for itself.

pub mod acme_challenge;
mod body;
pub mod commands;
pub mod connections;
mod delivery;
pub mod forge_webhooks;
pub mod git_hook;
mod github;
mod gitlab;
pub mod rate_limit;
pub mod server;
pub mod signature;
mod ui;
