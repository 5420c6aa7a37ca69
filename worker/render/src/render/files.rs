//! Renders the files of one entry of `files`. A file comes from the cache where nothing that it is
//! made from has changed.

use std::collections::BTreeMap;
use std::sync::Arc;

use memchr::memmem;
use rayon::prelude::*;
use tera::Context;
use windlass_model::codes::components as codes;
use windlass_model::finding::Finding;
use windlass_model::ids::{Digest, NodePath};
use windlass_model::release::{FileMeta, SERIAL_TOKEN};

use super::cache::{Made, RenderCache};
use super::context::{Scope, context_of};
use super::each::{EachLoop, Item};
use super::engine::Engine;
use super::inputs::Inputs;
use super::vars::at_override;
use super::{fetched, inline_templates};
use crate::component::Folder;
use crate::component::format::FileEntry;

/// What one entry made for one item; nothing where its `when` did not hold.
pub(super) struct RenderedFile {
    pub(super) key: Digest,
    pub(super) made: Arc<Option<Made>>,
    /// The template first, then the other files that this one is made from.
    pub(super) inputs: Vec<String>,
    pub(super) fresh: bool,
}

pub(super) struct Maker<'a> {
    folder: &'a Folder,
    engine: &'a Engine,
    scope: &'a Scope,
    context: Context,
    cache: &'a RenderCache,
    inputs: Inputs<'a>,
}

impl<'a> Maker<'a> {
    pub(super) fn new(
        folder: &'a Folder,
        engine: &'a Engine,
        scope: &'a Scope,
        cache: &'a RenderCache,
        inputs: Inputs<'a>,
    ) -> Self {
        Self {
            folder,
            engine,
            scope,
            context: context_of(scope),
            cache,
            inputs,
        }
    }

    pub(super) fn entry(
        &self,
        index: usize,
        file: &FileEntry,
    ) -> Vec<Result<RenderedFile, Finding>> {
        let entry = Entry::new(self, index, file);
        let Some(each) = &file.each else {
            return vec![entry.output(None)];
        };
        let each_loop = EachLoop {
            scope: self.scope,
            folder: self.folder,
            engine: self.engine,
            snapshot: self.inputs.snapshot,
        };
        match each_loop.items(&format!("files[{index}]"), each) {
            Ok(items) => self
                .wanted(index, items)
                .into_par_iter()
                .map(|item| entry.output(Some(&item)))
                .collect(),
            Err(finding) => vec![Err(finding)],
        }
    }

    /// Drops the items whose `when` is false. Of all sites that is usually most, and evaluating it
    /// costs less than caching it.
    fn wanted<'e>(&self, index: usize, mut items: Vec<Item<'e>>) -> Vec<Item<'e>> {
        let (when, mut context) = (format!("files[{index}].when"), self.context.clone());
        items.retain(|item| {
            item.add_to(&mut context);
            self.engine.holds(&when, &context).unwrap_or(true)
        });
        items
    }
}

struct Entry<'a> {
    maker: &'a Maker<'a>,
    index: usize,
    file: &'a FileEntry,
    /// The template of the content; `None` where a file is copied as it is.
    body: Option<String>,
    /// Digest of everything but the item.
    base: Digest,
    /// The repository files that the values come from, without the item's.
    sources: Vec<&'a Arc<str>>,
}

impl<'a> Entry<'a> {
    fn new(maker: &'a Maker<'a>, index: usize, file: &'a FileEntry) -> Self {
        let body = inline_templates::body(index, file);
        let (path, when) = (
            format!("files[{index}].path"),
            format!("files[{index}].when"),
        );
        let names = [Some(path.as_str()), Some(when.as_str()), body.as_deref()];
        let fetch = file.fetch().map(|(key, _)| format!("files[{index}].{key}"));
        let fetch: Vec<String> = fetch.collect();
        let templates = names.into_iter().flatten();
        let mut sources = Vec::new();
        let mut digests = BTreeMap::new();
        for template in templates.chain(fetch.iter().map(String::as_str)) {
            for name in maker.engine.uses(template) {
                if let Some(value) = maker.scope.get(name) {
                    digests.insert(name, value.digest());
                    sources.extend(maker.engine.sources(template, value));
                }
            }
        }
        let index_bytes = index.to_be_bytes();
        let mut parts: Vec<&[u8]> = vec![maker.folder.digest.as_bytes(), &index_bytes];
        parts.push(maker.folder.name().as_str().as_bytes());
        for (name, digest) in &digests {
            parts.extend([name.as_bytes(), digest.as_bytes().as_slice()]);
        }
        Self {
            maker,
            index,
            file,
            body,
            base: Digest::of_parts(parts),
            sources,
        }
    }

    fn output(&self, item: Option<&Item<'_>>) -> Result<RenderedFile, Finding> {
        let own = item.map(|item| item.digest.as_bytes().as_slice());
        let parts = std::iter::once(self.base.as_bytes().as_slice()).chain(own);
        let key = Digest::of_parts(parts);
        let known = self.maker.cache.files.get(&key).map(Arc::clone);
        let fresh = known.is_none();
        let made = match known {
            Some(made) => made,
            None => Arc::new(self.make(item)?),
        };
        let inputs = match made.as_ref() {
            Some(_) => self.inputs(item),
            None => Vec::new(),
        };
        Ok(RenderedFile {
            key,
            made,
            inputs,
            fresh,
        })
    }

