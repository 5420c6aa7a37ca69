//! A followed repository or registry with the credentials for it, and its newest version.

use std::fs;
use std::sync::Arc;

use anyhow::Context as _;
use windlass_adapters::git::remote_history;
use windlass_adapters::git::transport::{
    DEFAULT_USER, GitAccess, GitTransport, TransportError, TransportFault, UnnamedFile,
};
use windlass_adapters::registry::{RegistryTag, RegistryThrottle};
use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets;
use windlass_model::model::compose_syntax::ImageName;
use windlass_model::model::follow_rule::{FollowRule, FollowedBranch, FollowedRef, FollowedSource};
use windlass_model::model::git_address::is_same_server;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::as_tree;

use super::context::{FollowContext, absolute};
use super::forge::ApplicationForge;
use super::platforms;
use super::problem::FollowProblem;

pub(super) struct SourceAccess {
    context: Arc<FollowContext>,
    stack: String,
    query: VersionQuery,
    /// The stack's version and the worker's last release, which differ after a rollback.
    released: Vec<String>,
    pub(super) git: GitAccess,
    pub(super) forge: Option<ApplicationForge>,
    /// Both read the decrypted token from this file.
    _token: Option<UnnamedFile>,
}

enum VersionQuery {
    Branch(FollowedBranch),
    Tag(String, RegistryTag),
}

impl SourceAccess {
    /// Blocks. `latest` is the version of the worker's last release.
    pub(super) fn open(
        context: &Arc<FollowContext>,
        snapshot: &Snapshot,
        rule: &FollowRule,
        latest: Option<String>,
    ) -> Result<Self, FollowProblem> {
        let name = rule.branch().and_then(|branch| branch.token.as_ref());
        let token = name
            .map(|name| secret(context, snapshot, name))
            .transpose()?;
        let token = token.map(|it| UnnamedFile::new(it.reveal())).transpose();
        let token = token.context("cannot pass the token on")?;
        let (query, git, forge) = match &rule.source {
            FollowedSource::Branch(branch) => {
                let git = git_access(context, branch, token.as_ref());
                let forge = match &git.token {
                    Some((_, file)) => {
                        ApplicationForge::new(context, branch, file, git.extra_ca.as_deref())?
                    }
                    None => None,
                };
                (VersionQuery::Branch(branch.clone()), git, forge)
            }
            FollowedSource::Image(image) => {
                let query = VersionQuery::Tag(image.clone(), tag(context, snapshot, image)?);
                (query, GitAccess::default(), None)
            }
        };
        let mut released = Vec::from_iter(latest.into_iter().chain(rule.current_version(snapshot)));
        released.dedup();
        Ok(Self {
            context: Arc::clone(context),
            stack: rule.stack.clone(),
            query,
            released,
            git,
            forge,
            _token: token,
        })
    }

    pub(super) async fn newest(&self) -> Result<String, FollowProblem> {
        self.version_for(self.tip().await?).await
    }

    /// A commit id, or `NAME:TAG@DIGEST`.
    pub(super) async fn tip(&self) -> Result<String, FollowProblem> {
        match &self.query {
            VersionQuery::Branch(branch) => self.newest_commit(branch).await,
            VersionQuery::Tag(image, tag) => {
                let digest = tag.digest().await.map_err(of_registry)?;
                Ok(format!("{image}@{digest}"))
            }
        }
    }

    /// A released version stands for a tip that changes nothing for the stack.
    pub(super) async fn version_for(&self, tip: String) -> Result<String, FollowProblem> {
        let (name, paths) = match &self.query {
            VersionQuery::Branch(branch) if branch.paths.is_empty() => return Ok(tip),
            VersionQuery::Branch(branch) => ("", &branch.paths[..]),
            VersionQuery::Tag(image, _) => (image.as_str(), &[][..]),
        };
        if self.released.is_empty() || self.released.contains(&tip) {
            return Ok(tip);
        }
        // A comparison downloads more than a query, so it is made once.
        let source = &self.context.deployer.reconciler.pipeline.source;
        let file = format!("follow-{}-{}", self.stack, name.replace('/', "_"));
        let question = [std::slice::from_ref(&tip), &self.released[..], paths].concat();
        let (asked, answer): (Vec<String>, String) = source.cached(&file);
        if asked == question {
            return Ok(answer);
        }
        let answer = Box::pin(self.released_like(&tip)).await?.unwrap_or(tip);
        source.cache(&file, &(question, &answer));
        Ok(answer)
    }

    /// The branch's newest commits from `tip` on, along their first parents. Tags and images have none.
    pub(super) async fn ancestors(
        &self,
        tip: &str,
        count: usize,
    ) -> Result<Vec<String>, FollowProblem> {
        if !matches!(&self.query, VersionQuery::Branch(it) if it.reference.branch().is_some()) {
            return Ok(Vec::new());
        }
        let (tip, released) = (tip.to_owned(), self.released.clone());
        self.with_git(move |git| remote_history::ancestors(git, &tip, count, &released))
            .await
    }

    pub(super) async fn contains(&self, newer: &str, older: &str) -> Result<bool, FollowProblem> {
        let (newer, older) = (newer.to_owned(), older.to_owned());
        self.with_git(move |git| remote_history::contains(git, &newer, &older))
            .await
    }

