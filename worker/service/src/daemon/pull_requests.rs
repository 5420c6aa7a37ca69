//! Builds what handles a cluster's pull requests: the handler of their events, the poller, which
//! finds what no webhook reported, and the review gate.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use windlass_adapters::check::{Checker, Sandbox};
use windlass_adapters::forge::{ForgeAddress, ForgeClient};
use windlass_adapters::git::built_in::BuiltInComponents;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::queue::consumer::{Disposition, Handler};
use windlass_adapters::queue::job_pool::HandlerRegistry;
use windlass_adapters::queue::{Event, EventKind, QueueBackend};
use windlass_adapters::store::Store;
use windlass_model::ids::ClusterName;
use windlass_report::preview::CommentLimits;

use super::certificates;
use super::deploy_handler::DeployHandler;
use crate::config::{ClusterConfig, Config, ForgeConfig, PreviewsFrom};
use crate::deploy::reconciler::Reconciler;
use crate::deploy::review_gate::ReviewGate;
use crate::pipeline::error::EventError;
use crate::preview::read_only_fleet::SshReadOnlyFleet;
use crate::preview::sandbox_parent::SandboxedRenderer;
use crate::preview::setup::PreviewRunner;
use crate::pull_request::handler::PullRequestHandler;
use crate::pull_request::merged_pull_requests::ForgeMergedPullRequests;
use crate::pull_request::poller::{ClusterHandler, Poller};
use crate::pull_request::preview_policy::{PreviewPolicy, Who};

/// Handles events about pull requests.
struct Reviewer(Arc<ClusterHandler>);

impl Handler for Reviewer {
    async fn handle(&self, event: Event) -> Disposition {
        match self.0.run(&event).await {
            Ok(()) => Disposition::Ack,
            Err(EventError::Retry(why)) => Disposition::Retry(why),
            Err(EventError::RetryAfter(delay, why)) => Disposition::RetryAfter(delay, why),
            Err(EventError::Failed(error)) => Disposition::Fail(format!("{error:#}")),
        }
    }
}

/// Registers the handler of the cluster's pull requests, and returns their poller; `None` if the
/// cluster has no forge.
pub(super) fn start_pull_requests<F>(
    (config, cluster): (&Config, &ClusterConfig),
    built_in: &Arc<dyn BuiltInComponents>,
    (deployer, queue): (&DeployHandler<F>, &QueueBackend),
    handlers: &mut HandlerRegistry,
) -> anyhow::Result<Option<Poller>> {
    let Some(forge) = &cluster.forge else {
        return Ok(None);
    };
    let handler = Arc::new(pull_request_handler(
        config,
        (cluster, forge),
        built_in,
        &deployer.reconciler,
        queue,
    )?);
    let reviewer = Reviewer(Arc::clone(&handler));
    handlers.on(&cluster.name, EventKind::PullRequest, reviewer);
    Ok(Some(Poller {
        queue: queue.clone(),
        handler,
        moved: Arc::clone(&deployer.moved),
        started: Timestamp::now(),
        every: Duration::from_secs(u64::from(forge.poll.get())),
    }))
}

fn pull_request_handler<F>(
    config: &Config,
    (cluster, forge): (&ClusterConfig, &ForgeConfig),
    built_in: &Arc<dyn BuiltInComponents>,
    deploy: &Reconciler<F>,
    queue: &QueueBackend,
) -> anyhow::Result<ClusterHandler> {
    let sandbox = Sandbox::default();
    let checker = Checker::new(sandbox.clone());
    let readers = SshReadOnlyFleet::new(config.ssh.identity_file.clone());
    let previews = PreviewRunner::new(
        cluster.name.clone(),
        // Commits of strangers stay out of the mirror that rolls read.
        certificates::source(config, cluster, "-requests", built_in),
        deploy.pipeline.materials.clone(),
        (SandboxedRenderer::of_this_program(sandbox), checker),
        readers,
    )
    .with_history(deploy.pipeline.source.clone())
    .with_pages(deploy.store.clone(), address(config));
    let others = others(config, cluster);
    let limits = CommentLimits {
        named: !others.is_empty(),
        project: forge.project_page(),
        folder: cluster.repository.path.trim_matches('/').to_owned(),
        ..CommentLimits::for_forge(forge.kind)
    };
    Ok(PullRequestHandler {
        cluster: cluster.name.clone(),
        others,
        branch: cluster.repository.branch.clone(),
        forge: client(forge)?,
        previews,
        source: deploy.pipeline.source.clone(),
        store: deploy.store.clone(),
        queue: Arc::new(queue.clone()),
        limits,
        policy: policy(forge),
        live: deploy.roller.live.clone(),
        stop: deploy.roller.stop.clone(),
        state: Default::default(),
    })
}

/// The other clusters that the same branch of the same project defines.
fn others(config: &Config, cluster: &ClusterConfig) -> Vec<ClusterName> {
    let origin = |by: &ClusterConfig| {
        let forge = by.forge.as_ref()?;
        let project = forge.project.value.to_lowercase();
        Some((forge.address(), project, by.repository.branch.clone()))
    };
    let others = config.clusters.iter();
    let others = others.filter(|it| it.name != cluster.name && origin(it) == origin(cluster));
    others.map(|other| other.name.clone()).collect()
}

/// The address of the preview pages.
fn address(config: &Config) -> Option<String> {
    let url = config.public_url.as_ref();
    url.map(|url| url.value.clone())
}

/// Checks reviews at the cluster's forge before a roll; `None` if the cluster has no forge.
pub(super) fn review(
    config: &Config,
    cluster: &ClusterConfig,
    source: &GitSource,
    store: &Store,
) -> anyhow::Result<Option<ReviewGate>> {
    let Some(forge) = &cluster.forge else {
        return Ok(None);
    };
    let merged_pull_requests = ForgeMergedPullRequests {
        cluster: cluster.name.clone(),
        others: others(config, cluster),
        branch: cluster.repository.branch.clone(),
        forge: client(forge)?,
        store: store.clone(),
        source: source.clone(),
    };
    Ok(Some(ReviewGate {
        merged_pull_requests: Arc::new(merged_pull_requests),
        address: address(config),
    }))
}

fn policy(forge: &ForgeConfig) -> PreviewPolicy {
    PreviewPolicy {
        from: match forge.previews.from {
            PreviewsFrom::Members => Who::Members,
            PreviewsFrom::Everyone => Who::Everyone,
            PreviewsFrom::Nobody => Who::Nobody,
        },
        authors: forge.previews.authors.clone(),
    }
}

/// The client of the configured forge.
pub(super) fn client(forge: &ForgeConfig) -> anyhow::Result<ForgeClient> {
    let authorities = match &forge.ca_file {
        Some(file) => Some(std::fs::read(file).map_err(|error| {
            anyhow::anyhow!(
                "cannot read the forge's ca_file {}: {error}",
                file.display()
            )
        })?),
        None => None,
    };
    let address = ForgeAddress {
        kind: forge.kind,
        address: forge.address(),
        project: forge.project.value.clone(),
        token: forge.token_file.clone(),
        authorities,
    };
    ForgeClient::new(&address).map_err(anyhow::Error::msg)
}
