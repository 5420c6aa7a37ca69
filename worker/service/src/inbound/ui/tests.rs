//! Who gets through the guard, with views that show their visitor and a stream that never ends.

use std::convert::Infallible;
use std::time::Duration;

use axum::Extension;
use axum::body::Body;
use axum::http::{HeaderMap, Request, StatusCode, Version};
use axum::response::sse::{Event, KeepAlive};
use axum::response::{Response, Sse};
use jiff::{SignedDuration, Timestamp};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt as _;

use super::*;
use crate::config::WebUiConfig;
use crate::inbound::connections::{self, Accepted};
use crate::inbound::signature::WebhookSecrets;
use crate::web::ui::layout::Visitor;

const TOKEN: &str = "a-token-that-nobody-guesses";
const LOCAL: (&str, &str) = ("host", "localhost:8320");
const PUBLIC: (&str, &str) = ("host", "windlass.example.org");
const OWN_FORM: (&str, &str) = ("sec-fetch-site", "same-origin");
const FAR: &str = "192.0.2.7";

struct Site {
    dir: tempfile::TempDir,
    router: Router,
    stop: CancellationToken,
}

impl Site {
    fn new(has_token: bool, proxies: &[&str]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("token"), TOKEN).unwrap();
        let proxies = proxies.iter().map(|it| (*it).to_owned().try_into());
        let access = Arc::new(WebUiAccess {
            token: has_token.then(|| WebhookSecrets::new(vec![dir.path().join("token")])),
            proxy: Some(WebUiConfig {
                user_header: "Remote-User".to_owned(),
                proxies: proxies.map(Result::unwrap).collect(),
            }),
        });
        let name = async |Extension(it): Extension<Visitor>| it.name.unwrap_or_default();
        let live = async || {
            let silent = futures_util::stream::pending::<Result<Event, Infallible>>();
            Sse::new(silent).keep_alive(KeepAlive::new().text("alive"))
        };
        let guard = Arc::new(Guard::new(Arc::clone(&access)));
        let router = Router::new()
            .route("/", get(name))
            .route("/live", get(live))
            .route_layer(middleware::from_fn_with_state(guard, guard::admit))
            .merge(sign_in::router(access));
        let stop = CancellationToken::new();
        Self { dir, router, stop }
    }

    async fn send(&self, peer: &str, mut request: Request<Body>) -> Response {
        request.extensions_mut().insert(Accepted {
            peer: peer.parse().unwrap(),
            port: Some(8320),
            stop: self.stop.clone(),
        });
        self.router.clone().oneshot(request).await.unwrap()
    }

    /// The visitor's name, empty for a reader; `None` if the request is not let in.
    async fn reads(&self, peer: &str, headers: &[(&str, &str)]) -> Option<String> {
        let response = self.send(peer, request("/", headers, None)).await;
        let is_in = response.status() == StatusCode::OK;
        let body = axum::body::to_bytes(response.into_body(), usize::MAX).await;
        is_in.then(|| String::from_utf8(body.unwrap().to_vec()).unwrap())
    }

    async fn sign_in(&self, path: &str, headers: &[(&str, &str)], token: &str) -> Response {
        let form = format!("token={token}");
        self.send(FAR, request(path, headers, Some(form))).await
    }

    async fn cookie(&self) -> String {
        let response = self.sign_in("/sign-in", &[OWN_FORM], TOKEN).await;
        let cookie = header(&response, "set-cookie").split(';').next();
        cookie.unwrap().to_owned()
    }

    fn replace_token(&self) {
        std::fs::write(self.dir.path().join("token"), "another-token-as-long").unwrap();
    }
}

fn request(path: &str, headers: &[(&str, &str)], form: Option<String>) -> Request<Body> {
    let request = match form {
        Some(_) => Request::post(path).header("content-type", "application/x-www-form-urlencoded"),
        None => Request::get(path),
    };
    let headers = headers.iter();
    let request = headers.fold(request, |it, (name, value)| it.header(*name, *value));
    request.body(form.unwrap_or_default().into()).unwrap()
}

