//! The worker's own configuration, `worker.yaml`: where the clusters' repositories are, and what
//! must never be in Git. It is read once, at start, so that a mistake is reported before anything
//! begins.

mod check;
mod forge;
mod notify;
mod paths;
pub(crate) mod read;
mod types;
mod web_ui;

pub(crate) use forge::{ForgeConfig, PreviewsFrom};
pub(crate) use notify::HeartbeatConfig;
pub use notify::NotifyConfig;
pub(crate) use notify::check_notify;
pub use paths::{CREDENTIALS, SERVICE_CONFIG, SERVICE_CREDENTIALS};
pub use read::read;
pub(crate) use types::{AcmeConfig, HookConfig, LogConfig, LogFormat, RepositoryConfig};
pub use types::{ClusterConfig, Config};
pub(crate) use web_ui::WebUiConfig;
