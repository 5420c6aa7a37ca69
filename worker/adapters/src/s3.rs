//! Tries the address, the bucket and the login of an S3 repository with one request. restic would
//! retry each of these faults for a quarter of an hour.

use std::net::IpAddr;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use hmac::{Hmac, KeyInit as _, Mac as _};
use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::redirect::Policy;
use reqwest::{Client, StatusCode, Url};
use rustls::RootCertStore;
use sha2::{Digest as _, Sha256};
use tokio::net::TcpStream;
use tokio::time::timeout;
use windlass_model::secrets::SecretText;

const REQUEST_LIMIT: Duration = Duration::from_secs(6);
const CONNECTION_LIMIT: Duration = Duration::from_secs(2);
const MOST_BYTES: usize = 64 * 1024;
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~');

pub struct S3Login {
    pub key_id: String,
    pub secret: SecretText,
    pub session_token: Option<SecretText>,
}

pub struct S3Bucket {
    /// The listing of at most one object of the repository.
    url: Url,
    pub name: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum S3Answer {
    Listed,
    /// No connection was made.
    Unreachable(String),
    /// Something answers there, but not as an S3 server does.
    OtherServer(String),
    NoBucket,
    UnknownKey,
    WrongSecret,
    Denied,
    /// The server wants requests signed for this region.
    OtherRegion(String),
    /// An error code that proves no fault of the settings.
    Inconclusive(String),
}

impl S3Bucket {
    /// `place` is what follows `s3:` in restic's address.
    pub fn parse(place: &str) -> Result<Self> {
        let has_scheme = place.starts_with("http://") || place.starts_with("https://");
        let url = match has_scheme {
            true => Url::parse(place),
            false => Url::parse(&format!("https://{}", place.trim_start_matches("//"))),
        };
        let mut url = url.context("the S3 address has no valid host and port")?;
        let path = percent_encoding::percent_decode_str(url.path()).decode_utf8_lossy();
        let path = path.trim_matches('/').to_owned();
        let (name, prefix) = path.split_once('/').unwrap_or((&path, ""));
        ensure!(
            !name.is_empty(),
            "the S3 address names no bucket: write s3:HOST/BUCKET"
        );
        let prefix = match prefix {
            "" => String::new(),
            folder => format!("{}%2F", utf8_percent_encode(folder, RESERVED)),
        };
        url.set_path(&format!("/{}/", utf8_percent_encode(name, RESERVED)));
        url.set_query(Some(&format!("list-type=2&max-keys=1&prefix={prefix}")));
        // restic ignores a login in the address, and reqwest would send it.
        let _ = (url.set_username(""), url.set_password(None));
        let name = name.to_owned();
        Ok(Self { url, name })
    }

    pub fn host(&self) -> &str {
        let host = self.url.host_str().unwrap_or_default();
        host.trim_matches(['[', ']'])
    }

    pub fn port(&self) -> u16 {
        self.url.port_or_known_default().unwrap_or_default()
    }

    /// Without a login the request is anonymous.
    pub async fn list(&self, login: Option<&S3Login>, region: Option<&str>) -> S3Answer {
        let both = async {
            match self.request(login, region.unwrap_or("us-east-1")).await? {
                S3Answer::OtherRegion(region) => self.request(login, &region).await,
                answer => Ok(answer),
            }
        };
        let cause = match timeout(REQUEST_LIMIT, Box::pin(both)).await {
            Ok(Ok(answer)) => return answer,
            Ok(Err(error)) => error.root_cause().to_string(),
            Err(_) => format!("no answer within {} s", REQUEST_LIMIT.as_secs()),
        };
        let connection = TcpStream::connect((self.host(), self.port()));
        match timeout(CONNECTION_LIMIT, connection).await {
            Ok(Ok(_)) => S3Answer::OtherServer(cause),
            _ => S3Answer::Unreachable(cause),
        }
    }

    async fn request(&self, login: Option<&S3Login>, region: &str) -> Result<S3Answer> {
        let mut request = self.client()?.get(self.url.clone());
        if let Some(login) = login {
            for (name, value) in signed_headers(&self.url, login, region, Timestamp::now())? {
                request = request.header(name, value);
            }
        }
        let (mut response, mut body) = (request.send().await?, Vec::new());
        while body.len() < MOST_BYTES
            && let Some(chunk) = response.chunk().await?
        {
            body.extend_from_slice(&chunk);
        }
        Ok(judge(response.status(), &String::from_utf8_lossy(&body)))
    }

    fn client(&self) -> Result<Client> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        let tls = crate::tls_client::trusting(roots).map_err(anyhow::Error::msg)?;
        let builder = Client::builder()
            .tls_backend_preconfigured(tls)
            .redirect(Policy::none())
            .user_agent("windlass");
        let is_nearby = self.host() == "localhost" || self.host().parse::<IpAddr>().is_ok();
        Ok(if is_nearby {
            builder.no_proxy()
        } else {
            builder
        }
        .build()?)
    }
}