fn header<'a>(response: &'a Response, name: &str) -> &'a str {
    response.headers()[name].to_str().unwrap()
}

#[tokio::test]
async fn without_signing_in_only_plain_loopback_reads() {
    for has_token in [false, true] {
        let site = Site::new(has_token, &[]);
        for host in ["localhost:8320", "127.0.0.1", "[::1]:9000"] {
            let name = site.reads("127.0.0.1", &[("host", host)]).await;
            assert_eq!(name.as_deref(), Some(""), "{host}");
        }
        assert_eq!(site.reads(FAR, &[LOCAL]).await, None);
        for headers in [
            &[PUBLIC][..],
            &[("host", "localhost.example.org:8320")],
            &[],
            &[LOCAL, ("x-forwarded-for", "127.0.0.1")],
            &[LOCAL, ("forwarded", "for=192.0.2.7")],
        ] {
            assert_eq!(site.reads("127.0.0.1", headers).await, None, "{headers:?}");
        }
        let mut old = request("/", &[LOCAL], None);
        *old.version_mut() = Version::HTTP_10;
        let refused = site.send("127.0.0.1", old).await.status();
        assert_eq!(refused.as_u16(), if has_token { 303 } else { 403 });
    }
}

#[tokio::test]
async fn the_proxy_s_header_counts_only_from_the_proxy() {
    let site = Site::new(false, &["192.0.2.1", "127.0.0.1"]);
    let alice = ("remote-user", "alice");
    for (peer, host) in [
        ("192.0.2.1", PUBLIC),
        ("127.0.0.1", PUBLIC),
        ("127.0.0.1", LOCAL),
    ] {
        assert_eq!(site.reads(peer, &[host, alice]).await.unwrap(), "alice");
    }
    for (peer, headers) in [
        (FAR, &[PUBLIC, alice][..]),
        ("192.0.2.1", &[PUBLIC]),
        ("192.0.2.1", &[PUBLIC, ("remote-user", "")]),
        ("192.0.2.1", &[PUBLIC, alice, ("remote-user", "bob")]),
        ("127.0.0.1", &[("host", "other.example.org:8320"), alice]),
    ] {
        assert_eq!(site.reads(peer, headers).await, None, "{headers:?}");
    }
}

#[tokio::test]
async fn a_cookie_counts_until_its_end_or_until_the_token_is_replaced() {
    let site = Site::new(true, &[]);
    let cookie = site.cookie().await;
    assert!(!cookie.contains(TOKEN));
    let among = format!("theme=dark; {cookie}");
    let name = site.reads(FAR, &[("cookie", &among)]).await;
    assert_eq!(name.unwrap(), "owner");
    let prolonged = cookie.replace('=', "=9");
    assert_eq!(site.reads(FAR, &[("cookie", &prolonged)]).await, None);

    let token = WebhookSecrets::new(vec![site.dir.path().join("token")]);
    let mut headers = HeaderMap::new();
    headers.insert("cookie", cookie.parse().unwrap());
    for (days, is_valid) in [(6, true), (8, false)] {
        let then = Timestamp::now() + SignedDuration::from_hours(24 * days);
        assert_eq!(session::is_valid(&token, &headers, then).await, is_valid);
    }
    site.replace_token();
    assert_eq!(site.reads(FAR, &[("cookie", &cookie)]).await, None);
}

