//! Sends requests to a forge over HTTPS, with limits on time and size. It never follows a redirect
//! or a link in an answer, so that only the configured forge gets the token. Answers are cached,
//! and the forge sends them again only if they have changed.

use std::error::Error as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use backon::{ExponentialBuilder, Retryable as _};
use moka::policy::EvictionPolicy;
use moka::sync::Cache;
use reqwest::header::{
    ACCEPT, CONTENT_TYPE, ETAG, HeaderMap, HeaderName, HeaderValue, IF_NONE_MATCH, LINK,
};
use reqwest::{Client, Method, Response, StatusCode, redirect};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{ClientConfig, RootCertStore};
use serde_json::Value;

use super::json::{myself, unseen};
use super::refusal::{away, refusal};
use super::whoami::KnownAccount;
use crate::ports::forge::{Account, ForgeError};

const ONE_TRY: Duration = Duration::from_secs(20);
/// For all attempts of one request together.
const DEADLINE: Duration = Duration::from_secs(60);
/// If the forge asks for a longer wait, the request fails, and a later event repeats it.
const LONGEST_WAIT: Duration = Duration::from_secs(10);
/// Enough for a hundred pull requests or comments with their texts.
const MAX_BODY: usize = 16 * 1024 * 1024;
const MAX_PAGES: u32 = 100;
/// In this version, answers name the commit that a merge made; in 2026-03-10 they need not. GitHub
/// supports a version for two years after the next one.
const GITHUB_VERSION: (&str, &str) = ("x-github-api-version", "2022-11-28");
/// The number of cached answers, and the size of the largest.
const MAX_REMEMBERED: u64 = 200;
const MAX_REMEMBERED_BODY: usize = 512 * 1024;

/// The header in which a forge expects the token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TokenHeader {
    /// `Authorization: Bearer`
    Bearer,
    /// `Authorization: token`
    Token,
    /// `PRIVATE-TOKEN`
    Private,
}

/// Cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct Http {
    client: Client,
    /// `https://git.example.org/api/v1`
    base: String,
    login: TokenHeader,
    token: PathBuf,
    remembered: Cache<String, Remembered>,
    me: Arc<KnownAccount>,
}

#[derive(Debug, Clone)]
struct Remembered {
    tag: HeaderValue,
    answer: ForgeResponse,
}

#[derive(Debug, Clone)]
pub(super) struct ForgeResponse {
    pub(super) body: Value,
    pub(super) headers: HeaderMap,
    /// There is another page.
    more: bool,
    /// The forge has confirmed the cached body. That says nothing about the cached headers.
    is_cached: bool,
}

/// `None` if there is no such object, or the token may not see it.
pub(super) type ForgeReply = Result<Option<ForgeResponse>, ForgeError>;

impl Http {
    pub(super) fn new(
        base: String,
        login: TokenHeader,
        token: PathBuf,
        authorities: Option<&[u8]>,
    ) -> Result<Self, String> {
        let builder = Client::builder()
            .redirect(redirect::Policy::none())
            .timeout(ONE_TRY)
            .user_agent("windlass");
        let builder = if base.starts_with("http://") {
            // The forge is on this machine, so a proxy that the environment names must not be used.
            builder.no_proxy()
        } else {
            builder.tls_backend_preconfigured(trust(authorities)?)
        };
        let client = builder.build();
        let client = client.map_err(|error| format!("cannot set up HTTPS: {error}"))?;
        Ok(Self {
            client,
            base,
            login,
            token,
            remembered: Cache::builder()
                .max_capacity(MAX_REMEMBERED)
                .eviction_policy(EvictionPolicy::lru())
                .build(),
            me: Arc::default(),
        })
    }

    pub(super) async fn get(&self, path: &str) -> ForgeReply {
        self.send_with_retries(Method::GET, path, None).await
    }

    /// For requests that may be repeated.
    pub(super) async fn put(&self, method: Method, path: &str, body: &Value) -> ForgeReply {
        self.send_with_retries(method, path, Some(body)).await
    }

    pub(super) async fn delete(&self, path: &str) -> ForgeReply {
        self.send_with_retries(Method::DELETE, path, None).await
    }

    /// The first page of a list.
    pub(super) async fn page(&self, path: &str) -> Result<Option<Vec<Value>>, ForgeError> {
        let answer = self.get(path).await?;
        answer.map(|answer| items(answer.body, path)).transpose()
    }

    /// For requests that must not be repeated: without an answer, it is unknown whether the forge
    /// carried them out.
    pub(super) async fn once(&self, path: &str, body: &Value) -> ForgeReply {
        self.send(&Method::POST, path, Some(body)).await
    }