fn judge(status: StatusCode, body: &str) -> S3Answer {
    let element = |name: &str| {
        let (_, rest) = body.split_once(&format!("<{name}>"))?;
        let (text, _) = rest.split_once('<')?;
        let is_word = text.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
        (is_word && (1..=64).contains(&text.len())).then(|| text.to_owned())
    };
    if status.is_success() && body.contains("<ListBucketResult") {
        return S3Answer::Listed;
    }
    let Some(code) = element("Code") else {
        return S3Answer::OtherServer(format!("status {}", status.as_u16()));
    };
    match (code.as_str(), element("Region")) {
        ("NoSuchBucket" | "InvalidBucketName", _) => S3Answer::NoBucket,
        ("InvalidAccessKeyId", _) => S3Answer::UnknownKey,
        ("SignatureDoesNotMatch", _) => S3Answer::WrongSecret,
        ("AccessDenied", _) => S3Answer::Denied,
        ("AuthorizationHeaderMalformed" | "InvalidRegion", Some(it)) => S3Answer::OtherRegion(it),
        // MinIO's console says this when it is taken for the API.
        ("InvalidArgument", _) if body.contains("API port") => {
            S3Answer::OtherServer("this is the port of the web console".to_owned())
        }
        _ => S3Answer::Inconclusive(code),
    }
}

/// AWS Signature Version 4 for a GET. The URL's query must be sorted and encoded already.
fn signed_headers(
    url: &Url,
    login: &S3Login,
    region: &str,
    now: Timestamp,
) -> Result<Vec<(&'static str, String)>> {
    let sha256 = |text: &str| hex::encode(Sha256::digest(text));
    let time = now.strftime("%Y%m%dT%H%M%SZ").to_string();
    let mut headers = vec![
        ("host", url.authority().to_owned()),
        ("x-amz-content-sha256", sha256("")),
        ("x-amz-date", time.clone()),
    ];
    let token = login.session_token.as_ref();
    headers.extend(token.map(|it| ("x-amz-security-token", it.reveal().to_owned())));
    let names = Vec::from_iter(headers.iter().map(|(name, _)| *name)).join(";");
    let lines = String::from_iter(headers.iter().map(|(name, it)| format!("{name}:{it}\n")));
    let (path, query) = (url.path(), url.query().unwrap_or_default());
    let request = format!("GET\n{path}\n{query}\n{lines}\n{names}\n{}", sha256(""));
    let scope = format!("{}/{region}/s3/aws4_request", now.strftime("%Y%m%d"));
    let signed = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{}", sha256(&request));
    let mut key = format!("AWS4{}", login.secret.reveal()).into_bytes();
    for part in scope.split('/').chain([signed.as_str()]) {
        let mac = Hmac::<Sha256>::new_from_slice(&key).map_err(anyhow::Error::msg)?;
        key = mac.chain_update(part).finalize().into_bytes().to_vec();
    }
    let (id, signature) = (&login.key_id, hex::encode(key));
    headers.push((
        "authorization",
        format!(
            "AWS4-HMAC-SHA256 Credential={id}/{scope},SignedHeaders={names},Signature={signature}"
        ),
    ));
    Ok(headers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_as_restic_reads_them() {
        let query = "list-type=2&max-keys=1&prefix=";
        for (place, url, prefix) in [
            ("s3.example.org/b", "https://s3.example.org/b/", ""),
            ("//s3.example.org/b/", "https://s3.example.org/b/", ""),
            (
                "http://[::1]:9000/b/x y/z",
                "http://[::1]:9000/b/",
                "x%20y%2Fz%2F",
            ),
            (
                "https://me:word@example.org/b",
                "https://example.org/b/",
                "",
            ),
        ] {
            let bucket = S3Bucket::parse(place).unwrap();
            assert_eq!(bucket.url.as_str(), format!("{url}?{query}{prefix}"));
        }
        for place in ["s3.example.org", "http://example.org:port/b", "https:///"] {
            assert!(S3Bucket::parse(place).is_err(), "{place}");
        }
    }

    #[test]
    fn only_a_plain_word_of_the_server_is_repeated() {
        let judged = |body| judge(StatusCode::BAD_REQUEST, body);
        assert_eq!(
            judged("<Code>AuthorizationHeaderMalformed</Code><Region>fr-par</Region>"),
            S3Answer::OtherRegion("fr-par".into())
        );
        assert_eq!(
            judged("<Code>SlowDown</Code>"),
            S3Answer::Inconclusive("SlowDown".into())
        );
        assert_eq!(
            judged("<Code>a\u{1b}[2J</Code>"),
            S3Answer::OtherServer("status 400".into())
        );
        assert_eq!(
            judge(StatusCode::OK, "<html>"),
            S3Answer::OtherServer("status 200".into())
        );
    }
}
