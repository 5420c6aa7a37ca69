//! Writes the pinned host keys of Git servers where libgit2 reads them. A server has keys of
//! several types and offers one of them. libgit2 asks for the types that `known_hosts` in the home
//! folder has for the server, else for those that it prefers itself, and then the server may not
//! offer the pinned one. `remote` decides whether an offered key is the pinned one.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use parking_lot::Mutex;

const PORT: &str = "22";

/// Replaces the home folder of the user who runs the worker.
static HOME: OnceLock<PathBuf> = OnceLock::new();
/// The lines of `known_hosts` for each server.
static KNOWN: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

/// The home folder that this process uses from now on: a folder beside the mirrors.
pub(super) fn home(mirror: &Path) -> &'static Path {
    let folder = mirror.parent().unwrap_or(mirror);
    HOME.get_or_init(|| folder.join("git-home"))
}

/// Must run before the server is contacted. If clusters pin different keys of one server, the last
/// call counts.
pub(super) fn write(url: &str, host_keys: &[String]) -> io::Result<()> {
    let (Some(home), Some(host)) = (HOME.get(), host(url)) else {
        return Ok(());
    };
    let line = |key: &String| {
        let mut words = key.split_ascii_whitespace();
        let (kind, key) = (words.next()?, words.next()?);
        Some(format!("{host} {kind} {key}\n"))
    };
    let lines: String = host_keys.iter().filter_map(line).collect();
    let mut known = KNOWN.lock();
    if known.get(&host) == Some(&lines) {
        return Ok(());
    }
    known.insert(host, lines);
    let folder = home.join(".ssh");
    fs::create_dir_all(&folder)?;
    let (new, file) = (folder.join("known_hosts.new"), folder.join("known_hosts"));
    fs::write(&new, known.values().map(String::as_str).collect::<String>())?;
    fs::rename(new, file)
}

/// `[git.example.org]:22`, the form in `known_hosts`.
fn host(url: &str) -> Option<String> {
    let (place, is_url) = match url.split_once("://") {
        Some((_, rest)) => (rest.split('/').next()?, true),
        None => (
            url.split_once(":/").or_else(|| url.rsplit_once(':'))?.0,
            false,
        ),
    };
    let place = place.rsplit_once('@').map_or(place, |(_, place)| place);
    let (host, port) = match place.strip_prefix('[') {
        Some(address) => {
            let (address, port) = address.split_once(']')?;
            (address, port.strip_prefix(':'))
        }
        None if is_url => match place.split_once(':') {
            Some((host, port)) => (host, Some(port)),
            None => (place, None),
        },
        None => (place, None),
    };
    let port = port.filter(|port| !port.is_empty()).unwrap_or(PORT);
    Some(format!("[{host}]:{port}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_is_named_by_host_and_port_however_its_url_is_written() {
        for (url, wanted) in [
            (
                "ssh://git@git.example.org/ops/cluster.git",
                "[git.example.org]:22",
            ),
            (
                "ssh://git@git.example.org:2222/ops/cluster.git",
                "[git.example.org]:2222",
            ),
            (
                "ssh://git@[2001:db8::1]:2222/ops/cluster.git",
                "[2001:db8::1]:2222",
            ),
            (
                "git@git.example.org:ops/cluster.git",
                "[git.example.org]:22",
            ),
            (
                "git@git.example.org:/srv/cluster.git",
                "[git.example.org]:22",
            ),
            ("git@[2001:db8::1]:ops/cluster.git", "[2001:db8::1]:22"),
        ] {
            assert_eq!(host(url).as_deref(), Some(wanted), "{url}");
        }
    }
}
