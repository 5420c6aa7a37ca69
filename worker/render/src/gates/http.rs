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

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HttpGate {
    pub site: Option<At<String>>,
    pub url: Option<At<String>>,
    pub status: Option<Vec<u16>>,
    pub body: Option<String>,
    pub verify: bool,
    pub from: From,
    pub on: Option<At<Label>>,
}

/// Who probes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum From {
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
