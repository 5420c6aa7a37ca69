//! `windlass app add --follow`: writes `x-follow`.

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Map, Value};
use windlass_model::model::follow_rule::{self, FollowRule, KEY};
use windlass_model::model::git_address::fetch_url;
use windlass_report::report::message::Text;

use super::state::StackImport;
use crate::app::compose::document;
use crate::app::compose::file::{ComposeFile, is_built, list, map};
use crate::app::derive::StackDraft;
use crate::app::names::{folder_of, relative};
use crate::app::options::{AddOptions, AppFollow, SourceOptions};
use crate::app::source::git_context::GitContext;
use crate::app::source::given::AppSource;
use crate::app::source::{follow_address, stored};
use crate::checkout::Checkout;
use crate::setup::yaml_edit::scalar;
use crate::setup::{git, yaml_edit};

/// The location that `app add` reads. With `--branch`, that is the branch at the remote, also for a checkout.
pub(crate) fn source(args: &SourceOptions) -> Result<String> {
    let Some(branch) = args.follow.as_ref().and_then(|it| it.branch.clone()) else {
        return Ok(args.location.clone());
    };
    let mut context = match GitContext::parse(&args.location) {
        Some(given) => given,
        None => of_checkout(Path::new(&args.location))?,
    };
    ensure!(
        ["HEAD", &branch].contains(&context.revision.as_str()),
        "name the branch either in the URL or with --branch"
    );
    context.revision = branch;
    Ok(context.to_string())
}

/// The same file or folder at the checkout's remote.
fn of_checkout(path: &Path) -> Result<GitContext> {
    let unusable = "--branch needs a Git URL, or a checkout with a remote that is a URL";
    let path = path.canonicalize().ok().context(unusable)?;
    let dir = if path.is_dir() {
        path.as_path()
    } else {
        folder_of(&path)
    };
    let root = stored::root_of(dir).context(unusable)?;
    // Without a name, Git takes the current branch's remote, or else origin.
    let url = git::elsewhere(&root, &["ls-remote", "--get-url"]).ok();
    let mut context = url
        .and_then(|it| GitContext::parse(&it))
        .context(unusable)?;
    if path != root {
        context.folder = relative(&path, &root);
    }
    Ok(context)
}

pub(super) fn record(
    session: &Checkout,
    import: &mut StackImport<'_>,
    source: &AppSource,
    compose: &mut ComposeFile,
) -> Result<()> {
    let args = import.options;
    let Some(options) = &args.source.follow else {
        return Ok(());
    };
    if compose.services().iter().any(|(_, keys)| is_built(keys)) {
        follow_branch(import, options, source, compose)?;
    } else {
        let service = args.settings.service.as_deref();
        import.notes.push(follow_image(compose, options, service)?);
    }
    let rules = follow_rule::of_stack(&import.proposal.app.name, "compose.yaml", &compose.text)?;
    ensure!(!rules.is_empty(), "--follow needs an image with a tag");
    for followed in rules.iter().filter_map(FollowRule::branch) {
        let warning = follow_address::try_as_worker(session, followed, options.token.as_ref())?;
        import.warnings.extend(warning);
    }
    Ok(())
}

fn follow_image(
    compose: &mut ComposeFile,
    options: &AppFollow,
    service: Option<&str>,
) -> Result<Text> {
    ensure!(
        options.token.is_none()
            && options.branch.is_none()
            && options.forge.is_none()
            && !options.wait_for_ci,
        "the application is pulled as an image, so --follow follows its tag: omit --branch and the other options for Git. A private image needs --registry-user"
    );
    for (service, _) in compose.application(service)? {
        compose.set(&service, KEY, "true")?;
    }
    Ok("The worker releases each new digest of the image's tag.".into())
}

