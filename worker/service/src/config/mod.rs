//! The worker's own configuration, `worker.yaml`: where the clusters' repositories are, and what
//! must never be in Git. It is read once, at start, so that a mistake is reported before anything
//! begins.

mod check;
mod forge;
mod notify;
mod paths;
mod read;
mod types;
mod web_ui;

pub use forge::{ForgeConfig, PreviewsConfig, PreviewsFrom};
pub(crate) use notify::check_notify;
pub use notify::{HeartbeatConfig, NotifyConfig};
pub use paths::{CREDENTIALS, SERVICE_CONFIG, SERVICE_CREDENTIALS};
pub use read::{ConfigError, read};
pub use types::{
    AcmeConfig, ApiConfig, BrokerConfig, ClusterConfig, Config, HookConfig, LogConfig, LogFormat,
    RepositoryConfig, SshConfig,
};
pub use web_ui::{ProxyAddress, WebUiConfig};
