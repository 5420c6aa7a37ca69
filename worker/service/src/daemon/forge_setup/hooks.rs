//! Creates or updates the webhook at a forge, and tests it with a delivery that the forge sends.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, bail};
use windlass_adapters::forge::ForgeClient;
use windlass_adapters::ports::forge::{
    ForgeError, ForgeReader as _, ForgeSetup as _, ForgeWriter as _, TestDelivery, Webhook,
};
use windlass_model::ids::ClusterName;
use windlass_report::preview::ForgeKind;
use windlass_report::report::message::{Step, Text};

use super::remarks::SetupRemarks;
use crate::config::{Config, ForgeConfig};
use crate::daemon::pull_requests::client;
use crate::inbound::forge_webhooks;

/// Forges send at once unless they are busy, so the test waits for 10 seconds.
const POLLS: u32 = 50;
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Creates the webhook, or updates the one with this address; returns its address.
pub async fn set_hook(
    config: &Config,
    cluster: &ClusterName,
    address: &str,
) -> anyhow::Result<String> {
    let (_, forge) = config.forge(cluster.as_str())?;
    let hook = config.hook.as_ref();
    let files = hook.map_or(&[][..], |hook| &hook.secret_files);
    let text = last_secret(files)?;
    let url = format!("{}{}", root(address)?, forge.kind.path());
    let client = client(forge)?;
    let refused = |error| with_needed_role(error, forge);
    let hooks = client.hooks().await.map_err(refused)?;
    let existing = hooks
        .iter()
        .find(|hook| hook.url == url)
        .map(|hook| hook.id);
    let set = client.set_hook(existing, &url, &text).await;
    set.map_err(refused)?;
    Ok(url)
}

/// GitHub answers an account without the role as if the repository did not exist.
fn with_needed_role(error: ForgeError, forge: &ForgeConfig) -> anyhow::Error {
    if !matches!(error, ForgeError::Denied(_)) {
        return error.into();
    }
    let (needed, topic) = match forge.kind {
        ForgeKind::GitHub => (
            "the role Admin, and its token the permission Webhooks",
            "github",
        ),
        ForgeKind::GitLab => ("the role Maintainer", "gitlab"),
        ForgeKind::Gitea | ForgeKind::Forgejo => (
            "administrator access, and its token the scope write:repository",
            "gitea",
        ),
    };
    anyhow::anyhow!(
        "cannot manage the webhooks of {}: the account needs {needed}. To create the webhook manually instead, see `windlass help forges/{topic}` ({error})",
        forge.project.value
    )
}

/// While a secret is being replaced, the new one is the last. Signing tokens are skipped, because
/// they are entered at GitLab by hand.
fn last_secret(files: &[PathBuf]) -> anyhow::Result<String> {
    let last = files.last();
    let last = last.context("worker.yaml has no `hook.secret_files`")?;
    for file in files.iter().rev() {
        let text = std::fs::read_to_string(file)
            .with_context(|| format!("cannot read {}", file.display()))?;
        if !text.trim().starts_with("whsec_") {
            return Ok(text.trim().to_owned());
        }
    }
    bail!(
        "cannot set the secret: {} has a signing token; enter it at GitLab manually",
        last.display()
    )
}

/// The worker's address without the webhook's path, which an operator may have copied with it.
fn root(address: &str) -> anyhow::Result<&str> {
    if !["https://", "http://"]
        .iter()
        .any(|it| address.starts_with(it))
    {
        bail!("`{address}` is not a URL: begin with https://, as in https://windlass.example.org");
    }
    let address = address.trim_end_matches('/');
    let mut paths = ForgeKind::ALL.iter().map(|kind| kind.path());
    let root = paths.find_map(|path| address.strip_suffix(path));
    Ok(root.unwrap_or(address).trim_end_matches('/'))
}

