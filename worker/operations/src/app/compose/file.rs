//! A Compose file that is being edited. A value is replaced where it is written, so an anchor keeps
//! serving all its aliases.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, ensure};
use windlass_model::collect::prefer;
use windlass_model::model::compose_syntax::expanded;
use windlass_model::yaml::{Written, YamlContent, as_tree};

use crate::app::image;
use crate::app::names::normalized;
use crate::setup::yaml_edit;
use crate::setup::yaml_edit::scalar;

/// The keys of `x-source` that name the released commit.
pub(crate) const RELEASE_KEYS: [&str; 3] = ["commit", "subject", "time"];
const ENCRYPTED_KEY: &str = "encrypted";

/// An entry of `env_file`.
pub(crate) struct EnvFileEntry {
    /// The path from the Compose file's folder.
    pub(crate) path: String,
    pub(crate) is_raw: bool,
    pub(crate) is_required: bool,
}

#[derive(Clone)]
pub(crate) struct ComposeFile {
    /// The path that messages name.
    pub(crate) path: String,
    pub(crate) text: String,
    pub(crate) tree: Written,
    /// The variables of `.env` that are no secrets.
    pub(crate) variables: BTreeMap<String, String>,
}

impl ComposeFile {
    pub(crate) fn parse(path: &str, text: String) -> Result<Self> {
        let file = Self {
            path: path.to_owned(),
            tree: tree_of(path, &text)?,
            text,
            variables: BTreeMap::new(),
        };
        ensure!(
            !file.section("services").is_empty(),
            "{path} has no `services`"
        );
        Ok(file)
    }

    pub(crate) fn place(&self, node: &Written) -> String {
        format!("{}:{}", self.path, node.line)
    }

    pub(crate) fn section(&self, key: &str) -> Vec<(String, Written)> {
        let entries = self.tree.get(key).into_iter().flat_map(|map| map.entries());
        entries
            .map(|(name, node)| (name.value.clone(), node.clone()))
            .collect()
    }

    /// The services that no profile switches off.
    pub(crate) fn services(&self) -> Vec<(String, Written)> {
        let active = self.variables.get("COMPOSE_PROFILES");
        let is_active = |profile: &Written| {
            let mut names = active.iter().flat_map(|list| list.split(','));
            names.any(|name| name == "*" || profile.text() == Some(name.trim()))
        };
        let mut services = self.section("services");
        services.retain(|(_, service)| {
            let profiles = items(service, "profiles");
            profiles.is_empty() || profiles.iter().any(is_active)
        });
        services
    }

    pub(crate) fn service(&self, name: &str) -> Result<Written> {
        let found = self.tree.get("services").and_then(|all| all.get(name));
        found
            .cloned()
            .with_context(|| format!("{} has no service {name}", self.path))
    }

    pub(crate) fn value(&self, node: &Written) -> Option<String> {
        expanded(node.text()?, &self.variables)
    }

    pub(crate) fn field(&self, map: &Written, key: &str) -> Option<String> {
        self.value(map.get(key)?)
    }

    /// A key of `x-source`.
    pub(crate) fn source(&self, key: &str) -> Option<String> {
        self.field(self.tree.get("x-source")?, key)
    }

    /// Sets or removes a key of `x-source`.
    pub(crate) fn set_source(&mut self, key: &str, value: Option<&str>) -> Result<()> {
        let Some(value) = value else {
            return self.edit(|text| yaml_edit::remove_key(text, &["x-source"], key));
        };
        self.edit(|text| yaml_edit::set(text, &["x-source", key], &inert(value)))
    }

    /// The files below `root` that the stack has as secrets, so that its stored sources must not.
    pub(crate) fn encrypted_files(&self, root: &Path) -> Vec<PathBuf> {
        let source = self.tree.get("x-source").into_iter();
        let listed = source.flat_map(|source| items(source, ENCRYPTED_KEY));
        Vec::from_iter(listed.filter_map(|item| Some(root.join(self.value(item)?))))
    }

    pub(crate) fn add_encrypted_files(&mut self, paths: &BTreeSet<String>) -> Result<()> {
        let known = self.encrypted_files(Path::new("")).into_iter();
        let known = BTreeSet::from_iter(known.map(|path| path.display().to_string()));
        if paths.is_subset(&known) {
            return Ok(());
        }
        let all = list(known.union(paths).map(|path| inert(path)));
        self.edit(|text| yaml_edit::set(text, &["x-source", ENCRYPTED_KEY], &all))
    }

