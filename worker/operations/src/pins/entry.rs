//! Writes `built_in` into cluster.yaml, keeping the owner's comments and layout.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use windlass_model::pin::{CLUSTER, KEY};
use windlass_model::snapshot::as_text;

use crate::copies::set::ComponentSet;
use crate::setup::change::replace;
use crate::setup::yaml_edit::{self, scalar};

const COMMENT: &str =
    "# The components that come with Windlass. `windlass component` adds, updates and ejects them.";

/// The whole entry, after a blank line.
pub(crate) fn section(set: &ComponentSet<'_>, names: &[&str]) -> String {
    let ComponentSet {
        release, digest, ..
    } = set;
    let names = names.join(", ");
    format!("\n{COMMENT}\n{KEY}:\n  release: {release}\n  digest: {digest}\n  use: [{names}]\n")
}

/// The text of cluster.yaml with a pin on this set that also uses these components.
pub(crate) fn with_pin(text: &str, set: &ComponentSet<'_>, names: &[&str]) -> Result<String> {
    let mut text = text.to_owned();
    if yaml_edit::get(&text, &[KEY]).is_none() {
        let appended = text.clone() + &section(set, names);
        // Nothing can follow a document in braces, or its end marker.
        if yaml_edit::get(&appended, &[KEY]).is_some() {
            return Ok(appended);
        }
    }
    text = yaml_edit::set(&text, &[KEY, "release"], &scalar(&set.release))?;
    text = yaml_edit::set(&text, &[KEY, "digest"], &scalar(&set.digest.to_string()))?;
    for name in names {
        text = yaml_edit::append(&text, &[KEY, "use"], name)?;
    }
    Ok(text)
}

/// An edit of the checkout's cluster.yaml. Preparing it can fail before any other file has changed.
pub struct PinEdit(String);

impl PinEdit {
    /// `None` if the pin says so already.
    pub fn prepare(repo: &Path, set: &ComponentSet<'_>, names: &[&str]) -> Result<Option<Self>> {
        let bytes = fs::read(repo.join(CLUSTER)).context(CLUSTER)?;
        let old = String::from_utf8(as_text(&bytes).into_owned()).context(CLUSTER)?;
        let new = with_pin(&old, set, names).context(CLUSTER)?;
        let has_crlf = bytes.windows(2).any(|pair| pair == b"\r\n");
        let line_end = if has_crlf { "\r\n" } else { "\n" };
        Ok((new != old).then(|| Self(new.replace('\n', line_end))))
    }

    pub fn write(&self, repo: &Path) -> Result<()> {
        replace(&repo.join(CLUSTER), self.0.as_bytes())
            .with_context(|| format!("cannot write {CLUSTER}"))
    }
}
