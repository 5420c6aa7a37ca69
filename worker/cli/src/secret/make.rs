//! `windlass secret make` and `renew`: make the keys that components and definitions declare. Only `renew` replaces one.

use anyhow::{Context as _, bail};
use windlass_adapters::secrets::{self, generate};
use windlass_model::encrypted_secrets::{path_of, public_path_of};
use windlass_operations::backup::kit;
use windlass_operations::console::Console as _;
use windlass_operations::setup::wanted_secrets::wanted;
use windlass_report::report::message::{Level, Message, Text};

use super::shelf::{CheckoutSecrets, counted};
use crate::Exit;
use crate::session::Session;

pub(super) fn run(session: &Session<'_>) -> anyhow::Result<Exit> {
    let checkout = CheckoutSecrets::all(session)?;
    let (given, _) = secrets::load(&session.directories())?;
    let (mut made, mut halves) = (Vec::new(), Vec::new());
    let wanted = wanted(&checkout.snapshot)?;
    for (name, recipe) in &wanted {
        let kind = recipe.kind;
        let public = public_path_of(name);
        let has_half = kind.has_public_half() && checkout.snapshot.file(&public).is_some();
        let lacks_half = kind.has_public_half() && !has_half;
        let secret = match (given.secrets.get(name), checkout.find(name)) {
            // Nodes may know that half, and the worker may have the secret as a file.
            (None, None) if has_half => bail!(
                "{public} exists without {}: restore the secret, or delete this file too to get a new pair",
                path_of(name)
            ),
            (None, None) => {
                let secret = recipe.generate(name)?;
                made.push((name.as_str(), secret.clone()));
                secret
            }
            (Some(secret), _) if lacks_half => secret.clone(),
            (None, Some(encrypted)) if lacks_half => checkout.read(&encrypted)?,
            _ => continue,
        };
        let half = generate::public_half(kind, &secret)
            .with_context(|| format!("cannot derive {public} from the secret {name}"))?;
        halves.extend(half.map(|half| (name.as_str(), half)));
    }
    checkout.write(&made)?;
    checkout.write_halves(&halves)?;
    let names: Vec<&str> = made.iter().map(|(name, _)| *name).collect();
    let message = message(&names, halves.len(), checkout.recipients.len());
    let output = session.output;
    output.text(&output.layout().message(&message));
    Ok(Exit::Done)
}

pub(super) fn renew(session: &Session<'_>, name: &str) -> anyhow::Result<Exit> {
    let checkout = CheckoutSecrets::all(session)?;
    let wanted = wanted(&checkout.snapshot)?;
    let Some(recipe) = wanted.get(name) else {
        if checkout.find(name).is_some() {
            bail!(
                "Windlass did not generate {name}: give it a new value with `windlass secret set {name}`"
            );
        }
        let names: Vec<&str> = wanted.keys().map(String::as_str).collect();
        bail!(
            "Windlass makes no key {name:?}; it makes: {}",
            names.join(", ")
        );
    };
    let (given, _) = secrets::load(&session.directories())?;
    if given.secrets.contains_key(name) {
        bail!("{name} is given as a file, which would still be used: remove that first");
    }
    let secret = recipe.generate(name)?;
    let half = generate::public_half(recipe.kind, &secret)?.map(|half| (name, half));
    checkout.write(&[(name, secret)])?;
    checkout.write_halves(half.as_slice())?;
    let message = message(&[name], half.iter().len(), checkout.recipients.len());
    let output = session.output;
    output.text(&output.layout().message(&message));
    checkout.warn_of_databases(name);
    kit::warn_if_outdated(session, name)?;
    Ok(Exit::Done)
}

fn message(made: &[&str], halves: usize, recipients: usize) -> Message {
    let headline = match (made.len(), halves) {
        (0, 0) => {
            let headline = "No key is missing that Windlass can make.";
            return Message::new(Level::Fine, headline);
        }
        (0, _) => Text::from(format!("Derived {}.", counted(halves, "public key"))),
        (count, _) => Text::from(format!(
            "Made {} for {}: {}.",
            counted(count, "secret"),
            counted(recipients, "recipient"),
            made.join(", ")
        )),
    };
    Message::new(Level::Fine, headline).about(match (made.len(), halves) {
        (0, _) => "Commit keys/.",
        (_, 0) => "Commit secrets/.",
        _ => "Commit secrets/ and keys/.",
    })
}
