//! A request to a node, whatever DNS says.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::finding::{Finding, Location};
use windlass_model::gate::{HttpLeeway, HttpProbe, Probe};
use windlass_model::model::SitesByHost;
use windlass_model::model::names::Label;
use windlass_model::yaml::At;

use super::kind::{GateKind, ResolvedProbe};
use super::node::GateNode;
use super::site_probes::SiteProbes;
use super::url;

/// Set either `site` or `url`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HttpGate {
    /// A site's name, or `every`. Each host is requested at its health path, over HTTPS if the site
    /// has `tls`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<At<String>>,
    /// The URL to request. Its host is used for SNI and the `Host` header.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<At<String>>,
    /// The accepted status codes. Default: the site's, or 200.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<Vec<u16>>,
    /// Text that the first 256 KiB of the body must contain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// Requires a certificate that the worker trusts.
    #[serde(default = "yes")]
    pub verify: bool,
    /// Has no effect. To probe from a node, write `from` beside `http`.
    #[serde(default)]
    pub from: From,
    /// The network of the node's address to probe. Default: the edge network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on: Option<At<Label>>,
}

/// Who probes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum From {
    /// The worker, from outside.
    #[default]
    Worker,
}

impl GateKind for HttpGate {
    fn place(&self, file: &str) -> Option<Location> {
        let at = self.site.as_ref().or(self.url.as_ref())?;
        Some(at.location(file))
    }

    fn broken_rule(&self) -> Option<&'static str> {
        let is_broken = self.site.is_some() == self.url.is_some();
        is_broken.then_some("an http gate has exactly one of `site` and `url`")
    }

    fn templates(&self) -> Vec<(&'static str, &At<String>)> {
        self.url.iter().map(|at| ("url", at)).collect()
    }

    fn expectations(&self) -> Vec<(String, At<String>)> {
        let at = self.site.as_ref().or(self.url.as_ref());
        let body = at.zip(self.body.clone());
        Vec::from_iter(body.map(|(at, body)| ("body".to_owned(), at.with(body))))
    }

    fn resolve(&self, node: &GateNode<'_>) -> Result<Vec<ResolvedProbe>, Finding> {
        match (&self.site, &self.url) {
            (Some(at), _) => self.of_sites(node, at),
            (None, Some(at)) => Ok(vec![self.of_url(node, at)?]),
            (None, None) => Ok(Vec::new()),
        }
    }
}

impl HttpGate {
    fn expected_body(&self, node: &GateNode<'_>) -> Result<Option<String>, Finding> {
        let body = self.body.as_ref();
        body.map(|body| node.rendering.expectation("body", body))
            .transpose()
    }

    fn of_sites(
        &self,
        node: &GateNode<'_>,
        at: &At<String>,
    ) -> Result<Vec<ResolvedProbe>, Finding> {
        let sites = &node.model.sites;
        let is_chosen = node.chosen("site", at, sites.keys().map(|name| name.as_str()))?;
        let address = node.address(self.on.as_ref(), at)?;
        let chosen = sites.iter().filter(|(name, _)| is_chosen(name.as_str()));
        let body = self.expected_body(node)?;
        let probes = SiteProbes {
            node,
            by_host: SitesByHost::new(node.model),
            address,
            status: self.status.as_deref(),
            body: body.as_ref(),
            verify: self.verify,
        };
        Ok(chosen.flat_map(|(_, site)| probes.of(site)).collect())
    }

    fn of_url(&self, node: &GateNode<'_>, at: &At<String>) -> Result<ResolvedProbe, Finding> {
        let url = node.rendering.text("url")?;
        let port = url::port(&url).ok_or_else(|| {
            node.unresolved(at, format!("{url:?} is not an http or https address"))
                .hint("write https://host/path")
        })?;
        let probe = HttpProbe {
            connect: node.socket(self.on.as_ref(), at, port)?,
            status: self.status.clone().unwrap_or_else(|| vec![200]),
            body: self.expected_body(node)?,
            verify: self.verify,
            url: url.clone(),
            leeway: HttpLeeway::default(),
        };
        Ok(ResolvedProbe::new(url, Probe::Http(probe)))
    }
}

fn yes() -> bool {
    true
}