    async fn newest_commit(&self, followed: &FollowedBranch) -> Result<String, FollowProblem> {
        let pattern = followed.reference.listed_as();
        let listing = self.with_git(move |git| git.list(&[&pattern])).await?;
        match (followed.reference.newest_in(&listing), &followed.reference) {
            (Some(commit), _) => Ok(commit.to_owned()),
            (None, FollowedRef::Branch(name)) => Err(FollowProblem::NoBranch(name.clone())),
            (None, FollowedRef::Tags(pattern)) => Err(FollowProblem::NoTag(pattern.clone())),
        }
    }

    /// A released version with the same files in `paths`, or the same images for the nodes.
    async fn released_like(&self, tip: &str) -> Result<Option<String>, FollowProblem> {
        match &self.query {
            VersionQuery::Branch(branch) => {
                let (tip, released) = (tip.to_owned(), self.released.clone());
                let changes =
                    self.with_git(move |git| remote_history::changed_paths(git, &tip, &released));
                let changes = changes.await?;
                let same = changes.filter(|(_, files)| !branch.watches_any(files));
                Ok(same.map(|(base, _)| base))
            }
            VersionQuery::Tag(_, tag) => {
                let same = platforms::released_like(&self.context, tag, tip, &self.released);
                same.await.map_err(of_registry)
            }
        }
    }

    async fn with_git<T: Send + 'static>(
        &self,
        work: impl FnOnce(&GitTransport) -> Result<T, TransportError> + Send + 'static,
    ) -> Result<T, FollowProblem> {
        let access = self.git.clone();
        let done = tokio::task::spawn_blocking(move || work(&access.open()?)).await;
        done.map_err(anyhow::Error::from)?
            .map_err(|error| match error.kind {
                TransportFault::Throttled => FollowProblem::Throttled(error.why),
                _ => FollowProblem::Repository(format!("{}: {}", self.git.url, error.why)),
            })
    }
}

/// Without a token of its own, a repository gets the worker's token for the same server.
fn git_access(
    context: &FollowContext,
    branch: &FollowedBranch,
    token: Option<&UnnamedFile>,
) -> GitAccess {
    let forge = context.cluster.forge.as_ref();
    let forge = forge.filter(|forge| is_same_server(&forge.address(), &branch.url));
    let repository =
        Some(&context.cluster.repository).filter(|it| is_same_server(&it.url, &branch.url));
    let token = token
        .map(|file| file.path.as_path())
        .or_else(|| Some(&forge?.token_file))
        .or_else(|| repository?.token_file.as_deref());
    let ca_file = forge
        .and_then(|it| it.ca_file.as_deref())
        .or_else(|| repository?.ca_file.as_deref())
        .or(context.config.ca_file.as_deref());
    let user = branch.user.as_ref().or_else(|| Some(&repository?.user));
    let user = user.map_or(DEFAULT_USER, String::as_str);
    GitAccess {
        url: branch.url.clone(),
        token: token.map(|file| (user.to_owned(), absolute(file))),
        extra_ca: ca_file.map(absolute),
        may_redirect: true,
        ..GitAccess::default()
    }
}

fn tag(
    context: &FollowContext,
    snapshot: &Snapshot,
    image: &str,
) -> Result<RegistryTag, FollowProblem> {
    let login = match registry_login(snapshot, ImageName::parse(image).registry) {
        Some((user, name)) => Some((user, secret(context, snapshot, &name)?)),
        None => None,
    };
    let authorities = context.config.ca_file.as_ref().map(fs::read).transpose();
    let authorities = authorities.context("cannot read `ca_file`")?;
    Ok(RegistryTag::new(
        image,
        login,
        &authorities.unwrap_or_default(),
    )?)
}

fn of_registry(error: anyhow::Error) -> FollowProblem {
    match error.downcast_ref() {
        Some(RegistryThrottle(wait)) => FollowProblem::RegistryThrottled(*wait),
        None => FollowProblem::Registry(format!("{error:#}")),
    }
}

/// As for templates, a file in the worker's folder wins over the repository.
fn secret(
    context: &FollowContext,
    snapshot: &Snapshot,
    name: &str,
) -> Result<SecretText, FollowProblem> {
    let config = &context.config;
    let in_folder =
        || age::usable(&fs::read_to_string(config.secrets.as_ref()?.join(name)).ok()?).ok();
    let in_repository = || {
        age::open(
            snapshot.file(&encrypted_secrets::path_of(name))?,
            &config.age_identities,
        )
        .ok()
    };
    in_folder()
        .or_else(in_repository)
        .ok_or_else(|| FollowProblem::NoSecret(name.to_owned()))
}

/// The user, and the name of the password's secret.
fn registry_login(snapshot: &Snapshot, registry: &str) -> Option<(String, String)> {
    let mut files = snapshot
        .entries
        .keys()
        .filter(|path| path.starts_with("registries/"));
    files.find_map(|path| {
        let login = as_tree(path, snapshot.file(path)?).ok()?;
        let field = |key| login.get(key)?.text().map(str::to_owned);
        let password = field("password").filter(|name| encrypted_secrets::is_name(name))?;
        (field("address")? == registry).then_some((field("user")?, password))
    })
}
