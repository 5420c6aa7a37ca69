//! Builds the worker's parts from `worker.yaml`, starts them, and stops them on a signal.
//! A stop waits for the active turn, so that it leaves no node between two releases.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context as _, bail};
use axum::Extension;
use sd_notify::NotifyState;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;
use windlass_adapters::check::{Checker, Sandbox, SandboxLimits};
use windlass_adapters::git;
use windlass_adapters::git::built_in::BuiltInComponents;
use windlass_adapters::probe::NetProber;
use windlass_adapters::queue::consumer::consume;
use windlass_adapters::queue::job_pool::{self, HandlerRegistry, run_jobs};
use windlass_adapters::queue::{EventKind, QueueBackend};
use windlass_adapters::store::Store;

use super::app_follow::context::FollowContext;
use super::app_follow::task::AppFollowTask;
use super::certificates::start_renewals;
use super::deploy_handler::{DeployHandler, DriftHandler};
use super::dns_monitor::DnsMonitor;
use super::follow::task::ProgressTask;
use super::health_monitor::HealthMonitor;
use super::membership_monitor::MembershipMonitor;
use super::mirror_upkeep::MirrorUpkeep;
use super::operator_requests::DATABASE;
use super::queue_monitor::{BrokerMonitor, DeadEventMonitor};
use super::rolled_commit::RolledCommitTask;
use super::rolling_tasks::RollingTaskScheduler;
use super::systemd::{notify, watchdog};
use super::traffic_monitor::TrafficMonitor;
use super::watcher::{Pace, Watcher};
use super::{certificates, keys, pull_requests, queues, shutdown, status_socket, webhooks};
use crate::certificates::StatusCache;
use crate::certificates::monitor::CertificateMonitor;
use crate::config::{ClusterConfig, Config};
use crate::deploy::active_roll::{RollMode, SharedRolls};
use crate::deploy::fleet::SshFleet;
use crate::deploy::newer_commit::NewerCommitWatch;
use crate::deploy::reconciler::Reconciler;
use crate::deploy::roller::Roller;
use crate::http01_tokens::Http01Tokens;
use crate::inbound::{acme_challenge, connections, server};
use crate::periodic::PeriodicDriver;
use crate::pipeline::branch::Pipeline;
use crate::pipeline::render_guard::RenderGuard;
use crate::roll::live_status::LiveStatus;
use crate::web::ui::CommitSources;
use crate::worker_state::Api;

const LOCK_ATTEMPTS: u32 = 50;
const LOCK_PAUSE: Duration = Duration::from_millis(100);

/// Runs until SIGTERM or SIGINT, then until the active turn has ended.
pub async fn run(config: Config, built_in: Arc<dyn BuiltInComponents>) -> anyhow::Result<()> {
    git::require_program()?;
    keys::examine(&config);
    make_private(&config.state)?;
    let _lock = lock_state(&config.state).await?;
    git::stale_locks::remove_in(&config.state);
    let store = Store::open(&config.state.join(DATABASE))?;
    let queue = queues::open(&config, &store)?;
    if let QueueBackend::Embedded(queue) = &queue {
        queue.reclaim().await?;
    }
    let result = run_tasks(config, &built_in, store, &queue).await;
    queue.close().await;
    result
}

