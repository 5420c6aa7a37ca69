//! Reads an application's version from its stack's folder. It loads no model, because a history has
//! hundreds of commits, and some of them were refused.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use git2::{Oid, Repository, Tree};
use windlass_engine::releases::AppVersion;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::Digest;
use windlass_model::model::compose_syntax::{
    COMPOSE_FILES, ImageName, expanded, first_assignment, is_backend, is_proxy,
};
use windlass_model::yaml::{Written, YamlContent, as_tree};

use super::tree::small_file;

/// Characters of a digest that name a version.
const SHORT_DIGEST: usize = 12;

pub(super) fn entries(tree: &Tree<'_>) -> BTreeMap<String, Oid> {
    let named =
        |it: git2::TreeEntry<'_>| (String::from_utf8_lossy(it.name_bytes()).into(), it.id());
    tree.iter().map(named).collect_map()
}

/// `None` without a readable Compose file.
pub fn read(repository: &Repository, stack: Oid) -> Option<AppVersion> {
    let folder = repository.find_tree(stack).ok()?;
    let file = |name: &str| small_file(repository, &folder, name);
    let compose = as_tree("", &COMPOSE_FILES.into_iter().find_map(file)?).ok()?;
    let variables = variables(&String::from_utf8_lossy(&file(".env").unwrap_or_default()));
    let value = |node: &Written| expanded(node.text()?, &variables);
    let source = |key: &str| value(compose.get("x-source")?.get(key)?);
    let services = compose.get("services")?.entries();
    let env_files = services.iter().flat_map(|(_, keys)| env_files(keys));
    let mut settings = BTreeSet::from_iter(env_files.filter_map(value).map(|path| relative(&path)));
    settings.extend(COMPOSE_FILES.into_iter().chain([".env"]).map(PathBuf::from));
    let (mut origins, mut names) = (BTreeMap::new(), Vec::new());
    for (service, keys) in services {
        let policy = keys.get("pull_policy").and_then(|it| it.text());
        let image = keys.get("image").filter(|_| policy != Some("build"));
        let (origin, name) = match (image.and_then(value), keys.get("build")) {
            // An older database may be unable to read its files, so no rollback changes it.
            (Some(image), _) if is_backend(&image) => continue,
            (Some(image), _) => (image.clone(), image_version(&image)),
            (None, Some(build)) => {
                let path = value(build.get("context").unwrap_or(build)).unwrap_or_default();
                let digest = context_digest(repository, &folder, &path, &settings);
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

/// The paths of a service's `env_file`, as they are written.
fn env_files(service: &Written) -> impl Iterator<Item = &Written> {
    let items = service.get("env_file").map(|node| match &node.value {
        YamlContent::List(items) => items.as_slice(),
        _ => std::slice::from_ref(node),
    });
    let items = items.into_iter().flatten();
    items.map(|item| item.get("path").unwrap_or(item))
}

fn relative(path: &str) -> PathBuf {
    let parts = Path::new(path).components();
    parts.filter(|it| *it != Component::CurDir).collect()
}

/// A context that is no folder of the stack, such as a Git URL, is its own content.
fn context_digest(
    repository: &Repository,
    stack: &Tree<'_>,
    context: &str,
    settings: &BTreeSet<PathBuf>,
) -> Digest {
    let path = relative(context);
    let id = match path.as_os_str().is_empty() {
        true => Some(stack.id()),
        false => stack.get_path(&path).ok().map(|it| it.id()),
    };
    let digest = id.and_then(|id| folder_digest(repository, id, &path, settings));
    digest.unwrap_or_else(|| Digest::of(context.as_bytes()))
}

/// The digest of a folder without the `settings`, which are no part of a version. `None` for a file,
/// and for a folder with nothing else.
fn folder_digest(
    repository: &Repository,
    id: Oid,
    path: &Path,
    settings: &BTreeSet<PathBuf>,
) -> Option<Digest> {
    let mut parts = Vec::new();
    for (name, id) in entries(&repository.find_tree(id).ok()?) {
        let path = path.join(&name);
        let content = match settings.iter().any(|it| it.starts_with(&path)) {
            true => folder_digest(repository, id, &path, settings).map(|it| it.to_string()),
            false => Some(id.to_string()),
        };
        parts.extend(
            content
                .into_iter()
                .flat_map(|content| [name.clone(), content]),
        );
    }
    (!parts.is_empty()).then(|| Digest::of_parts(parts.iter().map(String::as_bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const COMPOSE: &str =
        "services: { web: { build: ., env_file: [./vars, { path: conf/vars }] } }";

    /// The version of a stack in which this file is edited.
    fn version(repository: &Repository, edited: &str) -> AppVersion {
        let mut update = git2::build::TreeUpdateBuilder::new();
        for path in [
            "compose.yaml",
            ".env",
            "vars",
            "conf/vars",
            "conf/code",
            "code.env",
        ] {
            let text = format!("{COMPOSE}\n# {}\n", path == edited);
            let blob = repository.blob(text.as_bytes()).unwrap();
            update.upsert(path, blob, git2::FileMode::Blob).unwrap();
        }
        let empty = repository.treebuilder(None).unwrap().write().unwrap();
        let tree = update.create_updated(repository, &repository.find_tree(empty).unwrap());
        read(repository, tree.unwrap()).unwrap()
    }

    #[test]
    fn the_env_files_in_a_build_context_are_no_part_of_its_version() {
        let dir = tempfile::tempdir().unwrap();
        let repository = Repository::init_bare(dir.path()).unwrap();
        for (edited, is_like) in [
            ("compose.yaml", true),
            (".env", true),
            ("vars", true),
            ("conf/vars", true),
            ("conf/code", false),
            ("code.env", false),
        ] {
            let found = version(&repository, edited).is_like(&version(&repository, ""));
            assert_eq!(found, is_like, "{edited}");
        }
    }
}
