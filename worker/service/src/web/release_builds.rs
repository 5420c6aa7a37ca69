//! The images that a release has built, for the links to their logs.

use std::collections::{BTreeMap, BTreeSet};

use windlass_adapters::git::source::GitSource;
use windlass_adapters::store::reports::Report;
use windlass_model::model::{self, Model};

/// How the names of the images begin that nodes build.
const BUILT: &str = "localhost:0/";

/// The services of each built image, by its tag.
pub(crate) type ReleaseBuilds = BTreeMap<String, BTreeSet<String>>;

pub(crate) async fn of_report(
    source: &GitSource,
    report: &Report,
    stack: &str,
) -> anyhow::Result<ReleaseBuilds> {
    // A commit without a bundle may be unsigned, or beyond the limits of rendering.
    if report.bundle.is_none() {
        return Ok(ReleaseBuilds::new());
    }
    let (snapshot, stack) = (source.snapshot(&report.commit).await?, stack.to_owned());
    let read = move || builds(model::load(&snapshot).model.as_deref()?, &stack);
    Ok(tokio::task::spawn_blocking(read).await?.unwrap_or_default())
}

fn builds(model: &Model, stack: &str) -> Option<ReleaseBuilds> {
    let mut builds = ReleaseBuilds::new();
    for (name, service) in &model.stack(stack)?.services {
        let built = service.image.strip_prefix(BUILT);
        if let Some((_, tag)) = built.and_then(|it| it.split_once(':')) {
            let services = builds.entry(tag.to_owned()).or_default();
            services.insert(name.clone());
        }
    }
    Some(builds)
}
