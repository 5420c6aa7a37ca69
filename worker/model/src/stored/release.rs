//! A release stores its tasks among its components, and its other skipped fields among its sources.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::source_entries::SourceEntries;
use super::tasks;
use crate::ids::Digest;
use crate::release::ReleaseMeta;

const APPLICATION_FILES: &str = "application-files";
const APPLICATION_ROLL: &str = "application-roll";
const REQUEST_COUNTER: &str = "request-counter";
const ROLLED_FILES: &str = "rolled-files";

impl Serialize for ReleaseMeta {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut entries = SourceEntries::new(self.format);
        let application_files = Some(&self.application_files).filter(|it| !it.0.is_empty());
        entries.add(APPLICATION_FILES, application_files);
        entries.add(APPLICATION_ROLL, self.application_roll.as_ref());
        entries.add(REQUEST_COUNTER, self.request_counter.as_ref());
        entries.add(ROLLED_FILES, self.rolled_files.as_ref());
        let mut stored = self.clone();
        entries.insert_into(&mut stored.sources, &Digest::of(b""));
        stored.components = self.stored_components();
        Self::serialize(&stored, serializer)
    }
}

impl<'de> Deserialize<'de> for ReleaseMeta {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut release = Self::deserialize(deserializer)?;
        release.tasks = tasks::take(&mut release.components);
        let entries = SourceEntries::take_from(&mut release.sources);
        release.format = entries.format();
        release.application_files = entries.get(APPLICATION_FILES).unwrap_or_default();
        release.application_roll = entries.get(APPLICATION_ROLL);
        release.request_counter = entries.get(REQUEST_COUNTER);
        release.rolled_files = entries.get(ROLLED_FILES);
        Ok(release)
    }
}
