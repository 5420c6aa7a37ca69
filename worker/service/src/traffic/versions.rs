//! Compares a site's versions, to recognise a rollback and to choose its command.

use windlass_engine::traffic::is_return;
use windlass_model::model::names::Label;
use windlass_model::model::{self, DefinedExt as _, Model};
use windlass_model::snapshot::Snapshot;

const SETTINGS: [&str; 4] = ["environment", "command", "entrypoint", "ports"];

/// A site in one commit.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SiteVersions {
    /// The site and its stack as the model has them.
    definitions: Option<(String, serde_json::Value)>,
    images: Vec<String>,
    /// What of the stack `app rollback` leaves as it is.
    settings: Vec<serde_json::Value>,
}

impl SiteVersions {
    pub fn of(model: &Model, name: &Label) -> Self {
        let Some(site) = model.sites.get(name) else {
            return Self::default();
        };
        let mut stacks = model.definitions.get("stacks").into_iter().flatten();
        let stack = stacks.find(|(name, _)| Some(name.as_str()) == site.further().stack.as_deref());
        let stack = stack
            .map(|(_, it)| serde_json::Value::clone(it))
            .unwrap_or_default();
        let services = stack["services"].as_object().into_iter().flatten();
        let settings = services
            .clone()
            .flat_map(|(_, it)| SETTINGS.map(|key| it[key].clone()));
        let images = services.filter_map(|(_, service)| service["image"].as_str());
        Self {
            images: images.map(str::to_owned).collect(),
            settings: settings.collect(),
            definitions: serde_json::to_string(&**site)
                .ok()
                .map(|site| (site, stack)),
        }
    }

    pub fn in_snapshot(snapshot: &Snapshot, name: &Label) -> Option<Self> {
        Some(Self::of(model::load(snapshot).model.as_deref()?, name))
    }

    /// Whether this version is a rollback. `earlier`: those that were rolled out, the oldest first.
    pub fn is_return(&self, earlier: &[Self]) -> bool {
        let images = Vec::from_iter(earlier.iter().map(|it| &it.images));
        is_return(earlier, self) || is_return(&images, &&self.images)
    }

    /// Whether `app rollback` leads back to the former version.
    pub(crate) fn has_only_new_images(&self, former: &Self) -> bool {
        let [site, former_site] =
            [self, former].map(|it| it.definitions.as_ref().map(|(site, _)| site));
        self.images != former.images && self.settings == former.settings && site == former_site
    }
}
