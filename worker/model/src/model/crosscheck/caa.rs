//! Reads CAA records as certificate authorities must (RFC 8659), and warns where they forbid an
//! order. A second authority would otherwise fail on the day that it is needed.

use std::collections::{BTreeMap, BTreeSet};

use super::public_authorities;
use super::resolver::{LookupAnswer, resolve};
use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::model::names::CertName;
use crate::model::rdata::{is_name, joined};
use crate::model::record_set::{RecordSet, upwards};
use crate::model::{Authority, Model, RecordType};
use crate::snapshot::Snapshot;
use crate::yaml::nearest;

const TAGS: [&str; 7] = [
    "issue",
    "issuewild",
    "iodef",
    "issuemail",
    "issuevmc",
    "contactemail",
    "contactphone",
];

/// One CAA record.
struct Property<'v> {
    is_critical: bool,
    tag: &'v str,
    /// In lower case.
    value: String,
}

impl<'v> Property<'v> {
    fn read(text: &'v str) -> Option<Self> {
        let (flags, rest) = text.split_once(' ')?;
        let (tag, value) = rest.split_once(' ')?;
        Some(Self {
            is_critical: flags.parse::<u8>().ok()? >= 128,
            tag,
            value: joined(value).to_ascii_lowercase(),
        })
    }

    fn issuer(&self) -> &str {
        self.value.split(';').next().unwrap_or_default().trim()
    }

    /// Whether `validationmethods` is absent, or lists the method (RFC 8657).
    fn allows(&self, method: &str) -> bool {
        let mut parameters = self.value.split(';').filter_map(|it| it.split_once('='));
        let methods = parameters.find(|(key, _)| key.trim() == "validationmethods");
        methods.is_none_or(|(_, listed)| listed.split(',').any(|it| it.trim() == method))
    }

    fn forbids_all(&self) -> bool {
        self.is_critical && !TAGS.contains(&self.tag)
    }
}

/// Records that authorities read otherwise than they are meant, whoever orders.
pub(super) fn form(view: &View<'_>, findings: &mut Findings) {
    for zone in view.zones.values() {
        for value in zone.values_of(RecordType::Caa) {
            let finding = Property::read(value.text).and_then(|it| misread(&it));
            findings.extend(finding.map(|finding| finding.at(value.place)));
        }
    }
}

fn misread(property: &Property<'_>) -> Option<Finding> {
    let (tag, issuer) = (property.tag, property.issuer());
    let near = nearest(tag, TAGS).filter(|_| !TAGS.contains(&tag));
    let meant = near.map(|near| format!("did you mean `{near}`?"));
    let (message, hint) = if property.forbids_all() {
        let message = format!("no CA may issue: the tag `{tag}` is unknown and marked critical");
        (
            message,
            meant.unwrap_or_else(|| "write the flags `0`".to_owned()),
        )
    } else if let Some(meant) = meant {
        (format!("CAs ignore the unknown tag `{tag}`"), meant)
    } else if matches!(tag, "issue" | "issuewild") && !issuer.is_empty() && !is_name(issuer, true) {
        let shown: String = issuer.chars().take(80).collect();
        let hint =
            "write the CA's domain alone, without a trailing dot: `0 issue \"letsencrypt.org\"`";
        (
            format!("this record allows no CA: {shown:?} is not a domain"),
            hint.to_owned(),
        )
    } else {
        return None;
    };
    Some(Finding::warning(codes::CAA_FORBIDS, message).hint(hint))
}

pub(super) fn well_known(view: &View<'_>, findings: &mut Findings) {
    findings.extend(exclusions(view, &|authority| {
        let known = public_authorities::at(&authority.directory);
        let names = known.map_or(&[][..], |(_, names)| names);
        names.iter().map(|name| (*name).to_owned()).collect()
    }));
}

/// A warning for each authority that CAA records keep from issuing a certificate of the cluster.
/// `identities`: by directory, the `caaIdentities` that it states.
pub fn caa_exclusions(
    model: &Model,
    snapshot: &Snapshot,
    identities: &BTreeMap<String, Vec<String>>,
) -> Vec<Finding> {
    exclusions(&View::new(model, snapshot), &|authority| {
        let stated = identities.get(authority.directory.as_str());
        stated.cloned().unwrap_or_default()
    })
}