/// Checks for each webhook to a worker whether it sends all events, and whether a delivery arrives.
pub(super) async fn check_webhooks(
    config: &Config,
    (cluster, forge): (&ClusterName, &ForgeConfig),
    client: &ForgeClient,
) -> SetupRemarks {
    let mut remarks = SetupRemarks::default();
    let hooks = match client.hooks().await {
        Ok(hooks) => hooks,
        // Here the worker needs the same right for more, and the checks before have reported it.
        Err(ForgeError::Denied(_)) if forge.kind.is_gitea_like() => return remarks,
        // Only creating a webhook takes this right, so a token without it is the better one.
        Err(ForgeError::Denied(_)) => {
            let words = "The token may not see webhooks, and need not: the webhook's page at the forge shows whether deliveries arrive.";
            remarks.about.push(words.into());
            return remarks;
        }
        Err(error) => {
            remarks.failed("Querying webhooks", &error);
            return remarks;
        }
    };
    let public = config.public_url.as_ref();
    let public = public.map(|url| url.value.trim_end_matches('/'));
    let (ours, others) = part(hooks, forge.kind.path(), public);
    let setup = |url: &str| {
        let address = url.strip_suffix(forge.kind.path()).unwrap_or(url);
        format!("windlass forge setup {cluster} --address {address}")
    };
    if ours.is_empty() {
        let command = setup(public.unwrap_or("https://windlass.example.org"));
        without_hook(&mut remarks, command);
    }
    for hook in ours {
        if let Some(wrong) = check_settings(&hook) {
            remarks.wrong.push(wrong.command(setup(&hook.url)));
        }
        if hook.active && !hook.lacks.iter().any(|event| event.starts_with("push")) {
            test_delivery(config, forge, client, &hook, &mut remarks).await;
        }
    }
    for hook in others {
        let words = "The forge also reports to {}, which is not `public_url`.";
        remarks.about.push(Text::fill(words, [&hook.url]));
    }
    remarks
}

fn without_hook(remarks: &mut SetupRemarks, command: String) {
    let words = "There is no webhook: pushes and comments are found by polling alone.";
    remarks.about.push(words.into());
    let make = "Make one, with the address at which the forge reaches the worker:";
    remarks.options.push(Step::new(make).command(command));
}

/// The webhooks that lead to this worker, and those that lead to another address with the same
/// path. If none has the address of `public_url`, the test deliveries tell which are ours.
fn part(hooks: Vec<Webhook>, path: &str, public: Option<&str>) -> (Vec<Webhook>, Vec<Webhook>) {
    let fitting = hooks.into_iter().filter(|hook| hook.url.ends_with(path));
    let own = public.map(|public| format!("{public}{path}"));
    let is_own = |hook: &Webhook| own.as_ref() == Some(&hook.url);
    let (ours, others): (Vec<Webhook>, Vec<Webhook>) = fitting.partition(is_own);
    match ours.is_empty() {
        true => (others, ours),
        false => (ours, others),
    }
}

fn is_public(config: &Config, forge: &ForgeConfig, hook: &Webhook) -> bool {
    let address = hook.url.strip_suffix(forge.kind.path());
    let public = config.public_url.as_ref();
    let public = public.map(|url| url.value.trim_end_matches('/'));
    public.is_some() && public == address
}

/// What is wrong with its settings; `forge setup` corrects it.
fn check_settings(hook: &Webhook) -> Option<Step> {
    let url = [&hook.url];
    if !hook.active {
        let words = "The webhook to {} is switched off. Switch it on:";
        return Some(Step::new(Text::fill(words, url)));
    }
    if hook.lacks.is_empty() {
        return None;
    }
    let words = Text::fill("The webhook to {} does not report ", url);
    let events = Text::list(&hook.lacks, usize::MAX);
    Some(Step::new(words.join(events).words(". Add that:")))
}

