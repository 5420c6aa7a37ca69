//! The keys of `worker.yaml`.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use anyhow::Context as _;
use schemars::JsonSchema;
use serde::Deserialize;
use windlass_model::ids::ClusterName;
use windlass_model::model::scalars::Seconds;
use windlass_model::yaml::At;

use super::notify::NotifyConfig;
use super::{ForgeConfig, WebUiConfig};

/// The configuration of `windlass worker`. Paths are relative to the file's folder, and may start
/// with `$CREDENTIALS_DIRECTORY/`.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The state directory, with the database and the Git mirrors. Each worker needs its own.
    #[serde(default = "default_state")]
    pub state: PathBuf,
    /// The address and port for webhooks, the API, metrics and the web UI. Put a TLS proxy in front
    /// for remote access. Default: no HTTP server.
    #[schemars(with = "Option<String>")]
    pub listen: Option<At<SocketAddr>>,
    /// The HTTPS URL at which browsers reach `listen`. Pull request comments and notifications then
    /// link to the web UI.
    pub public_url: Option<At<String>>,
    /// Enables the webhook.
    pub hook: Option<At<HookConfig>>,
    /// Enables API calls that change something. Default: read-only.
    pub api: Option<At<ApiConfig>>,
    /// Lets a proxy authenticate users of the web UI. Default: sign-in with the API token.
    #[serde(rename = "page")]
    pub web_ui: Option<At<WebUiConfig>>,
    /// The SSH key for the nodes.
    #[serde(default)]
    pub ssh: SshConfig,
    /// A folder with `<name>.pem` (chain and key) for each certificate that you provide.
    pub certificates: Option<PathBuf>,
    /// A folder with one file for each secret that templates use.
    pub secrets: Option<PathBuf>,
    /// Files with age identities that decrypt the repository's secrets. The worker also encrypts
    /// its stored certificate and account keys to them.
    #[serde(default)]
    pub age_identities: Vec<PathBuf>,
    /// Lets the worker order certificates. With RabbitMQ, all workers order and need
    /// `age_identities`.
    pub acme: Option<At<AcmeConfig>>,
    /// A PEM file with additional CAs to trust for gates, notifications, ACME, Git, forges and
    /// RabbitMQ.
    pub ca_file: Option<PathBuf>,
    /// `embedded`, or a RabbitMQ URL for several workers: `amqp://user@host:port/vhost` or
    /// `amqps://…`. Write the vhost `/` as `%2f`. A password in the URL is refused.
    #[serde(default = "default_queue")]
    pub queue: At<String>,
    /// Credentials and failover for RabbitMQ.
    #[serde(default)]
    pub broker: BrokerConfig,
    /// The interval of the drift check, which compares the nodes with the newest commit.
    #[serde(default = "default_sweep")]
    pub sweep: Seconds,
    /// The log's format and level.
    #[serde(default)]
    pub log: LogConfig,
    /// Enables notifications.
    pub notify: Option<At<NotifyConfig>>,
    /// The clusters to manage.
    pub clusters: Vec<At<ClusterConfig>>,
}

impl Config {
    pub fn cluster(&self, name: &str) -> anyhow::Result<&ClusterConfig> {
        let mut clusters = self.clusters.iter();
        let found = clusters.find(|cluster| cluster.name.as_str() == name);
        let found = found.with_context(|| {
            let known = self.clusters.iter().map(|cluster| cluster.name.as_str());
            let known = known.collect::<Vec<_>>().join(", ");
            format!("no cluster is named {name}; there is: {known}")
        })?;
        Ok(&found.value)
    }

    /// The cluster of this name, and its forge.
    pub fn forge(&self, name: &str) -> anyhow::Result<(&ClusterConfig, &ForgeConfig)> {
        let cluster = self.cluster(name)?;
        let forge = cluster.forge.as_ref();
        let forge =
            forge.with_context(|| format!("the cluster {name} has no `forge` in worker.yaml"))?;
        Ok((cluster, forge))
    }
}

/// Authentication of `POST /hooks/git`.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HookConfig {
    /// A file with the webhook secret of at least 16 characters, or two files while you rotate it.
    pub secret_files: Vec<PathBuf>,
}

/// Authentication of the API and the web UI.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ApiConfig {
    /// A file with the bearer token, of at least 16 characters.
    pub token_file: PathBuf,
}