async fn run_tasks(
    config: Config,
    built_in: &Arc<dyn BuiltInComponents>,
    store: Store,
    queue: &QueueBackend,
) -> anyhow::Result<()> {
    // Before a roll is resumed, so that a signal does not cut its turn short.
    let stop = shutdown::on_signal()?;
    let prober = NetProber::of_worker(config.ca_file.as_deref(), &config.state).map(Arc::new)?;
    let api = Arc::new(api(&config, &store, queue));
    let mut driver = PeriodicDriver::new(stop.clone(), api.live.tasks.clone());
    let (challenges, sources) = (Http01Tokens::default(), CommitSources::default());
    if let Some(serving) = listen(&config, &api, &sources, &challenges, &stop).await? {
        driver.tasks.spawn(serving);
    }
    if let Some(serving) = serve_acme_challenges(&config, &challenges, &stop).await? {
        driver.tasks.spawn(serving);
    }
    super::notifications::start(&config, &api, built_in, &mut driver)?;
    let mut deployers = Vec::new();
    for cluster in &config.clusters {
        let deployer = deployer(&config, cluster, built_in, &api, &prober, &stop)?;
        let pipeline = &deployer.reconciler.pipeline;
        let (source, materials) = (pipeline.source.clone(), pipeline.materials.clone());
        sources.add(&cluster.name, source, materials);
        deployers.push(Arc::new(deployer));
    }
    let followed = start_progress(&config, built_in, &api, &deployers, &mut driver)?;
    for deployer in &deployers {
        // An unfinished roll comes before new events. If this fails, the first event retries it.
        deployer.recover().await;
    }
    if stop.is_cancelled() {
        return shutdown::join(&mut driver.tasks, &stop).await;
    }
    let mut handlers = HandlerRegistry::default();
    for ((cluster, deployer), followed) in config.clusters.iter().zip(deployers).zip(followed) {
        let drift = DriftHandler(Arc::clone(&deployer));
        handlers.on(&cluster.name, EventKind::Probe, drift);
        let of = (&config, &cluster.value);
        if let Some(poller) =
            pull_requests::start_pull_requests(of, built_in, (&deployer, queue), &mut handlers)?
        {
            driver.spawn(Some(&cluster.name), poller.into_task());
        }
        let watcher = watcher(&config, cluster, queue, &deployer);
        driver.spawn(Some(&cluster.name), watcher.into_task());
        if config.acme.is_some() {
            let scheduler =
                start_renewals(of, built_in, queue, &challenges, &deployer, &mut handlers)?;
            driver.spawn(Some(&cluster.name), scheduler.into_task());
        }
        driver.spawn(Some(&cluster.name), AppFollowTask::new(followed));
        start_monitors(&config, cluster, built_in, &api, &deployer, &mut driver)?;
        let consumer = consume(queue.clone(), deployer, cluster.name.clone(), stop.clone());
        driver.tasks.spawn(end(consumer));
    }
    let names = config.clusters.iter().map(|c| c.name.clone()).collect();
    let (queue, handlers) = (queue.clone(), Arc::new(handlers));
    let jobs = run_jobs(queue, handlers, names, job_pool::GOODBYE, stop.clone());
    driver.tasks.spawn(end(jobs));
    start_housekeeping(&api, &mut driver);
    api.ready.store(true, Ordering::Release);
    notify(&[NotifyState::Ready, NotifyState::Status("watching")]);
    tracing::info!(clusters = config.clusters.len(), "the worker is ready");
    shutdown::join(&mut driver.tasks, &stop).await
}

/// Before a roll is resumed, so that it can be followed. Returns what each cluster's followers share.
fn start_progress(
    config: &Config,
    built_in: &Arc<dyn BuiltInComponents>,
    api: &Arc<Api>,
    deployers: &[Arc<DeployHandler<SshFleet>>],
    driver: &mut PeriodicDriver,
) -> anyhow::Result<Vec<Arc<FollowContext>>> {
    let mut followed = Vec::new();
    for (cluster, deployer) in config.clusters.iter().zip(deployers) {
        followed.push(FollowContext::new(config, cluster, deployer));
        let manager = config
            .acme
            .as_ref()
            .map(|_| certificates::manager_for(config, cluster, &api.store, built_in));
        let task = ProgressTask::new(Arc::clone(api), Arc::clone(deployer), manager.transpose()?);
        driver.spawn(Some(&cluster.name), task);
    }
    status_socket::start(&config.state, api, followed.as_slice().into(), driver);
    Ok(followed)
}

fn start_housekeeping(api: &Arc<Api>, driver: &mut PeriodicDriver) {
    driver.spawn(None, BrokerMonitor(Arc::clone(api)));
    driver.spawn(None, DeadEventMonitor::new(Arc::clone(api)));
    tokio::spawn(watchdog(api.store.clone()));
}

