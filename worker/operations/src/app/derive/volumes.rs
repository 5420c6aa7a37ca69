//! Decides what `--volume` mounts, so that the container can write there, and no data is hidden.

use std::path::Path;

use anyhow::{Result, bail, ensure};
use serde_json::Value;
use windlass_model::codes::definitions::STACK_PLACEMENT;
use windlass_model::finding::Findings;
use windlass_model::model::Model;
use windlass_model::model::compose_syntax::STORED_TREE;
use windlass_report::report::message::Text;

use crate::app::compose::file::ComposeFile;
use crate::app::source::dockerfile;
use crate::app::source::dockerfile::BuildStage;
use crate::app::compose::mounts::WrittenMount;
use crate::app::names::{file_name, normalized};
use crate::app::options::AppAddition;
use crate::setup::{placement, git, yaml_edit};
use crate::setup::placement::entries;
use crate::app::proposal::AppProposal;
use crate::app::commands::summary::kept_folders;
use crate::checkout::Checkout;
use crate::setup::yaml_edit::scalar;

#[derive(Default)]
pub(crate) struct VolumeReview {
    pub(crate) notes: Vec<Text>,
    pub(crate) warnings: Vec<Text>,
    /// Whether a database's volume has a new path.
    pub(crate) has_moved: bool,
}

/// Leaves in the proposal only the new volumes, each with its source.
pub(crate) fn review(
    session: &Checkout,
    model: &Model,
    compose: &mut ComposeFile,
    proposal: &mut AppProposal,
) -> Result<VolumeReview> {
    let (name, mut review) = (proposal.secrets.stack.clone(), VolumeReview::default());
    let main = proposal.application.first().cloned().unwrap_or_default();
    let stack = placement::stack(model, &name);
    let service = &stack["services"][&main];
    let is_server = !stack["servers"][&main].is_null();
    // Other services with a database's image are clients, or have their own data.
    proposal.application.retain(|it| !is_server || *it == main);
    for (source, path) in std::mem::take(&mut proposal.args.volumes) {
        let added = &proposal.args.volumes;
        let is_free = added.iter().all(|(_, other)| *other != path);
        ensure!(is_free, "{path} cannot have two volumes");
        let mounts = WrittenMount::all(compose);
        let stage = build_stage(session, stack, service);
        let own = || mounts.iter().filter(|it| it.service == main);
        let hiding = hidden_files(session, stack, service, &path);
        if let Some(present) = own().find(|it| it.target == path) {
            let note = replace(compose, &mounts, present, &source)?;
            review.warnings.extend(hiding.filter(|_| note.is_some()));
            review.notes.extend(note);
            continue;
        }
        if is_server && move_mount(compose, own(), &source, &path)? {
            review.has_moved = true;
            continue;
        }
        refuse_hiding(service, stage.as_ref(), &path)?;
        review.warnings.extend(hiding);
        let sources = mounts.iter().map(|mount| &mount.source);
        let mut taken = sources.chain(added.iter().map(|(source, _)| source));
        ensure!(
            !taken.any(|other| *other == source || *other == format!("./volumes/{source}")),
            "{name} already mounts {source} at another path: give the new volume another name"
        );
        for user in &proposal.application {
            // An entry without a source only costs a warning, if an anchor keeps it from being removed.
            let keys = ["services", user.as_str(), "volumes"];
            drop(compose.edit(|text| yaml_edit::remove_item(text, &keys, &scalar(&path))));
        }
        // A database's image prepares its folder for its own user.
        let is_writable =
            is_server && service["user"].is_null() || is_root(service, stage.as_ref());
        let source = match is_writable || source.starts_with('.') {
            true => source,
            false => format!("./volumes/{source}"),
        };
        review.notes.extend(notes(&name, &source, &path));
        proposal.args.volumes.push((source, path));
    }
    Ok(review)
}

/// Returns whether a database has this source among its `mounts`, which then gets the new path.
fn move_mount<'m>(
    compose: &mut ComposeFile,
    mounts: impl Iterator<Item = &'m WrittenMount>,
    source: &str,
    path: &str,
) -> Result<bool> {
    for mount in mounts {
        let (old, target) = (&mount.source, &mount.target);
        if old == source {
            return compose.replace(vec![mount.moved_to(path)]).map(|()| true);
        }
        ensure!(
            !is_below(target, path),
            "the mount at {target} would stay: to move it, give --volume {old}:{path}"
        );
    }
    Ok(false)
}

fn notes(stack: &str, source: &str, path: &str) -> Vec<Text> {
    let words = "{} keeps {} from now on. If a running container has data there, the roll is refused until you run `windlass run stacks move {}`.";
    let mut notes = vec![Text::fill(words, [source, path, stack])];
    if source.starts_with('.') {
        let words = "{} is a data folder, which belongs to the container's user, and starts without the image's files.";
        notes.push(Text::fill(words, [source]));
    }
    notes
}

fn is_below(path: impl AsRef<Path>, folder: &str) -> bool {
    path.as_ref().starts_with(folder)
}

/// Refuses a mount within another volume, or over the folder that the application runs from.
fn refuse_hiding(service: &Value, stage: Option<&BuildStage>, path: &str) -> Result<()> {
    let mut kept = kept_folders(service).into_iter();
    if let Some(outer) = kept.find(|outer| is_below(path, outer)) {
        bail!("the volume at {outer} already keeps {path}, and a new one would hide its files");
    }
    let hides_code = stage.is_some_and(|stage| {
        let is_filled = stage.placed.iter().any(|(_, to)| is_below(to, path));
        let workdir = stage.workdir.iter().filter(|_| is_filled);
        workdir
            .chain(&stage.context_at)
            .any(|it| is_below(it, path))
    });
    ensure!(
        !hides_code,
        "a volume at {path} would hide the code of later releases: give a folder that has only data"
    );
    Ok(())
}

