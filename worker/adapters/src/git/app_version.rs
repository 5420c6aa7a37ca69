//! Reads an application's version from its stack's folder. It loads no model, because a history has
//! hundreds of commits, and some of them were refused.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use git2::{Oid, Repository, Tree};
use windlass_engine::releases::AppVersion;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::Digest;
use windlass_model::model::compose_syntax::{
    COMPOSE_FILES, ImageName, expanded, first_assignment, is_backend, is_proxy,
};
use windlass_model::yaml::{Written, as_tree};

use super::tree::small_file;

/// Characters of a digest that name a version.
const SHORT_DIGEST: usize = 12;

pub(super) fn entries(tree: &Tree<'_>) -> BTreeMap<String, Oid> {
    let named =
        |it: git2::TreeEntry<'_>| (String::from_utf8_lossy(it.name_bytes()).into(), it.id());
    tree.iter().map(named).collect_map()
}

/// `None` without a readable Compose file.
pub(super) fn read(repository: &Repository, stack: Oid) -> Option<AppVersion> {
    let folder = repository.find_tree(stack).ok()?;
    let file = |name: &str| small_file(repository, &folder, name);
    let compose = as_tree("", &COMPOSE_FILES.into_iter().find_map(file)?).ok()?;
    let variables = variables(&String::from_utf8_lossy(&file(".env").unwrap_or_default()));
    let value = |node: &Written| expanded(node.text()?, &variables);
    let source = |key: &str| value(compose.get("x-source")?.get(key)?);
    let (mut origins, mut names) = (BTreeMap::new(), Vec::new());
    for (service, keys) in compose.get("services")?.entries() {
        let policy = keys.get("pull_policy").and_then(|it| it.text());
        let image = keys.get("image").filter(|_| policy != Some("build"));
        let (origin, name) = match (image.and_then(value), keys.get("build")) {
            // An older database may be unable to read its files, so no rollback changes it.
            (Some(image), _) if is_backend(&image) => continue,
            (Some(image), _) => (image.clone(), image_version(&image)),
            (None, Some(build)) => {
                let path = value(build.get("context").unwrap_or(build)).unwrap_or_default();
                let digest = context_digest(repository, &folder, &path);
                (digest.to_string(), digest.short())
            }
            (None, None) => continue,
        };
        let rank = (is_proxy(&origin), keys.get("ports").is_none(), names.len());
        names.push((rank, name));
        origins.insert(service.value.clone(), origin);
    }
    let commit = source("commit");
    let own = commit.as_deref().map(|id| format!("{id:.7}"));
    let main = names.into_iter().min().map(|(_, name)| name);
    Some(AppVersion {
        name: own.or(main).unwrap_or_default(),
        subject: source("subject"),
        commit,
        origins,
    })
}

fn variables(dotenv: &str) -> BTreeMap<String, String> {
    let assignments = dotenv.lines().filter_map(first_assignment);
    let values = assignments
        .filter_map(|(name, value)| Some((name.to_owned(), expanded(&value?, &BTreeMap::new())?)));
    values.collect_map()
}

fn image_version(image: &str) -> String {
    let name = ImageName::parse(image);
    let digest = name
        .digest
        .and_then(|it| it.split_once(':')?.1.get(..SHORT_DIGEST));
    match (name.tag, digest) {
        (Some(tag), Some(digest)) => format!("{tag}@{digest}"),
        (tag, digest) => tag.or(digest).unwrap_or("latest").to_owned(),
    }
}

/// A context that is no folder of the stack, such as a Git URL, is its own content.
fn context_digest(repository: &Repository, stack: &Tree<'_>, context: &str) -> Digest {
    let parts = Path::new(context).components();
    let path = PathBuf::from_iter(parts.filter(|it| *it != Component::CurDir));
    let is_whole = path.as_os_str().is_empty();
    let id = match is_whole {
        true => Some(stack.id()),
        false => stack.get_path(&path).ok().map(|it| it.id()),
    };
    let Some(tree) = id.and_then(|id| repository.find_tree(id).ok()) else {
        return Digest::of(context.as_bytes());
    };
    let mut files = entries(&tree);
    files.retain(|name, _| !(is_whole && is_setting(name)));
    Digest::of_parts(
        files
            .iter()
            .flat_map(|(name, id)| [name.as_bytes(), id.as_bytes()]),
    )
}

fn is_setting(file: &str) -> bool {
    COMPOSE_FILES.contains(&file) || file.split('.').skip(1).any(|part| part == "env")
}