/// `identities` is empty for an authority whose names are not known.
fn exclusions(view: &View<'_>, identities: &dyn Fn(&Authority) -> Vec<String>) -> Vec<Finding> {
    let model = view.model;
    let mut findings = Vec::new();
    for authority in model.cluster.acme.iter().flat_map(|acme| &acme.authorities) {
        let identities = identities(authority);
        let certificates = model.certificates.values().filter(|certificate| {
            let ordered = certificate.acme.as_ref();
            !identities.is_empty() && ordered.is_some_and(|it| it.asks(authority))
        });
        // Names that share their records share a finding.
        let (mut judged, mut reported) = (BTreeSet::new(), BTreeSet::new());
        for certificate in certificates {
            let method = if model.by_dns(certificate) {
                "dns-01"
            } else {
                "http-01"
            };
            for name in &certificate.names {
                let Some(set) = relevant(view, name) else {
                    continue;
                };
                if !judged.insert((&set.from, name.host().is_some(), method)) {
                    continue;
                }
                let order = Order {
                    authority,
                    identities: &identities,
                    name,
                    method,
                };
                let refusal = order
                    .refusal(set)
                    .filter(|it| reported.insert((&set.from, *it)));
                findings.extend(refusal.map(|refusal| order.finding(view, set, refusal)));
            }
        }
    }
    findings
}

/// The records that count for a name: its own, or the nearest above it. An alias answers with its
/// target's records, but the search goes on above the alias. `None` also where that is not known.
fn relevant<'v>(view: &'v View<'_>, name: &CertName) -> Option<&'v RecordSet> {
    for name in upwards(name.base().as_str()) {
        let answer = resolve(view, name);
        if matches!(answer, LookupAnswer::Elsewhere | LookupAnswer::Endless) {
            return None;
        }
        if let Some(set) = answer.set(RecordType::Caa) {
            return Some(set);
        }
    }
    None
}

struct Order<'a> {
    authority: &'a Authority,
    identities: &'a [String],
    name: &'a CertName,
    method: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Refusal {
    /// No record of this tag names the authority.
    Unlisted(&'static str),
    Method(&'static str),
}

impl Order<'_> {
    fn refusal(&self, set: &RecordSet) -> Option<Refusal> {
        let properties: Vec<_> = set
            .values
            .iter()
            .filter_map(|it| Property::read(it))
            .collect();
        let has = |tag| properties.iter().any(|property| property.tag == tag);
        let is_wildcard = self.name.host().is_none();
        let tag = if is_wildcard && has("issuewild") {
            "issuewild"
        } else {
            "issue"
        };
        let names_it = |property: &&Property<'_>| {
            let mut identities = self.identities.iter();
            property.tag == tag && identities.any(|it| it.eq_ignore_ascii_case(property.issuer()))
        };
        let mut naming = properties.iter().filter(names_it).peekable();
        if naming.peek().is_none() {
            return has(tag).then_some(Refusal::Unlisted(tag));
        }
        (!naming.any(|it| it.allows(self.method))).then_some(Refusal::Method(self.method))
    }

    fn finding(&self, view: &View<'_>, set: &RecordSet, refusal: Refusal) -> Finding {
        let (authority, name) = (&self.authority.name, self.name);
        let identity = self.identities.first().map_or("", String::as_str);
        let (how, hint) = match refusal {
            Refusal::Unlisted(tag) => (
                String::new(),
                format!(
                    "add the value `0 {tag} \"{identity}\"`, or remove `{authority}` from `acme.authorities`"
                ),
            ),
            Refusal::Method(method) => (
                format!(" after a {method} challenge"),
                format!("add `{method}` to `validationmethods`"),
            ),
        };
        let message = format!("the CAA records here forbid `{authority}` to issue for {name}{how}");
        let listed = view.model.cluster.place(&self.authority.directory);
        Finding::warning(codes::CAA_FORBIDS, message)
            .at(set.from.clone())
            .related(listed, "the CA is listed here")
            .hint(hint)
    }
}
