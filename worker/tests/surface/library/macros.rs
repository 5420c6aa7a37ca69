//! Expands the macros that declare our items, as far as a record needs it. Each wraps one struct,
//! or has one rule and takes entries separated by `;` whose first identifier is `$name`.

use std::collections::BTreeMap;

use proc_macro2::{Group, Ident, Span, TokenStream, TokenTree};
use syn::{Item, ItemMacro};

#[derive(Default)]
pub(super) struct Macros {
    bodies: BTreeMap<String, TokenStream>,
}

impl Macros {
    pub(super) fn define(&mut self, item: &ItemMacro) {
        // (MATCHER) => { BODY }
        if let (Some(name), Some(TokenTree::Group(body))) =
            (&item.ident, item.mac.tokens.clone().into_iter().nth(3))
        {
            self.bodies.insert(name.to_string(), body.stream());
        }
    }

    pub(super) fn expand(&self, item: &ItemMacro) -> Vec<Item> {
        // Link-time registrations declare nothing that has a name.
        if item.mac.path.segments[0].ident == "inventory" {
            return Vec::new();
        }
        let tokens: Vec<TokenTree> = item.mac.tokens.clone().into_iter().collect();
        if let Some(wrapped) = wrapped_struct(&tokens) {
            return vec![Item::Struct(wrapped)];
        }
        let called = item.mac.path.segments.last().unwrap().ident.to_string();
        let Some(body) = self.bodies.get(&called) else {
            panic!("cannot tell which items {called}! declares");
        };
        let names = tokens
            .split(|token| is_punct(token, ';'))
            .filter_map(|entry| {
                entry
                    .iter()
                    .find(|token| matches!(token, TokenTree::Ident(_)))
            });
        let items = |name| {
            let file = syn::parse2::<syn::File>(fill(body.clone(), name));
            file.unwrap_or_else(|error| panic!("cannot expand {called}!: {error}"))
                .items
        };
        names.flat_map(items).collect()
    }
}

/// Without its fields, whose syntax is the macro's. That is enough to notice if it becomes reachable.
fn wrapped_struct(tokens: &[TokenTree]) -> Option<syn::ItemStruct> {
    let (_fields, header) = tokens.split_last()?;
    syn::parse2(quote::quote!(#(#header)* {})).ok()
}

/// Keeps a repetition, once, only if it uses `$name`. Other variables become placeholders.
fn fill(body: TokenStream, name: &TokenTree) -> TokenStream {
    let mut filled = TokenStream::new();
    let mut tokens = body.into_iter();
    while let Some(token) = tokens.next() {
        match token {
            token if is_punct(&token, '$') => match tokens.next().unwrap() {
                TokenTree::Group(repeated) => {
                    tokens.find(|token| is_punct(token, '*') || is_punct(token, '+'));
                    if repeated.to_string().replace(' ', "").contains("$name") {
                        filled.extend(fill(repeated.stream(), name));
                    }
                }
                TokenTree::Ident(variable) if variable == "name" => filled.extend([name.clone()]),
                _ => filled.extend([TokenTree::from(Ident::new(
                    "placeholder",
                    Span::call_site(),
                ))]),
            },
            TokenTree::Group(group) => {
                let group = Group::new(group.delimiter(), fill(group.stream(), name));
                filled.extend([TokenTree::from(group)]);
            }
            token => filled.extend([token]),
        }
    }
    filled
}

fn is_punct(token: &TokenTree, wanted: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == wanted)
}