/// Starts what checks certificates, members, nodes, sites, traffic and public DNS between rolls.
fn start_monitors(
    config: &Config,
    cluster: &ClusterConfig,
    built_in: &Arc<dyn BuiltInComponents>,
    api: &Api,
    deployer: &Arc<DeployHandler<SshFleet>>,
    driver: &mut PeriodicDriver,
) -> anyhow::Result<()> {
    let monitor = CertificateMonitor {
        manager: certificates::manager_for(config, cluster, &api.store, built_in)?,
        prober: Arc::clone(&deployer.reconciler.roller.fleet.prober),
        status_cache: api.status_cache.clone(),
        rolled: Arc::clone(&deployer.changed),
    };
    let (name, querying) = (Some(&cluster.name), Arc::default());
    driver.spawn(name, monitor);
    let (loader, rolled) = RolledCommitTask::new(Arc::clone(deployer));
    driver.spawn(name, loader);
    driver.spawn(name, MirrorUpkeep::new(config, cluster, deployer));
    driver.spawn(
        name,
        MembershipMonitor::new(Arc::clone(deployer), rolled.clone(), Arc::clone(&querying)),
    );
    let sweep = Duration::from_secs(config.sweep.get().max(1).into());
    driver.spawn(
        name,
        RollingTaskScheduler::new(Arc::clone(deployer), rolled.clone(), sweep),
    );
    let health = HealthMonitor::new(Arc::clone(deployer), rolled, sweep, querying);
    let (queue, connections) = (api.queue.clone(), health.connections.subscribe());
    let traffic = TrafficMonitor::new(Arc::clone(deployer), queue, connections, sweep)?;
    driver.spawn(name, health);
    driver.spawn(name, traffic);
    // A worker that orders no certificates has no resolvers that are known to see public DNS.
    if config.acme.is_some() {
        let (resolver, observations) = (
            certificates::resolver(config),
            api.live.observations().clone(),
        );
        driver.spawn(
            name,
            DnsMonitor::new(cluster.name.clone(), resolver, observations),
        );
    }
    Ok(())
}

async fn end(task: impl Future<Output = ()>) -> anyhow::Result<()> {
    task.await;
    Ok(())
}

fn make_private(dir: &Path) -> anyhow::Result<()> {
    let mut builder = fs::DirBuilder::new();
    builder.recursive(true).mode(0o700);
    let created = builder.create(dir);
    created.with_context(|| format!("cannot create the state directory {}", dir.display()))
}

/// Keeps a second worker out of the state directory. The lock ends with the process; if that was
/// killed while it started a program, only once the child has got as far as `exec`.
async fn lock_state(state: &Path) -> anyhow::Result<fs::File> {
    let path = state.join("worker.lock");
    let lock =
        fs::File::create(&path).with_context(|| format!("cannot create {}", path.display()))?;
    for attempt in 0..LOCK_ATTEMPTS {
        match lock.try_lock() {
            Ok(()) => return Ok(lock),
            Err(fs::TryLockError::WouldBlock) if attempt == 0 => {
                tracing::info!("waiting for the lock of the state directory");
            }
            Err(fs::TryLockError::WouldBlock) => {}
            Err(fs::TryLockError::Error(error)) => {
                return Err(error).with_context(|| format!("cannot lock {}", path.display()));
            }
        }
        tokio::time::sleep(LOCK_PAUSE).await;
    }
    bail!("another worker uses {}", state.display())
}

fn api(config: &Config, store: &Store, queue: &QueueBackend) -> Api {
    let clusters: BTreeSet<_> = config.clusters.iter().map(|c| c.name.clone()).collect();
    Api {
        store: store.clone(),
        queue: queue.clone(),
        clusters,
        live: LiveStatus::default(),
        status_cache: StatusCache::default(),
        ready: AtomicBool::new(false),
    }
}

