//! `windlass secret check`: finds missing secrets, and secrets whose recipients are not those of
//! `cluster.yaml`.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::Timestamp;
use windlass_adapters::secrets::age::{self, AgeError};
use windlass_adapters::secrets::{self, generate};
use windlass_model::codes::{checks, components, definitions};
use windlass_model::encrypted_secrets::{self, EncryptedSecret};
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::model::{self, Model};
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::decode;
use windlass_operations::console::Console as _;
use windlass_render::component::secret_entry::KeyKind;
use windlass_render::component::{self, Components, Folder};
use windlass_report::report::findings;
use windlass_report::report::message::{Level, Message, Step};
use windlass_service::notify::committed;

use super::shelf::{CheckoutSecrets, counted};
use crate::Exit;
use crate::session::Session;

pub(super) fn run(session: &Session<'_>) -> anyhow::Result<Exit> {
    let checkout = CheckoutSecrets::all(session)?;
    let (given, mut findings) = secrets::load(&session.directories())?;
    let mut existing: BTreeSet<&str> = given.secrets.keys().map(String::as_str).collect();
    let mut decrypted = given.clone();
    let mut count = 0;
    for encrypted in encrypted_secrets::all(&checkout.snapshot) {
        match examine(&checkout, &encrypted) {
            Ok(Some(secret)) => {
                let named = decrypted.secrets.entry(encrypted.name.to_owned());
                named.or_insert(secret);
            }
            Ok(None) => {}
            Err(finding) => findings.push(finding),
        }
        existing.insert(encrypted.name);
        count += 1;
    }
    let (components, broken) = component::load(&checkout.snapshot);
    findings.extend(broken);
    findings.extend(committed::check(&checkout.snapshot));
    let model = model::load(&checkout.snapshot).model;
    if let Some(model) = &model {
        for folder in components.iter() {
            findings.extend(declared(&checkout, (folder, model), &existing, &decrypted));
        }
        findings.extend(certificates(model, &existing, decrypted));
    }
    findings.extend(only_named(&components, model.as_deref(), &existing));
    let findings = findings.sorted();
    let message = summary(&checkout, count, &findings);
    session.output.result(&findings, || {
        let all = findings::listed(&findings, &checkout.snapshot, None, session.style());
        session.output.layout().with_details(&message, &all)
    })?;
    Ok(if findings.has_errors() {
        Exit::Findings
    } else {
        Exit::Done
    })
}

/// The missing ones of the secrets that components list by name, or that definitions name for them.
fn only_named(
    components: &Components,
    model: Option<&Model>,
    existing: &BTreeSet<&str>,
) -> Findings {
    let made = model.map(Model::secrets_to_make).unwrap_or_default();
    let (mut findings, mut seen) = (Findings::default(), BTreeSet::new());
    for folder in components.iter() {
        let named: Vec<_> = match model {
            Some(model) => folder.secrets(model).collect(),
            None => (folder.definition.secrets.iter())
                .filter(|entry| entry.is_plain() && encrypted_secrets::is_name(entry))
                .map(|entry| (entry.as_str(), folder.place(entry)))
                .collect(),
        };
        for (secret, place) in named {
            let is_idle = model.is_some_and(|model| model.is_idle(secret));
            if existing.contains(secret) || is_idle || !seen.insert((secret, place.clone())) {
                continue;
            }
            let how = if made.contains_key(secret) {
                "`windlass secret make`".to_owned()
            } else {
                format!("`windlass secret set {secret} <FILE`")
            };
            let message = format!("there is no secret `{secret}`");
            let missing = Finding::error(components::MATERIAL_MISSING, message).at(place);
            findings.push(missing.in_component(folder.name()).hint(how));
        }
    }
    findings
}

fn summary(checkout: &CheckoutSecrets<'_>, count: usize, findings: &Findings) -> Message {
    if findings.has_errors() {
        let wrong = findings::summary(findings);
        let headline = format!("The secrets of this repository have {wrong}.");
        return Message::new(Level::Attention, headline);
    }
    let verb = if count == 1 { "is" } else { "are" };
    let secrets = format!("{} {verb} encrypted", counted(count, "secret"));
    let recipients = counted(checkout.recipients.len(), "recipient");
    if checkout.session.age_identities().is_empty() {
        let look = Step::new("See whether you can decrypt them:")
            .command("windlass secret check --age-identity FILE");
        let headline = format!("{secrets} for {recipients}.");
        return Message::new(Level::Fine, headline).option(look);
    }
    let headline = format!("{secrets} for {recipients}, and can be decrypted here.");
    Message::new(Level::Fine, headline)
}

/// Checks a component's secrets with `make` or `each`: whether they exist and, if they could be
/// decrypted, whether `keys/` has their public halves.
fn declared(
    checkout: &CheckoutSecrets<'_>,
    (folder, model): (&Folder, &Model),
    existing: &BTreeSet<&str>,
    decrypted: &RenderSecrets,
) -> Findings {
    let mut findings = Findings::default();
    for (name, entry) in folder.declared_secrets(model) {
        let path = encrypted_secrets::public_path_of(&name);
        let half = checkout.snapshot.file(&path).map(decode);
        let lacking = match &half {
            _ if !existing.contains(name.as_str()) => format!("there is no secret `{name}`"),
            None if entry.pair().is_some() => format!("{path} is missing"),
            None => continue,
            Some(half) => {
                let pair = entry.pair().zip(decrypted.secrets.get(&name));
                let why = pair.and_then(|(kind, secret)| other_key(kind, secret, half));
                findings.extend(why.map(|why| {
                    let message = format!("this is not the public key of `{name}`{why}");
                    Finding::error(definitions::SECRET_FORM, message)
                        .at(Location::file(&path))
                        .hint("delete the file and run `windlass secret make`")
                }));
                continue;
            }
        };
        let how = match entry.make {
            Some(_) => "`windlass secret make`".to_owned(),
            None => format!("`windlass secret set {name} <FILE`"),
        };
        let missing = Finding::error(components::MATERIAL_MISSING, lacking).hint(how);
        findings.push(missing.at(folder.place(entry)).in_component(folder.name()));
    }
    findings
}