    /// The keys that the services of a generated file share.
    pub(crate) fn app_anchor(&self) -> Option<&Written> {
        let anchor = self.tree.get("x-app");
        anchor.filter(|it| it.is_map() && self.text.contains("\nx-app: &app\n"))
    }

    /// A service's env files, except for those with an absolute path.
    pub(crate) fn env_files(&self, service: &Written) -> Vec<EnvFileEntry> {
        let entries = items(service, "env_file").iter().filter_map(|item| {
            let path = self.value(short_or(item, "path")?)?;
            (!path.starts_with(['/', '~'])).then(|| EnvFileEntry {
                path: normalized(Path::new(&path)).display().to_string(),
                is_raw: item.get("format").is_some(),
                is_required: self.field(item, "required").is_none_or(|it| it != "false"),
            })
        });
        entries.collect()
    }

    /// Adds a named volume to the top-level `volumes`. A data folder needs no entry.
    pub(crate) fn declare_volume(&mut self, name: &str) -> Result<()> {
        let declared = self.tree.get("volumes").and_then(|all| all.get(name));
        if name.starts_with('.') || declared.is_some() {
            return Ok(());
        }
        self.edit(|text| yaml_edit::set(text, &["volumes", name], "{}"))
    }

    pub(crate) fn dockerfile(&self, service: &Written) -> String {
        let named = service
            .get("build")
            .and_then(|build| self.field(build, "dockerfile"));
        named.unwrap_or_else(|| "Dockerfile".to_owned())
    }

    /// The build context or the image.
    pub(crate) fn origin(&self, service: &Written) -> Option<String> {
        if !is_built(service) {
            return self.field(service, "image");
        }
        context(service).map_or_else(|| Some(".".to_owned()), |node| self.value(node))
    }

    /// The services that run the owner's application: all with the origin of the one that is named,
    /// or else with the only origin that is built or is not a database or proxy.
    pub(crate) fn application(&self, named: Option<&str>) -> Result<Vec<(String, Written)>> {
        let mut services = self.services();
        services.retain(|(_, service)| is_built(service) || service.get("image").is_some());
        if let Some(name) = named {
            let origin = self.origin(&self.service(name)?);
            services.retain(|(_, service)| self.origin(service) == origin);
            services.sort_by_key(|(other, _)| other != name);
        } else {
            prefer(&mut services, |(_, service)| is_built(service));
            prefer(&mut services, |(_, service)| {
                !image::is_companion(&self.origin(service).unwrap_or_default())
            });
            services.sort_by_key(|(_, service)| items(service, "ports").is_empty());
        }
        let (_, first) = services
            .first()
            .context("give a --service that has `image` or `build`")?;
        let names: Vec<&str> = services.iter().map(|(name, _)| name.as_str()).collect();
        let mut origins = services.iter().map(|(_, service)| self.origin(service));
        ensure!(
            origins.all(|origin| origin == self.origin(first)),
            "the services have different images: give --service with one of {}",
            names.join(", ")
        );
        Ok(services)
    }

    pub(crate) fn edit(&mut self, edit: impl FnOnce(&str) -> Result<String>) -> Result<()> {
        self.text = edit(&self.text).with_context(|| self.path.clone())?;
        self.tree = tree_of(&self.path, &self.text)?;
        Ok(())
    }

    /// Services that inherit the key from this one change with it.
    pub(crate) fn set(&mut self, service: &str, key: &str, value: &str) -> Result<()> {
        self.edit(|text| yaml_edit::set_inherited(text, ["services", service, key], value))
    }

    pub(crate) fn append(&mut self, service: &str, key: &str, item: &str) -> Result<()> {
        let path = ["services", service, key];
        // A list that is shared through an anchor must be written anew.
        self.edit(|text| yaml_edit::append(text, &path, item))
            .or_else(|_| {
                let old = self.service(service)?;
                let old = items(&old, key).iter().map(flow);
                self.set(service, key, &list(old.chain([item.to_owned()])))
            })
    }

    pub(crate) fn prepend(&mut self, service: &str, key: &str, item: &str) -> Result<()> {
        let old = self.service(service)?;
        let others = items(&old, key)
            .iter()
            .map(flow)
            .filter(|other| other != item);
        self.set(
            service,
            key,
            &list([item.to_owned()].into_iter().chain(others)),
        )
    }

