//! The files of the internal crates, and which of them use which. Test code does not count.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use proc_macro2::{TokenStream, TokenTree};
use syn::visit::{self, Visit};
use syn::{Attribute, Item, Lit, Meta, UseTree, Visibility};

/// The folders of the internal crates in `worker`. Each uses only earlier ones.
pub(super) const CRATES: [&str; 9] = [
    "model",
    "render",
    "engine",
    "report",
    "import",
    "adapters",
    "service",
    "operations",
    "cli",
];

pub(super) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// All Rust files of the workspace, with the tests.
pub(super) fn rust_files() -> Vec<PathBuf> {
    let mut folders = vec![root().join("worker"), root().join("tests")];
    let mut files = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).expect("a folder") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                files.push(path);
            }
        }
    }
    files
}

/// The folder of a module's crate, then its path in that crate.
type ModulePath = Vec<String>;

/// One file.
#[derive(Default)]
pub(super) struct Module {
    /// Below `worker`.
    pub(super) path: String,
    children: BTreeSet<String>,
    /// Names that it imports or re-exports, with the paths that they stand for.
    imports: BTreeMap<String, Vec<String>>,
    public_types: BTreeSet<String>,
    /// Paths that it imports or names, as written, without those that it only re-exports.
    pub(super) paths: BTreeSet<Vec<String>>,
    /// Every identifier.
    pub(super) names: BTreeSet<String>,
    /// The values of its string literals.
    pub(super) strings: BTreeSet<String>,
}

pub(super) struct Sources {
    modules: BTreeMap<ModulePath, Module>,
}

impl Sources {
    /// All that the crates' `lib.rs` declare.
    pub(super) fn product() -> &'static Self {
        static PRODUCT: LazyLock<Sources> = LazyLock::new(|| {
            let mut sources = Sources {
                modules: BTreeMap::new(),
            };
            for name in CRATES {
                let src = format!("{name}/src");
                sources.load(format!("{src}/lib.rs"), &src, vec![name.to_owned()]);
            }
            sources
        });
        &PRODUCT
    }

    fn load(&mut self, file: String, folder: &str, path: ModulePath) {
        let worker = root().join("worker");
        let text = std::fs::read_to_string(worker.join(&file)).expect(&file);
        let module = Module::parse(file, &text);
        for child in module.children.clone() {
            let alone = format!("{folder}/{child}.rs");
            let inside = format!("{folder}/{child}");
            let file = match worker.join(&alone).is_file() {
                true => alone,
                false => format!("{inside}/mod.rs"),
            };
            let mut path = path.clone();
            path.push(child);
            self.load(file, &inside, path);
        }
        self.modules.insert(path, module);
    }

    /// Which file uses which, by their modules' paths.
    pub(super) fn uses(&self) -> BTreeMap<&ModulePath, BTreeSet<&ModulePath>> {
        let uses = self.modules.iter().map(|(path, module)| {
            let used = module.paths.iter().filter_map(|named| {
                let absolute = self.absolute(path, named, 0)?;
                Some(self.home(&absolute, 0)).filter(|home| *home != path)
            });
            (path, used.collect())
        });
        uses.collect()
    }

    /// A path as this module writes it, from its crate on; `None` in a crate that is not ours.
    fn absolute(&self, module: &ModulePath, named: &[String], depth: u8) -> Option<ModulePath> {
        let (first, rest) = named.split_first()?;
        let mut from = match first.as_str() {
            "crate" => module[..1].to_vec(),
            name if let Some(folder) = name.strip_prefix("windlass_")
                && CRATES.contains(&folder) =>
            {
                vec![folder.to_owned()]
            }
            "self" => module.clone(),
            "super" if module.len() > 1 => module[..module.len() - 1].to_vec(),
            child if self.modules[module].children.contains(child) => {
                let mut path = module.clone();
                path.push(child.to_owned());
                path
            }
            import => {
                let leads = self.modules[module].imports.get(import)?;
                if depth > 8 || leads.first() == Some(first) {
                    return None;
                }
                self.absolute(module, leads, depth + 1)?
            }
        };
        for name in rest {
            match name.as_str() {
                "super" => _ = from.pop(),
                name => from.push(name.to_owned()),
            }
        }
        Some(from)
    }

    /// The module that defines what this path leads to, through re-exports.
    fn home(&self, path: &ModulePath, depth: u8) -> &ModulePath {
        let known = (0..=path.len())
            .rev()
            .find_map(|len| self.modules.get_key_value(&path[..len]));
        let (at, module) = known.expect("the root is a module");
        let item = path.get(at.len());
        let exported = item.and_then(|item| module.imports.get(item));
        match exported.and_then(|leads| self.absolute(at, leads, 0)) {
            Some(leads) if depth < 8 && leads != *path => self.home(&leads, depth + 1),
            _ => at,
        }
    }

    pub(super) fn file(&self, module: &ModulePath) -> &str {
        &self.modules[module].path
    }

    pub(super) fn files(&self) -> impl Iterator<Item = &Module> {
        self.modules.values()
    }

    /// Each name of a type that others can see, with the files that define one.
    pub(super) fn public_types(&self) -> BTreeMap<&str, Vec<&str>> {
        let mut types: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for module in self.modules.values() {
            for name in &module.public_types {
                types.entry(name).or_default().push(&module.path);
            }
        }
        types
    }
}

