//! The entries of a service's `ports`, as they are written.

use windlass_model::yaml::Written;

use super::file::{ComposeFile, items};

pub(crate) struct WrittenPort {
    pub(crate) service: String,
    pub(crate) target: u16,
    pub(crate) is_tcp: bool,
    item: Written,
    /// The node's port, where it is written, and what follows it there.
    pub(crate) published: Option<(u16, Written, String)>,
}

impl WrittenPort {
    pub(crate) fn host(&self) -> Option<u16> {
        self.published.as_ref().map(|(port, ..)| *port)
    }

    /// The change for `ComposeFile::replace` that gives it another port of the container.
    pub(crate) fn retargeted(&self, published: u16, target: u16) -> (Written, String) {
        match self.item.get("target") {
            Some(node) => (node.clone(), target.to_string()),
            None => (self.item.clone(), format!("{published}:{target}")),
        }
    }
}

/// The entries of all services, except for ranges.
pub(crate) fn entries(compose: &ComposeFile) -> Vec<WrittenPort> {
    let entry = |service: &String, item: &Written| {
        let (host, node, container, rest) = if item.is_map() {
            let protocol = compose.field(item, "protocol");
            let container = format!(
                "{}/{}",
                compose.field(item, "target")?,
                protocol.as_deref().unwrap_or("tcp")
            );
            (
                compose.field(item, "published"),
                item.get("published").cloned(),
                container,
                String::new(),
            )
        } else {
            let text = compose.value(item)?;
            let mut parts = text.rsplit(':').map(str::to_owned);
            let container = parts.next()?;
            let rest = format!(":{container}");
            (parts.next(), Some(item.clone()), container, rest)
        };
        Some(WrittenPort {
            service: service.clone(),
            target: container.split('/').next()?.parse().ok()?,
            item: item.clone(),
            is_tcp: tcp_port(&container).is_some(),
            published: host.and_then(|host| Some((host.parse().ok()?, node?, rest))),
        })
    };
    let mut all = Vec::new();
    for (name, service) in compose.services() {
        all.extend(
            items(&service, "ports")
                .iter()
                .filter_map(|item| entry(&name, item)),
        );
    }
    all
}

pub(crate) fn tcp_port(text: &str) -> Option<u16> {
    text.trim_end_matches("/tcp").parse().ok()
}