/// Has the forge send the event of a push that changes nothing.
async fn test_delivery(
    config: &Config,
    forge: &ForgeConfig,
    client: &ForgeClient,
    hook: &Webhook,
    remarks: &mut SetupRemarks,
) {
    let mark = forge_webhooks::mark(forge.kind, &config.state);
    let before = std::fs::read(&mark).ok();
    let url = [&hook.url];
    let tested = client.test_hook(hook.id).await;
    let came = match tested {
        // The forge has the answer, so a worker with this state has made its mark.
        Ok(TestDelivery::Yes) => {
            is_public(config, forge, hook) || has_come(&mark, before.as_deref())
        }
        Ok(TestDelivery::Sent) => arrives(&mark, before.as_deref()).await,
        _ => false,
    };
    let why = match tested {
        _ if came => {
            let words = "Pushes and comments reach {}.";
            remarks.about.push(Text::fill(words, url));
            return;
        }
        Ok(TestDelivery::Yes | TestDelivery::Sent) if config.queue.value != "embedded" => {
            let words = "A test delivery to {} was sent, and did not come to this worker; perhaps another one has it.";
            remarks.about.push(Text::fill(words, url));
            return;
        }
        Ok(TestDelivery::Yes) => "something other than this worker answers there".to_owned(),
        Ok(TestDelivery::Sent) => "no worker with this configuration has it".to_owned(),
        Ok(TestDelivery::No(why)) => why,
        Err(error) => {
            let words =
                "Whether deliveries to {} arrive is not known, because no test could be sent: ";
            let words = Text::fill(words, url).join(Text::told(&error.to_string()));
            remarks.about.push(words.ended());
            return;
        }
    };
    let words = Text::fill("A test delivery to {} did not arrive: ", url);
    let words = words.join(Text::told(&why)).ended();
    let rest = " Check that the worker is running, that the forge can and may connect to it, and that it signs with a secret of `hook.secret_files`.";
    remarks.wrong.push(Step::new(words.words(rest)));
}

/// Whether the worker records a new delivery in its file `mark`.
async fn arrives(mark: &Path, before: Option<&[u8]>) -> bool {
    for _ in 0..POLLS {
        tokio::time::sleep(POLL_INTERVAL).await;
        if has_come(mark, before) {
            return true;
        }
    }
    false
}

fn has_come(mark: &Path, before: Option<&[u8]>) -> bool {
    let now = std::fs::read(mark).ok();
    now.is_some_and(|now| !now.is_empty() && Some(now.as_slice()) != before)
}

#[cfg(test)]
mod tests {
    use windlass_adapters::ports::forge::Webhook;

    use super::{part, root};

    #[test]
    fn the_workers_public_address_tells_its_webhook_from_others() {
        let hook = |url: &str| Webhook {
            id: 1,
            url: url.to_owned(),
            active: true,
            lacks: Vec::new(),
        };
        let (own, other) = (
            "https://a.example/hooks/gitea",
            "https://b.example/hooks/gitea",
        );
        let hooks = || vec![hook(other), hook(own), hook("https://chat.example/")];
        let urls = |hooks: Vec<Webhook>| -> Vec<String> {
            hooks.into_iter().map(|hook| hook.url).collect()
        };
        let parted = |public| {
            let (ours, others) = part(hooks(), "/hooks/gitea", public);
            (urls(ours).join(" "), urls(others).join(" "))
        };
        assert_eq!(
            parted(Some("https://a.example")),
            (own.into(), other.into())
        );
        let both = format!("{other} {own}");
        assert_eq!(parted(None), (both.clone(), String::new()));
        assert_eq!(parted(Some("https://c.example")), (both, String::new()));
    }

    #[test]
    fn the_webhooks_path_may_stand_in_the_address() {
        let root = |address| root(address).unwrap();
        for address in [
            "https://windlass.example.org",
            "https://windlass.example.org/",
            "https://windlass.example.org/hooks/forgejo",
            "https://windlass.example.org/hooks/gitea/",
        ] {
            assert_eq!(root(address), "https://windlass.example.org");
        }
        let below = "https://example.org/hooks/windlass";
        assert_eq!(root(below), below);
        assert!(super::root("windlass.example.org").is_err());
    }
}
