//! Gives a copied stack secrets of its own, under its own name.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use windlass_adapters::secrets::generate;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::model::compose_syntax::variables_in;
use windlass_model::model::stack::Stack;

use super::settings::decrypted;
use crate::app::compose::file::items;
use crate::app::derive::StackDraft;
use crate::app::names::is_yaml;
use crate::app::words::{has_word, ranges};
use crate::setup::yaml_edit;

/// The copy's stored secrets.
#[derive(Default)]
pub(super) struct CopiedSecrets {
    pub(super) all: BTreeSet<String>,
    /// They have random values, because the owner's keys cannot decrypt the original's.
    pub(super) unread: BTreeSet<String>,
}

/// The stack's text files, with their paths.
pub(super) fn texts(draft: &StackDraft<'_>) -> Vec<(String, String)> {
    let paths = draft.change.below(&format!("stacks/{}", draft.name()));
    let read = |path: String| match path == draft.file {
        true => Some((path, draft.compose.text.clone())),
        false => draft.change.text(&path).ok().map(|text| (path, text)),
    };
    paths.into_iter().filter_map(read).collect()
}

/// The files in which Compose fills in variables.
fn interpolated_texts(draft: &StackDraft<'_>) -> Vec<(String, String)> {
    let (folder, compose) = (format!("stacks/{}/", draft.name()), &draft.compose);
    let services = compose.section("services");
    let listed = services
        .iter()
        .flat_map(|(_, keys)| compose.env_files(keys));
    let mut paths = BTreeSet::from_iter(listed.filter(|it| !it.is_raw).map(|it| it.path));
    paths.insert(".env".to_owned());
    let mut all = texts(draft);
    all.retain(|(path, _)| {
        let within = path.trim_start_matches(&folder);
        let is_extended =
            is_yaml(within) && has_word("extends", &compose.text) && compose.text.contains(within);
        *path == draft.file || paths.contains(within) || is_extended
    });
    all
}

/// Secrets that only a build uses stay shared, because no container gets them. The password of
/// `x-database` changes with the database.
pub(super) fn rename(draft: &mut StackDraft<'_>, original: &Stack) -> Result<CopiedSecrets> {
    let texts = interpolated_texts(draft);
    let mentioned = texts.iter().flat_map(|(_, text)| variables_in(text));
    let of_builds = original
        .builds
        .values()
        .flat_map(|it| it.settings.secrets.values());
    let of_builds = BTreeSet::from_iter(of_builds.flat_map(|it| it.references()));
    let mut old = BTreeSet::from_iter(mentioned.filter(|it| draft.secrets.existing.contains(*it)));
    old.retain(|it| !of_builds.contains(it));
    let received = original.services.values().flat_map(|it| it.texts());
    old.extend(received.flat_map(|it| it.references()));
    let database = original.database.as_ref().and_then(|name| {
        let text = draft.change.text(&format!("databases/{name}.yaml")).ok()?;
        yaml_edit::get(&text, &["password"])
    });
    old.retain(|it| {
        !original.private.contains_key(*it) && database.as_ref().is_none_or(|db| db != *it)
    });

    let declared = items(&draft.compose.tree, "x-secrets").iter();
    let declared = BTreeSet::from_iter(declared.filter_map(|it| Some(it.text()?.to_owned())));
    let start = format!("{}_", original.name.replace('-', "_"));
    let own_part = |name: &'_ str| name.strip_prefix(&start).unwrap_or(name).to_owned();
    let (mut names, mut copied) = (BTreeMap::new(), CopiedSecrets::default());
    for name in old.iter().filter(|it| declared.contains(**it)) {
        names.insert(*name, draft.secrets.generate(&own_part(name), false));
        draft
            .compose
            .edit(|text| yaml_edit::remove_item(text, &["x-secrets"], name))?;
    }
    // A database that the copy gets later needs this name.
    let reserved = draft.secrets.name_for("db");
    draft.secrets.existing.insert(reserved);
    for name in old.iter().filter(|it| !declared.contains(**it)) {
        let (value, random) = (decrypted(draft, name), generate::password()?);
        let new = draft.secrets.store(
            &own_part(name),
            value.as_deref().unwrap_or_else(|| random.reveal()),
        );
        copied.unread.extend(value.is_none().then(|| new.clone()));
        copied.all.insert(new.clone());
        names.insert(*name, new);
    }
    replace_names(draft, &names)?;
    Ok(copied)
}

fn replace_names(draft: &mut StackDraft<'_>, names: &BTreeMap<&str, String>) -> Result<()> {
    for (path, text) in interpolated_texts(draft) {
        let text = with_names(&text, names);
        match path == draft.file {
            true => draft.compose.edit(|_| Ok(text))?,
            false => draft.change.put(&path, text),
        }
    }
    for (key, keys) in draft.compose.section("secrets") {
        let field = |map: &_, key| draft.compose.field(map, key);
        let named = field(&keys, "environment")
            .or_else(|| field(keys.get("external")?, "name"))
            .or_else(|| field(&keys, "name"));
        let is_file = keys.get("file").is_some();
        if let Some(new) = names
            .get(named.as_deref().unwrap_or(&key))
            .filter(|_| !is_file)
        {
            let stored = format!("{{ external: true, name: {new} }}");
            draft
                .compose
                .edit(|text| yaml_edit::set(text, &["secrets", &key], &stored))?;
        }
    }
    Ok(())
}

/// Renames `$name` and `${name}`. `$$` is a dollar sign.
fn with_names(text: &str, names: &BTreeMap<&str, String>) -> String {
    let parts = text.split("$$").map(|part| {
        let mut result = part.to_owned();
        for place in ranges(r"\$\{?(\w+)", part).into_iter().rev() {
            if let Some(new) = names.get(&part[place.clone()]) {
                result.replace_range(place, new);
            }
        }
        result
    });
    Vec::from_iter(parts).join("$$")
}

/// Removes those of the new secrets that the stack no longer names.
pub(super) fn drop_unused(draft: &mut StackDraft<'_>, secrets: &BTreeSet<String>) {
    let texts = interpolated_texts(draft);
    let words = texts
        .iter()
        .flat_map(|(_, text)| text.split(|c: char| !c.is_alphanumeric() && c != '_'));
    let words = BTreeSet::from_iter(words);
    for name in secrets.iter().filter(|it| !words.contains(it.as_str())) {
        draft.secrets.values.remove(name);
        draft.change.delete(&path_of(name));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_references_are_renamed() {
        let names = [("shop_db", "copy_db".to_owned())].into();
        assert_eq!(
            with_names(
                "shop_db: ${shop_db} $shop_db $$shop_db $$${shop_db:-a} ${shop_db_2}",
                &names
            ),
            "shop_db: ${copy_db} $copy_db $$shop_db $$${copy_db:-a} ${shop_db_2}"
        );
    }
}