/// A copied stack follows only what the options ask for, with the original's address, token and paths.
pub(super) fn of_copy(draft: &mut StackDraft<'_>, args: &AddOptions) -> Result<()> {
    let (name, before) = (draft.name().to_owned(), draft.compose.text.clone());
    let compose = &mut draft.compose;
    let Some(options) = &args.source.follow else {
        let mut desired = document::data(&compose.tree);
        remove_rules(&mut desired);
        document::rewrite(compose, &desired)?;
        let words = "Unlike the original, it follows nothing. Give it new versions with `windlass app release {}`.";
        draft
            .notes
            .extend((compose.text != before).then(|| Text::fill(words, [name])));
        return Ok(());
    };
    if !compose.services().iter().any(|(_, keys)| is_built(keys)) {
        let service = args.settings.service.as_deref();
        draft.notes.push(follow_image(compose, options, service)?);
        return Ok(());
    }
    follow_like_original(draft, options)
}

fn follow_like_original(draft: &mut StackDraft<'_>, options: &AppFollow) -> Result<()> {
    let name = draft.name().to_owned();
    let compose = &mut draft.compose;
    let repository = compose.source("repository");
    let repository =
        repository.context("--follow needs an original whose sources come from Git")?;
    if GitContext::parse(&repository).is_none() {
        let url = of_checkout(&draft.session.repo().join(repository))?.url;
        ensure!(
            fetch_url(&url).is_some(),
            "--follow needs an HTTPS or SSH URL without a login"
        );
        compose.edit(|text| yaml_edit::set(text, &["x-source", "repository"], &scalar(&url)))?;
    }
    let mut rule = inherited_rule(compose, options)?;
    let token = options.token.as_ref();
    let stored = token.map(|it| draft.secrets.store("follow_token", it.reveal()));
    let given = [
        ("branch", &options.branch),
        ("token", &stored),
        ("user", &options.user),
        ("forge", &options.forge),
    ];
    rule.extend(
        given
            .into_iter()
            .filter_map(|(key, it)| Some((key.to_owned(), it.clone()?.into()))),
    );
    rule.extend(
        options
            .wait_for_ci
            .then(|| ("wait_for_ci".to_owned(), true.into())),
    );
    let has_unread_token = token.is_none() && rule.contains_key("token");
    compose.edit(|text| yaml_edit::set(text, &[KEY], &document::flow(&rule.into())))?;
    let rules = follow_rule::of_stack(&name, "compose.yaml", &compose.text)?;
    for followed in rules.iter().filter_map(FollowRule::branch) {
        let words = "It starts with the original's version. The worker polls {}, and releases {}.";
        draft.notes.push(Text::fill(
            words,
            [&followed.url, &followed.reference.listed_as()],
        ));
        if !has_unread_token {
            draft.warnings.extend(follow_address::try_as_worker(
                draft.session,
                followed,
                token,
            )?);
        }
    }
    Ok(())
}

/// The keys of the original's `x-follow` that still apply.
fn inherited_rule(compose: &ComposeFile, options: &AppFollow) -> Result<Map<String, Value>> {
    let mut rule = match yaml_edit::get(&compose.text, &[KEY]) {
        Some(Value::Object(keys)) => keys,
        Some(Value::String(branch)) => Map::from_iter([("branch".to_owned(), branch.into())]),
        _ => Map::new(),
    };
    ensure!(
        options.branch.is_some() || !rule.is_empty(),
        "the original follows no branch: give --branch"
    );
    rule.retain(|key, _| key != "tag" || options.branch.is_none());
    Ok(rule)
}

/// Services may have the key through an anchor.
fn remove_rules(data: &mut Value) {
    if let Some(keys) = data.as_object_mut() {
        keys.shift_remove(KEY);
        keys.values_mut().for_each(remove_rules);
    }
}

