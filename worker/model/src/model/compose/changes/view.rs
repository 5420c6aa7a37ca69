//! The part of a stack's normal form that says where its data is.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::model::Model;
use crate::model::compose::image_name::ImageName;

#[derive(Deserialize)]
pub(super) struct StackView {
    pub(super) name: String,
    pub(super) file: String,
    pub(super) database: Option<String>,
    pub(super) private: BTreeMap<String, String>,
    pub(super) services: BTreeMap<String, ServiceView>,
    #[serde(default)]
    servers: BTreeMap<String, ServerView>,
}

#[derive(Deserialize)]
pub(super) struct ServiceView {
    pub(super) name: String,
    pub(super) image: String,
    pub(super) nodes: Vec<String>,
    pub(super) environment: BTreeMap<String, String>,
    pub(super) mounts: Vec<MountView>,
    pub(super) files: Vec<FileView>,
    pub(super) ports: Vec<PortView>,
}

#[derive(Deserialize)]
pub(super) struct PortView {
    pub(super) published: u16,
    pub(super) protocol: String,
}

#[derive(Deserialize)]
pub(super) struct ServerView {
    pub(super) engine: String,
    pub(super) data: String,
    pub(super) major: Option<u32>,
}

#[derive(Deserialize)]
pub(super) struct MountView {
    #[serde(rename = "type")]
    pub(super) kind: MountKind,
    pub(super) target: String,
    #[serde(default)]
    pub(super) source: String,
    #[serde(default)]
    pub(super) read_only: bool,
    pub(super) driver: Option<String>,
    #[serde(default)]
    pub(super) options: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum MountKind {
    Volume,
    Shared,
    Bind,
    Tmpfs,
}

#[derive(Deserialize)]
pub(super) struct FileView {
    pub(super) target: String,
    pub(super) text: Option<String>,
}

/// A service with its stack.
#[derive(Clone, Copy)]
pub(super) struct Deployed<'a> {
    pub(super) stack: &'a StackView,
    pub(super) service: &'a ServiceView,
}

impl<'a> Deployed<'a> {
    pub(super) fn key(self) -> (&'a str, &'a str) {
        (&self.stack.name, &self.service.name)
    }

    pub(super) fn server(self) -> Option<&'a ServerView> {
        self.stack.servers.get(&self.service.name)
    }

    pub(super) fn image_name(self) -> &'a str {
        ImageName::parse(&self.service.image).base
    }

    pub(super) fn title(self) -> String {
        format!("`{}` of the stack `{}`", self.service.name, self.stack.name)
    }
}

pub(super) fn stacks(model: &Model) -> Vec<StackView> {
    let definitions = model.definitions.get("stacks").into_iter().flatten();
    definitions
        .filter_map(|(_, stack)| StackView::deserialize(&**stack).ok())
        .collect()
}

pub(super) fn services(stacks: &[StackView]) -> impl Iterator<Item = Deployed<'_>> {
    stacks.iter().flat_map(|stack| {
        let services = stack.services.values();
        services.map(move |service| Deployed { stack, service })
    })
}
