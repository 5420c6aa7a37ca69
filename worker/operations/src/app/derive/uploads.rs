//! Lets several containers use a new application's uploads: during a release, and on all nodes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::Result;
use serde_json::Value;
use windlass_model::model::Model;
use windlass_model::model::compose_syntax::is_backend;
use windlass_report::report::message::Text;

use crate::app::compose::file::ComposeFile;
use super::draft::StackDraft;
use crate::setup::{placement, yaml_edit};
use crate::app::proposal::AppProposal;
use crate::app::words::is_match;

const SHAREABLE: &str =
    r"/(assets|attachments|avatars|media\w*|public\w*|static\w*|\w*uploads?)(/|$)";

fn is_near(folder: &str, other: &Path) -> bool {
    other.starts_with(folder) || Path::new(folder).starts_with(other)
}

/// Whether a container's folder evidently holds only uploads and static files.
pub(crate) fn is_shareable(proposal: &AppProposal, folder: &str) -> bool {
    let name = folder.rsplit('/').next().unwrap_or_default();
    let is_named = is_match(SHAREABLE, folder) && !is_match(r"data|db\b|sqlite", name);
    let is_guessed = |uploads: &PathBuf| {
        uploads == Path::new(folder) || is_near(folder, uploads) && folder.ends_with("/storage")
    };
    let mut databases = proposal.database_folders.iter();
    (is_named || proposal.uploads.iter().any(is_guessed))
        && !databases.any(|database| is_near(folder, database))
}

/// Whether Docker keeps the volume under the name `STACK_KEY`, in its own folder.
pub(crate) fn is_plain_volume(settings: &Value) -> bool {
    let keys = ["name", "external", "driver_opts"];
    keys.iter().all(|key| settings[key].is_null())
}

/// Gives `x-shared` to the volumes with uploads, if all of their services' nodes have GlusterFS.
pub(crate) fn share(
    draft: &mut StackDraft<'_>,
    compose: &mut ComposeFile,
    model: &Model,
) -> Result<()> {
    if !draft.args.guesses || draft.args.node.is_some() {
        return Ok(());
    }
    let sharing = model.nodes.iter().filter(|(_, it)| it.has_role("gluster"));
    let sharing = BTreeSet::from_iter(sharing.map(|(name, _)| name.as_str()));
    let can_share = |service: &Value| {
        let nodes = Vec::from_iter(service["nodes"].as_array().into_iter().flatten());
        let has_folder = |node: &&Value| sharing.contains(node.as_str().unwrap_or_default());
        nodes.len() > 1
            && nodes.iter().all(has_folder)
            && !service["image"].as_str().is_some_and(is_backend)
    };
    let services = placement::stack(model, &draft.name)["services"].as_object();
    let declared = yaml_edit::get(&compose.text, &["volumes"]).unwrap_or_default();
    for (key, settings) in declared.as_object().into_iter().flatten() {
        let name = format!("{}_{key}", draft.name);
        let mut uses = Vec::new();
        for (_, service) in services.into_iter().flatten() {
            let mounts = service["mounts"].as_array().into_iter().flatten();
            let own = mounts.filter(|mount| mount["source"] == name);
            uses.extend(own.filter_map(|mount| Some((service, mount["target"].as_str()?))));
        }
        let has_uploads = uses.iter().any(|it| is_shareable(draft.proposal, it.1));
        if is_plain_volume(settings) && has_uploads && uses.iter().all(|it| can_share(it.0)) {
            compose.edit(|text| yaml_edit::set(text, &["volumes", key, "x-shared"], "true"))?;
            let words = "The volume {} is shared between the nodes, because it holds only uploads or static files.";
            draft.notes.push(Text::fill(words, [key]));
        }
    }
    Ok(())
}
