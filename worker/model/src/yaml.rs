//! Reads YAML; nothing else in the core uses the parser. Untrusted bytes become typed values,
//! bounded in depth, nodes and aliases, and every refusal becomes a finding with a place and a
//! hint. Duplicate keys are errors, because "the last one wins" silently loses a node or a record.
//!
//! A file that fits its type is read once. Any other is read again, kindly: see `kindly`.

use schemars::{JsonSchema, SchemaGenerator};
use serde::de::{DeserializeOwned, Error as _};

mod advice;
mod at;
mod empty_switches;
mod erased;
mod erased_error;
mod explain;
mod kindly;
mod nearest;
mod phrasebook;
mod places;
mod read;
mod reread;
mod shape;
mod spaces;
mod traps;
mod tree;
mod typed;
mod verbatim;
mod within;
mod words;
#[cfg(feature = "json-schema")]
mod written;

pub use at::At;
pub use nearest::{did_you_mean, nearest};
pub use places::FilePlaces;
pub use tree::locate;
pub use tree::{locate_key, single_values};
pub(crate) use typed::ascii_name;
pub use typed::may_have_password;
pub use verbatim::{Written, YamlContent, as_tree};
pub use within::within;
#[cfg(feature = "json-schema")]
pub(crate) use written::WrittenValues;

use crate::finding::Findings;
use crate::snapshot::as_text;
use erased::ErasedSlot;
use kindly::FileFormat;
use read::{options, text};
use reread::read_into;

/// Parses a file with one document, and reports all its mistakes at once.
pub fn parse<T: DeserializeOwned + JsonSchema>(file: &str, bytes: &[u8]) -> Result<T, Findings> {
    let kind = T::schema_name();
    let format = FileFormat {
        kind: &kind,
        schema: || SchemaGenerator::default().into_root_schema_for::<T>(),
    };
    let mut value = None::<T>;
    parse_into(&mut value, &format, file, bytes)?;
    value.ok_or_else(Findings::default)
}

/// Parses a file that a program wrote, with the parser's default limits and its error.
pub fn from_str<T: DeserializeOwned>(text: &str) -> Result<T, serde_yaml::Error> {
    let mut value = None::<T>;
    let options = serde_yaml::options! { coerce_quoted_scalars: true };
    read_into(&mut value, text, options, None)?;
    value.ok_or_else(|| serde_yaml::Error::custom("no value was read"))
}

fn parse_into(
    slot: &mut dyn ErasedSlot,
    format: &FileFormat<'_>,
    file: &str,
    bytes: &[u8],
) -> Result<(), Findings> {
    let bytes = as_text(bytes);
    let text = text(file, &bytes).map_err(|finding| Findings::from_iter([*finding]))?;
    let mut result = match read_into(slot, text, options(), None) {
        Ok(()) if !empty_switches::may_have(format.kind, text) => return Ok(()),
        _ => kindly::read(slot, format, file, text),
    };
    for text in spaces::plainer(text) {
        result = result.or_else(|_| kindly::read(slot, format, file, &text));
    }
    result
}

#[cfg(test)]
mod erased_tests;
#[cfg(test)]
mod phrasebook_tests;
#[cfg(test)]
mod tests;
