//! A followed repository or registry with the credentials for it, and its newest version.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::fd::AsRawFd as _;
use std::path::PathBuf;

use anyhow::Context as _;
use windlass_adapters::registry::RegistryTag;
use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets;
use windlass_model::model::compose_syntax::ImageName;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::as_tree;

use super::context::{FollowContext, absolute, isolated, printed};
use super::forge::ApplicationForge;
use super::order::{GitSettings, server_of};
use super::problem::FollowProblem;
use super::rule::{FollowedBranch, FollowedSource};

pub(super) struct SourceAccess {
    query: VersionQuery,
    pub(super) git: GitSettings,
    pub(super) forge: Option<ApplicationForge>,
    /// Both read the decrypted token from this unnamed file.
    _token: Option<File>,
}

enum VersionQuery {
    Branch(FollowedBranch),
    Tag(String, RegistryTag),
}

impl SourceAccess {
    /// Blocks.
    pub(super) fn open(
        context: &FollowContext,
        snapshot: &Snapshot,
        source: FollowedSource,
    ) -> Result<Self, FollowProblem> {
        match source {
            FollowedSource::Branch(branch) => {
                let token = branch
                    .token
                    .as_ref()
                    .map(|name| secret(context, snapshot, name))
                    .transpose()?;
                Ok(Self::of_branch(context, branch, token)?)
            }
            FollowedSource::Image(image) => {
                let login = match registry_login(snapshot, ImageName::parse(&image).registry) {
                    Some((user, name)) => Some((user, secret(context, snapshot, &name)?)),
                    None => None,
                };
                let authorities = context
                    .config
                    .ca_file
                    .as_ref()
                    .map(fs::read)
                    .transpose()
                    .context("cannot read `ca_file`")?;
                let tag = RegistryTag::new(&image, login, &authorities.unwrap_or_default())?;
                Ok(Self {
                    query: VersionQuery::Tag(image, tag),
                    git: GitSettings::default(),
                    forge: None,
                    _token: None,
                })
            }
        }
    }

    /// Without a token of its own, a repository gets the worker's token for the same server.
    fn of_branch(
        context: &FollowContext,
        branch: FollowedBranch,
        token: Option<SecretText>,
    ) -> anyhow::Result<Self> {
        let server = server_of(&branch.url);
        let forge = context
            .cluster
            .forge
            .as_ref()
            .filter(|forge| server_of(&forge.address()) == server);
        let repository =
            Some(&context.cluster.repository).filter(|it| server_of(&it.url) == server);
        let (file, path) = token.as_ref().map(unnamed_file).transpose()?.unzip();
        let token = path
            .as_deref()
            .or_else(|| Some(&forge?.token_file))
            .or_else(|| repository?.token_file.as_deref())
            .map(absolute);
        let ca_file = forge
            .and_then(|it| it.ca_file.as_deref())
            .or_else(|| repository?.ca_file.as_deref());
        let ca_file = ca_file.or(context.config.ca_file.as_deref()).map(absolute);
        let user = repository.map_or("git", |it| &it.user);
        Ok(Self {
            git: GitSettings::https(&branch.url, user, token.as_deref(), ca_file.as_deref()),
            forge: match &token {
                Some(token) => ApplicationForge::new(context, &branch, token, ca_file.as_deref())?,
                None => None,
            },
            query: VersionQuery::Branch(branch),
            _token: file,
        })
    }

    /// A commit id, or `NAME:TAG@DIGEST`.
    pub(super) async fn newest(&self) -> Result<String, FollowProblem> {
        match &self.query {
            VersionQuery::Branch(branch) => self.newest_commit(branch).await,
            VersionQuery::Tag(image, tag) => match tag.digest().await {
                Ok(digest) => Ok(format!("{image}@{digest}")),
                Err(error) => Err(FollowProblem::Registry(format!("{error:#}"))),
            },
        }
    }

    async fn newest_commit(&self, followed: &FollowedBranch) -> Result<String, FollowProblem> {
        let reference = format!("refs/heads/{}", followed.branch);
        let mut git = isolated("git", 30);
        for (key, value) in &self.git.0 {
            git.args(["-c", &format!("{key}={value}")]);
        }
        let heads =
            printed(git.args(["ls-remote", "--heads", "--", &followed.url, &reference])).await;
        let heads = heads.map_err(|error| FollowProblem::Repository(format!("{error:#}")))?;
        // The pattern also matches the branch `other/refs/heads/main`.
        let commit = heads
            .lines()
            .find_map(|line| line.strip_suffix(&reference)?.strip_suffix('\t'));
        commit
            .map(str::to_owned)
            .ok_or_else(|| FollowProblem::NoBranch(followed.branch.clone()))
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

/// Also returns a path that is valid while the file is open.
fn unnamed_file(secret: &SecretText) -> std::io::Result<(File, PathBuf)> {
    let mut file = tempfile::tempfile_in("/dev/shm").or_else(|_| tempfile::tempfile())?;
    file.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o600))?;
    file.write_all(secret.reveal().as_bytes())?;
    let path = format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd());
    Ok((file, path.into()))
}
