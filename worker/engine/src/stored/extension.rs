//! A plan takes its extensions to the journal and into each queued turn.

use windlass_model::gate::{Source, Sources};
use windlass_model::stored::Extensible;

use crate::plan::Plan;

impl Extensible for Plan {
    type Source = Vec<Source>;

    fn extension_map(&self) -> &Sources {
        &self.sources
    }

    fn edit_extension_map(&mut self, edit: impl FnOnce(&mut Sources)) {
        edit(&mut self.sources);
    }
}
