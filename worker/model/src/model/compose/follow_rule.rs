//! Reads `x-follow` from the stacks, for the worker and for `check`.

use std::collections::BTreeMap;

use globset::Glob;
use serde::{Deserialize, Serialize};

use super::build_context::STORED_TREE;
use super::dockerignore::DockerIgnore;
use super::folder::COMPOSE_FILES;
pub use super::followed_ref::{FollowedRef, listed_id};
use super::image_name::ImageName;
use super::reader::StackReader;
use super::units::normalized;
use crate::codes::definitions as codes;
use crate::encrypted_secrets;
use crate::ids::is_full_commit;
use crate::model::git_address::{fetch_url, repository_key};
use crate::model::names::Label;
use crate::snapshot::Snapshot;
use crate::yaml::{At, Written, YamlContent, as_tree};

pub const KEY: &str = "x-follow";
pub const FORGES: [&str; 4] = ["github", "gitlab", "gitea", "forgejo"];

/// It has nothing that a release changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowRule {
    pub stack: String,
    /// The stack's Compose file.
    pub file: String,
    pub source: FollowedSource,
}

impl FollowRule {
    pub fn branch(&self) -> Option<&FollowedBranch> {
        match &self.source {
            FollowedSource::Branch(branch) => Some(branch),
            FollowedSource::Image(_) => None,
        }
    }

