//! Adds and removes TXT records through Cloudflare's API v4. It touches only records with exactly
//! the given name and value, because other ACME clients may use the same name.

use std::time::Duration;

use reqwest::header::CONTENT_TYPE;
use reqwest::{Method, StatusCode};
use rustls::RootCertStore;
use serde_json::{Value, json};

use super::transport::innermost;

const API: &str = "https://api.cloudflare.com/client/v4";
/// As in Cloudflare's own clients.
const API_VARIABLE: &str = "CLOUDFLARE_BASE_URL";
const TIMEOUT: Duration = Duration::from_secs(30);
/// The shortest that every plan allows.
const TTL: u32 = 60;
const PERMISSIONS: &str = "the API token needs Zone:Read and DNS:Edit for the zone";

pub(super) struct CloudflareApi<'a> {
    client: reqwest::Client,
    base: String,
    token: &'a str,
}

impl<'a> CloudflareApi<'a> {
    pub(super) fn new(token: &'a str) -> Result<Self, String> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        let client = reqwest::Client::builder()
            .tls_backend_preconfigured(windlass_adapters::tls_client::trusting(roots)?)
            .redirect(reqwest::redirect::Policy::none())
            .user_agent("windlass")
            .timeout(TIMEOUT)
            .build()
            .map_err(|error| format!("cannot set up HTTPS: {error}"))?;
        let base = std::env::var(API_VARIABLE).unwrap_or_else(|_| API.to_owned());
        Ok(Self {
            client,
            base,
            token,
        })
    }

    pub(super) async fn add(&self, name: &str, value: &str) -> Result<(), String> {
        let records = self.records_path(name).await?;
        if self.find(&records, name, value).await?.is_none() {
            let record = json!({
                "type": "TXT",
                "name": name,
                "content": format!("\"{value}\""),
                "ttl": TTL,
                "comment": "ACME challenge by Windlass",
            });
            self.call(Method::POST, &records, Some(record)).await?;
        }
        Ok(())
    }

    pub(super) async fn remove(&self, name: &str, value: &str) -> Result<(), String> {
        let records = self.records_path(name).await?;
        if let Some(id) = self.find(&records, name, value).await? {
            self.call(Method::DELETE, &format!("{records}/{id}"), None)
                .await?;
        }
        Ok(())
    }

    /// Of the closest zone above the name.
    async fn records_path(&self, name: &str) -> Result<String, String> {
        let mut rest = name;
        while let Some((_, zone)) = rest.split_once('.')
            && zone.contains('.')
        {
            let zones = self
                .call(Method::GET, &format!("zones?name={zone}"), None)
                .await?;
            // After a move between accounts, the token may see the zone twice.
            let found = items(&zones)
                .iter()
                .max_by_key(|zone| zone["status"] == "active");
            if let Some(id) = found.and_then(|zone| zone["id"].as_str()) {
                return Ok(format!("zones/{id}/dns_records"));
            }
            rest = zone;
        }
        Err(format!("Cloudflare lists no zone for it; {PERMISSIONS}"))
    }

    async fn find(&self, records: &str, name: &str, value: &str) -> Result<Option<String>, String> {
        let query = format!("{records}?type=TXT&name.exact={name}&per_page=5000");
        let listed = self.call(Method::GET, &query, None).await?;
        let found = items(&listed).iter().find(|record| {
            record["content"]
                .as_str()
                .is_some_and(|text| text.trim_matches('"') == value)
        });
        Ok(found
            .and_then(|record| record["id"].as_str())
            .map(str::to_owned))
    }

    /// Returns the response's `result`.
    async fn call(&self, method: Method, path: &str, body: Option<Value>) -> Result<Value, String> {
        let url = format!("{}/{path}", self.base.trim_end_matches('/'));
        let mut request = self.client.request(method, url).bearer_auth(self.token);
        if let Some(body) = body {
            request = request
                .header(CONTENT_TYPE, "application/json")
                .body(body.to_string());
        }
        let failed = |error: reqwest::Error| {
            format!("the request to Cloudflare failed: {}", innermost(&error))
        };
        let response = request.send().await.map_err(failed)?;
        let status = response.status();
        let bytes = response.bytes().await.map_err(failed)?;
        let answer: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        // The documented response to DELETE has no `success`.
        if status.is_success() && !answer["result"].is_null() && items(&answer["errors"]).is_empty()
        {
            return Ok(answer["result"].clone());
        }
        let mut parts = vec![format!("Cloudflare responded with {status}")];
        for error in items(&answer["errors"]) {
            let message = error["message"].as_str().unwrap_or_default();
            parts.push(format!("{message} (code {})", error["code"]));
        }
        if matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
            parts.push(PERMISSIONS.to_owned());
        }
        Err(parts.join("; "))
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}
