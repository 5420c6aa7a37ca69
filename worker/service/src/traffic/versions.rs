//! Compares a site's versions, to recognise a rollback and to choose its command.

use windlass_engine::traffic::is_return;
use windlass_model::model::names::Label;
use windlass_model::model::stack::{Service, Stack};
use windlass_model::model::traffic::TrafficPolicy;
use windlass_model::model::{self, Model, Site};
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::At;

/// A site in one commit.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SiteVersions {
    site: Option<String>,
    stack: Option<Stack>,
}

impl SiteVersions {
    pub fn of(model: &Model, name: &Label) -> Self {
        let Some(site) = model.sites.get(name) else {
            return Self::default();
        };
        let stack = site.stack();
        Self {
            site: served(site),
            stack: stack.and_then(|name| model.stack(name)).cloned(),
        }
    }

    fn services(&self) -> impl Iterator<Item = &Service> {
        self.stack.iter().flat_map(|stack| stack.services.values())
    }

    fn images(&self) -> Vec<&str> {
        self.services().map(|it| it.image.as_str()).collect()
    }

    pub(crate) fn in_snapshot(snapshot: &Snapshot, name: &Label) -> Option<Self> {
        Some(Self::of(model::load(snapshot).model.as_deref()?, name))
    }

    /// Whether this version is a rollback. `earlier`: those that were rolled out, the oldest first.
    pub fn is_return(&self, earlier: &[Self]) -> bool {
        let images = Vec::from_iter(earlier.iter().map(Self::images));
        is_return(earlier, self) || is_return(&images, &self.images())
    }

    /// Whether `app rollback` leads back to the former version.
    pub(crate) fn has_only_new_images(&self, former: &Self) -> bool {
        let has_same_settings = |(new, old): (&Service, &Service)| {
            new.environment == old.environment
                && new.command == old.command
                && new.entrypoint == old.entrypoint
                && new.ports == old.ports
        };
        self.images() != former.images()
            && self.services().count() == former.services().count()
            && self
                .services()
                .zip(former.services())
                .all(has_same_settings)
            && self.site == former.site
    }
}

/// What a site serves, and where. Maintenance and the rules for its traffic make no new version.
fn served(site: &Site) -> Option<String> {
    let mut site = site.clone();
    site.closed = At::default();
    site.bypass = None;
    site.traffic = TrafficPolicy::default();
    serde_json::to_string(&(&site, site.placement())).ok()
}
