//! Decides where an application's new volumes are, and whether two containers may use them at once.

use std::collections::BTreeSet;

use anyhow::Result;
use windlass_model::model::Model;
use windlass_model::model::compose_syntax::is_backend;
use windlass_model::model::stack::{Replacement, Service, Stack};
use windlass_report::report::message::Text;

use super::draft::{Difference, StackDraft};
use crate::app::compose::document;
use crate::app::compose::file::merged;
use crate::setup::{placement, yaml_edit};

pub(crate) fn place(draft: &mut StackDraft<'_>, difference: &Difference<'_>) -> Result<()> {
    let Difference { old, new, existing } = difference;
    if new.guesses
        && (existing.is_none() || old.volumes != new.volumes)
        && let Some(model) = draft.load()?
        && let Some(stack) = model.stack(&new.name)
    {
        for name in BTreeSet::from([new.main_service(), &new.site.service]) {
            choose_order(draft, difference, stack, name)?;
        }
        share_uploads(draft, difference, &model, stack)?;
    }
    draft.save()?;
    if existing.is_none() || draft.change.model().is_err() {
        // New volumes join the stack's other data, unless the owner has chosen a node.
        let mut services = existing.iter().flat_map(|stack| stack.services.values());
        let node = new
            .node
            .as_ref()
            .or_else(|| services.find_map(Service::only_node));
        draft
            .notes
            .extend(placement::pin_new(&mut draft.change, &draft.file, node)?);
    }
    Ok(())
}

/// Lets a service start first, as long as its volumes evidently hold only uploads and static files.
fn choose_order(
    draft: &mut StackDraft<'_>,
    difference: &Difference<'_>,
    stack: &Stack,
    name: &str,
) -> Result<()> {
    let has_only_uploads = |stack: &Stack| {
        let paths = Vec::from_iter(
            stack
                .services
                .get(name)
                .into_iter()
                .flat_map(|it| it.persistent_paths()),
        );
        !paths.is_empty() && paths.iter().all(|path| difference.new.is_shareable(path))
    };
    let compose = &mut draft.compose;
    if has_only_uploads(stack) {
        if stack.replacement.get(name) == Some(&Replacement::Volume) {
            let order = vec![("update_config", "{ order: start-first }".to_owned())];
            let deploy = merged(compose.service(name)?.get("deploy"), order);
            compose.set_alone(name, "deploy", &deploy)?;
            let words = "{} starts first in a release, because its volumes hold only uploads or static files.";
            draft.notes.push(Text::fill(words, [name]));
        }
    } else if difference.existing.is_some_and(has_only_uploads) {
        let mut desired = document::data(&compose.tree);
        let updates = desired.pointer_mut(&format!("/services/{name}/deploy/update_config"));
        if let Some(updates) = updates.and_then(|it| it.as_object_mut())
            && updates.get("order").is_some_and(|it| it == "start-first")
        {
            updates.shift_remove("order");
            document::rewrite(compose, &desired)?;
            let words = "{} no longer has `order: start-first`, because two containers may be unable to share the new volume.";
            draft.notes.push(Text::fill(words, [name]));
        }
    }
    Ok(())
}

/// Gives `x-shared` to the new volumes with uploads, if all of their services' nodes have GlusterFS.
fn share_uploads(
    draft: &mut StackDraft<'_>,
    difference: &Difference<'_>,
    model: &Model,
    stack: &Stack,
) -> Result<()> {
    let has_gluster = |node| {
        model
            .nodes
            .get(node)
            .is_some_and(|it| it.has_role("gluster"))
    };
    let uses = |stack: &'_ Stack, source: &str| {
        let mut found = Vec::new();
        for (name, service) in &stack.services {
            let mounts = service.mounts.iter().filter(|it| it.source() == source);
            found.extend(mounts.map(|mount| (name.clone(), mount.target.clone())));
        }
        found
    };
    let can_share = |name: &String| {
        stack.services.get(name).is_some_and(|service| {
            service.nodes.len() > 1
                && service.nodes.iter().all(has_gluster)
                && !is_backend(&service.image)
        })
    };
    let declared = yaml_edit::get(&draft.compose.text, &["volumes"]).unwrap_or_default();
    for (key, settings) in declared.as_object().into_iter().flatten() {
        let source = format!("{}_{key}", stack.name);
        let users = uses(stack, &source);
        if difference.new.node.is_none()
            && placement::is_plain_volume(settings)
            && difference
                .existing
                .is_none_or(|it| uses(it, &source).is_empty())
            && users
                .iter()
                .any(|(_, path)| difference.new.is_shareable(path))
            && users.iter().all(|(name, _)| can_share(name))
        {
            draft
                .compose
                .edit(|text| yaml_edit::set(text, &["volumes", key, "x-shared"], "true"))?;
            let words = "The volume {} is shared between the nodes, because it holds only uploads or static files.";
            draft.notes.push(Text::fill(words, [key]));
        }
    }
    Ok(())
}
