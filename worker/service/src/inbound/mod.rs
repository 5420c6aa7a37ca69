//! What the worker receives over HTTP. A webhook only wakes it: whatever the delivery says, the
//! worker fetches from its configured remote and checks for itself.

pub(crate) mod acme_challenge;
mod body;
pub(crate) mod commands;
pub(crate) mod connections;
mod delivery;
pub mod forge_webhooks;
pub(crate) mod git_hook;
mod github;
mod gitlab;
pub(crate) mod rate_limit;
pub(crate) mod server;
pub mod signature;
mod ui;
