//! The stack's top-level `volumes`.

use std::collections::BTreeMap;

use super::environment::options;
use super::keys;
use super::networks::docker_name;
use super::reader::{StackReader, short};
use super::stack::NETWORK_FILE_SYSTEMS;
use super::units::{OBJECT_NAME, SWITCH};
use crate::codes::definitions as codes;
use crate::collect::CollectMap as _;
use crate::finding::Finding;
use crate::yaml::{At, Written};

pub(super) type Volumes = BTreeMap<String, Volume>;

pub(super) struct Volume {
    pub(super) name: String,
    pub(super) shared: bool,
    pub(super) node: Option<At<String>>,
    pub(super) driver: Option<String>,
    pub(super) options: BTreeMap<String, String>,
}

impl Volume {
    /// Whether a service that moved to another node would find it empty.
    pub(super) fn is_local(&self) -> bool {
        let kinds = [self.options.get("type"), self.driver.as_ref()];
        let mut kinds = kinds.into_iter().flatten();
        !self.shared
            && !kinds.any(|kind| kind == "tmpfs" || NETWORK_FILE_SYSTEMS.contains(&kind.as_str()))
    }
}

pub(super) fn declared(reader: &mut StackReader<'_>, document: &Written) -> Volumes {
    let entries = reader.entries(document.get("volumes")).iter();
    let volumes = entries.map(|(key, node)| (key.value.clone(), volume(reader, key, node)));
    let volumes = volumes.collect_map();
    check_project_name(reader, document, &volumes);
    volumes
}

/// Compose prefixes volumes with the project's name, and Windlass with the folder's.
fn check_project_name(
    reader: &mut StackReader<'_>,
    document: &Written,
    volumes: &Volumes,
) -> Option<()> {
    let (project, at) = reader.state.project.take().or_else(|| {
        let name = reader.ignored(document, "name")?;
        Some((name.value.clone(), reader.at(&name)))
    })?;
    let (project, stack) = (short(&project).to_ascii_lowercase(), reader.stack);
    let prefixed = document
        .get("volumes")?
        .entries()
        .iter()
        .filter(|(key, node)| {
            let is_prefixed = |volume: &Volume| {
                volume.name == format!("{stack}_{key}") && !volume.options.contains_key("device")
            };
            node.get("name").is_none() && volumes.get(key.as_str()).is_some_and(is_prefixed)
        });
    let (names, edits): (Vec<_>, Vec<_>) = prefixed
        .map(|(key, _)| {
            (
                format!("`{stack}_{key}` instead of `{project}_{key}`"),
                format!("`name: {project}_{key}` to the volume `{key}`"),
            )
        })
        .unzip();
    if names.is_empty() || project.is_empty() || project == stack {
        return None;
    }
    let message = format!(
        "the project's name has no effect, so the stack uses {}",
        names.join(", ")
    );
    let hint = format!(
        "to keep the data that Compose has on the node, add {}; if there is none, or Windlass already runs this stack, write `{stack}` here",
        edits.join(", ")
    );
    reader.report(
        Finding::warning(codes::STACK_IGNORED, message)
            .at(at)
            .hint(hint),
    );
    Some(())
}

fn volume(reader: &mut StackReader<'_>, key: &At<String>, node: &Written) -> Volume {
    reader.check_keys(node, &keys::VOLUME);
    let driver = reader
        .field(node, "driver")
        .filter(|driver| driver.value != "local");
    if let Some(driver) = &driver {
        let message = format!(
            "the volume driver `{}` is a plugin, which Windlass does not install",
            short(driver)
        );
        let hint = "for a new volume, remove `driver` and `driver_opts`; if the nodes have the plugin, write `# accept: WL182` on this line";
        reader.warn(codes::STACK_UNSUPPORTED, driver, &message, hint);
    }
    let mut volume = Volume {
        name: docker_name(reader, key, node),
        shared: reader.value(node, "x-shared", &SWITCH).unwrap_or_default(),
        node: reader.field(node, "x-node"),
        driver: driver.map(|driver| driver.value),
        options: options(reader, node, "driver_opts"),
    };
    if volume.shared {
        let name = reader.parse(key, &OBJECT_NAME).unwrap_or_default();
        volume.name = format!("{}/{name}", reader.stack);
        let driver = volume.driver.as_ref().map(|_| "driver");
        for other in ["driver_opts", "external", "name"]
            .into_iter()
            .chain(driver)
        {
            if let Some(value) = node.get(other) {
                let message = format!("a volume with `x-shared` cannot have `{other}`");
                reader.error(
                    codes::STACK_UNSUPPORTED,
                    value,
                    &message,
                    &format!("remove `{other}`"),
                );
            }
        }
    }
    volume
}
