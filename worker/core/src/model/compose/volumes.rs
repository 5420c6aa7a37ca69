//! The stack's top-level `volumes`.

use std::collections::BTreeMap;

use super::environment::options;
use super::keys;
use super::networks::docker_name;
use super::reader::StackReader;
use super::units::{OBJECT_NAME, SWITCH};
use crate::codes::definitions as codes;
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
        const ELSEWHERE: [&str; 7] = ["nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs", "tmpfs"];
        let kinds = [self.options.get("type"), self.driver.as_ref()];
        let mut kinds = kinds.into_iter().flatten();
        !self.shared && !kinds.any(|kind| ELSEWHERE.contains(&kind.as_str()))
    }
}

pub(super) fn declared(reader: &mut StackReader<'_>, document: &Written) -> Volumes {
    let entries = reader.entries(document.get("volumes")).iter();
    let volumes = entries.map(|(key, node)| (key.value.clone(), volume(reader, key, node)));
    volumes.collect()
}

fn volume(reader: &mut StackReader<'_>, key: &At<String>, node: &Written) -> Volume {
    reader.check_keys(node, &keys::VOLUME);
    let driver = reader.field(node, "driver").map(|driver| driver.value);
    let mut volume = Volume {
        name: docker_name(reader, key, node),
        shared: reader.value(node, "x-shared", &SWITCH).unwrap_or_default(),
        node: reader.field(node, "x-node"),
        driver: driver.filter(|driver| driver != "local"),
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
