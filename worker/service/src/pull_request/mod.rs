//! Previews the pull requests of a forge. Each gets one comment and one status, which report the
//! roll after the merge. An event only wakes the worker, which then reads everything from the forge
//! and from Git: a forged or outdated webhook can cause work, but no wrong result.

pub mod comment_commands;
pub mod error;
pub mod handler;
pub mod merged_pull_requests;
pub mod missed_commands;
pub mod poller;
pub mod post_merge;
pub mod preview_policy;
pub mod previewer;
pub mod publish;
pub mod replies;
pub mod run_commands;
mod sequel;
pub mod sticky_comment;
