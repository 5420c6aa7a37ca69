//! Decides who may read the web UI and who may press its buttons. A loopback address alone proves
//! little: a proxy on this machine has one too, and so has a browser that another site sends here.

use std::net::IpAddr;

use axum::http::header::HOST;
use axum::http::request::Parts;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, Version};
use jiff::Timestamp;

use super::session;
use crate::config::WebUiConfig;
use crate::inbound::connections::Accepted;
use crate::inbound::signature::WebhookSecrets;
use crate::web::ui::layout::Visitor;

/// The token names no person.
const TOKEN_HOLDER: &str = "owner";
const MAX_NAME_BYTES: usize = 256;

/// The ways into the web UI besides loopback.
#[derive(Debug, Clone)]
pub(crate) struct WebUiAccess {
    /// The API's, which the form exchanges for a cookie.
    pub(crate) token: Option<WebhookSecrets>,
    pub(crate) proxy: Option<WebUiConfig>,
}

impl WebUiAccess {
    /// `None`: the request may not read the web UI.
    pub(super) async fn visitor(&self, request: &Parts) -> Option<Visitor> {
        let reader = Visitor {
            may_sign_in: self.token.is_some(),
            ..Visitor::default()
        };
        if let Some(name) = self.named_by_proxy(request) {
            let name = Some(name.to_owned());
            return Some(Visitor { name, ..reader });
        }
        if let Some(token) = &self.token
            && session::is_valid(token, &request.headers, Timestamp::now()).await
        {
            return Some(Visitor {
                name: Some(TOKEN_HOLDER.to_owned()),
                may_sign_out: true,
                ..reader
            });
        }
        is_plain_loopback(request).then_some(reader)
    }

    fn named_by_proxy<'a>(&self, request: &'a Parts) -> Option<&'a str> {
        let proxy = self.proxy.as_ref()?;
        let accepted = request.extensions.get::<Accepted>()?;
        if !proxy.proxies.iter().any(|it| it.contains(accepted.peer)) {
            return None;
        }
        // A site whose name leads to this machine can have a browser here send any header. That
        // browser asks for the worker's own port, and one that comes through the proxy does not.
        let host = host(&request.headers)?;
        let is_direct = host.port_u16().is_some() && host.port_u16() == accepted.port;
        if accepted.peer.is_loopback() && is_direct && !is_this_machine(&host) {
            return None;
        }
        let mut names = request.headers.get_all(proxy.user_header.as_str()).iter();
        // Of two, one is the browser's own.
        let (Some(name), None) = (names.next(), names.next()) else {
            return None;
        };
        let name = str::from_utf8(name.as_bytes()).ok()?.trim();
        (1..=MAX_NAME_BYTES).contains(&name.len()).then_some(name)
    }
}

fn is_plain_loopback(request: &Parts) -> bool {
    let accepted = request.extensions.get::<Accepted>();
    accepted.is_some_and(|accepted| accepted.peer.is_loopback())
        && !is_forwarded(request)
        && host(&request.headers).is_some_and(|host| is_this_machine(&host))
}

/// A bare `proxy_pass` of nginx adds no header and replaces `Host`, but speaks HTTP/1.0.
fn is_forwarded(request: &Parts) -> bool {
    let mut names = request.headers.keys().map(|name| name.as_str());
    request.version < Version::HTTP_11
        || names.any(|name| {
            name.starts_with("x-forwarded-") || ["forwarded", "via", "x-real-ip"].contains(&name)
        })
}

fn host(headers: &HeaderMap) -> Option<Authority> {
    headers.get(HOST)?.as_bytes().try_into().ok()
}

/// Only names that no stranger's name server answers for.
fn is_this_machine(host: &Authority) -> bool {
    let name = host.host();
    let address = name.trim_matches(['[', ']']).parse::<IpAddr>();
    name.eq_ignore_ascii_case("localhost") || address.is_ok_and(|it| it.is_loopback())
}
