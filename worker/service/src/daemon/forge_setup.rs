//! Checks what an operator has set up at a forge: whether the token has the rights that the worker
//! needs, and no more, and whether the webhook's deliveries arrive.

use windlass_adapters::forge::ForgeClient;
use windlass_adapters::ports::forge::{ForgeError, ForgeReader as _, ForgeSetup as _};
use windlass_model::ids::ClusterName;
use windlass_report::preview::ForgeKind;
use windlass_report::report::message::{Level, Message, Step, Text};

use super::pull_requests::client;
use crate::config::{CREDENTIALS, Config, ForgeConfig};

mod hooks;
mod remarks;

pub use hooks::set_hook;
use remarks::SetupRemarks;

/// What the token is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Use {
    /// The worker's daily work.
    Work,
    /// The same, and creating the webhook.
    SetUp,
}

/// Checks each right that the worker needs, without writing anything, and has the forge send a test
/// delivery. The message is `Fine` if nothing must be corrected.
pub async fn check(config: &Config, cluster: &ClusterName, wanted: Use) -> anyhow::Result<Message> {
    let (cluster, forge) = config.forge(cluster.as_str())?;
    let client = client(forge)?;
    let project = &forge.project.value;
    let me = match client.whoami().await {
        Ok(me) => me,
        Err(error) => {
            let headline = Text::fill("The worker's token cannot be used at {}.", [project]);
            return Ok(unusable(headline, forge, &error));
        }
    };
    let branch = &cluster.repository.branch;
    if let Err(error) = client.open_pull_requests(branch).await {
        let headline =
            "The token of {} cannot read the pull requests of {}: no previews, no commands.";
        let headline = Text::fill(headline, [&me.login, project]);
        return Ok(unusable(headline, forge, &error));
    }
    let mut rights = SetupRemarks::default();
    match client.prove(&me, branch).await {
        Ok(proven) => {
            let missing = proven.iter().filter(|one| !one.good);
            let missing = missing.map(|one| Step::new(Text::sentence(&one.words)));
            rights.wrong.extend(missing);
        }
        Err(error) => rights.failed("Querying the account's rights", &error),
    }
    match client.notices(branch).await {
        Ok(notices) => rights
            .about
            .extend(notices.iter().map(|it| Text::sentence(it))),
        Err(error) => rights.failed("Querying the branch's protection", &error),
    }
    scopes(&client, forge.kind, wanted, &mut rights).await;
    let hooks = hooks::check_webhooks(config, (&cluster.name, forge), &client).await;
    Ok(conclude([&me.login, project], rights, hooks))
}

fn conclude(names: [&String; 2], rights: SetupRemarks, hooks: SetupRemarks) -> Message {
    let (level, headline) = match (rights.wrong.is_empty(), hooks.wrong.is_empty()) {
        (true, true) => (Level::Fine, "{} can do what the worker needs at {}."),
        (true, false) => (
            Level::Attention,
            "{} can do what the worker needs at {}, but the webhook must be corrected.",
        ),
        (false, _) => (
            Level::Attention,
            "The rights of {} at {} are not those that the worker needs.",
        ),
    };
    let mut message = Message::new(level, Text::fill(headline, names));
    for remarks in [rights, hooks] {
        message.about.extend(remarks.about);
        message.steps.extend(remarks.wrong);
        message.options.extend(remarks.options);
    }
    message
}

/// Without this nothing else can be asked.
fn unusable(headline: Text, forge: &ForgeConfig, error: &ForgeError) -> Message {
    let why = Text::sentence(&error.to_string());
    if !matches!(error, ForgeError::Token(_) | ForgeError::Denied(_)) {
        return Message::new(Level::Attention, why);
    }
    let needed = format!("Make a token that may: {}.", needed_rights(forge.kind));
    Message::new(Level::Attention, headline)
        .about(why)
        .step(needed)
        .step(stored(forge))
}

