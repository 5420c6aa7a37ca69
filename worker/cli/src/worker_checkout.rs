//! Lets the commands that alerts advise run on the worker's machine, which has no checkout: its
//! mirror, keys and state directory stand in. They use the commit that is rolled out and not the
//! branch, whose newest commit may be broken, unsigned or on hold.

use std::os::unix::fs::{MetadataExt as _, lchown};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context as _, bail};
use tempfile::TempDir;
use windlass_adapters::git::checkout;
use windlass_adapters::secrets::Directories;
use windlass_engine::outcome::Outcome;
use windlass_model::codes::plan::{DRIFT, ENDS, NOT_OURS};
use windlass_model::finding::Severity;
use windlass_model::ids::short_commit;
use windlass_operations::console::Console as _;
use windlass_operations::runtime::runtime;
use windlass_service::config::{ClusterConfig, Config, NotifyConfig, SERVICE_CONFIG};
use windlass_service::daemon::certificates::directories;
use windlass_service::daemon::operator_requests::open_store;
use windlass_service::overview::pushed_keys::is_planned_push;

use super::options::Global;
use super::output::Output;
use super::worker;

/// Among so many reports the newest push is looked for.
const LOOK_BACK: u32 = 20;

pub(super) struct WorkerCheckout {
    pub(super) global: Global,
    pub(super) directories: Directories,
    pub(super) state: PathBuf,
    /// The newest commit that was planned, unless it is the one in use.
    pub(super) pushed: Option<String>,
    /// The targets of `worker.yaml`.
    pub(super) notify: Option<NotifyConfig>,
    _repository: TempDir,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum MirrorUse {
    /// The command needs only the nodes and their components.
    Operate,
    /// It plans the commit.
    Adopt,
}

impl WorkerCheckout {
    /// `None` in a checkout, with `-C`, and on a machine without a worker.
    pub(super) fn find(
        global: &Global,
        purpose: Option<MirrorUse>,
        output: &Output,
    ) -> anyhow::Result<Option<Self>> {
        let Some((purpose, path)) =
            purpose.and_then(|purpose| Some((purpose, config_path(global)?)))
        else {
            return Ok(None);
        };
        let found = Self::open(global, &path, purpose, output);
        found
            .map(Some)
            .context("this directory is not a checkout, and the worker's mirror cannot be used")
    }