/// The HTTP server as a task, if `listen` is set. It binds its address here, before the worker
/// reports that it is ready.
async fn listen(
    config: &Config,
    api: &Arc<Api>,
    sources: &CommitSources,
    challenges: &Http01Tokens,
    stop: &CancellationToken,
) -> anyhow::Result<Option<impl Future<Output = anyhow::Result<()>> + use<>>> {
    let Some(address) = &config.listen else {
        return Ok(None);
    };
    let address = address.value;
    let listener = TcpListener::bind(address)
        .await
        .with_context(|| format!("cannot listen on {address}"))?;
    tracing::info!(address = %listener.local_addr()?, "listening");
    let hooks = config.hook.as_ref();
    let hooks = hooks.map(|hook| webhooks::build_webhooks(config, hook, api));
    let commands = webhooks::commands(config, api);
    let proxy = config.web_ui.as_ref().map(|web_ui| web_ui.value.clone());
    let router = server::router(proxy, Arc::clone(api), commands, hooks, challenges.clone());
    let router = router.layer(Extension(sources.clone()));
    let stop = stop.clone();
    Ok(Some(async move {
        connections::serve(listener, router, stop).await;
        Ok(())
    }))
}

/// The server for HTTP-01 requests alone as a task, if `acme.listen` is set.
async fn serve_acme_challenges(
    config: &Config,
    challenges: &Http01Tokens,
    stop: &CancellationToken,
) -> anyhow::Result<Option<impl Future<Output = anyhow::Result<()>> + use<>>> {
    let address = config.acme.as_ref().and_then(|acme| acme.listen.as_ref());
    let Some(address) = address.map(|at| at.value) else {
        return Ok(None);
    };
    let listener = TcpListener::bind(address)
        .await
        .with_context(|| format!("cannot listen on {address}"))?;
    tracing::info!(address = %listener.local_addr()?, "listening for HTTP-01 requests");
    let (router, stop) = (acme_challenge::router(challenges.clone()), stop.clone());
    Ok(Some(async move {
        connections::serve(listener, router, stop).await;
        Ok(())
    }))
}

fn deployer(
    config: &Config,
    cluster: &ClusterConfig,
    built_in: &Arc<dyn BuiltInComponents>,
    api: &Api,
    prober: &Arc<NetProber>,
    stop: &CancellationToken,
) -> anyhow::Result<DeployHandler<SshFleet>> {
    let manager = certificates::manager_for(config, cluster, &api.store, built_in)?;
    let review = pull_requests::review(config, cluster, &manager.source, &api.store)?;
    let deploy = Reconciler {
        cluster: cluster.name.clone(),
        store: api.store.clone(),
        pipeline: Pipeline {
            source: manager.source,
            materials: manager.directories,
            checker: Checker::new(Sandbox::new(SandboxLimits::default())),
            cache: Arc::default(),
            render_guard: Some(RenderGuard::of_this_program()),
        },
        order_journal: manager.journal,
        release_query: Default::default(),
        review_gate: review,
        sharing: SharedRolls::new(if api.queue.is_shared() {
            RollMode::EachTurn
        } else {
            RollMode::Never
        }),
        roller: Roller {
            fleet: SshFleet {
                key: config.ssh.identity_file.clone(),
                prober: Arc::clone(prober),
            },
            state: config.state.clone(),
            holder: format!("worker-{}", Uuid::new_v4().simple()),
            newer_commit: Arc::new(NewerCommitWatch::default()),
            live: api.live.clone(),
            stop: stop.clone(),
        },
    };
    Ok(DeployHandler::new(deploy))
}

fn watcher(
    config: &Config,
    cluster: &ClusterConfig,
    queue: &QueueBackend,
    deployer: &DeployHandler<SshFleet>,
) -> Watcher {
    let seconds = |seconds: u32| Duration::from_secs(u64::from(seconds.max(1)));
    Watcher {
        cluster: cluster.name.clone(),
        queue: queue.clone(),
        source: deployer.reconciler.pipeline.source.clone(),
        pace: Pace {
            poll: seconds(cluster.poll.get()),
            sweep: seconds(config.sweep.get()),
        },
        newer_commit: Arc::clone(&deployer.reconciler.roller.newer_commit),
        behind: Arc::clone(&deployer.behind),
        stepped: Arc::clone(&deployer.stepped),
        waiting: Arc::clone(&deployer.waiting),
        observations: deployer.reconciler.roller.live.observations().clone(),
    }
}
