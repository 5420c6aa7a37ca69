//! One certificate as commands, API and metrics show it.

use std::path::Path;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_model::acme::served::{Served, days_left};
use windlass_model::acme::{
    DesiredCertificate, Due, DueReason, FailedAttempt, OrderStep, desired, due,
};
use windlass_model::finding::Findings;
use windlass_model::model::Model;
use windlass_model::model::names::Label;

use super::manager::{CertificateManager, DesiredCertificates};
use crate::acme::CertificateFiles;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[serde(rename = "Origin")]
pub enum CertificateSource {
    /// The worker orders it.
    Ordered,
    /// A person gives it as a file.
    File,
    /// A person gives it as a secret, in the repository or the worker's directory of secrets.
    Secret,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CertificateView {
    pub name: Label,
    pub names: Vec<String>,
    /// The sites that are served with it.
    pub sites: Vec<Label>,
    pub origin: CertificateSource,
    /// Who is asked first when it is ordered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<Label>,
    /// The certificate that rolls take, where there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_use: Option<InUse>,
    /// When it is ordered next, and why; absent for one that is given as a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due: Option<DueView>,
    /// How far the order has come that is under way, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order: Option<String>,
    /// What went wrong last, since it went well.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<FailedAttempt>,
    /// Why what lies there cannot be used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unusable: Option<String>,
    /// Why the nodes went back when something was rolled last, if that was after the certificate in use was issued.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rolled_back: Option<String>,
    /// What each node really serves; empty where nobody looked.
    pub served: Vec<Served>,
    pub findings: Findings,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct InUse {
    /// In hexadecimal digits.
    pub serial: String,
    #[schemars(with = "String")]
    pub from: Timestamp,
    #[schemars(with = "String")]
    pub until: Timestamp,
    pub days_left: i64,
    pub issuer: String,
    /// The directory that it was ordered from, where that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DueView {
    #[schemars(with = "String")]
    pub at: Timestamp,
    /// An order would be made now.
    pub now: bool,
    pub why: DueReason,
    pub authority: Label,
    /// At the authority's directory for rehearsals first.
    pub rehearsal: bool,
    /// A failure or a limit puts it off until then.
    pub put_off: bool,
    /// Where the authority explains the time that it suggests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explanation: Option<String>,
}

/// What a checkout knows of the certificates that its sites are served with. `probe` adds what the
/// nodes serve.
pub(super) fn of_model(
    model: &Model,
    given: Option<&Path>,
    now: Timestamp,
) -> Vec<CertificateView> {
    let ordered = desired(model);
    let mut views = Vec::new();
    for name in model.certificates.keys() {
        let wanted = ordered.iter().find(|wanted| wanted.name == *name);
        let files = given.map(CertificateFiles::at).filter(|_| wanted.is_none());
        let leaf = files.and_then(|files| files.leaf(name).ok().flatten());
        let mut view = bare(model, name, wanted);
        view.in_use = leaf.map(|leaf| in_use(&leaf, now));
        views.push(view);
    }
    views.retain(|view| !view.sites.is_empty());
    views
}

/// What the definitions say of a certificate.
fn bare(model: &Model, name: &Label, wanted: Option<&DesiredCertificate>) -> CertificateView {
    let definition = model.certificates.get(name);
    let names = definition.map(|own| own.names.iter().map(|at| at.value.to_string()).collect());
    let sites = model.sites.iter().filter(|(_, site)| {
        let own = site.certificate();
        own.is_some_and(|own| own.value == *name)
    });
    let authority = wanted.and_then(|wanted| wanted.authorities.first());
    CertificateView {
        name: name.clone(),
        names: names.unwrap_or_default(),
        sites: sites.map(|(site, _)| site.clone()).collect(),
        origin: match (wanted, definition.is_some_and(|own| own.secret.is_some())) {
            (Some(_), _) => CertificateSource::Ordered,
            (None, true) => CertificateSource::Secret,
            (None, false) => CertificateSource::File,
        },
        authority: authority.map(|first| first.name.clone()),
        in_use: None,
        due: None,
        order: None,
        failure: None,
        unusable: None,
        rolled_back: None,
        served: Vec::new(),
        findings: Findings::default(),
    }
}

impl CertificateManager {
    /// The state of every certificate, by name. `probe` adds what the nodes serve.
    pub async fn views(
        &self,
        picture: &DesiredCertificates,
        now: Timestamp,
    ) -> anyhow::Result<Vec<CertificateView>> {
        let mut views = Vec::new();
        let quarantined = self.store.quarantined(&self.cluster).await?;
        let last = quarantined.iter().max_by_key(|own| own.at);
        for name in picture.model.certificates.keys() {
            let mut view = self.view(picture, name, now).await?;
            let since = view.in_use.as_ref().map(|own| own.from);
            let last = last.filter(|last| since.is_some_and(|since| last.at > since));
            view.rolled_back = last.map(|last| last.reason.clone());
            views.push(view);
        }
        Ok(views)
    }

    async fn view(
        &self,
        picture: &DesiredCertificates,
        name: &Label,
        now: Timestamp,
    ) -> anyhow::Result<CertificateView> {
        let wanted = picture.ordered.get(name);
        let (pem, unusable) = match self.pem(picture, name) {
            Ok(pem) => (pem, None),
            Err(why) => (None, Some(why)),
        };
        let leaf = pem.as_ref().map(|pem| LeafCertificate::read(pem.reveal()));
        let leaf = leaf.transpose().ok().flatten();
        let mut view = bare(&picture.model, name, wanted);
        view.in_use = leaf.as_ref().map(|leaf| in_use(leaf, now));
        view.unusable = unusable;
        if let Some(wanted) = wanted {
            self.add_orders(&mut view, wanted, now).await?;
        }
        Ok(view)
    }

    async fn add_orders(
        &self,
        view: &mut CertificateView,
        wanted: &DesiredCertificate,
        now: Timestamp,
    ) -> anyhow::Result<()> {
        let known = self.history(wanted).await?;
        if let (Some(in_use), Some(issued)) = (&mut view.in_use, &known.issued) {
            let is_known = !issued.directory.is_empty() && issued.serial == in_use.serial;
            in_use.directory = is_known.then(|| issued.directory.clone());
        }
        view.due = due(wanted, &known, now).and_then(|due| due_view(wanted, &due, now));
        if let Some(due) = view
            .due
            .as_mut()
            .filter(|due| due.why == DueReason::Suggested)
        {
            let suggestion = self.journal.suggestion(&wanted.name).await?;
            due.explanation = suggestion.and_then(|own| own.explanation);
        }
        view.failure = known.failures.last().cloned();
        let open = self.journal.open(&wanted.name).await?;
        view.order = open.and_then(|open| stage(open.order.next()).map(str::to_owned));
        Ok(())
    }
}

fn in_use(leaf: &LeafCertificate, now: Timestamp) -> InUse {
    InUse {
        serial: leaf.serial.clone(),
        from: leaf.lifetime.from,
        until: leaf.lifetime.until,
        days_left: days_left(leaf.lifetime.until, now),
        issuer: leaf.issuer.clone(),
        directory: None,
    }
}

fn due_view(wanted: &DesiredCertificate, due: &Due, now: Timestamp) -> Option<DueView> {
    Some(DueView {
        at: due.at,
        now: due.at <= now,
        why: due.why,
        authority: wanted.authorities.get(due.authority)?.name.clone(),
        rehearsal: due.rehearsal,
        put_off: due.put_off,
        explanation: None,
    })
}

/// How far an order has come.
fn stage(next: OrderStep) -> Option<&'static str> {
    Some(match next {
        OrderStep::MakeKey | OrderStep::Place => "begun",
        OrderStep::Publish => "placed with the authority",
        OrderStep::Probe => "the ways of its challenges are tried",
        OrderStep::Prove => "the authority is asked to look",
        OrderStep::Finalize | OrderStep::Download => "proven; the authority signs",
        OrderStep::Store | OrderStep::Announce => "issued, about to be rolled",
        OrderStep::EndRehearsal => "rehearsed",
        OrderStep::Over => return None,
    })
}
