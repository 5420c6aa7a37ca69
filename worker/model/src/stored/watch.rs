//! What an entry of `watch` has beside its probe. `Gate` cannot get a new field, so the entry's
//! command carries it.

use super::application;
use super::probe::ProbeView;
use super::watch_options::WatchOptions;
use crate::gate::Gate;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WatchView {
    /// The application that it reports on, in one line. Never together with `options.value`.
    pub application: Option<String>,
    pub options: WatchOptions,
}

impl WatchView {
    pub fn of(entry: &Gate) -> Self {
        let ProbeView::Command { run, .. } = ProbeView::of(&entry.probe) else {
            return Self::default();
        };
        Self {
            application: application::decode(run).map(str::to_owned),
            options: WatchOptions::decode(run),
        }
    }

    /// The owner's command as such an entry stores it.
    pub fn script(&self, command: &str) -> String {
        match &self.application {
            Some(name) => self.options.encode(&application::encode(name, command)),
            None => self.options.encode(command),
        }
    }
}
