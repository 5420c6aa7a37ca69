//! Turns the value in `NAME=VALUE` of the command line into what the stack's files get.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use windlass_report::report::message::Text;

use super::file::literal;
use super::secrets::{FOR_BROWSERS, StackSecrets, has_token, is_secret};
use crate::app::words::{find_all, is_match};

/// Returns the value in Compose's syntax. `${name}` stands for the repository's secret of that name,
/// and everything else is literal. `is_built_in`: the build gets the variable, and takes no secret.
pub(crate) fn written(
    (name, value): (&str, &str),
    is_built_in: bool,
    secrets: &mut StackSecrets,
    notes: &mut Vec<Text>,
) -> Result<String> {
    let (mut text, mut rest) = (literal(value), value.to_owned());
    let mentioned = BTreeSet::from_iter(find_all(r"\$\{(\w+)\}", value, "$1"));
    for secret in mentioned.intersection(&secrets.existing) {
        let reference = format!("${{{secret}}}");
        text = text.replace(&format!("${reference}"), &reference);
        rest = rest.replace(&reference, "");
        notes.push(Text::fill("{} contains the secret {}.", [name, secret]));
    }
    if !mentioned.is_subset(&secrets.existing) {
        let words = "{} has a `${…}` that names no secret, so the application gets it as typed.";
        notes.push(Text::fill(words, [name]));
    }
    if rest != value {
        ensure!(
            !is_secret("", &rest),
            "{name} mixes a secret's name with a literal password: give the whole value with --secret {name}"
        );
    } else if is_secret(name, value) {
        return Ok(secrets.reference(name, value));
    }
    if is_match(FOR_BROWSERS, name) || !is_credential(&rest) {
        return Ok(text);
    }
    if is_built_in || rest != value {
        let words = "{} may hold a credential, but is not encrypted. If it is secret, give it with --secret before you push.";
        notes.push(Text::fill(words, [name]));
        return Ok(text);
    }
    Ok(secrets.reference(name, value))
}

/// Whether the value has a random part, a login in a web address, or the prefix of a secret key.
fn is_credential(value: &str) -> bool {
    has_token(value) || is_match(r"https?://[^/@\s]+@|\A[rs]k[_-]\w+[_-]", value)
}
