//! Builds a cluster's certificate manager and its renewals from `worker.yaml`, and publishes an
//! operator's requests. Commands and the worker get the same folders and keys from here.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::bail;
use jiff::Timestamp;
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::watch;
use uuid::Uuid;
use windlass_adapters::git::built_in::BuiltInComponents;
use windlass_adapters::git::mirror::Mirror;
use windlass_adapters::git::remote::{GitCredentials, Remote};
use windlass_adapters::git::source::GitSource;
use windlass_adapters::queue::job_pool::HandlerRegistry;
use windlass_adapters::queue::{CertificateDue, Event, EventKind, QueueBackend};
use windlass_adapters::secrets::repository::DecryptedCache;
use windlass_adapters::secrets::{AtRest, Directories};
use windlass_adapters::store::Store;
use windlass_model::model::names::Label;

use super::deploy_handler::DeployHandler;
use super::operator_requests::open_store;
use super::queues;
use crate::acme::{
    CaaMonitor, CertificateFiles, Dns01Records, Http01Preflight, OrderJournal, OrderRunner,
    Resolver, SharedOrders,
};
use crate::certificates::CertificateManager;
use crate::certificates::issued_event::{self, IssuedPublisher};
use crate::certificates::renewer::Renewer;
use crate::certificates::scheduler::{RenewalHandler, RenewalScheduler};
use crate::config::{ClusterConfig, Config, RepositoryConfig};
use crate::deploy::fleet::SshFleet;
use crate::http01_tokens::Http01Tokens;

/// For a command beside the worker. `cluster` is only needed if there are several.
pub fn open(
    config: &Config,
    cluster: Option<&str>,
    built_in: &Arc<dyn BuiltInComponents>,
) -> anyhow::Result<CertificateManager> {
    let cluster = match (cluster, &config.clusters[..]) {
        (None, [only]) => &only.value,
        (None, _) => bail!("the worker watches several clusters: give --cluster"),
        (Some(name), _) => config.cluster(name)?,
    };
    manager_for(config, cluster, &open_store(config)?, built_in)
}

pub(super) fn resolver(config: &Config) -> Resolver {
    let resolvers = config.acme.iter().flat_map(|acme| &acme.value.resolvers);
    Resolver::asking(resolvers.map(|own| own.value.0).collect())
}

/// For the worker itself.
pub(super) fn manager_for(
    config: &Config,
    cluster: &ClusterConfig,
    store: &Store,
    built_in: &Arc<dyn BuiltInComponents>,
) -> anyhow::Result<CertificateManager> {
    let name = &cluster.name;
    let at_rest = AtRest::new(&config.age_identities);
    let files = CertificateFiles::new(&config.state, name).at_rest(at_rest.clone());
    let mut journal = OrderJournal::new(store.clone(), name.clone()).at_rest(at_rest);
    if config.acme.is_some()
        && let Some(shared_store) = queues::strongbox(config, name)?
    {
        journal = journal.common(SharedOrders::new(shared_store, files.clone()));
    }
    Ok(CertificateManager {
        cluster: name.clone(),
        source: source(config, cluster, "", built_in),
        store: store.clone(),
        journal,
        directories: directories(config, cluster),
        files,
        ca_file: config.ca_file.clone(),
    })
}

pub fn directories(config: &Config, cluster: &ClusterConfig) -> Directories {
    let files = CertificateFiles::new(&config.state, &cluster.name);
    Directories {
        certificates: config.certificates.clone(),
        secrets: config.secrets.clone(),
        age_identities: config.age_identities.clone(),
        ordered: config.acme.as_ref().map(|_| files.folder().to_path_buf()),
        at_rest: AtRest::new(&config.age_identities),
    }
}

/// The suffix gives each mirror of a cluster a folder of its own.
pub(super) fn mirror_dir(config: &Config, cluster: &ClusterConfig, suffix: &str) -> PathBuf {
    config.state.join(format!("{}{suffix}.git", cluster.name))
}

/// A mirror of the cluster's repository, in `mirror_dir`.
pub(super) fn source(
    config: &Config,
    cluster: &ClusterConfig,
    suffix: &str,
    built_in: &Arc<dyn BuiltInComponents>,
) -> GitSource {
    let repository = &cluster.repository;
    let dir = mirror_dir(config, cluster, suffix);
    let mirror = Mirror::new(dir, remote_of(config, repository), repository.path.clone());
    GitSource::new(mirror.with_built_in(Arc::clone(built_in)))
}

