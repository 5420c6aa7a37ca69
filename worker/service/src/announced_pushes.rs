//! Passes a forge's webhook on to the tasks that follow that application repository.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;

/// By URL. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct AnnouncedPushes(Arc<Mutex<BTreeMap<String, watch::Sender<()>>>>);

impl AnnouncedPushes {
    pub(crate) fn subscribe(&self, url: &str) -> watch::Receiver<()> {
        self.0.lock().entry(url.to_owned()).or_default().subscribe()
    }

    /// Returns whether any task follows a URL that is meant.
    pub(crate) fn announce(&self, is_meant: impl Fn(&str) -> bool) -> bool {
        let all = self.0.lock();
        let meant = all.iter().filter(|(url, _)| is_meant(url));
        meant.filter_map(|(_, sender)| sender.send(()).ok()).count() > 0
    }
}
