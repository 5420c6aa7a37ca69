//! One line for each thing that a caller can rely on.

use syn::punctuated::Punctuated;
use syn::{
    Attribute, Fields, ImplItem, Item, ItemEnum, ItemImpl, ItemTrait, Signature, Token, TraitItem,
};

use super::crates::{self, Crates, Target, has, is_offered};
use super::reachable::reachable;
use super::spelling::Speller;
use crate::surface::record::Lines;

/// Stands between a public path and the type or trait that it names.
pub(super) const TYPE: &str = ": type ";

pub(super) fn describe(crates: &Crates, facades: &[&str]) -> Lines {
    let mut lines = Lines::new();
    for &facade in facades {
        paths(crates, &[facade.to_owned()], facade, &mut lines);
    }
    for (module, item) in crates.items() {
        let mut writer = Writer {
            lines: &mut lines,
            spell: Speller::new(crates, module),
        };
        writer.members(item);
    }
    reachable(&lines)
}

fn paths(crates: &Crates, module: &[String], prefix: &str, lines: &mut Lines) {
    for (name, target) in crates.exports(module) {
        let path = format!("{prefix}::{name}");
        match target {
            Target::Module(inner) => {
                paths(crates, &inner, &path, lines);
                lines.insert(format!("{path}: mod"));
            }
            Target::Item(home, item) => {
                let spell = Speller::new(crates, home);
                Writer { lines, spell }.item(&path, item);
            }
            Target::External(names) => {
                lines.insert(format!("{path}: use {}", names.join("::")));
            }
        }
    }
}

struct Writer<'a> {
    lines: &'a mut Lines,
    spell: Speller<'a>,
}