    /// The commit, or the `NAME:TAG@DIGEST`, that the stack has in this snapshot.
    pub fn current_version(&self, snapshot: &Snapshot) -> Option<String> {
        let document = as_tree(&self.file, snapshot.file(&self.file)?).ok()?;
        let FollowedSource::Image(followed) = &self.source else {
            let commit = document.get("x-source")?.get("commit")?.text()?;
            return is_full_commit(commit).then(|| commit.to_owned());
        };
        let mut services = document.get("services")?.entries().iter();
        services.find_map(|(_, service)| {
            let image = service.get("image")?.text()?;
            (image.split_once('@')?.0 == followed).then(|| image.to_owned())
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "a stack has only a few")]
pub enum FollowedSource {
    Branch(FollowedBranch),
    /// `NAME:TAG`.
    Image(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowedBranch {
    pub url: String,
    pub reference: FollowedRef,
    /// Only a change to these is released. Empty for all files.
    pub paths: Vec<String>,
    /// The name of a secret.
    pub token: Option<String>,
    pub user: Option<String>,
    /// One of [`FORGES`].
    pub forge: Option<String>,
    pub wait_for_ci: bool,
    /// The only other URLs that are fetched.
    pub submodules: Vec<String>,
    pub compose_file: Option<String>,
    pub compose_blob: Option<String>,
}

impl FollowedBranch {
    /// Whether `paths` selects one of these files.
    pub fn watches_any(&self, files: &[String]) -> bool {
        let is_open = self.paths.first().is_none_or(|it| it.starts_with('!'));
        let patterns = [if is_open { "**" } else { "" }, &self.paths.join("\n")].join("\n");
        DockerIgnore::new(&patterns).is_none_or(|it| files.iter().any(|file| it.excludes(file)))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
enum Mistake {
    #[error(
        "`x-follow` has only the keys branch, tag, paths, url, token, user, forge, wait_for_ci and submodules"
    )]
    UnknownKey,
    #[error("name a branch, as in `x-follow: main`, or tags, as in `x-follow: {{ tag: \"v*\" }}`")]
    Branch,
    #[error("write either `branch`, or `tag` with a pattern such as \"v*\"")]
    Tag,
    #[error("write a list of patterns from the repository's root, such as [shop, \"!**/*.md\"]")]
    Paths,
    #[error("write an HTTPS URL without a login")]
    Url,
    #[error("write the token's user name, without spaces or `:`")]
    User,
    #[error("write true or false")]
    Switch,
    #[error("write github, gitlab, gitea or forgejo")]
    Forge,
    #[error("`token` must name a secret")]
    Token,
    #[error("write a list of Git URLs")]
    Submodules,
    #[error("`x-follow` needs an HTTPS or SSH URL without a login in `x-source.repository`")]
    Repository,
    #[error(
        "`x-follow` needs a service that is built from a stored commit (`app release --pin`); for an image, write it in the service"
    )]
    NotStored,
    #[error("`x-follow` in a service needs an `image` without variables, and no `build`")]
    Image,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{file}:{line}: {mistake}")]
pub struct InvalidFollowRule {
    file: String,
    line: u32,
    mistake: Mistake,
}

/// By stack.
pub fn all(snapshot: &Snapshot) -> BTreeMap<String, Result<Vec<FollowRule>, InvalidFollowRule>> {
    let stacks = snapshot.entries.keys().filter_map(|file| {
        let (stack, name) = file.strip_prefix("stacks/")?.split_once('/')?;
        let is_stack = COMPOSE_FILES.contains(&name) && stack.parse::<Label>().is_ok();
        let bytes = snapshot.file(file).filter(|_| is_stack)?;
        let text = str::from_utf8(bytes)
            .ok()
            .filter(|text| text.contains(KEY))?;
        Some((stack.to_owned(), of_stack(stack, file, text)))
    });
    stacks.collect()
}

/// The rules that follow a branch or the tags of these repositories, each given by its [`repository_key`].
pub fn of_repositories(snapshot: &Snapshot, keys: &[String]) -> Vec<FollowRule> {
    let is_meant = |url: &str| keys.contains(&repository_key(url));
    // `x-follow.url` may name another host than the one that developers push to.
    let is_written = |file: &str| {
        let document = as_tree(file, snapshot.file(file)?).ok()?;
        Some(is_meant(
            document.get("x-source")?.get("repository")?.text()?,
        ))
    };
    let rules = all(snapshot).into_values().flatten().flatten();
    let rules = rules.filter(|rule| {
        rule.branch()
            .is_some_and(|branch| is_meant(&branch.url) || is_written(&rule.file) == Some(true))
    });
    rules.collect()
}

/// A file that is no YAML has no rules; its roll reports it.
pub fn of_stack(stack: &str, file: &str, text: &str) -> Result<Vec<FollowRule>, InvalidFollowRule> {
    let Ok(document) = as_tree(file, text.as_bytes()) else {
        return Ok(Vec::new());
    };
    let mut mistakes = Vec::new();
    let sources = sources(&document, text, &mut mistakes);
    if let Some(first) = mistakes.first() {
        return Err(InvalidFollowRule {
            file: file.to_owned(),
            line: first.line,
            mistake: first.value,
        });
    }
    let rule = |source| FollowRule {
        stack: stack.to_owned(),
        file: file.to_owned(),
        source,
    };
    Ok(sources.into_iter().map(rule).collect())
}

/// Only warns, because such a stack is deployed all the same.
pub(super) fn check(reader: &mut StackReader<'_>, document: &Written) {
    let text = String::from_utf8_lossy(reader.snapshot.file(reader.file).unwrap_or_default());
    let mut mistakes = Vec::new();
    sources(document, &text, &mut mistakes);
    for mistake in mistakes {
        let message = "`x-follow` is invalid, so the worker releases nothing for this stack";
        let hint = mistake.value.to_string();
        reader.warn(codes::STACK_IGNORED, &mistake, message, &hint);
    }
}

fn sources(document: &Written, text: &str, mistakes: &mut Vec<At<Mistake>>) -> Vec<FollowedSource> {
    let mut sources = Vec::new();
    if let Some(node) = document.get(KEY).filter(|node| switch(node) != Some(false)) {
        if !text.contains(STORED_TREE) {
            mistakes.push(node.with(Mistake::NotStored));
        }
        sources.push(FollowedSource::Branch(branch(document, node, mistakes)));
    }
    let services = document.get("services").into_iter();
    for (_, service) in services.flat_map(|all| all.entries()) {
        let Some(node) = service.get(KEY) else {
            continue;
        };
        let image = service.get("image").and_then(|image| image.text());
        let image = image.filter(|image| !image.contains('$') && service.get("build").is_none());
        match (switch(node), image) {
            (Some(false), _) => {}
            (None, _) => mistakes.push(node.with(Mistake::Switch)),
            (_, None) => mistakes.push(node.with(Mistake::Image)),
            (_, Some(image)) => sources.extend(tagged(image).map(FollowedSource::Image)),
        }
    }
    sources
}

/// The result counts only if no mistake was added.
fn branch(document: &Written, node: &Written, mistakes: &mut Vec<At<Mistake>>) -> FollowedBranch {
    let source = |key| document.get("x-source")?.get(key)?.text();
    let url = source("repository").and_then(fetch_url);
    mistakes.extend(url.is_none().then(|| node.with(Mistake::Repository)));
    let mut followed = FollowedBranch {
        url: url.unwrap_or_default(),
        reference: reference(node, mistakes),
        paths: Vec::new(),
        token: None,
        user: None,
        forge: None,
        wait_for_ci: false,
        submodules: Vec::new(),
        compose_file: source("file").map(str::to_owned),
        compose_blob: source("compose_blob").map(str::to_owned),
    };
    for (key, value) in node.entries() {
        let mistake = read_key(&mut followed, key, value).err();
        mistakes.extend(mistake.map(|it| key.with(it)));
    }
    followed
}

fn reference(node: &Written, mistakes: &mut Vec<At<Mistake>>) -> FollowedRef {
    if let Some(tag) = node.get("tag") {
        let pattern = tag.text().unwrap_or_default();
        let is_pattern = is_word(pattern) && Glob::new(pattern).is_ok();
        if !is_pattern || node.get("branch").is_some() {
            mistakes.push(tag.with(Mistake::Tag));
        }
        return FollowedRef::Tags(pattern.to_owned());
    }
    let branch = node.get("branch").unwrap_or(node);
    let name = branch.text().unwrap_or_default();
    if !is_word(name) || name == "true" || name.contains(['*', '?', '[']) {
        mistakes.push(branch.with(Mistake::Branch));
    }
    FollowedRef::Branch(name.to_owned())
}

fn read_key(followed: &mut FollowedBranch, key: &str, value: &Written) -> Result<(), Mistake> {
    let text = value.text().unwrap_or_default();
    let valid = |is_valid: bool, mistake| is_valid.then(|| Some(text.to_owned())).ok_or(mistake);
    match key {
        "branch" | "tag" => {}
        "paths" => followed.paths = paths(value).ok_or(Mistake::Paths)?,
        "url" => followed.url = fetch_url(text).ok_or(Mistake::Url)?,
        "token" => followed.token = valid(encrypted_secrets::is_name(text), Mistake::Token)?,
        "user" => followed.user = valid(is_word(text), Mistake::User)?,
        "forge" => followed.forge = valid(FORGES.contains(&text), Mistake::Forge)?,
        "wait_for_ci" => followed.wait_for_ci = switch(value).ok_or(Mistake::Switch)?,
        "submodules" => followed.submodules = urls(value).ok_or(Mistake::Submodules)?,
        _ => return Err(Mistake::UnknownKey),
    }
    Ok(())
}

fn is_word(text: &str) -> bool {
    !text.is_empty() && !text.contains([':', ' ', '\n'])
}

/// A pattern that can match nothing would stop releases without a word.
fn paths(list: &Written) -> Option<Vec<String>> {
    let patterns = list.items().iter().map(|item| {
        let pattern = item.text()?.trim();
        let path = normalized(pattern.strip_prefix('!').unwrap_or(pattern))?;
        let is_usable = !path.is_empty() && !pattern.contains(['#', '\n', '{']);
        is_usable.then(|| pattern.to_owned())
    });
    let patterns: Vec<String> = patterns.collect::<Option<_>>()?;
    DockerIgnore::new(&patterns.join("\n"))?;
    Some(patterns).filter(|it| !it.is_empty())
}

fn urls(list: &Written) -> Option<Vec<String>> {
    match &list.value {
        YamlContent::List(items) => items.iter().map(|item| fetch_url(item.text()?)).collect(),
        _ => None,
    }
}

fn switch(node: &Written) -> Option<bool> {
    node.text()?.to_ascii_lowercase().parse().ok()
}

/// `NAME:TAG`; `None` for an image that is pinned to a digest alone.
pub fn tagged(image: &str) -> Option<String> {
    let name = ImageName::parse(image);
    (name.tag.is_some() || name.digest.is_none())
        .then(|| format!("{}:{}", name.repository, name.tag.unwrap_or("latest")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistake_has_its_line() {
        for (text, expected) in [
            ("x-follow: main", Ok(1)),
            ("x-follow: false", Ok(0)),
            ("x-follow: true", Err((2, Mistake::Branch))),
            ("x-follow: { tag: 'v*', paths: shop, user: a+b }", Ok(1)),
            ("x-follow: { tag: 'v[' }", Err((2, Mistake::Tag))),
            ("x-follow: { tag: v1, branch: a }", Err((2, Mistake::Tag))),
            ("x-follow: { tag: v1, paths: [] }", Err((2, Mistake::Paths))),
            ("x-follow: { tag: v1, paths: . }", Err((2, Mistake::Paths))),
            (
                "x-follow:\n  branch: main\n  wait: true",
                Err((4, Mistake::UnknownKey)),
            ),
            (
                "x-follow: { branch: main, token: ../key }",
                Err((2, Mistake::Token)),
            ),
            (
                "services: { a: { image: a, x-follow: true }, b: { image: b } }",
                Ok(1),
            ),
            (
                "services: { a: { image: 'a@sha256:0', x-follow: true } }",
                Ok(0),
            ),
            (
                "services: { a: { image: 'a:$TAG', x-follow: true } }",
                Err((2, Mistake::Image)),
            ),
        ] {
            let file =
                format!("x-source: {{ repository: 'https://example.org/a' }} # tree://\n{text}\n");
            let read = of_stack("shop", "compose.yaml", &file).map(|rules| rules.len());
            assert_eq!(read.map_err(|it| (it.line, it.mistake)), expected, "{text}");
        }
    }

    #[test]
    fn paths_select_the_files_that_release() {
        for (paths, file, is_watched) in [
            ("[shop, lib/*.js]", "shop/src/a.js", true),
            ("[shop, lib/*.js]", "lib/a.js", true),
            ("[shop, lib/*.js]", "shopping/a.js", false),
            ("[./shop/]", "shop/a.js", true),
            ("['shop/**', '!**/*.md']", "shop/README.md", false),
            ("['!docs']", "docs/a.md", false),
            ("['!docs']", "src/a.js", true),
        ] {
            let text = format!(
                "x-source: {{ repository: 'https://example.org/a' }} # tree://\nx-follow: {{ branch: main, paths: {paths} }}"
            );
            let rules = of_stack("shop", "compose.yaml", &text).unwrap();
            let watches = rules[0].branch().unwrap().watches_any(&[file.to_owned()]);
            assert_eq!(watches, is_watched, "{paths} {file}");
        }
    }
}