    /// All pages of a list. `path` already has its question mark.
    pub(super) async fn list(&self, path: &str) -> Result<Option<Vec<Value>>, ForgeError> {
        let mut all = Vec::new();
        for page in 1..=MAX_PAGES {
            let Some(answer) = self.get(&format!("{path}&page={page}")).await? else {
                return Ok(None);
            };
            let before = all.len();
            all.extend(items(answer.body, path)?);
            // A full page stays the same when an item is added after it, and so does its ETag.
            let is_full = page_size(path).is_some_and(|size| all.len() - before >= size);
            if answer.is_cached && is_full {
                continue;
            }
            // If no header links to the next page, Gitea and Forgejo at least send the total.
            let more_counted = total_count(&answer.headers).is_some_and(|total| all.len() < total);
            if !answer.more && (!more_counted || all.len() == before) {
                break;
            }
        }
        Ok(Some(all))
    }

    pub(super) async fn whoami(&self) -> Result<Account, ForgeError> {
        let token = self.read_token().await?;
        if let Some(account) = self.me.get(&token) {
            return Ok(account);
        }
        let answer = self.get("/user").await?;
        let answer = answer.ok_or_else(|| unseen("the token's account"))?;
        let account = myself(answer.body)?;
        self.me.remember(&token, account.clone());
        Ok(account)
    }

    /// The path for GraphQL: beside the REST interface and not below it, except at github.com.
    pub(super) fn graph(&self) -> &'static str {
        if self.base.ends_with("/v3") || self.base.ends_with("/v4") {
            "/../graphql"
        } else {
            "/graphql"
        }
    }

    async fn send_with_retries(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> ForgeReply {
        let pauses = ExponentialBuilder::default()
            .with_min_delay(Duration::from_millis(300))
            .with_max_times(3)
            .with_jitter();
        let attempts = (|| self.send(&method, path, body))
            .retry(pauses)
            .when(|error| matches!(error, ForgeError::Away { .. }))
            .adjust(|error, pause| match error {
                ForgeError::Away {
                    again: Some(again), ..
                } if *again > LONGEST_WAIT => None,
                ForgeError::Away {
                    again: Some(again), ..
                } => pause.map(|_| *again),
                _ => pause,
            });
        let result = tokio::time::timeout(DEADLINE, attempts).await;
        result.unwrap_or_else(|_| Err(away(format!("no answer within {DEADLINE:?}"), None)))
    }

    async fn send(&self, method: &Method, path: &str, body: Option<&Value>) -> ForgeReply {
        let token = self.read_token().await?;
        let url = format!("{}{path}", self.base);
        let cached = self.cached(method, &url);
        let (name, value) = self.login.header(&token)?;
        let mut request = self
            .client
            .request(method.clone(), &url)
            .header(name, value);
        request = request.header(ACCEPT, "application/json");
        if self.login == TokenHeader::Bearer {
            request = request.header(GITHUB_VERSION.0, GITHUB_VERSION.1);
        }
        if let Some(cached) = &cached {
            request = request.header(IF_NONE_MATCH, &cached.tag);
        }
        if let Some(body) = body {
            request = request
                .header(CONTENT_TYPE, "application/json")
                .body(body.to_string());
        }
        let response = request
            .send()
            .await
            .map_err(|error| connection_error(&error))?;
        match (response.status(), cached) {
            (StatusCode::NOT_MODIFIED, Some(cached)) => return Ok(Some(cached.answer)),
            (StatusCode::NOT_FOUND | StatusCode::GONE, _) => return Ok(None),
            // Gitea's answer for the teams of a person's repository, which has none.
            (StatusCode::METHOD_NOT_ALLOWED, _) if method == Method::GET => return Ok(None),
            _ => {}
        }
        let (status, headers) = (response.status(), response.headers().clone());
        let bytes = bounded(response).await?;
        if !status.is_success() {
            return Err(refusal((status, &headers), &bytes, (&token, path)));
        }
        let answer = ForgeResponse {
            body: json(&bytes)?,
            more: more(&headers),
            is_cached: false,
            headers,
        };
        if method == Method::GET && bytes.len() <= MAX_REMEMBERED_BODY {
            self.remember(url, &answer);
        }
        Ok(Some(answer))
    }

    /// Read for every request, so that a replaced token needs no restart.
    async fn read_token(&self) -> Result<String, ForgeError> {
        let read = tokio::fs::read_to_string(&self.token).await;
        let path = self.token.display();
        match read {
            Ok(text) if !text.trim().is_empty() => Ok(text.trim().to_owned()),
            Ok(_) => Err(ForgeError::Token(format!("{path} is empty"))),
            Err(error) => Err(ForgeError::Token(format!("cannot read {path}: {error}"))),
        }
    }

    fn cached(&self, method: &Method, url: &str) -> Option<Remembered> {
        (method == Method::GET).then(|| self.remembered.get(url))?
    }

    fn remember(&self, url: String, answer: &ForgeResponse) {
        let Some(tag) = answer.headers.get(ETAG).cloned() else {
            return;
        };
        let answer = ForgeResponse {
            is_cached: true,
            ..answer.clone()
        };
        self.remembered.insert(url, Remembered { tag, answer });
    }
}

