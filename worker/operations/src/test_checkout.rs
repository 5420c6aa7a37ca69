//! A checkout for unit tests, whose console answers no question and records the errors.

use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use windlass_adapters::secrets::Directories;
use windlass_report::report::message::Text;
use windlass_report::report::terminal::Layout;

use crate::checkout::{Checkout, CheckoutPaths};
use crate::checkout_files::FILES;
use crate::console::Console;

#[derive(Default)]
pub(crate) struct RecordedConsole {
    pub(crate) errors: Mutex<String>,
}

pub(crate) fn open(repo: &Path, console: Arc<RecordedConsole>) -> Checkout {
    let paths = CheckoutPaths {
        repo: repo.to_owned(),
        identity: None,
        age_identities: Vec::new(),
        directories: Directories::default(),
        ca_file: None,
        state: None,
        worker_state: None,
    };
    Checkout::new(paths, FILES.clone(), console)
}

impl Console for RecordedConsole {
    fn layout(&self) -> Layout {
        Layout::default()
    }
    fn layout_of_errors(&self) -> Layout {
        Layout::default()
    }
    fn text(&self, _: &str) {}
    fn note(&self, _: &str) {}
    fn error(&self, text: &str) {
        self.errors.lock().push_str(text);
    }
    fn step(&self, _: &str, _: &Text) {}
    fn wait_for(&self, _: &str) {}
    fn settle(&self) {}
    fn confirm(&self, _: &str) -> bool {
        false
    }
    fn ask(&self, _: &str) -> Option<String> {
        None
    }
    fn ask_secret(&self, _: &str) -> Option<String> {
        None
    }
    fn is_interactive(&self) -> bool {
        false
    }
}
