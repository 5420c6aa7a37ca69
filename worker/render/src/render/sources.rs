//! Finds the repository lines that a gate follows from, so that a failed gate can name them.

use std::collections::{BTreeMap, HashSet};

use rayon::prelude::*;
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::Location;
use windlass_model::gate::{Gate, Probe, Source, SourceKind, Sources};
use windlass_model::model::SitesByHost;
use windlass_model::release::Bundle;

use super::inputs::Inputs;
use crate::gates::url;

/// Where components define their gates, by the gates' subjects.
pub(super) type Places = BTreeMap<String, Location>;

pub(super) fn sources(inputs: &Inputs<'_>, bundle: &Bundle, places: &Places) -> Sources {
    let model = inputs.model;
    let hosts = SitesByHost::new(model);
    let releases = bundle.releases.iter();
    let gates = releases.flat_map(|(node, release)| {
        let gates = release.meta.gates.iter();
        gates.map(move |gate| (gate.subject(node), gate))
    });
    let mut seen = HashSet::new();
    let first: Vec<(&str, &Gate)> = gates.filter(|(subject, _)| seen.insert(*subject)).collect();
    let all = first.into_par_iter().map(|(subject, gate)| {
        let mut found = of_definition(inputs, &hosts, gate);
        if found.is_empty() {
            let at = places.get(subject);
            found.extend(at.map(|at| source(SourceKind::Gate, at.clone())));
        }
        (subject.to_owned(), found)
    });
    all.collect::<Vec<_>>().into_iter().collect_map()
}

fn source(kind: SourceKind, at: Location) -> Source {
    Source { kind, at }
}

/// The lines of the site or zone that the gate probes; none for a gate that only the component
/// defines.
fn of_definition(inputs: &Inputs<'_>, hosts: &SitesByHost<'_>, gate: &Gate) -> Vec<Source> {
    let (name, path) = match &gate.probe {
        Probe::Http(http) => (url::host(&http.url), url::path(&http.url)),
        Probe::Tls { name, .. } => (name.as_str(), "/"),
        Probe::Dns { name, .. } => {
            let zone = inputs
                .model
                .zones
                .iter()
                .find(|(own, _)| own.as_str() == name);
            let whole = zone.map(|(_, zone)| source(SourceKind::Zone, zone.whole()));
            return whole.into_iter().collect();
        }
        _ => return Vec::new(),
    };
    let Some((_, site)) = hosts.site_at(name, path) else {
        return Vec::new();
    };
    let host = site.names().find(|host| host.example() == name);
    let host = host.map(|host| source(SourceKind::Host, site.place(host)));
    let mut found = Vec::new();
    if let (Probe::Http(http), Some(port)) = (&gate.probe, &site.port)
        && http.leeway.location.is_none()
        && !site.is_closed()
    {
        found.push(source(SourceKind::Port, site.place(port)));
        let text = inputs.snapshot.file(&site.file);
        let written = text.and_then(health);
        let at = written.map(|line| Location::new(&*site.file, line, 1));
        let at = at.or_else(|| (!site.takes_any_answer()).then(|| site.whole()));
        found.extend(at.map(|at| source(SourceKind::Health, at)));
    }
    let certificate = site.certificate().filter(|own| own.is_written());
    found.extend(certificate.map(|own| source(SourceKind::Tls, site.place(own))));
    found.extend(host);
    found
}

/// The line of a site's `health`. The model does not know where its parts are, and no other line
/// begins like this.
fn health(text: &[u8]) -> Option<u32> {
    let mut lines = (1..).zip(text.split(|byte| *byte == b'\n'));
    lines.find_map(|(number, line)| line.starts_with(b"health:").then_some(number))
}