pub(super) fn remote_of(config: &Config, repository: &RepositoryConfig) -> Remote {
    let credentials = match (&repository.token_file, &repository.key_file) {
        (Some(file), _) => GitCredentials::Token {
            user: repository.user.clone(),
            file: file.clone(),
        },
        (None, Some(file)) => GitCredentials::Key {
            file: file.clone(),
            host_keys: repository.host_keys.clone(),
        },
        (None, None) => GitCredentials::Open,
    };
    Remote {
        url: repository.url.value.clone(),
        branch: repository.branch.clone(),
        access: credentials,
        authorities: repository.ca_file.clone(),
        extra_authorities: config.ca_file.clone(),
        signers: repository.signed_by.clone(),
    }
}

/// Registers the handler of the cluster's certificate orders, and returns the scheduler that
/// publishes their events.
pub(super) fn start_renewals(
    (config, cluster): (&Config, &ClusterConfig),
    built_in: &Arc<dyn BuiltInComponents>,
    queue: &QueueBackend,
    challenges: &Http01Tokens,
    deployer: &DeployHandler<SshFleet>,
    handlers: &mut HandlerRegistry,
) -> anyhow::Result<RenewalScheduler> {
    let deploy = &deployer.reconciler;
    let manager = manager_for(config, cluster, &deploy.store, built_in)?;
    if let Err(why) = manager.files.seal() {
        tracing::error!(cluster = %cluster.name, why, "cannot encrypt the stored certificates; they stay unencrypted");
    }
    let at_rest = manager.directories.at_rest.clone();
    let resolver = resolver(config);
    let renewer = Renewer {
        cluster: cluster.name.clone(),
        source: deploy.pipeline.source.clone(),
        store: deploy.store.clone(),
        order_runner: OrderRunner {
            journal: manager.journal,
            files: manager.files,
            http01_tokens: challenges.clone(),
            http01_preflight: Http01Preflight::new(resolver.clone()),
            dns01_records: Dns01Records::new(resolver),
            publish_issued: IssuedPublisher {
                cluster: cluster.name.clone(),
                queue: queue.clone(),
                encryption: queue.is_shared().then_some(at_rest),
            },
        },
        directories: Directories {
            secrets: config.secrets.clone(),
            age_identities: config.age_identities.clone(),
            ..Directories::default()
        },
        decrypted: DecryptedCache::default(),
        caa: CaaMonitor::new(config.ca_file.clone()),
        ca_file: config.ca_file.clone(),
    };
    let (next_sender, next) = watch::channel(Timestamp::now());
    let handler = RenewalHandler {
        renewer,
        next: next_sender,
        rolled: Mutex::default(),
    };
    handlers.on(&cluster.name, EventKind::Order, handler);
    Ok(RenewalScheduler {
        cluster: cluster.name.clone(),
        queue: queue.clone(),
        store: deploy.store.clone(),
        live: deploy.roller.live.clone(),
        rolled: Arc::clone(&deployer.rolled),
        next,
        shared: queue.is_shared(),
    })
}

/// Has a worker renew a certificate. With `force` it does so at once, even if earlier orders
/// failed.
pub async fn renew(
    config: &Config,
    manager: &CertificateManager,
    certificate: &Label,
    force: bool,
) -> anyhow::Result<()> {
    let due = CertificateDue {
        certificate: Some(certificate.clone()),
        force,
        rolled: None,
    };
    publish_for_worker(config, manager, EventKind::Order, json!(due)).await
}

/// Has a worker roll a certificate that a command has stored here. Any worker may receive the
/// event, so it carries the certificate where several share the orders.
pub async fn put_in_use(
    config: &Config,
    manager: &CertificateManager,
    certificate: &Label,
) -> anyhow::Result<()> {
    let mut data = json!({ "certificate": certificate });
    if manager.journal.is_common()
        && let Some(pem) = manager.files.get(certificate).map_err(anyhow::Error::msg)?
    {
        let issued = [(certificate.clone(), pem)];
        let encrypted = issued_event::sealed(&manager.directories.at_rest, &issued).await;
        data = encrypted.map_err(anyhow::Error::msg)?;
    }
    publish_for_worker(config, manager, EventKind::Certificate, data).await
}

async fn publish_for_worker(
    config: &Config,
    manager: &CertificateManager,
    kind: EventKind,
    data: serde_json::Value,
) -> anyhow::Result<()> {
    let id = Uuid::new_v4().to_string();
    let event = Event::new(kind, "/cli", &manager.cluster, id).with(data);
    queues::publish_for_worker(config, manager.store.clone(), &event).await
}
