//! Turns the configuration of existing servers into definitions. Every line of the input either
//! ends up in a definition or gets a note, so that nothing is lost unnoticed.

mod draft;
mod haproxy;
mod notes;
mod sources;
mod zone;

pub use draft::ImportDraft;
pub use haproxy::import_haproxy;
pub use notes::{ImportNote, ImportNoteKind, listing};
pub use sources::{ImportSources, MAX_INPUT_BYTES};
pub use zone::{ZoneComparison, compare_zones, import_zone};
