//! Reads what gates need of a URL.

pub fn host(url: &str) -> &str {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let end = rest.find(['/', ':', '?', '#']).unwrap_or(rest.len());
    &rest[..end]
}

/// With query and fragment.
pub fn path(url: &str) -> &str {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    rest.find('/').map_or("/", |begin| &rest[begin..])
}

/// The port in the URL, or the usual one of its scheme.
pub(super) fn port(url: &str) -> Option<u16> {
    let (rest, usual) = match url.strip_prefix("https://") {
        Some(rest) => (rest, 443),
        None => (url.strip_prefix("http://")?, 80),
    };
    let host = rest.split(['/', '?', '#']).next()?;
    let after_host = host.rsplit_once(']').map_or(host, |(_, after)| after);
    match after_host.rsplit_once(':') {
        Some((_, port)) => port.parse().ok(),
        None if host.is_empty() => None,
        None => Some(usual),
    }
}

#[cfg(test)]
mod tests {
    use super::{host, port};

    #[test]
    fn a_url_says_its_host() {
        for url in [
            "https://a.example",
            "http://a.example:81/",
            "https://a.example?x",
        ] {
            assert_eq!(host(url), "a.example");
        }
    }

    #[test]
    fn a_url_says_its_port() {
        assert_eq!(port("https://a.example/x:1"), Some(443));
        assert_eq!(port("http://a.example:8080/x"), Some(8080));
        assert_eq!(port("http://[::1]:81/"), Some(81));
        assert_eq!(port("http://[::1]/"), Some(80));
        assert_eq!(port("ftp://a.example/"), None);
        assert_eq!(port("https:///x"), None);
    }
}
