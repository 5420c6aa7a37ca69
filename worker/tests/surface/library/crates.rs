//! The modules of our crates, as the default features compile them, and what a path refers to.

use std::collections::BTreeMap;
use std::path::Path;

use quote::ToTokens as _;
use syn::{Attribute, Item, UseTree, Visibility};

use super::macros::Macros;

/// From the crate's name on.
pub(super) type ModulePath = Vec<String>;

/// Glob imports may form circles.
const MAX_DEPTH: u8 = 8;

#[derive(Default)]
struct Module {
    items: Vec<Item>,
    imports: Vec<Import>,
    is_public: bool,
}

struct Import {
    /// `None` for a glob.
    name: Option<String>,
    path: Vec<String>,
    is_public: bool,
}

pub(super) enum Target<'a> {
    Module(ModulePath),
    Item(&'a ModulePath, &'a Item),
    /// In a crate that is not ours.
    External(Vec<String>),
}

#[derive(Default)]
pub(super) struct Crates {
    modules: BTreeMap<ModulePath, Module>,
    macros: Macros,
}

impl Crates {
    pub(super) fn read(&mut self, name: &str, src: &Path) {
        self.load(vec![name.to_owned()], parse(&src.join("lib.rs")), src, true);
        self.expand_macros();
    }

    pub(super) fn read_text(&mut self, name: &str, source: &str) {
        let items = syn::parse_file(source).unwrap().items;
        self.load(vec![name.to_owned()], items, Path::new(""), true);
        self.expand_macros();
    }

    /// After loading, because a macro may be defined in a later file than its first use.
    fn expand_macros(&mut self) {
        for module in self.modules.values_mut() {
            let expand = |item| match item {
                Item::Macro(call) => self.macros.expand(&call),
                item => vec![item],
            };
            module.items = module.items.drain(..).flat_map(expand).collect();
        }
    }

    fn load(&mut self, path: ModulePath, items: Vec<Item>, folder: &Path, is_public: bool) {
        let mut module = Module {
            is_public,
            ..Module::default()
        };
        for item in items {
            match item {
                item if is_compiled_out(attributes(&item)) => {}
                Item::Macro(definition) if definition.ident.is_some() => {
                    self.macros.define(&definition)
                }
                Item::Use(import) => {
                    let is_public = is_offered(&import.vis, &import.attrs);
                    module.import(Vec::new(), &import.tree, is_public);
                }
                Item::Mod(child) => {
                    let folder = folder.join(child.ident.to_string());
                    let is_public = is_offered(&child.vis, &child.attrs);
                    let file = Some(folder.with_extension("rs")).filter(|file| file.is_file());
                    let items = child.content.map_or_else(
                        || parse(&file.unwrap_or_else(|| folder.join("mod.rs"))),
                        |(_, items)| items,
                    );
                    let path = [&path[..], &[child.ident.to_string()]].concat();
                    self.load(path, items, &folder, is_public);
                }
                item => module.items.push(item),
            }
        }
        self.modules.insert(path, module);
    }

    pub(super) fn items(&self) -> impl Iterator<Item = (&ModulePath, &Item)> {
        let modules = self.modules.iter();
        modules.flat_map(|(path, module)| module.items.iter().map(move |item| (path, item)))
    }

    /// What other crates can name in this module.
    pub(super) fn exports(&self, path: &[String]) -> Vec<(String, Target<'_>)> {
        let (path, module) = self.modules.get_key_value(path).unwrap();
        let mut found = Vec::new();
        for (child, _) in self.modules.iter().filter(|(_, child)| child.is_public) {
            if let Some((name, _)) = child.split_last().filter(|(_, parent)| parent == path) {
                found.push((name.clone(), Target::Module(child.clone())));
            }
        }
        for item in module.items.iter().filter(|item| is_public(item)) {
            found.extend(name(item).map(|name| (name, Target::Item(path, item))));
        }
        for import in module.imports.iter().filter(|import| import.is_public) {
            let targets = self.resolve(path, &import.path);
            assert!(
                !targets.is_empty(),
                "cannot follow `pub use {}`",
                import.path.join("::")
            );
            for target in targets {
                match (&import.name, target) {
                    (None, Target::Module(from)) => found.extend(self.exports(&from)),
                    (None, _) => panic!("cannot follow `pub use {}::*`", import.path.join("::")),
                    (_, Target::Item(_, item)) if !is_public(item) => {}
                    (_, Target::Module(inner)) if !self.modules[&inner].is_public => {}
                    (Some(name), target) => found.push((name.clone(), target)),
                }
            }
        }
        found
    }

