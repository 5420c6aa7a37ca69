//! `built_in` of cluster.yaml, which pins the components that the program contains. Whoever reads a
//! snapshot adds their files as `components/NAME/…`, so that loaders see no difference from copies.

use std::collections::BTreeSet;

use memchr::memmem;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::codes::components as codes;
use crate::finding::{Finding, Findings};
use crate::snapshot::{Snapshot, SnapshotEntry};
use crate::yaml::{self, At, Written};

pub const CLUSTER: &str = "cluster.yaml";
pub const KEY: &str = "built_in";
/// The release under which this program pins its own components.
pub const THIS_RELEASE: &str = env!("CARGO_PKG_VERSION");
/// The file that says what was added to a snapshot. No checkout can have this path.
pub const EXPANSION_FILE: &str = ".git/windlass-pin.json";

/// Components that come from the program instead of from `components/`. `windlass component`
/// maintains this entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ComponentPin {
    /// The Windlass release of all these components.
    pub release: At<String>,
    /// Identifies their files, which differ between builds from source.
    pub digest: At<String>,
    /// The components in use. A folder `components/NAME` replaces the pinned component.
    #[serde(rename = "use")]
    pub names: Vec<At<String>>,
}

impl ComponentPin {
    /// The pin, whatever mistakes other keys have. A pull request is read here outside the sandbox,
    /// so this is a single pass within the parser's limits, and looks for no advice.
    pub fn of(snapshot: &Snapshot) -> Option<Self> {
        let bytes = snapshot.file(CLUSTER)?;
        memmem::find(bytes, KEY.as_bytes())?;
        let document = yaml::as_tree(CLUSTER, bytes).ok()?;
        let entry = document.get(KEY)?;
        let text = |value: &Written| Some(value.with(value.text()?.to_owned()));
        let names = entry.get("use").map_or(&[][..], Written::items);
        Some(Self {
            release: text(entry.get("release")?)?,
            digest: text(entry.get("digest")?)?,
            names: names.iter().map(text).collect::<Option<_>>()?,
        })
    }

    pub fn uses(&self, name: &str) -> bool {
        self.names.iter().any(|used| used.value == name)
    }

    pub fn is_from_later_release(&self) -> bool {
        let numbers = |release: &str| -> Vec<u64> {
            let parts = release.split(['.', '-']);
            parts.map_while(|part| part.parse().ok()).collect()
        };
        numbers(&self.release) > numbers(THIS_RELEASE)
    }

    /// The error of a program that lacks the pinned components.
    pub fn unknown(&self) -> Finding {
        let upgrade = "install the Windlass that wrote this pin, and upgrade the worker with `windlass worker install`";
        let release = &self.release;
        let (at, what) = if release.value == THIS_RELEASE {
            (&self.digest, format!("another build of {release}"))
        } else {
            (release, format!("release {release} with this digest"))
        };
        let hint = if self.is_from_later_release() {
            upgrade.to_owned()
        } else {
            format!(
                "{upgrade}; if the pin is older than this program, run `windlass component update`"
            )
        };
        let message = format!("this Windlass {THIS_RELEASE} lacks the pinned components of {what}");
        let finding = Finding::error(codes::UNKNOWN_PIN, message);
        finding.at(at.location(CLUSTER)).hint(hint)
    }
}

/// What a pin added to a snapshot.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct PinExpansion {
    /// The components whose files came from the program.
    pub pinned: BTreeSet<String>,
    pub findings: Findings,
}

impl PinExpansion {
    /// `None` without a pin, and where the program lacks the pinned release.
    pub fn of(snapshot: &Snapshot) -> Option<Self> {
        serde_json::from_slice(snapshot.file(EXPANSION_FILE)?).ok()
    }

    pub fn add_to(&self, snapshot: &mut Snapshot) {
        let json = serde_json::to_vec(self).unwrap_or_default();
        let entry = SnapshotEntry::File(json.into());
        snapshot.entries.insert(EXPANSION_FILE.to_owned(), entry);
    }

    /// Whether the pin added this path, which the repository therefore lacks.
    pub fn added(&self, path: &str) -> bool {
        let is_pinned = component_of(path).is_some_and(|name| self.pinned.contains(name));
        is_pinned || path == EXPANSION_FILE
    }
}

/// The component whose folder has this path.
pub fn component_of(path: &str) -> Option<&str> {
    Some(path.strip_prefix("components/")?.split_once('/')?.0)
}

pub fn is_pinned(snapshot: &Snapshot, component: &str) -> bool {
    PinExpansion::of(snapshot).is_some_and(|expansion| expansion.pinned.contains(component))
}

/// Whether cluster.yaml appears to pin components that the snapshot lacks.
pub fn is_unresolved(snapshot: &Snapshot) -> bool {
    let text = String::from_utf8_lossy(snapshot.file(CLUSTER).unwrap_or_default());
    let has_key = text.lines().any(|line| line.starts_with(KEY));
    has_key && !snapshot.entries.contains_key(EXPANSION_FILE)
}

/// Only the files that the repository has.
pub fn without_pinned(mut snapshot: Snapshot) -> Snapshot {
    let expansion = PinExpansion::of(&snapshot).unwrap_or_default();
    snapshot.entries.retain(|path, _| !expansion.added(path));
    snapshot
}
