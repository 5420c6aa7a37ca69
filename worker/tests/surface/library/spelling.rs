//! Spells a type the same way wherever it is written: ours by name, which the architecture tests
//! keep unique, and those of other crates by their full path.

use quote::ToTokens;
use syn::visit_mut::{self, VisitMut};
use syn::{
    FnArg, Generics, Item, Receiver, ReceiverKind, ReturnType, Safety, Signature, Type,
    TypeParamBound, parse_quote,
};

use super::crates::{self, Crates, Target};

pub(super) struct Speller<'a> {
    crates: &'a Crates,
    module: &'a [String],
    self_type: Option<Type>,
    /// Whether anything spelt so far names one of our items that is not public.
    pub(super) saw_private: bool,
    /// The same for one that is.
    pub(super) saw_public: bool,
}

impl<'a> Speller<'a> {
    pub(super) fn new(crates: &'a Crates, module: &'a [String]) -> Self {
        Self {
            crates,
            module,
            self_type: None,
            saw_private: false,
            saw_public: false,
        }
    }

    /// From here on `Self` is this type.
    pub(super) fn enter(&mut self, self_type: &Type) -> String {
        let mut self_type = self_type.clone();
        self.visit_type_mut(&mut self_type);
        text(self.self_type.insert(self_type))
    }

    pub(super) fn ty(&mut self, ty: &Type) -> String {
        let mut ty = ty.clone();
        self.visit_type_mut(&mut ty);
        text(&ty)
    }

    /// Without its module, as a derive names it.
    pub(super) fn trait_name(&mut self, path: &syn::Path) -> String {
        let mut path = path.clone();
        self.visit_path_mut(&mut path);
        text(&path.segments.last())
    }

    pub(super) fn bounds<'b>(
        &mut self,
        bounds: impl IntoIterator<Item = &'b TypeParamBound>,
    ) -> String {
        let spell = |bound: &TypeParamBound| {
            let mut bound = bound.clone();
            self.visit_type_param_bound_mut(&mut bound);
            text(&bound)
        };
        let mut bounds: Vec<String> = bounds.into_iter().map(spell).collect();
        bounds.sort();
        bounds.join(" + ")
    }

    pub(super) fn generics(&mut self, generics: &Generics) -> String {
        let mut generics = generics.clone();
        self.visit_generics_mut(&mut generics);
        let clause = text(&generics.where_clause);
        format!("{} {clause}", text(&generics)).trim().to_owned()
    }

    /// Without the names of parameters.
    pub(super) fn signature(&mut self, signature: &Signature) -> String {
        let inputs: Vec<String> = (signature.inputs.iter())
            .map(|input| match input {
                FnArg::Receiver(receiver) => format!("self: {}", self.ty(&type_of(receiver))),
                FnArg::Typed(typed) => self.ty(&typed.ty),
            })
            .collect();
        let output = match &signature.output {
            ReturnType::Default => String::new(),
            ReturnType::Type(_, ty) => format!(" -> {}", self.ty(ty)),
        };
        let asyncness = signature.asyncness.map_or("", |_| "async ");
        let unsafety = match signature.safety {
            Safety::Unsafe(_) => "unsafe ",
            _ => "",
        };
        let generics = self.generics(&signature.generics);
        format!(
            "{asyncness}{unsafety}fn{generics}({}){output}",
            inputs.join(", ")
        )
    }

    fn target(&self, path: &syn::Path) -> Option<Target<'a>> {
        let names: Vec<String> = path
            .segments
            .iter()
            .map(|part| part.ident.to_string())
            .collect();
        let mut targets = self.crates.resolve(self.module, &names).into_iter();
        targets.find(|target| !matches!(target, Target::Module(_)))
    }
}

impl VisitMut for Speller<'_> {
    fn visit_type_mut(&mut self, ty: &mut Type) {
        if let Type::Path(named) = ty {
            if let Some(self_type) = self
                .self_type
                .as_ref()
                .filter(|_| named.path.is_ident("Self"))
            {
                *ty = self_type.clone();
                return;
            }
            if let Some(Target::Item(module, Item::Type(alias))) = self.target(&named.path)
                && alias.generics.params.is_empty()
            {
                let here = std::mem::replace(&mut self.module, module);
                *ty = (*alias.ty).clone();
                self.visit_type_mut(ty);
                self.module = here;
                return;
            }
        }
        visit_mut::visit_type_mut(self, ty);
    }

    fn visit_path_mut(&mut self, path: &mut syn::Path) {
        visit_mut::visit_path_mut(self, path);
        let name = match self.target(path) {
            Some(Target::Item(_, item)) => {
                self.saw_public |= crates::is_public(item);
                self.saw_private |= !crates::is_public(item);
                crates::name(item).unwrap()
            }
            Some(Target::External(names)) => names.join("::"),
            _ => return,
        };
        let name: proc_macro2::TokenStream = name.parse().unwrap();
        let arguments = path.segments.last().unwrap().arguments.clone();
        *path = parse_quote!(#name);
        path.segments.last_mut().unwrap().arguments = arguments;
    }
}

/// Without the spaces and trailing commas that depend on formatting.
fn text(tokens: &impl ToTokens) -> String {
    let mut text = tokens.to_token_stream().to_string();
    for (from, to) in [
        (" :: ", "::"),
        (" <", "<"),
        ("< ", "<"),
        (" >", ">"),
        (" ,", ","),
        (" :", ":"),
        ("& ", "&"),
        (",>", ">"),
        (",)", ")"),
    ] {
        text = text.replace(from, to);
    }
    text.trim_end_matches(',').to_owned()
}

fn type_of(receiver: &Receiver) -> Type {
    match &receiver.kind {
        ReceiverKind::Reference(_, lifetime, mutability) => {
            parse_quote!(&#lifetime #mutability Self)
        }
        ReceiverKind::Typed(_, ty) => (**ty).clone(),
        _ => parse_quote!(Self),
    }
}