    /// Several targets where a function and a module have the same name.
    pub(super) fn resolve(&self, from: &[String], path: &[String]) -> Vec<Target<'_>> {
        self.follow(from, path, 0)
    }

    fn follow(&self, from: &[String], path: &[String], depth: u8) -> Vec<Target<'_>> {
        let mut found = match path[0].as_str() {
            "crate" => vec![Target::Module(from[..1].to_vec())],
            "self" => vec![Target::Module(from.to_vec())],
            _ if self.modules.contains_key(&path[..1]) => vec![Target::Module(path[..1].to_vec())],
            first => self.look_up(from, first, &from[0], depth),
        };
        if found.is_empty() {
            return vec![Target::External(path.to_vec())];
        }
        for name in &path[1..] {
            let step = |target| match target {
                Target::Module(module) => self.look_up(&module, name, &from[0], depth),
                Target::External(before) => {
                    vec![Target::External([before, vec![name.clone()]].concat())]
                }
                Target::Item(..) => Vec::new(),
            };
            found = found.into_iter().flat_map(step).collect();
        }
        found
    }

    /// `viewer` is the crate that asks. It does not see the private imports of another.
    fn look_up(&self, path: &[String], wanted: &str, viewer: &str, depth: u8) -> Vec<Target<'_>> {
        if wanted == "super" {
            return vec![Target::Module(path[..path.len() - 1].to_vec())];
        }
        let (path, module) = self.modules.get_key_value(path).unwrap();
        let mut found: Vec<_> = (module.items.iter())
            .filter(|item| name(item).is_some_and(|name| name == wanted))
            .map(|item| Target::Item(path, item))
            .collect();
        let child = [&path[..], &[wanted.to_owned()]].concat();
        if self.modules.contains_key(&child) {
            found.push(Target::Module(child));
        }
        let imports = module.imports.iter();
        let visible = imports.filter(|import| import.is_public || path[0] == viewer);
        for import in visible.clone().filter(|_| depth < MAX_DEPTH) {
            // In `use load::load` the first name is not the import itself.
            if import.name.as_deref() == Some(wanted) && (depth == 0 || import.path[0] != wanted) {
                found.extend(self.follow(path, &import.path, depth + 1));
            }
        }
        for glob in visible.filter(|import| import.name.is_none()) {
            if !found.is_empty() || depth >= MAX_DEPTH || glob.path[0] == wanted {
                continue;
            }
            for target in self.follow(path, &glob.path, depth + 1) {
                if let Target::Module(from) = target {
                    found.extend(self.look_up(&from, wanted, viewer, depth + 1));
                }
            }
        }
        found
    }
}

impl Module {
    fn import(&mut self, mut path: Vec<String>, tree: &UseTree, is_public: bool) {
        let (last, rename) = match tree {
            UseTree::Path(step) => {
                path.push(step.ident.to_string());
                return self.import(path, &step.tree, is_public);
            }
            UseTree::Group(group) => {
                for tree in &group.items {
                    self.import(path.clone(), tree, is_public);
                }
                return;
            }
            UseTree::Name(name) => (Some(&name.ident), None),
            UseTree::Rename(name) => (Some(&name.ident), Some(name.rename.to_string())),
            UseTree::Glob(_) => (None, None),
        };
        path.extend(last.filter(|last| *last != "self").map(ToString::to_string));
        self.imports.push(Import {
            name: last.and_then(|_| rename.or_else(|| path.last().cloned())),
            path,
            is_public,
        });
    }
}

fn parse(file: &Path) -> Vec<Item> {
    let text = std::fs::read_to_string(file);
    let text = text.unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    syn::parse_file(&text).unwrap().items
}

fn header(item: &Item) -> Option<(&syn::Ident, &Visibility, &[Attribute])> {
    Some(match item {
        Item::Const(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Enum(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Fn(it) => (&it.sig.ident, &it.vis, &it.attrs),
        Item::Mod(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Static(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Struct(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Trait(it) => (&it.ident, &it.vis, &it.attrs),
        Item::Type(it) => (&it.ident, &it.vis, &it.attrs),
        _ => return None,
    })
}

pub(super) fn name(item: &Item) -> Option<String> {
    header(item).map(|(name, ..)| name.to_string())
}

pub(super) fn is_public(item: &Item) -> bool {
    header(item).is_some_and(|(_, visibility, attributes)| is_offered(visibility, attributes))
}

pub(super) fn attributes(item: &Item) -> &[Attribute] {
    match item {
        Item::Impl(it) => &it.attrs,
        Item::Macro(it) => &it.attrs,
        Item::Use(it) => &it.attrs,
        item => header(item).map_or(&[], |(.., attributes)| attributes),
    }
}

pub(super) fn is_offered(visibility: &Visibility, attributes: &[Attribute]) -> bool {
    matches!(visibility, Visibility::Public(_))
        && !has(attributes, "doc(hidden)")
        && !is_compiled_out(attributes)
}

fn is_compiled_out(attributes: &[Attribute]) -> bool {
    let conditions = [
        "cfg(test)",
        r#"cfg(any(test,feature="fixtures"))"#,
        r#"cfg(not(feature="rabbitmq"))"#,
    ];
    conditions
        .iter()
        .any(|condition| has(attributes, condition))
}

/// `#[easy_ext::ext]` turns the block into a trait, which no facade exports.
pub(super) fn is_extension(block: &syn::ItemImpl) -> bool {
    let mut names = block
        .attrs
        .iter()
        .filter_map(|attribute| attribute.path().segments.last());
    names.any(|name| name.ident == "ext")
}

/// `wanted` is written without spaces.
pub(super) fn has(attributes: &[Attribute], wanted: &str) -> bool {
    let text = |attribute: &Attribute| attribute.meta.to_token_stream().to_string();
    attributes
        .iter()
        .any(|attribute| text(attribute).replace(' ', "") == wanted)
}
