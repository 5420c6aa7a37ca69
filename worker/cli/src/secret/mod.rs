//! `windlass secret`: the encrypted secrets of a checkout. Plain text is never an argument, which
//! other users could read, and stays off the disks of a machine with `/dev/shm`.

mod args;
mod check;
mod edit;
mod make;
mod shelf;

use std::io::{IsTerminal as _, Read as _};

use anyhow::{Context as _, bail};
use windlass_model::encrypted_secrets::{self, EncryptedSecret};
use windlass_operations::backup::kit_record;
use windlass_operations::console::Console as _;
use windlass_report::report::message::{Level, Message};

pub(super) use args::SecretCommand;
use windlass_adapters::secrets::age;

use super::Exit;
use super::session::Session;
use shelf::{CheckoutSecrets, counted};

pub(super) async fn run(session: &Session<'_>, command: &SecretCommand) -> anyhow::Result<Exit> {
    match command {
        SecretCommand::Set { name } => set(session, name),
        SecretCommand::Edit { name } => edit::run(session, name).await,
        SecretCommand::Make => make::run(session),
        SecretCommand::Renew { name } => make::renew(session, name),
        SecretCommand::Rotate { names } => rotate(session, names),
        SecretCommand::Check => check::run(session),
    }
}

fn set(session: &Session<'_>, name: &str) -> anyhow::Result<Exit> {
    let secrets = CheckoutSecrets::open(session, name)?;
    let text = match std::io::stdin().is_terminal() {
        true => typed(session, name)?,
        false => piped(name)?,
    };
    secrets.set(name, age::usable(&text)?)?;
    Ok(Exit::Done)
}

/// Asks for it, and shows nothing of what is typed.
fn typed(session: &Session<'_>, name: &str) -> anyhow::Result<String> {
    let question = format!("Type or paste {name}; it is not shown:");
    let text = session.output.ask_unseen(&question)?;
    if text.is_empty() {
        bail!("nothing was typed; {}", from_file(name));
    }
    if text.starts_with("-----BEGIN ") {
        bail!("this is the first of several lines; {}", from_file(name));
    }
    Ok(text)
}

fn piped(name: &str) -> anyhow::Result<String> {
    let mut text = String::new();
    let most = age::MAX_BYTES as u64 + 3;
    std::io::stdin()
        .take(most)
        .read_to_string(&mut text)
        .context("the secret is not text")?;
    if text.is_empty() {
        bail!("nothing came on standard input; {}", from_file(name));
    }
    Ok(text)
}

fn from_file(name: &str) -> String {
    format!("to take it from a file, type: windlass secret set {name} <FILE")
}

fn rotate(session: &Session<'_>, names: &[String]) -> anyhow::Result<Exit> {
    let secrets = CheckoutSecrets::all(session)?;
    let existing: Vec<EncryptedSecret<'_>> = encrypted_secrets::all(&secrets.snapshot).collect();
    if let Some(unknown) = names
        .iter()
        .find(|name| !existing.iter().any(|secret| secret.name == name.as_str()))
    {
        bail!("there is no {}", encrypted_secrets::path_of(unknown));
    }
    let wanted = existing
        .iter()
        .filter(|encrypted| names.is_empty() || names.iter().any(|name| name == encrypted.name));
    let mut decrypted = Vec::new();
    for encrypted in wanted {
        decrypted.push((encrypted.name, secrets.read(encrypted)?));
    }
    secrets.write(&decrypted)?;
    let mut written = encrypted_secrets::FOLDER.to_owned();
    if let Some(record) =
        kit_record::after_reencryption(&secrets.snapshot, &*session.snapshot(None)?)
    {
        std::fs::write(session.repo().join(kit_record::FILE), record)?;
        written += &format!(" and {}", kit_record::FILE);
    }
    let (count, recipients) = (decrypted.len(), secrets.recipients.len());
    let verb = if count == 1 { "is" } else { "are" };
    let headline = format!(
        "{} {verb} re-encrypted for {}.",
        counted(count, "secret"),
        counted(recipients, "recipient")
    );
    let message = Message::new(Level::Fine, headline);
    let message = match count {
        0 => message,
        _ => message.about(format!("Commit {written}.")),
    };
    let output = session.output;
    output.text(&output.layout().message(&message));
    Ok(Exit::Done)
}
