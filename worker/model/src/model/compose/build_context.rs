//! The sources of a build: a commit of another repository, or the files of a folder.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::dockerfile::unportable;
use super::dockerignore::DockerIgnore;
use super::folder;
use super::reader::{StackReader, short};
use super::stack::{Build, PinnedCommit};
use super::text::is_password;
use super::units::normalized;
use crate::codes::definitions as codes;
use crate::ids::{Digest, is_full_commit};
use crate::model::files::{POINTER, is_taken, pointer};
use crate::snapshot::decode;
use crate::yaml::At;

/// Begins the URL of sources in the cluster's own repository: `tree://TREE#COMMIT:FOLDER`. The commit
/// only names the version, and uncommitted files have none.
pub const STORED_TREE: &str = "tree://";
/// In Base64 it must fit into one rendered file.
const LARGEST_CONTEXT: usize = 10 << 20;
const ALL_CONTEXTS: usize = 30 << 20;
const USE_GIT: &str =
    "exclude files in `.dockerignore`, or commit the sources in a Git repository of their own";

pub(super) fn is_url(context: &str) -> bool {
    context
        .split('/')
        .next()
        .is_some_and(|start| start.contains(':'))
}

pub(super) fn git_source(
    reader: &mut StackReader<'_>,
    context: &At<String>,
) -> Option<PinnedCommit> {
    let (url, fragment) = context.split_once('#').unwrap_or((context, ""));
    let (commit, folder) = fragment.split_once(':').unwrap_or((fragment, ""));
    let tree = url.strip_prefix(STORED_TREE);
    let is_git = match url.split_once("://") {
        _ if tree.is_some_and(is_full_commit) => true,
        Some((scheme, _)) => ["https", "http", "ssh", "git"].contains(&scheme),
        None => url.split(':').next().is_some_and(|host| host.contains('@')),
    };
    let (message, hint) = if !is_git || url.starts_with('-') || url.contains(char::is_whitespace) {
        (
            "this is neither a folder nor a Git URL",
            "write `./FOLDER` or `https://HOST/NAME.git#COMMIT`",
        )
    } else if is_password("", url) || has_token(url) {
        (
            "the URL contains a password",
            "remove it, and list the secret `GIT_AUTH_TOKEN` in the build's `secrets`",
        )
    } else if tree.is_some() && !reader.has_stored_sources {
        (
            "your copy of the component `stacks` cannot build stored sources",
            "run `windlass component update`",
        )
    } else if !(is_full_commit(commit) || tree.is_some() && commit.is_empty()) {
        (
            "the URL names no commit, and a branch or tag can move",
            "end it with `#` and all 40 digits of a commit, which `git ls-remote URL` lists",
        )
    } else if let Some(folder) = normalized(folder) {
        return Some(PinnedCommit {
            url: url.to_owned(),
            commit: commit.to_ascii_lowercase(),
            folder,
        });
    } else {
        (
            "the folder is outside of that repository",
            "write `URL#COMMIT:FOLDER`",
        )
    };
    reader.error(codes::WRONG_VALUE, context, message, hint);
    None
}

/// Forges take a token in place of the user's name, and no token is as short as a usual name.
fn has_token(url: &str) -> bool {
    let login = url.split('/').nth(2).and_then(|host| host.split_once('@'));
    url.starts_with("http") && login.is_some_and(|(user, _)| user.len() >= 26)
}

/// Its path in the repository.
pub(super) fn local_folder(reader: &mut StackReader<'_>, context: &At<String>) -> Option<String> {
    let path = normalized(&format!("{}/{}", reader.folder, context.value));
    // Those have the cluster's definitions and secrets, or are left out of snapshots.
    let is_free = |path: &String| {
        !path.starts_with('.') && !is_taken(path.split('/').next().unwrap_or_default())
    };
    let path = path
        .filter(is_free)
        .filter(|_| !context.starts_with(['/', '~']));
    if path.is_none() {
        let message = format!("`{}` cannot be a build context", short(context));
        let hint = format!(
            "move the sources to {}/app and write `./app`, or write a Git URL",
            reader.folder
        );
        reader.error(codes::STACK_FILE, context, &message, &hint);
    }
    path
}

/// Adds the Dockerfile, and the folder's files without those that `.dockerignore` excludes.
pub(super) fn pack(
    reader: &mut StackReader<'_>,
    root: &str,
    build: &mut Build,
    at: &At<String>,
) -> Option<()> {
    let snapshot = reader.snapshot;
    let dockerfile =
        normalized(&format!("{root}/{}", build.settings.dockerfile)).unwrap_or_default();
    if build.settings.dockerfile_inline.is_none() {
        let Some(bytes) = snapshot.file(&dockerfile) else {
            let message = format!(
                "{} has no `{}`",
                short(root),
                short(&build.settings.dockerfile)
            );
            let hint =
                "add the file, which Git must not ignore, or correct `context` and `dockerfile`";
            reader.error(codes::STACK_FILE, at, &message, hint);
            return None;
        };
        reader.charge(bytes.len())?;
        reader.state.inputs.insert(dockerfile.clone());
        let text = String::from_utf8_lossy(bytes);
        for finding in unportable(&dockerfile, &text) {
            reader.report(finding);
        }
        build.instructions = text.lines().map(str::to_owned).collect();
    }
    let rules = ignore_rules(reader, root, &dockerfile, at)?;
    // Otherwise each changed setting would build a new image.
    let settings = [reader.file.to_owned(), format!("{}/.env", reader.folder)];
    let mut data = Vec::new();
    for (path, bytes) in folder::files(snapshot, root) {
        reader.charge(path.len())?;
        if rules.excludes(path) || settings.contains(&format!("{root}/{path}")) {
            continue;
        }
        reader.state.packed += bytes.len();
        if data.len() + bytes.len() > LARGEST_CONTEXT || reader.state.packed > ALL_CONTEXTS {
            let message = "this build's files exceed 10 MiB, or those of all builds 30 MiB";
            reader.error(codes::STACK_LIMIT, at, message, USE_GIT);
            return None;
        }
        if bytes.starts_with(POINTER) {
            reader.report(pointer(&format!("{root}/{path}")));
        }
        // Snapshots have no modes.
        let is_program = bytes.starts_with(b"#!") || bytes.starts_with(b"\x7fELF");
        let mode = if is_program { "755" } else { "644" };
        build.files.push(format!(
            "{mode} {} {} {path}",
            Digest::of(bytes).short(),
            bytes.len()
        ));
        data.extend_from_slice(bytes);
    }
    // Each rendered file lists its inputs, so the folder stands for what may be thousands.
    reader.state.inputs.insert(format!("{root}/"));
    build.data = STANDARD.encode(data);
    Some(())
}

/// As in BuildKit, a Dockerfile's own file takes the place of the folder's.
fn ignore_rules(
    reader: &mut StackReader<'_>,
    root: &str,
    dockerfile: &str,
    at: &At<String>,
) -> Option<DockerIgnore> {
    let snapshot = reader.snapshot;
    let bytes = (snapshot.file(&format!("{dockerfile}.dockerignore")))
        .or_else(|| snapshot.file(&format!("{root}/.dockerignore")))
        .unwrap_or_default();
    reader.charge(bytes.len())?;
    let rules = DockerIgnore::new(&decode(bytes));
    if rules.is_none() {
        let message = "its `.dockerignore` has a malformed pattern, or more than 1000";
        let hint = "close each `[`, or write it as `\\[`";
        reader.error(codes::STACK_FILE, at, message, hint);
    }
    rules
}
