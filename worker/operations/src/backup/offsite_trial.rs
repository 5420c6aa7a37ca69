//! Tries an S3 repository before `backup enable` commits it, and says which setting is wrong.

use std::collections::BTreeMap;
use std::sync::mpsc;
use std::time::Duration;

use anyhow::{Result, bail};
use windlass_adapters::node::SshTarget;
use windlass_adapters::s3::{S3Answer, S3Bucket, S3Login};
use windlass_model::model::Model;
use windlass_model::secrets::SecretText;
use windlass_report::report::message::Text;

use super::layout::BackupLayout;
use super::offsite::{environment, stored_credentials};
use crate::checkout::Checkout;
use crate::examples;
use crate::runtime::runtime;
use crate::setup::change::RepoChange;
use crate::setup::login::Login;
use crate::shell_word::quoted;

/// With the request's own limits, a wrong setting is reported within 15 s.
const STORE_LIMIT: Duration = Duration::from_secs(5);

/// Returns a remark if the trial has proven nothing.
pub(super) fn run(
    session: &Checkout,
    change: &RepoChange,
    layout: &BackupLayout,
    given: Option<&SecretText>,
) -> Result<Option<Text>> {
    let model = &*change.model()?;
    let credentials = given
        .cloned()
        .or_else(|| stored_credentials(session, change));
    let lines = environment(credentials.as_ref().map_or("", SecretText::reveal))?.into_iter();
    let variables = BTreeMap::from_iter(lines.map(|(_, name, value)| (name, value)));
    let first = |names: &[&str]| names.iter().find_map(|name| variables.get(*name));
    let address = first(&["RESTIC_REPOSITORY"]).map(SecretText::reveal);
    let address = address.or(layout.offsite.as_deref()).unwrap_or_default();
    let Some(place) = address.strip_prefix("s3:") else {
        return Ok(None);
    };
    let bucket = S3Bucket::parse(place)?;
    let untried = |why: &str| {
        let words = format!(
            "The off-site login was not tried, because {why}. `windlass backup now` will try it."
        );
        Ok(Some(Text::told(&words)))
    };
    if examples::is_example_host(bucket.host()) {
        return untried("the address is an example");
    }
    if first(&["RESTIC_CACERT", "RESTIC_TLS_CLIENT_CERT"]).is_some() {
        return untried("it needs the store's certificates");
    }
    let (login, server) = (login(&variables)?, server(&bucket));
    let note = format!("Trying the bucket {} at {server}.", bucket.name);
    session.console().note(&note);
    let region = first(&["AWS_DEFAULT_REGION"]).map(SecretText::reveal);
    let answer = runtime()?.block_on(Box::pin(bucket.list(login.as_ref(), region)));
    match &answer {
        S3Answer::Inconclusive(code) => untried(&format!("the server answers {code}")),
        S3Answer::OtherRegion(region) => untried(&format!("the server wants the region {region}")),
        // The store may have a role at its provider instead.
        S3Answer::Denied if login.is_none() => untried("no AWS_ACCESS_KEY_ID is known here"),
        S3Answer::Unreachable(_) if is_reached_by_store(session, model, layout, &bucket) => {
            untried("only the store reaches that address")
        }
        _ => match fault(&answer, &bucket) {
            Some(fault) => bail!("nothing was changed: {fault}"),
            None => Ok(None),
        },
    }
}

/// From the variables that restic's S3 client reads.
fn login(variables: &BTreeMap<String, SecretText>) -> Result<Option<S3Login>> {
    let first = |names: &str| {
        names
            .split(' ')
            .find_map(|name| variables.get(name))
            .cloned()
    };
    let key_id = first("AWS_ACCESS_KEY_ID AWS_ACCESS_KEY MINIO_ROOT_USER MINIO_ACCESS_KEY");
    let secret = first("AWS_SECRET_ACCESS_KEY AWS_SECRET_KEY MINIO_ROOT_PASSWORD MINIO_SECRET_KEY");
    match (key_id, secret) {
        (Some(key_id), Some(secret)) => Ok(Some(S3Login {
            key_id: key_id.reveal().to_owned(),
            secret,
            session_token: first("AWS_SESSION_TOKEN"),
        })),
        (None, None) => Ok(None),
        _ => bail!(
            "the login is incomplete: --credentials needs both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
        ),
    }
}

fn server(bucket: &S3Bucket) -> String {
    format!("{}:{}", bucket.host(), bucket.port())
}

fn fault(answer: &S3Answer, bucket: &S3Bucket) -> Option<String> {
    const ONLY_FROM_STORE: &str = "If it works only from the store, give --no-check";
    let (server, name) = (server(bucket), &bucket.name);
    Some(match answer {
        S3Answer::Listed | S3Answer::Inconclusive(_) | S3Answer::OtherRegion(_) => return None,
        S3Answer::Unreachable(cause) => format!(
            "the address is wrong, or its server is down: cannot connect to {server} ({cause}). {ONLY_FROM_STORE}"
        ),
        S3Answer::OtherServer(cause) => format!(
            "the address is wrong: {server} does not answer as an S3 server ({cause}). For one without TLS, write s3:http://HOST:PORT/BUCKET. {ONLY_FROM_STORE}"
        ),
        S3Answer::NoBucket => {
            format!("{server} has no bucket {name}: create it there, or correct its name")
        }
        S3Answer::UnknownKey => {
            format!("the login is wrong: {server} does not know this AWS_ACCESS_KEY_ID")
        }
        S3Answer::WrongSecret => {
            format!("the login is wrong: {server} refuses this AWS_SECRET_ACCESS_KEY")
        }
        S3Answer::Denied => format!(
            "the login may not list the bucket {name}: correct that name, or the login's permissions. {ONLY_FROM_STORE}"
        ),
    })
}

/// A server in the mesh or at home may be closed to the owner's computer.
fn is_reached_by_store(
    session: &Checkout,
    model: &Model,
    layout: &BackupLayout,
    bucket: &S3Bucket,
) -> bool {
    let connect = r#"timeout 3 bash -c ': <"/dev/tcp/$1/$2"' -"#;
    let script = format!("{connect} {} {}", quoted(bucket.host()), bucket.port());
    let targets = SshTarget::all(&session.without_examples(model));
    let (sender, answers) = mpsc::channel();
    let stores = layout.stores.iter().filter_map(|name| targets.get(name));
    for login in stores.filter_map(|target| Login::of_node(session, target).ok()) {
        let (sender, script) = (sender.clone(), script.clone());
        // A store that is down must not delay the answer.
        std::thread::spawn(move || login.as_user(&script, b"").map(|_| sender.send(())));
    }
    drop(sender);
    answers.recv_timeout(STORE_LIMIT).is_ok()
}