/// Gitea and Forgejo send some empty lists as null.
fn items(body: Value, path: &str) -> Result<Vec<Value>, ForgeError> {
    match body {
        Value::Array(items) => Ok(items),
        Value::Null => Ok(Vec::new()),
        _ => Err(ForgeError::Refused(format!("{path} returned no list"))),
    }
}

/// An empty answer counts as null. The page of a proxy in between is an error, and must not pass
/// for an empty answer.
fn json(bytes: &[u8]) -> Result<Value, ForgeError> {
    if bytes.trim_ascii().is_empty() {
        return Ok(Value::Null);
    }
    let read = serde_json::from_slice(bytes);
    read.map_err(|_| ForgeError::Refused("its answer is not JSON".to_owned()))
}

/// Trusts this machine's roots and the given ones.
fn trust(authorities: Option<&[u8]>) -> Result<ClientConfig, String> {
    let unusable = |why: String| format!("cannot use the forge's `ca_file`: {why}");
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    for root in CertificateDer::pem_slice_iter(authorities.unwrap_or_default()) {
        let root = root.map_err(|error| unusable(error.to_string()))?;
        let added = roots.add(root);
        added.map_err(|error| unusable(error.to_string()))?;
    }
    crate::tls_client::trusting(roots)
}

impl TokenHeader {
    fn header(self, token: &str) -> Result<(HeaderName, HeaderValue), ForgeError> {
        let (name, text) = match self {
            Self::Bearer => ("authorization", format!("Bearer {token}")),
            Self::Token => ("authorization", format!("token {token}")),
            Self::Private => ("private-token", token.to_owned()),
        };
        let value = HeaderValue::from_str(&text);
        let mut value =
            value.map_err(|_| ForgeError::Token("its file has no valid token".to_owned()))?;
        value.set_sensitive(true);
        Ok((HeaderName::from_static(name), value))
    }
}

/// The number of items that `path` requests for each page.
fn page_size(path: &str) -> Option<usize> {
    let (_, query) = path.split_once('?')?;
    let mut pairs = query.split('&').filter_map(|pair| pair.split_once('='));
    let (_, size) = pairs.find(|(name, _)| ["per_page", "limit"].contains(name))?;
    size.parse().ok()
}

/// Whether there is a next page. Its link is not read, because its number is known.
fn more(headers: &HeaderMap) -> bool {
    let links = headers.get_all(LINK).iter();
    links
        .filter_map(|link| link.to_str().ok())
        .any(|link| link.contains("rel=\"next\""))
}

/// The total number of items, if no header links to other pages.
fn total_count(headers: &HeaderMap) -> Option<usize> {
    let total = headers.get("x-total-count")?.to_str().ok()?;
    let total = total.parse().ok()?;
    (!headers.contains_key(LINK)).then_some(total)
}

async fn bounded(mut response: Response) -> Result<Vec<u8>, ForgeError> {
    let mut bytes = Vec::new();
    while let Some(chunk) = response
        .chunk()
        .await
        .map_err(|error| connection_error(&error))?
    {
        bytes.extend_from_slice(&chunk);
        if bytes.len() > MAX_BODY {
            return Err(ForgeError::Refused(format!(
                "its answer has more than {} MiB",
                MAX_BODY >> 20
            )));
        }
    }
    Ok(bytes)
}

/// Leaves out the URL, because its query may be confidential.
fn connection_error(error: &reqwest::Error) -> ForgeError {
    if error.is_timeout() {
        return away("it took too long to answer".to_owned(), None);
    }
    let mut cause: &dyn std::error::Error = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    let why = if error.source().is_some() {
        cause.to_string()
    } else {
        "the connection failed".to_owned()
    };
    away(why, None)
}