    /// Sets a list or a map. Services that inherit the key from this one keep what they had.
    pub(crate) fn set_alone(&mut self, service: &str, key: &str, value: &str) -> Result<()> {
        let before = self.section("services");
        self.set(service, key, value)?;
        for (name, old) in before.iter().filter(|(name, _)| name != service) {
            let old = old.get(key).map(flow);
            if self.service(name)?.get(key).map(flow) != old {
                let empty = if value.starts_with('[') { "[]" } else { "{}" };
                self.set(name, key, old.as_deref().unwrap_or(empty))?;
            }
        }
        Ok(())
    }

    /// Sets a key of the service's `build`, which becomes a map.
    pub(crate) fn set_in_build(&mut self, service: &str, key: &str, value: String) -> Result<()> {
        let keys = self.service(service)?;
        let build = keys.get("build");
        let short = build
            .filter(|node| !node.is_map() && key != "context")
            .map(|node| ("context", flow(node)));
        self.set(
            service,
            "build",
            &merged(
                build,
                Vec::from_iter(short.into_iter().chain([(key, value)])),
            ),
        )
    }

    /// Gives services a new build context, where it is written if that serves all who share it.
    pub(crate) fn set_contexts(&mut self, contexts: &[(String, String)]) -> Result<()> {
        let nodes = contexts.iter().filter_map(|(name, new)| {
            Some((context(&self.service(name).ok()?)?.clone(), literal(new)))
        });
        self.replace(nodes.collect())?;
        for (name, new) in contexts {
            if context(&self.service(name)?)
                .and_then(|node| self.value(node))
                .as_ref()
                != Some(new)
            {
                self.set_in_build(name, "context", scalar(&literal(new)))?;
            }
        }
        Ok(())
    }

    pub(crate) fn depend(&mut self, name: &str, on: &str, condition: &str) -> Result<()> {
        let service = self.service(name)?;
        let others = dependencies(&service)
            .into_iter()
            .filter(|(other, _)| *other != on);
        let all = others.chain([(on, format!("{{ condition: {condition} }}"))]);
        self.set(name, "depends_on", &map(all))
    }

    pub(crate) fn remove_service(&mut self, removed: &str) -> Result<()> {
        self.edit(|text| yaml_edit::remove_key(text, &["services"], removed))?;
        for (name, service) in self.section("services") {
            let needed = dependencies(&service);
            if needed.iter().any(|(other, _)| *other == removed) {
                self.set(
                    &name,
                    "depends_on",
                    &map(needed.into_iter().filter(|(other, _)| *other != removed)),
                )?;
            }
        }
        Ok(())
    }

    /// Gives single values of the present tree a new text.
    pub(crate) fn replace(&mut self, mut changes: Vec<(Written, String)>) -> Result<()> {
        let position = |node: &Written| (node.line, node.column);
        changes.retain(|(node, new)| node.text() != Some(new));
        changes.sort_by_key(|(node, _)| position(node));
        changes.dedup_by_key(|(node, _)| position(node));
        // From the end, so that the remaining positions stay valid.
        for (node, new) in changes.iter().rev() {
            let intended = leaves(&self.tree, &[]).into_iter().map(|leaf| {
                let is_changed = position(leaf) == position(node);
                if is_changed {
                    Some(new.as_str())
                } else {
                    leaf.text()
                }
            });
            let intended: Vec<_> = intended.collect();
            let is_intended = |text: &String| {
                tree_of(&self.path, text).is_ok_and(|tree| {
                    let found = leaves(&tree, &[]).into_iter().map(|leaf| leaf.text());
                    found.eq(intended.iter().copied())
                })
            };
            let edited = yaml_edit::with_scalar(&self.text, node, new).filter(is_intended);
            let edited = edited.with_context(|| {
                let place = self.place(node);
                format!("{place}: this value cannot be edited safely: write it on one line, or move it to .env")
            })?;
            self.edit(|_| Ok(edited))?;
        }
        Ok(())
    }
}

/// A text in YAML that means nothing else: the loader searches the file for `!reset`, and the
/// pre-push hook for `tree://`.
fn inert(text: &str) -> String {
    scalar(&literal(text))
        .replace('!', r"\x21")
        .replace("://", r"\x3a//")
}

fn tree_of(path: &str, text: &str) -> Result<Written> {
    as_tree(path, text.as_bytes()).map_err(|finding| {
        let line = finding.at.as_ref().map_or(1, |at| at.line.max(1));
        anyhow!("{path}:{line}: {}", finding.message)
    })
}

pub(crate) fn items<'n>(map: &'n Written, key: &str) -> &'n [Written] {
    map.get(key).map_or(&[], |node| match &node.value {
        YamlContent::List(items) => items,
        _ => std::slice::from_ref(node),
    })
}

