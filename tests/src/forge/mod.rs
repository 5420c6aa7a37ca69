//! A Git server with pull requests, comments, statuses and permissions that a test can see and
//! change. It implements the documented REST interfaces of GitHub, Gitea, Forgejo or GitLab, sends
//! their webhooks, and has a real repository that Git's own program serves. Everything uses TLS
//! with its own authority.

mod answers;
mod ci;
mod deliver;
mod fields;
mod git;
mod github;
mod github_comments;
mod github_permissions;
mod gitlab;
mod server;
mod state;
mod tls;
mod token_scopes;
mod trial;

pub use deliver::{SECRET, Word, headers};
pub use server::Fake;
pub use state::{CiRun, Instead, State, Status, Weather, endpoint};
pub use windlass_report::preview::ForgeKind;