/// A warning, if the build puts files into this folder. Files such as `.gitkeep` do not count.
fn hidden_files(session: &Checkout, stack: &Value, service: &Value, path: &str) -> Option<Text> {
    let (stage, build) = (
        build_stage(session, stack, service)?,
        build_of(stack, service)?,
    );
    let tree = build["git"]["url"]
        .as_str()
        .and_then(|url| url.strip_prefix(STORED_TREE));
    let context = Path::new(build["git"]["folder"].as_str().unwrap_or_default());
    let is_tracked = |source: &Option<String>, to: &Path| -> Option<bool> {
        // Another stage usually passes on the whole context.
        let from = context.join(source.as_deref().unwrap_or_default());
        let folder = normalized(&from.join(Path::new(path).strip_prefix(to).ok()?));
        let object = format!("{}:{}", tree?, folder.display());
        let words = [
            "ls-tree",
            "-r",
            "--name-only",
            "--end-of-options",
            object.as_str(),
        ];
        let files = git::run(session.repo(), &words).ok()?;
        Some(
            files
                .lines()
                .any(|file| !file_name(Path::new(file)).starts_with('.')),
        )
    };
    let mut placed = stage.placed.iter();
    let has_files =
        placed.any(|(source, to)| is_below(to, path) || is_tracked(source, to) == Some(true));
    let words = "The build puts files into {}, and the volume hides those of every later release. If they are code, mount a folder that has only data.";
    has_files.then(|| Text::fill(words, [path]))
}

/// Docker gives a new volume to root unless the image has its folder, so only root can rely on it.
fn is_root(service: &Value, stage: Option<&BuildStage>) -> bool {
    let user = service["user"].as_str();
    let user = user.or_else(|| stage.map(|stage| stage.user.as_str()));
    user.is_some_and(|user| ["", "0", "root"].contains(&user))
}

/// Only a data folder may take the place of a volume. The nodes refuse that roll if the volume is in use.
fn replace(
    compose: &mut ComposeFile,
    mounts: &[WrittenMount],
    present: &WrittenMount,
    source: &str,
) -> Result<Option<Text>> {
    let (old, path) = (&present.source, &present.target);
    let declared = yaml_edit::get(&compose.text, &["volumes", old]).unwrap_or_default();
    if !(source.starts_with('.') && present.is_named() && declared["x-shared"].is_null()) {
        ensure!(
            file_name(Path::new(old)) == file_name(Path::new(source)),
            "{path} is already kept in {old}, and another volume would start empty. To move the data with `windlass run stacks move`, see `windlass help storage`"
        );
        return Ok(None);
    }
    ensure!(
        mounts.iter().all(|mount| mount.source != source),
        "{source} is already mounted at another path: give the data folder another name"
    );
    let users = mounts.iter().filter(|mount| mount.source == *old);
    compose.replace(users.flat_map(|mount| mount.changed_to(source)).collect())?;
    compose.edit(|text| yaml_edit::remove_key(text, &["volumes"], old))?;
    let words = "The data folder {}, which belongs to the container's user, replaces the volume {}. It starts empty: if the volume has data, see `windlass help storage` before you push.";
    Ok(Some(Text::fill(words, [source, old])))
}

fn build_of<'s>(stack: &'s Value, service: &Value) -> Option<&'s Value> {
    let mut builds = entries(&stack["builds"]).map(|(_, build)| build);
    builds.find(|build| build["image"] == service["image"])
}

/// `None` for an image that is pulled, or whose sources the builder fetches.
pub(crate) fn build_stage(
    session: &Checkout,
    stack: &Value,
    service: &Value,
) -> Option<BuildStage> {
    let build = build_of(stack, service)?;
    let lines = build["instructions"].as_array()?.iter();
    let mut text = Vec::from_iter(lines.filter_map(Value::as_str)).join("\n");
    if text.is_empty() {
        let tree = build["git"]["url"].as_str()?.strip_prefix(STORED_TREE)?;
        let file = Path::new(build["git"]["folder"].as_str()?).join(build["dockerfile"].as_str()?);
        let object = format!("{tree}:{}", normalized(&file).display());
        let words = ["cat-file", "--end-of-options", "blob", object.as_str()];
        text = git::run(session.repo(), &words).ok()?;
    }
    Some(dockerfile::read(&text, build["target"].as_str()))
}

/// A database's volume may only move from a path that `check` warns of to the right one.
pub(crate) fn verify_move(before: &Findings, after: &Findings) -> Result<()> {
    let count = |all: &Findings| all.iter().filter(|it| it.code == STACK_PLACEMENT).count();
    ensure!(
        count(after) < count(before),
        "the database would not keep its data at that path: `windlass check` names the right one, if the present one is wrong"
    );
    Ok(())
}

/// A data folder with the name of a folder in Git would be mounted read-only.
pub(crate) fn verify(after: &Model, proposal: &AppProposal, args: &AppAddition) -> Result<()> {
    let main = proposal.application.first().map_or("", String::as_str);
    let kept = kept_folders(&placement::stack(after, &proposal.secrets.stack)["services"][main]);
    for (source, path) in &args.volumes {
        ensure!(
            kept.contains(&path.as_str()),
            "{source} would not keep what {main} writes to {path}: give a name that the stack's folder does not have, and remove other mounts at this path"
        );
    }
    Ok(())
}