/// `None` if the half is the secret's; otherwise what more is known.
fn other_key(kind: KeyKind, secret: &SecretText, half: &str) -> Option<String> {
    let words = half.split_whitespace();
    match generate::public_half(kind, secret) {
        Ok(own) => own?.split_whitespace().ne(words).then(String::new),
        Err(error) => Some(format!(": {error:#}")),
    }
}

/// Checks the certificates that are stored as secrets: whether they exist and, if they could be
/// decrypted, whether they fit their names.
fn certificates(
    model: &Model,
    existing: &BTreeSet<&str>,
    mut decrypted: RenderSecrets,
) -> Findings {
    let mut findings = secrets::by_secret(model, &mut decrypted);
    let given = model.certificates.iter();
    let given = given.filter_map(|(name, own)| Some((name, own, own.secret.as_ref()?)));
    for (name, own, secret) in given {
        if let Some(pem) = decrypted.certificates.get(name.as_str()) {
            findings.extend(secrets::fits(model, name, pem, Timestamp::now()));
        }
        if !existing.contains(secret.as_str()) {
            let secret_name = secret.as_str();
            let message =
                format!("there is no secret `{secret_name}` for the certificate `{name}`");
            let missing = Finding::error(components::MATERIAL_MISSING, message);
            let missing = missing.at(own.place(secret));
            let how =
                format!("`cat fullchain.pem privkey.pem | windlass secret set {secret_name}`");
            findings.push(missing.hint(how));
        }
    }
    findings
}

/// Checks one secret, and returns its text if an identity can decrypt it.
fn examine(
    checkout: &CheckoutSecrets<'_>,
    encrypted: &EncryptedSecret<'_>,
) -> Result<Option<SecretText>, Finding> {
    let at = Location::file(encrypted.path);
    let identities = checkout.session.age_identities();
    let mut decrypted = None;
    if !identities.is_empty() {
        match age::open(encrypted.armored, identities) {
            Ok(secret) => decrypted = Some(secret),
            Err(AgeError::NotForUs) => {
                let message = "no identity given here can decrypt it";
                let finding = Finding::error(definitions::RECIPIENT, message).at(at);
                return Err(finding.hint(
                    "someone who can read it adds your public key to `secrets.recipients` and runs `windlass secret rotate`",
                ));
            }
            Err(error) => {
                let message = format!("the secret cannot be decrypted: {error}");
                return Err(Finding::error(checks::SECRET_UNREADABLE, message).at(at));
            }
        }
    }
    let (is, should) = (recipients_of(encrypted.armored), checkout.recipients.len());
    if is == Some(should) {
        return Ok(decrypted);
    }
    let is = is.map_or_else(|| "an unknown number of".to_owned(), |is| is.to_string());
    let message = format!("it is encrypted for {is} recipients, cluster.yaml names {should}");
    let finding = Finding::error(definitions::RECIPIENT, message).at(at);
    Err(finding.hint("`windlass secret rotate` re-encrypts all secrets"))
}

/// The number of recipients. The header has a stanza for each, which begins with `->` and does not
/// identify the recipient. Stanzas called grease are noise that some programs add (C2SP,
/// age-encryption.org/v1).
fn recipients_of(armored: &[u8]) -> Option<usize> {
    let text = std::str::from_utf8(armored).ok()?;
    let body: String = text
        .lines()
        .map(str::trim)
        .filter(|line| !line.starts_with("-----"))
        .collect();
    let bytes = STANDARD.decode(body).ok()?;
    let mut count = 0;
    for line in bytes.split(|byte| *byte == b'\n') {
        if line.starts_with(b"--- ") {
            return Some(count);
        }
        let kind = line.strip_prefix(b"-> ".as_slice());
        let kind = kind.and_then(|rest| rest.split(|byte| *byte == b' ').next());
        if kind.is_some_and(|kind| !kind.ends_with(b"-grease")) {
            count += 1;
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recipients_are_counted_by_their_stanzas() {
        let header = "age-encryption.org/v1\n-> X25519 abc\nbody\n-> a-grease x\nbody\n-> piv-p256 q\nbody\n--- mac\n\u{1}";
        let armor = |text: &str| {
            let body = STANDARD.encode(text);
            format!(
                "-----BEGIN AGE ENCRYPTED FILE-----\n{body}\n-----END AGE ENCRYPTED FILE-----\n"
            )
        };
        assert_eq!(recipients_of(armor(header).as_bytes()), Some(2));
        assert_eq!(
            recipients_of(armor(&header.replace("---", "")).as_bytes()),
            None
        );
        assert_eq!(recipients_of(b"-----BEGIN\n!\n"), None);
    }
}
