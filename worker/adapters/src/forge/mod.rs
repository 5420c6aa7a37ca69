//! Clients for the interfaces of GitHub, Gitea, Forgejo and GitLab. `http` has what they share: the
//! token, retries, pages and cached answers.

mod ci;
mod client;
mod gitea_permissions;
mod github;
mod github_comments;
mod github_merge_queue;
mod github_permissions;
mod github_reviews;
mod github_token_check;
mod github_webhooks;
mod gitlab;
mod gitlab_notes;
mod gitlab_permissions;
mod gitlab_token_check;
mod http;
mod json;
mod refusal;
mod whoami;

pub use client::{ForgeAddress, ForgeClient};
