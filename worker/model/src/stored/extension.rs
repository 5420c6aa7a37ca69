//! The one way to store new data with a release or a plan. See
//! docs/decisions/0014-extensions.md.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::extension_entry::{ExtensionEntry, SourceValue};

/// Every required extension of this version, as `KnownExtension::of::<Type>()`.
const KNOWN: &[KnownExtension] = &[];

/// Data that a release or a plan carries. It is stored in clear, so it must hold no secret.
pub trait Extension: Serialize + DeserializeOwned {
    /// Never reused.
    const NAME: &'static str;
    /// Raise it when an older reader would misread the data. The type must read all earlier
    /// versions.
    const VERSION: u32;
    /// Whether a worker that does not understand it must refuse what carries it.
    const REQUIRED: bool;
}

/// A required extension that this version does not understand.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotUnderstood {
    #[error("the extension {name:?} is unknown to this version; upgrade Windlass")]
    Unknown { name: String },
    #[error(
        "the extension {name:?} has version {version}, and the newest known is {known}; upgrade Windlass"
    )]
    Newer {
        name: String,
        version: u32,
        known: u32,
    },
    #[error("the extension {name:?} cannot be read; use the version of Windlass that wrote it")]
    Unreadable { name: String },
}

#[derive(Debug, Clone, Copy)]
pub struct KnownExtension {
    name: &'static str,
    check: fn(&ExtensionEntry) -> Result<(), NotUnderstood>,
}

impl KnownExtension {
    pub const fn of<E: Extension>() -> Self {
        Self {
            name: E::NAME,
            check: |entry| read::<E>(entry).map(drop),
        }
    }
}

/// A release or a plan.
pub trait Extensible {
    type Source: SourceValue;

    fn extension_map(&self) -> &BTreeMap<String, Self::Source>;
    fn edit_extension_map(&mut self, edit: impl FnOnce(&mut BTreeMap<String, Self::Source>));

    /// An optional extension that is newer or unreadable counts as absent.
    fn extension<E: Extension>(&self) -> Result<Option<E>, NotUnderstood> {
        let mut entries = ExtensionEntry::all(self.extension_map());
        match entries.find(|entry| entry.holds(E::NAME)) {
            Some(entry) if entry.required => read(&entry),
            Some(entry) => Ok(read(&entry).unwrap_or_default()),
            None => Ok(None),
        }
    }

    /// Replaces the extension of this name, and leaves all others as they are.
    fn set_extension<E: Extension>(&mut self, extension: &E) -> serde_json::Result<()> {
        let entry = ExtensionEntry {
            name: E::NAME.to_owned(),
            version: E::VERSION,
            required: E::REQUIRED,
            data: serde_json::to_value(extension)?,
            ..ExtensionEntry::default()
        };
        self.edit_extension_map(|map| {
            map.retain(|key, _| !ExtensionEntry::of(key).is_some_and(|old| old.holds(E::NAME)));
            entry.insert_into(map);
        });
        Ok(())
    }

    /// Whoever acts on `self` must then understand what `other` requires.
    fn inherit_requirements(&mut self, other: &impl Extensible) {
        for mut entry in ExtensionEntry::required(other.extension_map()) {
            (entry.inherited, entry.data) = (true, Value::Null);
            self.edit_extension_map(|map| entry.insert_into(map));
        }
    }

    /// Whether this version may act on it.
    fn understood(&self) -> Result<(), NotUnderstood> {
        self.understood_by(KNOWN)
    }

    fn understood_by(&self, known: &[KnownExtension]) -> Result<(), NotUnderstood> {
        for entry in ExtensionEntry::required(self.extension_map()) {
            match known.iter().find(|known| known.name == entry.name) {
                _ if entry.is_damaged => {
                    return Err(NotUnderstood::Unreadable { name: entry.name });
                }
                Some(known) => (known.check)(&entry)?,
                None => return Err(NotUnderstood::Unknown { name: entry.name }),
            }
        }
        Ok(())
    }
}

fn read<E: Extension>(entry: &ExtensionEntry) -> Result<Option<E>, NotUnderstood> {
    let name = entry.name.clone();
    if entry.version > E::VERSION {
        return Err(NotUnderstood::Newer {
            name,
            version: entry.version,
            known: E::VERSION,
        });
    }
    let data = (!entry.inherited).then(|| E::deserialize(&entry.data));
    data.transpose()
        .map_err(|_| NotUnderstood::Unreadable { name })
}