    fn make(&self, item: Option<&Item<'_>>) -> Result<Option<Made>, Finding> {
        let made = match item {
            None => self.made(&self.maker.context),
            Some(item) => {
                let mut context = self.maker.context.clone();
                item.add_to(&mut context);
                let snapshot = self.maker.inputs.snapshot;
                self.made(&context)
                    .map_err(|finding| item.blame(snapshot, finding))
            }
        };
        made.map_err(|finding| {
            let message = self.maker.inputs.materials.scrub(&finding.message);
            let folder = self.maker.folder;
            let finding = Finding { message, ..finding }.in_component(folder.name());
            let vars = self.maker.scope.get("vars");
            let files = vars.map_or(&[][..], |vars| &vars.files[..]);
            at_override(self.maker.inputs.snapshot, folder, files, finding)
        })
    }

    fn inputs(&self, item: Option<&Item<'_>>) -> Vec<String> {
        let folder = self.maker.folder;
        let named = self.file.template.as_ref().or(self.file.source.as_ref());
        let first = named.map_or_else(|| folder.file.clone(), |name| folder.path_of(name));
        let item = item.into_iter().flat_map(|item| &item.files);
        let sources = self.sources.iter().copied();
        let mut rest: Vec<&str> = item.chain(sources).map(AsRef::as_ref).collect();
        rest.push(&folder.file);
        // A few sorted lists, which the stable sort only merges.
        rest.sort();
        rest.dedup();
        let rest: Vec<String> = rest
            .into_iter()
            .filter(|file| *file != first)
            .map(str::to_owned)
            .collect();
        std::iter::once(first).chain(rest).collect()
    }

    fn made(&self, context: &Context) -> Result<Option<Made>, Finding> {
        let engine = self.maker.engine;
        if !engine.holds(&format!("files[{}].when", self.index), context)? {
            return Ok(None);
        }
        let path = engine.render(&format!("files[{}].path", self.index), context)?;
        let path = self.path(&path)?;
        let content: Arc<[u8]> = match (&self.body, &self.file.source) {
            (Some(body), _) => Arc::from(engine.render(body, context)?.into_bytes()),
            (None, Some(source)) => {
                let bytes = self.maker.folder.files.get(source.as_str());
                bytes.cloned().unwrap_or_default()
            }
            (None, None) => {
                let text =
                    |key: &str| engine.render(&format!("files[{}].{key}", self.index), context);
                Arc::from(fetched::lines(self.maker.folder, self.file, text)?.into_bytes())
            }
        };
        self.accept(&path, &content)?;
        let digest = Digest::of(&content);
        Ok(Some(Made {
            path,
            content,
            digest,
        }))
    }

    fn refuse(&self, code: windlass_model::codes::Code, message: String) -> Finding {
        Finding::error(code, message).at(self.maker.folder.place(&self.file.path))
    }

    fn path(&self, text: &str) -> Result<NodePath, Finding> {
        let path: NodePath = text
            .parse()
            .map_err(|error| self.refuse(codes::BAD_COMPONENT_VALUE, format!("{error}")))?;
        let refused = REFUSED.iter().find(|refused| {
            let rest = path.as_str().strip_prefix(**refused);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/') || rest == "-")
        });
        match refused {
            None => Ok(path),
            Some(refused) => Err(self
                .refuse(
                    codes::PATH_REFUSED,
                    format!("components cannot write {path}"),
                )
                .hint(format!("choose another path: {refused} is reserved"))),
        }
    }

    fn accept(&self, path: &NodePath, content: &[u8]) -> Result<(), Finding> {
        let has = |needle: &str| memmem::find(content, needle.as_bytes()).is_some();
        if self.file.serial != has(SERIAL_TOKEN) {
            let message = if self.file.serial {
                format!("{path} is marked `serial: true` but does not call `soa_serial()`")
            } else {
                format!("{path} calls `soa_serial()` but is not marked `serial: true`")
            };
            return Err(self.refuse(codes::BAD_COMPONENT_VALUE, message));
        }
        if !self.file.secret && has("PRIVATE KEY-----") {
            let message = format!("{path} contains a private key but is not marked `secret: true`");
            return Err(self
                .refuse(codes::SECRET_SHOWN, message)
                .hint("add `secret: true`"));
        }
        Ok(())
    }
}

/// Paths that belong to the kernel or to other programs' state, or that a reboot empties.
const REFUSED: [&str; 14] = [
    "/boot",
    "/dev",
    "/etc/group",
    "/etc/gshadow",
    "/etc/machine-id",
    "/etc/passwd",
    "/etc/shadow",
    "/proc",
    "/run",
    "/sys",
    "/tmp",
    "/var/lib/dpkg",
    "/var/lib/windlass",
    "/var/run",
];

pub(super) fn meta(
    folder: &Folder,
    file: &FileEntry,
    made: &Made,
    inputs: Vec<String>,
) -> FileMeta {
    let mode = if file.secret { "0600" } else { "0644" };
    FileMeta {
        digest: made.digest,
        mode: file
            .mode
            .as_ref()
            .map_or(mode, |mode| mode.as_str())
            .to_owned(),
        owner: file.owner.value.clone(),
        component: folder.name().clone(),
        secret: file.secret,
        serial: file.serial,
        fetched: file.url.is_some(),
        inputs,
    }
}