impl Writer<'_> {
    fn item(&mut self, path: &str, item: &Item) {
        let line = match item {
            Item::Fn(function) => return self.function(path, &function.sig),
            Item::Const(it) => format!("{path}: const {}", self.spell.ty(&it.ty)),
            Item::Static(it) => format!("{path}: static {}", self.spell.ty(&it.ty)),
            Item::Type(it) => format!("{path}{TYPE}{}", self.spell.ty(&it.ty)),
            item => format!("{path}{TYPE}{}", crates::name(item).unwrap()),
        };
        self.lines.insert(line);
    }

    fn function(&mut self, path: &str, signature: &Signature) {
        self.lines
            .insert(format!("{path}: {}", self.spell.signature(signature)));
        self.lines
            .extend(signature.constness.map(|_| format!("{path} is const")));
    }

    fn members(&mut self, item: &Item) {
        let (name, generics) = match item {
            Item::Impl(block) if crates::is_extension(block) => return,
            Item::Impl(block) => return self.implementation(block),
            item if !crates::is_public(item) => return,
            Item::Struct(it) => {
                self.fields(&it.ident.to_string(), &it.fields, &it.attrs, false);
                (&it.ident, &it.generics)
            }
            Item::Enum(it) => {
                self.variants(it);
                (&it.ident, &it.generics)
            }
            Item::Trait(it) => {
                self.trait_items(it);
                (&it.ident, &it.generics)
            }
            _ => return,
        };
        self.lines.insert(format!(
            "{name}{} is declared",
            self.spell.generics(generics)
        ));
        for derive in crates::attributes(item)
            .iter()
            .filter(|it| it.path().is_ident("derive"))
        {
            let list = Punctuated::<syn::Path, Token![,]>::parse_terminated;
            for path in derive.parse_args_with(list).unwrap() {
                self.lines
                    .insert(format!("impl {} for {name}", self.spell.trait_name(&path)));
            }
        }
    }

    /// A literal or a pattern without `..` must name every field.
    fn fields(&mut self, owner: &str, fields: &Fields, attributes: &[Attribute], all_public: bool) {
        let is_public = |field: &syn::Field| all_public || is_offered(&field.vis, &field.attrs);
        let has_literal = !has(attributes, "non_exhaustive") && fields.iter().all(is_public);
        let shape = match fields {
            Fields::Named(_) => "{..}",
            Fields::Unnamed(_) => "(..)",
            Fields::Unit => "unit",
        };
        self.lines
            .extend(has_literal.then(|| format!("{owner} literal {shape}")));
        for (index, field) in fields
            .iter()
            .enumerate()
            .filter(|(_, field)| is_public(field))
        {
            let name =
                (field.ident.as_ref()).map_or_else(|| index.to_string(), ToString::to_string);
            let ty = self.spell.ty(&field.ty);
            self.lines
                .extend(has_literal.then(|| format!("{owner} literal needs {name}")));
            self.lines.insert(format!("{owner}.{name}: {ty}"));
            if has(&field.attrs, "from") {
                let outer = owner.split("::").next().unwrap();
                self.lines.insert(format!("impl From<{ty}> for {outer}"));
            }
        }
    }

    fn variants(&mut self, it: &ItemEnum) {
        let name = &it.ident;
        let is_exhaustive = !has(&it.attrs, "non_exhaustive");
        self.lines
            .extend(is_exhaustive.then(|| format!("{name} match")));
        for variant in &it.variants {
            let path = format!("{name}::{}", variant.ident);
            self.fields(&path, &variant.fields, &variant.attrs, true);
            self.lines.insert(format!("{path}: variant"));
            self.lines
                .extend(is_exhaustive.then(|| format!("{name} match needs {path}")));
        }
    }

    fn trait_items(&mut self, it: &ItemTrait) {
        let name = &it.ident;
        self.lines.insert(format!(
            "{name} impl requires [{}]",
            self.spell.bounds(&it.supertraits)
        ));
        for item in &it.items {
            let (member, is_required) = match item {
                TraitItem::Fn(method)
                    if method.default.is_some() && has(&method.attrs, "doc(hidden)") =>
                {
                    continue;
                }
                TraitItem::Fn(it) => {
                    self.function(&format!("{name}::{}", it.sig.ident), &it.sig);
                    (&it.sig.ident, it.default.is_none())
                }
                TraitItem::Type(it) => {
                    let bounds = self.spell.bounds(&it.bounds);
                    self.lines
                        .insert(format!("{name}::{} requires [{bounds}]", it.ident));
                    (&it.ident, it.default.is_none())
                }
                TraitItem::Const(it) => {
                    let ty = self.spell.ty(&it.ty);
                    self.lines
                        .insert(format!("{name}::{}: const {ty}", it.ident));
                    (&it.ident, it.default.is_none())
                }
                _ => panic!("cannot describe an item of the trait {name}"),
            };
            self.lines
                .extend(is_required.then(|| format!("{name} impl needs {member}")));
        }
    }

    fn implementation(&mut self, block: &ItemImpl) {
        let owner = self.spell.enter(&block.self_ty);
        let of_trait = (block.trait_.as_ref()).map(|(path, _)| self.spell.trait_name(path));
        if self.spell.saw_private || !self.spell.saw_public || has(&block.attrs, "doc(hidden)") {
            return;
        }
        let generics = self.spell.generics(&block.generics);
        // Without serde's lifetime, so that it reads like the derive.
        let header =
            of_trait.map(|name| format!("impl{generics} {name} for {owner}").replace("<'de>", ""));
        let owner = if generics.is_empty() {
            owner
        } else {
            format!("{generics} {owner}")
        };
        for item in &block.items {
            match (item, &header) {
                (ImplItem::Type(it), Some(header)) => {
                    self.lines.insert(format!(
                        "{header}: {} = {}",
                        it.ident,
                        self.spell.ty(&it.ty)
                    ));
                }
                (ImplItem::Fn(it), None) if is_offered(&it.vis, &it.attrs) => {
                    self.function(&format!("{owner}::{}", it.sig.ident), &it.sig);
                }
                (ImplItem::Const(it), None) if is_offered(&it.vis, &it.attrs) => {
                    let ty = self.spell.ty(&it.ty);
                    self.lines
                        .insert(format!("{owner}::{}: const {ty}", it.ident));
                }
                _ => {}
            }
        }
        self.lines.extend(header);
    }
}