#[tokio::test]
async fn signing_in_leads_back_to_the_view_and_never_to_another_site() {
    let site = Site::new(true, &[]);
    let asked = site.send(FAR, request("/?a=1&b=%2F", &[], None)).await;
    let (form, https) = (header(&asked, "location"), "https://windlass.example.org");
    let done = site
        .sign_in(form, &[PUBLIC, ("origin", https)], TOKEN)
        .await;
    assert_eq!(header(&done, "location"), "/?a=1&b=%2F");
    assert!(header(&done, "set-cookie").ends_with("; HttpOnly; SameSite=Lax; Secure"));
    for to in [
        "//example.org",
        "/%5Cexample.org",
        "/%09/example.org",
        https,
    ] {
        let form = format!("/sign-in?to={to}");
        let done = site.sign_in(&form, &[OWN_FORM], TOKEN).await;
        assert_eq!(header(&done, "location"), "/", "{to}");
    }
    let out = request("/sign-out", &[OWN_FORM], Some(String::new()));
    assert!(header(&site.send(FAR, out).await, "set-cookie").contains("=; Path=/; Max-Age=0"));
}

#[tokio::test]
async fn a_form_of_another_site_is_refused() {
    let site = Site::new(true, &[]);
    for headers in [
        &[PUBLIC][..],
        &[PUBLIC, ("origin", "null")],
        &[PUBLIC, ("origin", "https://blog.example.org")],
        &[PUBLIC, ("sec-fetch-site", "same-site")],
        &[PUBLIC, ("sec-fetch-site", "cross-site")],
    ] {
        let response = site.sign_in("/sign-in", headers, TOKEN).await;
        assert_eq!(response.status(), StatusCode::FORBIDDEN, "{headers:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_address_has_ten_attempts_a_minute() {
    let site = Site::new(true, &[]);
    let attempt = async |token| site.sign_in("/sign-in", &[OWN_FORM], token).await.status();
    for _ in 0..10 {
        assert_eq!(attempt("wrong").await, StatusCode::FORBIDDEN);
    }
    assert_eq!(attempt(TOKEN).await, StatusCode::TOO_MANY_REQUESTS);
    let other = request("/sign-in", &[OWN_FORM], Some(format!("token={TOKEN}")));
    let other = site.send("192.0.2.8", other).await;
    assert_eq!(other.status(), StatusCode::SEE_OTHER);
    tokio::time::advance(Duration::from_secs(60)).await;
    assert_eq!(attempt(TOKEN).await, StatusCode::SEE_OTHER);
}

#[tokio::test(start_paused = true)]
async fn streams_are_few_and_end_with_their_token() {
    let site = Site::new(true, &[]);
    let cookie = site.cookie().await;
    let live = || site.send(FAR, request("/live", &[("cookie", &cookie)], None));
    let mut open = Vec::new();
    for _ in 0..guard::MAX_STREAMS {
        open.push(live().await);
    }
    assert_eq!(live().await.status(), StatusCode::SERVICE_UNAVAILABLE);
    open.pop();
    let stream = live().await;
    assert_eq!(stream.status(), StatusCode::OK);
    site.replace_token();
    let rest = axum::body::to_bytes(stream.into_body(), usize::MAX);
    let ended = tokio::time::timeout(Duration::from_secs(60), rest).await;
    ended.unwrap().unwrap();
}

#[tokio::test]
async fn a_stream_outlives_the_server_s_timeouts_and_ends_at_a_stop() {
    let site = Site::new(false, &[]);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(connections::serve(listener, site.router, site.stop.clone()));
    let mut stream = TcpStream::connect(address).await.unwrap();
    let asking = stream.write_all(b"GET /live HTTP/1.1\r\nhost: localhost\r\n\r\n");
    asking.await.unwrap();
    let mut lines = BufReader::new(stream).lines();
    assert_eq!(lines.next_line().await.unwrap().unwrap(), "HTTP/1.1 200 OK");
    tokio::time::pause();
    for _ in 0..8 {
        while !lines.next_line().await.unwrap().unwrap().contains("alive") {}
    }
    tokio::time::resume();
    site.stop.cancel();
    // The last chunk: the stream was ended, not cut.
    let last = async { while lines.next_line().await.unwrap().unwrap() != "0" {} };
    let ended = tokio::time::timeout(Duration::from_secs(30), last).await;
    ended.unwrap();
}
