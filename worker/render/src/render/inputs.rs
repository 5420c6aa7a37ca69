//! What a bundle is made from, and which certificate serves whom.

use windlass_model::model::names::HostName;
use windlass_model::model::{Model, Site};
use windlass_model::secrets::RenderSecrets;
use windlass_model::snapshot::Snapshot;

use crate::component::Components;

/// All that a bundle is made from.
#[derive(Debug, Clone, Copy)]
pub struct Inputs<'a> {
    pub snapshot: &'a Snapshot,
    pub model: &'a Model,
    pub components: &'a Components,
    pub materials: &'a RenderSecrets,
}

impl<'a> Inputs<'a> {
    /// The certificate that a host of the site is served with: its own, or, while that is still to
    /// be ordered for the host, another ordered one that covers it. `None` means plain HTTP.
    pub(super) fn certificate(&self, site: &'a Site, host: &HostName) -> Option<&'a str> {
        let own = self.model.holder(site, host).certificate()?.as_str();
        let materials = self.materials;
        let covers = |name: &str| materials.facts.get(name).map(|facts| facts.covers(host));
        let definition = self.model.certificates.get(own);
        let is_ordered = definition.is_some_and(|definition| definition.acme.is_some());
        if !materials.pending.contains(own) && (!is_ordered || covers(own).unwrap_or(true)) {
            return Some(own);
        }
        let others = materials.ordered.iter().map(String::as_str);
        others.into_iter().find(|other| covers(other) == Some(true))
    }

    /// The names that a site holds and that are served over TLS, with their certificates.
    pub(super) fn secure(
        &self,
        site: &'a Site,
    ) -> impl Iterator<Item = (&'a HostName, &'a str)> + use<'a, '_> {
        let hosts = site.held().map(|host| &*host.value);
        hosts.filter_map(|host| Some((host, self.certificate(site, host)?)))
    }
}