fn follow_branch(
    import: &mut StackImport<'_>,
    options: &AppFollow,
    source: &AppSource,
    compose: &mut ComposeFile,
) -> Result<()> {
    ensure!(
        !import.copy.pins.is_empty(),
        "--follow needs a Git URL, or a checkout without uncommitted edits. For a private repository, give --follow-token instead of a GIT_ secret"
    );
    let (url, branch) = match GitContext::parse(&self::source(&import.options.source)?) {
        Some(given) => (given.url, remote_branch(&source.root, &given.revision)?),
        None => upstream(&source.root)?,
    };
    // The URL is not quoted, because it may hold a password.
    let derived = fetch_url(&url).context("--follow needs an HTTPS or SSH URL without a login")?;
    let resolved = follow_address::behind_alias(&source.root, &url).filter(|it| *it != derived);
    let mut keys = vec![("branch", scalar(&branch))];
    keys.extend(resolved.as_deref().map(|url| ("url", scalar(url))));
    let fetched = resolved.unwrap_or(derived);
    keys.extend(options.token.as_ref().map(|token| {
        (
            "token",
            import.secrets.store("follow_token", token.reveal()),
        )
    }));
    keys.extend(options.user.as_deref().map(|user| ("user", scalar(user))));
    keys.extend(options.forge.as_deref().map(|kind| ("forge", scalar(kind))));
    keys.extend(
        options
            .wait_for_ci
            .then(|| ("wait_for_ci", "true".to_owned())),
    );
    keys.extend(submodules(&source.root)?.map(|urls| ("submodules", urls)));
    compose.edit(|text| yaml_edit::set(text, &["x-source", "repository"], &scalar(&url)))?;
    compose.edit(|text| yaml_edit::set(text, &[KEY], &map(keys.into_iter())))?;
    import.notes.push(Text::fill(
        "The worker polls {}, and releases each new commit of {}.",
        [&fetched, &branch],
    ));
    import.notes.push(Text::fill(
        "With a public_url in worker.yaml and a token that allows it, the worker adds a webhook. To add it manually, send pushes as JSON to {}, with the secret that {} names.",
        [format!("PUBLIC_URL/hooks/{}", options.forge.as_deref().unwrap_or("FORGE")).as_str(), "hook.secret_files"],
    ));
    Ok(())
}

/// The list of their URLs, if there are any.
fn submodules(root: &Path) -> Result<Option<String>> {
    let each = "git config remote.origin.url || true";
    let urls = git::elsewhere(
        root,
        &["submodule", "--quiet", "foreach", "--recursive", each],
    )?;
    let fetched = urls.lines().filter_map(fetch_url);
    Ok((!urls.is_empty()).then(|| list(fetched.map(|url| scalar(&url)))))
}

/// The branch that a URL's revision stands for.
fn remote_branch(root: &Path, revision: &str) -> Result<String> {
    let found = git::elsewhere(root, &["ls-remote", "--symref", "origin", revision])?;
    let mut branches = found
        .split_whitespace()
        .filter_map(|word| word.strip_prefix("refs/heads/"));
    let branch = branches.find(|name| ["HEAD", *name].contains(&revision));
    Ok(branch
        .with_context(|| format!("--follow needs a branch, and {revision} is none"))?
        .to_owned())
}

/// The URL and the branch that a checkout pushes to.
fn upstream(root: &Path) -> Result<(String, String)> {
    let git = |words: &[&str]| git::elsewhere(root, words);
    let local = git(&["symbolic-ref", "--short", "HEAD"])
        .ok()
        .context("--follow needs a branch: check one out")?;
    let setting = |key: &str| git(&["config", &format!("branch.{local}.{key}")]);
    let remote = setting("remote").unwrap_or_else(|_| "origin".to_owned());
    let branch = setting("merge").unwrap_or_else(|_| local.clone());
    let branch = branch.trim_start_matches("refs/heads/");
    // Otherwise the worker's first release would be an older commit.
    ensure!(
        git(&[
            "merge-base",
            "--is-ancestor",
            "HEAD",
            &format!("refs/remotes/{remote}/{branch}")
        ])
        .is_ok(),
        "the worker would follow {branch} at {remote}, which lacks this commit: push the application first"
    );
    Ok((
        git(&["config", &format!("remote.{remote}.url")])?,
        branch.to_owned(),
    ))
}
