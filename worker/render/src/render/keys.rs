//! The public halves of keys, which the repository has in the clear: the value `keys` of templates.

use std::sync::Arc;

use tera::Value;
use windlass_model::codes::{components, definitions};
use windlass_model::encrypted_secrets::public_path_of;
use windlass_model::finding::{Finding, Location};
use windlass_model::ids::Digest;
use windlass_model::reason::SecretRemedy;

use super::inputs::Inputs;
use super::values::{Named, named, text};
use crate::component::Folder;
use crate::component::secret_entry::KeyKind;

/// Those of the secrets that a component declares; with `each: node` a map by the nodes' names.
pub(super) fn keys(inputs: &Inputs<'_>, folder: &Folder) -> Arc<Named> {
    let mut files = Vec::new();
    let mut half = |stored: &str| {
        let path = public_path_of(stored);
        let Some(half) = read(inputs, &path) else {
            return stand_in(stored);
        };
        files.push(Arc::from(path));
        text(half)
    };
    let pairs = folder.definition.secrets.iter();
    let values = pairs.filter(|entry| entry.pair().is_some()).map(|entry| {
        let members = folder.members(inputs.model);
        let value = match entry.each {
            Some(_) => named(members.map(|(node, _)| (node, half(&entry.stored_name(node))))),
            None => half(entry),
        };
        (entry.as_str(), value)
    });
    let values = named(values);
    Named::new(values, files)
}

fn read(inputs: &Inputs<'_>, path: &str) -> Option<String> {
    let (text, ..) = encoding_rs::UTF_8.decode(inputs.snapshot.file(path)?);
    Some(text.trim().replace("\r\n", "\n"))
}

/// 32 bytes in base64, and others for each key: programs refuse two peers with the same.
fn stand_in(stored: &str) -> Value {
    let digest = Digest::of(stored.as_bytes());
    let digits = hex::encode(&digest.as_bytes()[..21]);
    text(format!("{digits}A="))
}

/// Files in `keys/` that are not what their component declares.
pub(super) fn malformed(inputs: &Inputs<'_>) -> Vec<Finding> {
    let folders = inputs.components.iter();
    let secrets = folders.flat_map(|folder| folder.declared_secrets(inputs.model));
    let wrong = secrets.filter_map(|(stored, entry)| {
        let path = public_path_of(&stored);
        let half = read(inputs, &path)?;
        let secret = inputs.materials.secrets.get(&stored);
        let is_private =
            half.contains("PRIVATE KEY-----") || secret.is_some_and(|own| own.reveal() == half);
        let (code, message, hint) = match entry.pair()? {
            _ if is_private => (
                definitions::SECRET_IN_CLEAR,
                "this file in `keys/` contains a private key",
                "delete it. If it was pushed, delete the secret too: others may have read it. Then run `windlass secret make`",
            ),
            kind if has_form(kind, &half) => return None,
            _ => (
                definitions::SECRET_FORM,
                "this is not a public key of the kind that its component makes",
                "delete the file and run `windlass secret make`, which derives it from the secret",
            ),
        };
        let finding = Finding::error(code, message).hint(hint);
        Some(finding.at(Location::new(path, 1, 1)))
    });
    wrong.collect()
}

fn has_form(kind: KeyKind, half: &str) -> bool {
    let is_base64 = |c: char| c.is_ascii_alphanumeric() || "+/".contains(c);
    let is_pem = |label: &str| {
        let body = half.strip_prefix(&format!("-----BEGIN {label}-----\n"));
        let body = body.and_then(|body| body.strip_suffix(&format!("\n-----END {label}-----")));
        body.is_some_and(|body| body.chars().all(|c| is_base64(c) || "=\n".contains(c)))
    };
    match kind {
        KeyKind::Wireguard => half
            .strip_suffix('=')
            .is_some_and(|digits| digits.len() == 43 && digits.chars().all(is_base64)),
        KeyKind::Ssh => half.contains(" AAAA") && !half.contains('\n'),
        KeyKind::Rsa => is_pem("PUBLIC KEY"),
        KeyKind::X509 => is_pem("CERTIFICATE"),
        KeyKind::Random | KeyKind::Tsig | KeyKind::Password => false,
    }
}

/// The warning for a secret that is there without its public half.
pub(super) fn missing_half(inputs: &Inputs<'_>, stored: &str) -> Option<Finding> {
    let path = public_path_of(stored);
    inputs.snapshot.file(&path).is_none().then(|| {
        let hint = SecretRemedy::Derive.to_string();
        Finding::warning(components::MATERIAL_MISSING, format!("{path} is missing")).hint(hint)
    })
}
