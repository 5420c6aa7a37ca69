//! From a commit to a plan: commit → model → releases → checks → plan. Commands, deploys and
//! previews share these stages, so that all find the same.

pub(crate) mod branch;
pub(crate) mod error;
pub(crate) mod ipc;
pub mod offline_plan;
pub mod plan;
pub mod prepare;
pub mod render_guard;
pub(crate) mod render_protocol;