impl Module {
    pub(super) fn parse(file: String, text: &str) -> Self {
        let parsed = syn::parse_file(text).expect(&file);
        let mut module = Self {
            path: file,
            ..Self::default()
        };
        for item in &parsed.items {
            if is_for_tests(attributes(item)) {
                continue;
            }
            module.take(item);
        }
        module
    }

    fn take(&mut self, item: &Item) {
        let mut named = |visibility: &Visibility, name: &syn::Ident| {
            if !matches!(visibility, Visibility::Inherited) {
                self.public_types.insert(name.to_string());
            }
        };
        match item {
            Item::Mod(child) if child.content.is_none() => {
                self.children.insert(child.ident.to_string());
            }
            Item::Struct(it) => named(&it.vis, &it.ident),
            Item::Enum(it) => named(&it.vis, &it.ident),
            Item::Trait(it) => named(&it.vis, &it.ident),
            Item::Type(it) => named(&it.vis, &it.ident),
            _ => {}
        }
        self.visit_item(item);
    }

    /// The arguments of a macro have no syntax tree.
    fn take_tokens(&mut self, tokens: TokenStream) {
        let mut path = Vec::new();
        let mut colons = 0;
        for token in tokens {
            match token {
                TokenTree::Punct(punct) if punct.as_char() == ':' => {
                    colons += 1;
                    continue;
                }
                TokenTree::Ident(name) => {
                    if colons != 2 {
                        self.take_path(std::mem::take(&mut path));
                    }
                    self.visit_ident(&name);
                    path.push(name.to_string());
                }
                TokenTree::Punct(_) => self.take_path(std::mem::take(&mut path)),
                TokenTree::Group(group) => self.take_tokens(group.stream()),
                TokenTree::Literal(literal) => self.visit_lit(&Lit::new(literal)),
            }
            colons = 0;
        }
        self.take_path(path);
    }

    fn take_path(&mut self, path: Vec<String>) {
        if path.len() > 1 {
            self.paths.insert(path);
        }
    }

    /// `is_private`: a name that is only re-exported is not used here.
    fn import(&mut self, before: &mut Vec<String>, tree: &UseTree, is_private: bool) {
        let (name, last) = match tree {
            UseTree::Path(path) => {
                before.push(path.ident.to_string());
                self.import(before, &path.tree, is_private);
                before.pop();
                return;
            }
            UseTree::Group(group) => {
                for tree in &group.items {
                    self.import(before, tree, is_private);
                }
                return;
            }
            UseTree::Name(name) => (name.ident.to_string(), name.ident.to_string()),
            UseTree::Rename(name) => (name.rename.to_string(), name.ident.to_string()),
            UseTree::Glob(_) => ("*".to_owned(), "self".to_owned()),
        };
        let mut path = before.clone();
        let name = match last.as_str() {
            "self" if name == "self" => before.last().cloned().unwrap_or_default(),
            "self" => name,
            _ => {
                path.push(last);
                name
            }
        };
        if is_private {
            self.paths.insert(path.clone());
        }
        self.imports.insert(name, path);
    }
}

impl<'ast> Visit<'ast> for Module {
    fn visit_item(&mut self, item: &'ast Item) {
        if !is_for_tests(attributes(item)) {
            visit::visit_item(self, item);
        }
    }

    fn visit_impl_item_fn(&mut self, method: &'ast syn::ImplItemFn) {
        if !is_for_tests(&method.attrs) {
            visit::visit_impl_item_fn(self, method);
        }
    }

    fn visit_item_use(&mut self, import: &'ast syn::ItemUse) {
        let is_private = matches!(import.vis, Visibility::Inherited);
        self.import(&mut Vec::new(), &import.tree, is_private);
        visit::visit_item_use(self, import);
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        let names = path.segments.iter().map(|part| part.ident.to_string());
        self.take_path(names.collect());
        visit::visit_path(self, path);
    }

    fn visit_macro(&mut self, call: &'ast syn::Macro) {
        self.visit_path(&call.path);
        self.take_tokens(call.tokens.clone());
    }

    fn visit_ident(&mut self, name: &'ast syn::Ident) {
        self.names.insert(name.to_string());
    }

    fn visit_lit_str(&mut self, literal: &'ast syn::LitStr) {
        self.strings.insert(literal.value());
    }

    fn visit_attribute(&mut self, attribute: &'ast Attribute) {
        if !attribute.path().is_ident("doc") {
            visit::visit_attribute(self, attribute);
        }
    }

    /// Who may see an item says nothing about what it uses.
    fn visit_visibility(&mut self, _: &'ast Visibility) {}
}

fn attributes(item: &Item) -> &[Attribute] {
    match item {
        Item::Const(it) => &it.attrs,
        Item::Enum(it) => &it.attrs,
        Item::Fn(it) => &it.attrs,
        Item::Impl(it) => &it.attrs,
        Item::Mod(it) => &it.attrs,
        Item::Static(it) => &it.attrs,
        Item::Struct(it) => &it.attrs,
        Item::Trait(it) => &it.attrs,
        Item::Type(it) => &it.attrs,
        Item::Use(it) => &it.attrs,
        _ => &[],
    }
}

/// `cfg(test)`, or `cfg(any(test, feature = …))` for the tests of later crates.
fn is_for_tests(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| match &attribute.meta {
        Meta::List(list) if list.path.is_ident("cfg") => {
            let condition = list.tokens.to_string().replace(' ', "");
            condition == "test" || condition.starts_with("any(test,")
        }
        _ => false,
    })
}