/// The connection to the broker in `queue`. The files are read again for every connection.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BrokerConfig {
    /// More nodes of the same broker, as `host` or `host:port`. The worker tries the next when a
    /// node is unreachable or disconnects.
    #[serde(default)]
    pub hosts: Vec<String>,
    /// A file with the password of the user in the URL.
    pub password_file: Option<PathBuf>,
    /// A PEM file with additional CAs for amqps. Default: the worker's `ca_file`.
    pub ca_file: Option<PathBuf>,
    /// A PEM file with a client certificate, chain and key. To log in with it, append
    /// `?auth_mechanism=external` to the vhost and omit user and password.
    pub certificate_file: Option<PathBuf>,
}

/// The worker's own settings for ordering certificates.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct AcmeConfig {
    /// A separate address and port that serves only the HTTP challenges, which the edge nodes
    /// forward. Default: the worker's `listen`.
    #[schemars(with = "Option<String>")]
    pub listen: Option<At<SocketAddr>>,
    /// Recursive resolvers for checking names in public DNS, tried in order:
    /// `[9.9.9.9, "192.0.2.1:5300"]`. Set them if the worker sees split DNS. Default: the
    /// machine's.
    pub resolvers: Vec<At<ResolverAddress>>,
}

/// A name server; without a port it is 53.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
#[schemars(with = "String")]
pub struct ResolverAddress(pub SocketAddr);

impl TryFrom<String> for ResolverAddress {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let alone = text.parse::<IpAddr>();
        let at = alone
            .map(|address| SocketAddr::new(address, 53))
            .or_else(|_| text.parse());
        at.map(Self)
            .map_err(|_| "write `9.9.9.9`, `192.0.2.1:5300` or `[2620:fe::9]:53`".to_owned())
    }
}

/// How the worker reaches the nodes.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SshConfig {
    /// The private key for the nodes. Default: ssh's usual keys and agent.
    pub identity_file: Option<PathBuf>,
}

/// The log, which goes to standard error.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogConfig {
    /// The format of each line. Default: `text`.
    #[serde(default)]
    pub format: LogFormat,
    /// A level such as `debug`, or a filter of the Rust crate tracing. Module paths may change
    /// between releases. Default: `info,lapin::channel=off`.
    pub filter: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    #[default]
    Text,
    Json,
}

/// One watched cluster.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClusterConfig {
    /// The name in the repository's `cluster.yaml`.
    pub name: ClusterName,
    /// The Git repository.
    pub repository: RepositoryConfig,
    /// How often the branch is checked for new commits.
    #[serde(default = "default_poll")]
    pub poll: Seconds,
    /// Enables pull request previews.
    pub forge: Option<ForgeConfig>,
}

/// Where a cluster's definitions are.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RepositoryConfig {
    /// `https://…`, `ssh://…`, `user@host:path`, `file://…` or an absolute path. A password in the
    /// URL is refused.
    pub url: At<String>,
    /// The watched branch.
    #[serde(default = "default_branch")]
    pub branch: String,
    /// The folder with `cluster.yaml`. Default: the repository's root.
    #[serde(default)]
    pub path: String,
    /// The user name for the token. Most forges accept any.
    #[serde(default = "default_user")]
    pub user: String,
    /// For HTTPS: a file with an access token.
    pub token_file: Option<PathBuf>,
    /// For HTTPS: a PEM file with the only CA that may have issued the server's certificate, which
    /// may be an intermediate CA. Default: the machine's CAs and the worker's `ca_file`.
    pub ca_file: Option<PathBuf>,
    /// An allowed signers file in the format of `ssh-keygen`. Only commits that they signed are
    /// rolled.
    pub signed_by: Option<PathBuf>,
    /// For SSH: a file with an unencrypted private deploy key.
    pub key_file: Option<PathBuf>,
    /// Required for SSH: the server's host keys of any type, as `ssh-keyscan` prints them but
    /// without the host name.
    #[serde(default)]
    pub host_keys: Vec<String>,
}

fn default_state() -> PathBuf {
    PathBuf::from("/var/lib/windlass-worker")
}

fn default_queue() -> At<String> {
    At::nowhere("embedded".to_owned())
}

fn default_sweep() -> Seconds {
    Seconds::new(600)
}

fn default_poll() -> Seconds {
    Seconds::new(60)
}

fn default_branch() -> String {
    "main".to_owned()
}

fn default_user() -> String {
    "git".to_owned()
}
