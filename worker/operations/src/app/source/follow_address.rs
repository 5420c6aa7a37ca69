//! Finds the address at which the worker can read an application, and tries it as the worker will:
//! without the owner's SSH keys, credential helpers and Git settings.

use std::net::IpAddr;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, bail, ensure};
use windlass_adapters::git::transport::{DEFAULT_USER, GitAccess, TransportFault, UnnamedFile};
use windlass_model::model::follow_rule::FollowedBranch;
use windlass_model::model::git_address::{fetch_url, is_same_server, ssh_parts};
use windlass_model::secrets::SecretText;
use windlass_report::report::escape::clean;
use windlass_report::report::message::Text;

use crate::checkout::Checkout;
use crate::setup::git;

/// The URL to fetch for an SSH address, whose host may be a name from the owner's Git or SSH settings.
pub(crate) fn behind_alias(root: &Path, url: &str) -> Option<String> {
    ssh_parts(url)?;
    let url = git::elsewhere(root, &["ls-remote", "--get-url", "--", url]).ok()?;
    let Some((host, path)) = ssh_parts(&url) else {
        return fetch_url(&url);
    };
    let settings = Command::new("ssh").args(["-G", "--", host]).output().ok()?;
    let settings = String::from_utf8_lossy(&settings.stdout);
    let mut lines = settings.lines();
    let name = lines.find_map(|line| line.strip_prefix("hostname "))?;
    fetch_url(&format!("{}:{path}", web_host(host, name)))
}

/// `name` is where SSH connects to for `host`. A real host name keeps its own web server.
fn web_host<'h>(host: &'h str, name: &'h str) -> &'h str {
    let is_only_for_ssh = name.parse::<IpAddr>().is_ok() || name.ends_with(&format!(".{host}"));
    if host.contains('.') && is_only_for_ssh {
        host
    } else {
        name
    }
}

/// Fails if the server refuses. Only warns if the worker may succeed where this machine cannot.
pub(crate) fn try_as_worker(
    session: &Checkout,
    followed: &FollowedBranch,
    token: Option<&SecretText>,
) -> Result<Option<Text>> {
    let (url, user) = (&followed.url, followed.user.as_deref());
    let file = token.map(|it| UnnamedFile::new(it.reveal())).transpose()?;
    let login = |file: &UnnamedFile| (user.unwrap_or(DEFAULT_USER).to_owned(), file.path.clone());
    let access = GitAccess {
        url: url.clone(),
        token: file.as_ref().map(login),
        extra_ca: session.ca_file().map(Path::to_owned),
        ..GitAccess::default()
    };
    let pattern = followed.reference.listed_as();
    let error = match access.open().and_then(|git| git.list(&[&pattern])) {
        Ok(listing) => {
            let commit = followed.reference.newest_in(&listing);
            ensure!(commit.is_some(), "{url} has no {pattern}: push it first");
            return Ok(None);
        }
        Err(error) => error,
    };
    let why = clean(&error.why);
    let words = match error.kind {
        TransportFault::Redirected => bail!("the worker cannot read {url}: {why}"),
        TransportFault::Denied | TransportFault::NoRepository if token.is_some() => bail!(
            "the worker cannot read {url} with this token: {why}\n\
             Some tokens need --follow-user; `windlass help follow-keys` lists them, and their permissions"
        ),
        TransportFault::Denied | TransportFault::NoRepository => {
            ensure!(
                is_server_of_cluster(session, url),
                "the worker cannot read {url} without a token: {why}\n\
                 Add --follow-token; `windlass help follow-keys` lists the kinds"
            );
            "The worker can follow {} only if its token for the cluster's repository may read that too. Without a token: {}"
        }
        _ => {
            "Cannot try {} from this machine, so check `windlass status` after your push. The reason: {}"
        }
    };
    Ok(Some(Text::fill(words, [url, &why])))
}

/// Whether the worker may have a token of its own there, which this machine lacks.
fn is_server_of_cluster(session: &Checkout, url: &str) -> bool {
    let remotes = git::run(session.repo(), &["remote", "--verbose"]).unwrap_or_default();
    let mut urls = remotes.split_whitespace().filter_map(fetch_url);
    urls.any(|remote| is_same_server(&remote, url))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_alias_stands_for_its_host() {
        for (host, name, web) in [
            ("work", "example.org", "example.org"),
            ("example.org-work", "example.org", "example.org"),
            ("work.example.org", "example.org", "example.org"),
            ("example.org", "ssh.example.org", "example.org"),
            ("example.org", "192.0.2.1", "example.org"),
        ] {
            assert_eq!(web_host(host, name), web);
        }
    }
}
