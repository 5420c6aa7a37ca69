//! A service together with its stack, as the comparisons pass it around.

use crate::model::compose::image_name::ImageName;
use crate::model::compose::stack::{DatabaseServer, Service, Stack};

/// A service with its stack.
#[derive(Clone, Copy)]
pub(super) struct Deployed<'a> {
    pub(super) stack: &'a Stack,
    pub(super) service: &'a Service,
}

impl<'a> Deployed<'a> {
    pub(super) fn key(self) -> (&'a str, &'a str) {
        (&self.stack.name, &self.service.name)
    }

    pub(super) fn server(self) -> Option<&'a DatabaseServer> {
        self.stack.servers.get(self.service.name.as_str())
    }

    pub(super) fn image_name(self) -> &'a str {
        ImageName::parse(&self.service.image).base
    }

    pub(super) fn title(self) -> String {
        format!(
            "`{}` of the stack `{}`",
            self.service.name.as_str(),
            self.stack.name
        )
    }
}

pub(super) fn services<'a>(stacks: &[&'a Stack]) -> impl Iterator<Item = Deployed<'a>> {
    stacks.iter().flat_map(|&stack| {
        let services = stack.services.values();
        services.map(move |service| Deployed { stack, service })
    })
}
