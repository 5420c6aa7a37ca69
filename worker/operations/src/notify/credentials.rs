//! Tells which settings of a target may hold a credential. In doubt they do, because encrypting a
//! harmless value costs nothing.

const TELLING: &str = "auth cookie credential jwt key pass secret session sig token";

/// These keys count as secrets even for a kind that does not declare them.
pub(super) fn is_secret_key(key: &str) -> bool {
    ["token", "password", "secret", "urls"].contains(&key)
}

/// Many services take the knowledge of a URL's path as the permission to send.
pub(super) fn is_in_url(url: &str) -> bool {
    let (_, path, _) = parts(url);
    is_beside_path(url) || !words(path).all(is_ordinary)
}

/// In the login or in the query.
pub(super) fn is_beside_path(url: &str) -> bool {
    let (server, _, query) = parts(url);
    server.contains('@') || is_telling(query) || !words(query).all(is_ordinary)
}

pub(super) fn is_in_header(name: &str, value: &str) -> bool {
    let scheme = value.trim().split_once(' ').unwrap_or_default().0;
    is_telling(name)
        || ["basic", "bearer", "token"].contains(&scheme.to_ascii_lowercase().as_str())
        || words(value).any(|word| word.len() >= 8 && !is_ordinary(&word.to_ascii_lowercase()))
}

/// The server with its login, the path, and the query with the fragment.
fn parts(url: &str) -> (&str, &str, &str) {
    let (address, query) = url.split_once(['?', '#']).unwrap_or((url, ""));
    let address = address.split_once(':').map_or(address, |(_, rest)| rest);
    let address = address.trim_start_matches('/');
    let (server, path) = address.split_once('/').unwrap_or((address, ""));
    (server, path, query)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric())
}

fn is_telling(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    TELLING.split(' ').any(|word| text.contains(word))
}

/// A word in lower case, or something as short as `v2`.
fn is_ordinary(word: &str) -> bool {
    word.len() <= 3 || word.len() < 16 && word.bytes().all(|byte| byte.is_ascii_lowercase())
}