    fn open(
        given: &Global,
        path: &Path,
        purpose: MirrorUse,
        output: &Output,
    ) -> anyhow::Result<Self> {
        let config = worker::read(path)?;
        if given.access.identity.is_none() && env::var_os("CREDENTIALS_DIRECTORY").is_none() {
            become_worker(path, &config.state)?;
        }
        let cluster = cluster(&config)?;
        let (commit, pushed) = runtime()?.block_on(commits(&config, cluster, purpose))?;
        let repository = tempfile::Builder::new().prefix("windlass-").tempdir()?;
        let mirror = config.state.join(format!("{}.git", cluster.name));
        checkout::borrow(repository.path(), &mirror, &commit)?;
        let mut global = given.clone();
        global.repo = repository
            .path()
            .join(cluster.repository.path.trim_matches('/'));
        fs::create_dir_all(&global.repo)?;
        let access = &mut global.access;
        access.identity = access
            .identity
            .take()
            .or_else(|| config.ssh.identity_file.clone());
        access.certificates.clone_from(&config.certificates);
        access.ca_file.clone_from(&config.ca_file);
        access.state = Some(config.state.clone());
        output.note(&format!(
            "Using the worker's mirror of {}, at {}.",
            cluster.name,
            short_commit(&commit)
        ));
        Ok(Self {
            global,
            directories: directories(&config, cluster),
            state: config.state.clone(),
            pushed: pushed.filter(|pushed| *pushed != commit),
            notify: config.notify.as_deref().cloned(),
            _repository: repository,
        })
    }
}

impl Drop for WorkerCheckout {
    /// If root created the journal of manual rolls, the worker's user must still be able to open it.
    fn drop(&mut self) {
        let (Ok(owner), Ok(entries)) = (fs::metadata(&self.state), fs::read_dir(&self.state))
        else {
            return;
        };
        for entry in entries.flatten() {
            if entry.file_name().to_string_lossy().starts_with("rolls.db") {
                drop(lchown(entry.path(), Some(owner.uid()), Some(owner.gid())));
            }
        }
    }
}

/// The configuration of this machine's worker, unless the command works on a checkout.
pub(super) fn config_path(global: &Global) -> Option<PathBuf> {
    let path = env::var_os("WINDLASS_CONFIG").map_or_else(|| SERVICE_CONFIG.into(), PathBuf::from);
    (!has_checkout(global) && path.try_exists().unwrap_or(true)).then_some(path)
}

pub(super) fn has_checkout(global: &Global) -> bool {
    let here = env::current_dir().unwrap_or_default();
    global.repo != Path::new(".")
        || here
            .ancestors()
            .any(|dir| dir.join("cluster.yaml").exists())
}

/// Root runs the command again as the worker's user, for whom systemd prepares the credentials.
fn become_worker(config: &Path, state: &Path) -> anyhow::Result<()> {
    let owner = fs::metadata(state).with_context(|| format!("cannot read {}", state.display()))?;
    match fs::metadata("/proc/self")?.uid() {
        user if user == owner.uid() => return Ok(()),
        0 => {}
        _ => bail!("run it as root, or as the owner of {}", state.display()),
    }
    let error = Command::new("setpriv")
        .arg(format!("--reuid={}", owner.uid()))
        .arg(format!("--regid={}", owner.gid()))
        .arg("--init-groups")
        .arg(env::current_exe()?)
        .args(env::args_os().skip(1))
        .current_dir(state)
        .env("WINDLASS_CONFIG", std::path::absolute(config)?)
        .env("HOME", state)
        .env_remove("SSH_AUTH_SOCK")
        .env_remove("TMPDIR")
        .exec();
    Err(error).context("cannot run setpriv (Debian package util-linux)")
}

pub(super) fn cluster(config: &Config) -> anyhow::Result<&ClusterConfig> {
    match (env::var("WINDLASS_CLUSTER"), config.clusters.as_slice()) {
        (Ok(name), _) => config.cluster(&name),
        (_, [only]) => Ok(&only.value),
        (_, several) => {
            let names: Vec<&str> = several
                .iter()
                .map(|cluster| cluster.name.as_str())
                .collect();
            bail!("set WINDLASS_CLUSTER to one of: {}", names.join(", "))
        }
    }
}

/// The commit to use, and the newest one that was planned.
async fn commits(
    config: &Config,
    cluster: &ClusterConfig,
    purpose: MirrorUse,
) -> anyhow::Result<(String, Option<String>)> {
    let store = open_store(config)?;
    let rolled = store.cluster(&cluster.name).await?.rolled;
    let reports = store.reports(Some(&cluster.name), LOOK_BACK).await?;
    let pushed = reports
        .iter()
        .find(|report| is_planned_push(report))
        .map(|report| report.commit.clone());
    let latest = reports.into_iter().next();
    // A commit with a bundle has passed the signature check.
    let newer = latest.filter(|report| {
        report.bundle.is_some()
            && match purpose {
                MirrorUse::Adopt => awaits_adoption(&report.outcome),
                MirrorUse::Operate => {
                    rolled.is_none() || matches!(report.outcome, Outcome::Stuck { .. })
                }
            }
    });
    let commit = newer.map(|report| report.commit).or(rolled);
    let commit = commit.context("the worker has not rolled out a commit yet")?;
    Ok((commit, pushed))
}

/// Whether the commit takes something over, and nothing else is against it.
fn awaits_adoption(outcome: &Outcome) -> bool {
    let Outcome::Refused { findings } = outcome else {
        return false;
    };
    let mut errors = findings
        .iter()
        .filter(|finding| finding.severity == Severity::Error && finding.code != DRIFT)
        .peekable();
    errors.peek().is_some() && errors.all(|finding| [NOT_OURS, ENDS].contains(&finding.code))
}