/// The value of a key in the long form, or the short form itself.
pub(crate) fn short_or<'n>(node: &'n Written, key: &str) -> Option<&'n Written> {
    if node.is_map() {
        node.get(key)
    } else {
        Some(node)
    }
}

pub(crate) fn context(service: &Written) -> Option<&Written> {
    short_or(service.get("build")?, "context")
}

pub(crate) fn is_built(service: &Written) -> bool {
    let policy = service.get("pull_policy").and_then(|policy| policy.text());
    service.get("build").is_some() && (service.get("image").is_none() || policy == Some("build"))
}

/// All single values, except those below these keys.
pub(crate) fn leaves<'n>(node: &'n Written, skipped: &[&str]) -> Vec<&'n Written> {
    match &node.value {
        YamlContent::Map(entries) => entries
            .iter()
            .filter(|(key, _)| !skipped.contains(&key.as_str()))
            .flat_map(|(_, value)| leaves(value, skipped))
            .collect(),
        YamlContent::List(items) => items
            .iter()
            .flat_map(|item| leaves(item, skipped))
            .collect(),
        _ => vec![node],
    }
}

/// The node as one line of YAML.
pub(crate) fn flow(node: &Written) -> String {
    match &node.value {
        YamlContent::Map(entries) => map(entries
            .iter()
            .map(|(key, value)| (key.as_str(), flow(value)))),
        YamlContent::List(items) => list(items.iter().map(flow)),
        YamlContent::Text(text) => scalar(text),
        YamlContent::Null => "null".to_owned(),
    }
}

pub(crate) fn list(items: impl Iterator<Item = String>) -> String {
    format!("[{}]", Vec::from_iter(items).join(", "))
}

pub(crate) fn map<'k>(entries: impl Iterator<Item = (&'k str, String)>) -> String {
    let entries = entries.map(|(key, value)| format!("{}: {value}", scalar(key)));
    format!("{{ {} }}", Vec::from_iter(entries).join(", "))
}

/// A map with these entries added or replaced, as one line.
pub(crate) fn merged<'k>(old: Option<&'k Written>, new: Vec<(&'k str, String)>) -> String {
    let old = old
        .into_iter()
        .flat_map(|node| node.entries())
        .map(|(key, value)| (key.as_str(), flow(value)));
    let others = Vec::from_iter(old.filter(|(key, _)| new.iter().all(|(other, _)| other != key)));
    map(others.into_iter().chain(new))
}

/// `depends_on` in its long form.
pub(crate) fn dependencies(service: &Written) -> Vec<(&str, String)> {
    let mut all = Vec::new();
    for item in items(service, "depends_on") {
        all.extend(
            item.text()
                .map(|name| (name, "{ condition: service_started }".to_owned())),
        );
        all.extend(
            item.entries()
                .iter()
                .map(|(name, how)| (name.as_str(), flow(how))),
        );
    }
    all
}

/// Protects a text from interpolation.
pub(crate) fn literal(text: &str) -> String {
    text.replace('$', "$$")
}

/// The lines of a Dockerfile, indented as the value of `x-app.build.dockerfile_inline: |`.
pub(crate) fn block(text: &str) -> String {
    let indent = |line: &str| if line.is_empty() { "" } else { "      " };
    text.lines()
        .flat_map(|line| [indent(line), line, "\n"])
        .collect()
}

/// An entry of `environment` or `args`, in a map or a list.
pub(crate) struct EnvironmentEntry<'n> {
    pub(crate) name: &'n str,
    pub(crate) value: Option<&'n str>,
    node: &'n Written,
}

impl<'n> EnvironmentEntry<'n> {
    pub(crate) fn all(service: &'n Written) -> Vec<Self> {
        Self::under(service, "environment")
    }

    pub(crate) fn under(parent: &'n Written, key: &str) -> Vec<Self> {
        let of_map = items(parent, key).iter().flat_map(|map| map.entries());
        let of_map = of_map.map(|(name, node)| (name.as_str(), node.text(), node));
        let of_list = items(parent, key).iter().filter_map(|node| {
            let mut parts = node.text()?.splitn(2, '=');
            Some((parts.next()?, parts.next(), node))
        });
        of_map
            .chain(of_list)
            .map(|(name, value, node)| Self { name, value, node })
            .collect()
    }

    /// The change for `ComposeFile::replace`. `None` for a name without a value.
    pub(crate) fn changed_to(&self, value: &str) -> Option<(Written, String)> {
        let before = self.node.text()?.strip_suffix(self.value?)?;
        Some((self.node.clone(), format!("{before}{value}")))
    }
}
