//! The rules for a target's URL, whether it stands in `worker.yaml` or in a file.

use std::net::IpAddr;

use reqwest::Url;

/// The error is a message and a hint; neither quotes the URL.
pub fn parse(text: &str, unencrypted: bool) -> Result<Url, (&'static str, &'static str)> {
    let url = Url::parse(text).ok();
    let url = url.filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or(("the address is not a URL of HTTP", "write `https://…`"))?;
    if url.scheme() == "http" && !unencrypted && !url.host_str().is_some_and(is_loopback) {
        return Err((
            "the request would cross the network unencrypted",
            "use https; in a network that you trust, add `unencrypted: true`",
        ));
    }
    Ok(url)
}

pub(super) fn is_loopback(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    host == "localhost" || address.is_ok_and(|address| address.is_loopback())
}

/// Appends segments, each escaped as one.
pub(super) fn below(mut url: Url, segments: &[&str]) -> Url {
    if let Ok(mut path) = url.path_segments_mut() {
        path.pop_if_empty().extend(segments);
    }
    url
}