/// Where a new token goes. systemd gives the worker a copy when it starts; any other file is read
/// for each pull request.
fn stored(forge: &ForgeConfig) -> Step {
    let file = &forge.token_file;
    let credentials = std::env::var_os("CREDENTIALS_DIRECTORY");
    let is_copy = file.starts_with(CREDENTIALS)
        || file.starts_with(crate::config::SERVICE_CREDENTIALS)
        || credentials.is_some_and(|folder| file.starts_with(folder));
    let name = file.file_name().unwrap_or(file.as_os_str());
    if is_copy {
        let words = "Put it into the file that systemd gives the worker as {}, and restart it:";
        return Step::new(Text::fill(words, [name.to_string_lossy()]))
            .command("systemctl restart windlass");
    }
    let words = "Put it into {}. The worker needs no restart.";
    Step::new(Text::fill(words, [file.to_string_lossy()]))
}

/// Compares the scopes of the token with those that it needs, if the forge lists them.
async fn scopes(client: &ForgeClient, kind: ForgeKind, wanted: Use, rights: &mut SetupRemarks) {
    let scopes = match client.scopes().await {
        Ok(scopes) => scopes,
        Err(error) => {
            rights.failed("Querying the token's scopes", &error);
            return;
        }
    };
    if let Some(end) = &scopes.expires {
        rights
            .about
            .push(Text::fill("The token expires on {}.", [end]));
    }
    // Where the forge lists none, needless ones cannot be found.
    let granted = scopes.granted.unwrap_or_default();
    if let (Some(needed), false) = (needed(kind), granted.is_empty()) {
        compare_scopes(needed, &granted, wanted, rights);
    }
}

fn compare_scopes(needed: &str, granted: &[String], wanted: Use, rights: &mut SetupRemarks) {
    if !granted.iter().any(|scope| scope == needed) {
        let words = format!("The token lacks the scope {needed}.");
        rights.wrong.push(Step::new(words));
    }
    let others = granted
        .iter()
        .filter(|scope| *scope != needed && *scope != TEAMS);
    let (for_hooks, spare): (Vec<&String>, Vec<&String>) =
        others.partition(|scope| HOOKS.contains(&scope.as_str()));
    let list = |scopes: &[&String]| Text::list(scopes, usize::MAX);
    if !spare.is_empty() {
        let words = Text::from("Remove unneeded scopes from the token: ");
        rights
            .wrong
            .push(Step::new(words.join(list(&spare)).words(".")));
    }
    if !for_hooks.is_empty() {
        let words = Text::from("Remove from the token ").join(list(&for_hooks));
        let words = words.words(", which is only needed to create the webhook.");
        match wanted {
            Use::SetUp => rights.options.push(Step::new(words)),
            Use::Work => rights.wrong.push(Step::new(words)),
        }
    }
}

/// Scopes of a classic GitHub token that allow it to create webhooks.
const HOOKS: [&str; 2] = ["admin:repo_hook", "write:repo_hook"];

/// Shows the members of a GitHub team, which matters if a branch's protection names teams.
const TEAMS: &str = "read:org";

/// The one scope that the worker needs; `None` if the forge does not list a token's scopes.
fn needed(kind: ForgeKind) -> Option<&'static str> {
    match kind {
        ForgeKind::GitHub => Some("repo"),
        ForgeKind::GitLab => Some("api"),
        ForgeKind::Gitea | ForgeKind::Forgejo => None,
    }
}

/// For a new token, in the forge's words.
fn needed_rights(kind: ForgeKind) -> &'static str {
    match kind {
        ForgeKind::GitHub => {
            "pull requests and commit statuses (read and write), contents and metadata (read), for this repository alone"
        }
        ForgeKind::GitLab => "api",
        ForgeKind::Gitea | ForgeKind::Forgejo => {
            "write:issue, write:repository and read:user, and read:organization where teams may merge"
        }
    }
}
