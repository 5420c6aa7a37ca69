//! Reads `build`. An image's tag is a digest of all that it is built from, so unchanged sources and
//! a rollback name an image that exists already.

use std::collections::BTreeMap;

use super::environment::{arguments, options};
use super::mounted_files::FileSources;
use super::reader::StackReader;
use super::stack::{Build, BuildSettings};
use super::units::{OBJECT_NAME, SWITCH, Unit};
use super::{build_context, keys, process};
use crate::codes::definitions as codes;
use crate::ids::Digest;
use crate::yaml::{At, Written};

/// Swarm tries to pull each tag before it uses the local image. Nothing can listen on this port.
const NO_REGISTRY: &str = "localhost:0";

const NETWORK: Unit<String> = Unit {
    parse: |text| {
        ["default", "host", "none"]
            .contains(&text)
            .then(|| text.to_owned())
    },
    hint: "write `host` or `none`, or remove the key",
};

/// The images of the services that have a build, or that name the `image` of one. A build with an
/// error has an empty image.
pub(super) fn read_all(
    reader: &mut StackReader<'_>,
    services: &[(&At<String>, Written)],
    secrets: &FileSources<'_>,
) -> BTreeMap<String, String> {
    let (mut by_service, mut by_image) = (BTreeMap::new(), BTreeMap::new());
    for (name, node) in services {
        if let Some(build) = node.get("build").filter(|_| is_built(reader, node)) {
            let built = read(reader, name, build, secrets).unwrap_or_default();
            by_image.extend(
                reader
                    .ignored(node, "image")
                    .map(|image| (image.value, built.clone())),
            );
            by_service.insert(name.value.clone(), built);
        }
    }
    for (name, node) in services.iter().filter(|_| !by_image.is_empty()) {
        if let Some(built) = reader
            .ignored(node, "image")
            .and_then(|image| by_image.get(&image.value))
        {
            by_service
                .entry(name.value.clone())
                .or_insert_with(|| built.clone());
        }
    }
    by_service
}

/// With `image` too, it is pulled unless the file asks otherwise.
fn is_built(reader: &mut StackReader<'_>, node: &Written) -> bool {
    if node.get("image").is_none() {
        return true;
    }
    let Some(policy) = reader
        .ignored(node, "pull_policy")
        .filter(|policy| policy.value == "build")
    else {
        return false;
    };
    if !reader.can_build {
        let message = "your copy of the component `stacks` cannot build, so the image is pulled";
        reader.warn(
            codes::STACK_IGNORED,
            &policy,
            message,
            "run `windlass component update stacks`",
        );
    }
    reader.can_build
}

fn read(
    reader: &mut StackReader<'_>,
    service: &str,
    node: &Written,
    secrets: &FileSources<'_>,
) -> Option<String> {
    if !reader.can_build {
        let message = "your copy of the component `stacks` cannot build images";
        let hint = "run `windlass component update stacks`, or add `image: REGISTRY/NAME:TAG`";
        reader.error(codes::STACK_UNSUPPORTED, node, message, hint);
        return None;
    }
    let context = if node.is_map() {
        reader.check_keys(node, &keys::BUILD);
        match node.get("context") {
            Some(context) => reader.text(context)?,
            None => node.with(".".to_owned()),
        }
    } else {
        reader.text(node)?
    };
    let mut settings = settings(reader, node, secrets);
    if build_context::is_url(&context) {
        settings.git = Some(build_context::git_source(reader, &context)?);
    } else {
        settings.folder = Some(build_context::local_folder(reader, &context)?);
    }
    if let Some(same) = reader
        .state
        .builds
        .values()
        .find(|other| other.settings == settings)
    {
        return Some(same.image.clone());
    }
    let inline = settings
        .dockerfile_inline
        .iter()
        .flat_map(|text| text.lines());
    let instructions = inline.map(str::to_owned).collect();
    let mut build = Build {
        settings,
        instructions,
        ..Build::default()
    };
    if let Some(root) = build.settings.folder.clone() {
        build_context::pack(reader, &root, &mut build, &context)?;
    }
    let image = format!("{NO_REGISTRY}/{}-build:{}", reader.stack, tag(&build));
    build.image.clone_from(&image);
    reader.state.builds.insert(service.to_owned(), build);
    Some(image)
}

fn settings(
    reader: &mut StackReader<'_>,
    node: &Written,
    secrets: &FileSources<'_>,
) -> BuildSettings {
    let [dockerfile, inline] =
        ["dockerfile", "dockerfile_inline"].map(|key| reader.field(node, key));
    if let (Some(path), Some(_)) = (&dockerfile, &inline) {
        let message = "`dockerfile` and `dockerfile_inline` exclude each other";
        reader.error(codes::WRONG_VALUE, path, message, "remove one of them");
    }
    let target = reader.field(node, "target");
    BuildSettings {
        folder: None,
        git: None,
        dockerfile: dockerfile.map_or_else(|| "Dockerfile".to_owned(), |path| path.value),
        dockerfile_inline: inline.map(|text| text.value),
        target: target.and_then(|target| reader.parse(&target, &OBJECT_NAME)),
        args: arguments(reader, node),
        labels: options(reader, node, "labels"),
        secrets: secrets.of_build(reader, node),
        network: reader.value(node, "network", &NETWORK),
        extra_hosts: process::extra_hosts(reader, node),
        no_cache: reader.value(node, "no_cache", &SWITCH).unwrap_or_default(),
        pull: reader.value(node, "pull", &SWITCH).unwrap_or_default(),
    }
}

/// A change to what `Build` serializes rebuilds every owner's images.
fn tag(build: &Build) -> String {
    let digest = Digest::of(&serde_json::to_vec(build).unwrap_or_default()).short();
    match &build.settings.git {
        Some(git) if !git.commit.is_empty() => format!("{:.7}-{digest}", git.commit),
        _ => digest,
    }
}
