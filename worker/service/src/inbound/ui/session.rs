//! The cookie of a person who signed in: its end, signed with the API's token. The worker stores
//! nothing, so it counts after a restart and at every worker, and ends when the token is replaced.

use axum::http::HeaderMap;
use axum::http::header::COOKIE;
use jiff::Timestamp;

use crate::inbound::signature::{SenderProof, WebhookSecrets};

const NAME: &str = "windlass_session";
const LIFETIME_SECONDS: i64 = 7 * 24 * 60 * 60;

/// The value of `Set-Cookie`; `None` if the token cannot be read.
pub(super) async fn begin(token: &WebhookSecrets, now: Timestamp, https: bool) -> Option<String> {
    let end = now.as_second() + LIFETIME_SECONDS;
    let signature = token.sign(signed(end).as_bytes()).await?;
    let value = format!("{end}.{signature}");
    Some(cookie(&value, LIFETIME_SECONDS, https))
}

/// The value of `Set-Cookie` that removes it.
pub(super) fn end(https: bool) -> String {
    cookie("", 0, https)
}

pub(super) async fn is_valid(token: &WebhookSecrets, headers: &HeaderMap, now: Timestamp) -> bool {
    match presented(headers) {
        Some((end, proof)) if now.as_second() < end => {
            token.accept(&proof, signed(end).as_bytes()).await.is_ok()
        }
        _ => false,
    }
}

fn presented(headers: &HeaderMap) -> Option<(i64, SenderProof)> {
    // As bytes: another program's cookie for the same host need not be ASCII.
    let lines = headers.get_all(COOKIE).iter();
    let mut cookies = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    cookies.find_map(|cookie| {
        let cookie = str::from_utf8(cookie).ok()?.trim();
        let value = cookie.strip_prefix(NAME)?.strip_prefix('=')?;
        let (end, signature) = value.split_once('.')?;
        let proof = SenderProof::hex(Some(signature.as_bytes())).ok()?;
        Some((end.parse().ok()?, proof))
    })
}

fn signed(end: i64) -> String {
    format!("windlass page session until {end}")
}

/// `Lax`, because with `Strict` a link in a notification would always lead to the form.
fn cookie(value: &str, seconds: i64, https: bool) -> String {
    let secure = if https { "; Secure" } else { "" };
    format!("{NAME}={value}; Path=/; Max-Age={seconds}; HttpOnly; SameSite=Lax{secure}")
}
