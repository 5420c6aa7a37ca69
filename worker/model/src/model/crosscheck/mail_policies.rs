//! Checks the TXT records that hold a policy for mail. Receivers ignore one that stands twice, at
//! the wrong name or in the wrong form, and tell nobody.

use std::collections::BTreeMap;

use super::resolver::{LookupAnswer, resolve};
use super::spf;
use super::view::{RecordValue, View, ZoneView};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::model::RecordType;
use crate::model::rdata::joined;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum MailPolicy {
    Spf,
    Dmarc,
    Dkim,
    MtaSts,
    TlsReports,
    Bimi,
}

impl MailPolicy {
    const ALL: [Self; 6] = [
        Self::Spf,
        Self::Dmarc,
        Self::Dkim,
        Self::MtaSts,
        Self::TlsReports,
        Self::Bimi,
    ];

    /// Its name, the version that its text begins with, and the labels at which receivers look.
    fn words(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Spf => ("SPF", "v=spf1", ""),
            Self::Dmarc => ("DMARC", "v=DMARC1", "_dmarc"),
            Self::Dkim => ("DKIM", "v=DKIM1", "SELECTOR._domainkey"),
            Self::MtaSts => ("MTA-STS", "v=STSv1", "_mta-sts"),
            Self::TlsReports => ("TLSRPT", "v=TLSRPTv1", "_smtp._tls"),
            Self::Bimi => ("BIMI", "v=BIMI1", "default._bimi"),
        }
    }

    fn of(owner: &str, text: &str) -> Option<Self> {
        let start = text.chars().filter(|c| *c != ' ').take(16);
        let start = start.collect::<String>().to_ascii_lowercase();
        let has_version = |policy: &Self| start.starts_with(&policy.words().1.to_ascii_lowercase());
        // A key need not name its version.
        let is_key =
            owner.split('.').skip(1).any(|label| label == "_domainkey") && !owner.starts_with('_');
        let named = Self::ALL.into_iter().find(has_version);
        named.or_else(|| is_key.then_some(Self::Dkim))
    }

    fn is_read_at(self, name: &str) -> bool {
        let marker = self.words().2.rsplit('.').next().unwrap_or_default();
        self == Self::Spf || name.split('.').any(|label| label == marker)
    }
}

pub(super) fn texts(view: &View<'_>, findings: &mut Findings) {
    for zone in view.zones.values() {
        let mut first: BTreeMap<(&str, MailPolicy), RecordValue<'_>> = BTreeMap::new();
        for value in zone.values_of(RecordType::Txt) {
            let (name, text) = (zone.absolute(value.owner), joined(value.text));
            let Some(policy) = MailPolicy::of(&name, &text) else {
                continue;
            };
            let finding = match first.get(&(value.owner, policy)) {
                // Equal records are published once.
                Some(earlier) if earlier.text == value.text => None,
                Some(earlier) => Some(twice(policy, &name, earlier)),
                None => {
                    misplaced(view, policy, &name).or_else(|| unusable(view, policy, &name, &text))
                }
            };
            findings.extend(finding.map(|finding| finding.at(value.place.clone())));
            first.entry((value.owner, policy)).or_insert(value);
        }
        findings.extend(obsolete_type(zone));
    }
}

fn twice(policy: MailPolicy, name: &str, earlier: &RecordValue<'_>) -> Finding {
    let (title, ..) = policy.words();
    let (effect, hint) = match policy {
        MailPolicy::Spf => (
            "receivers use neither",
            "merge them: one `v=spf1`, the terms of both, and one `all` at the end",
        ),
        MailPolicy::Dkim => (
            "receivers may use either",
            "give each key a selector of its own; the parts of one key are one value: `'\"first\" \"second\"'`",
        ),
        _ => ("receivers use neither", "merge them into one record"),
    };
    let message = format!("{name} has a second {title} record: {effect}");
    Finding::warning(codes::POLICY_TWICE, message)
        .related(earlier.place.clone(), "the first is defined here")
        .hint(hint)
}

fn misplaced(view: &View<'_>, policy: MailPolicy, name: &str) -> Option<Finding> {
    if policy.is_read_at(name) || view.answers_for_others(name) {
        return None;
    }
    let (title, _, labels) = policy.words();
    let message = format!("no receiver looks for a {title} record at {name}");
    let finding = Finding::warning(codes::NEVER_ASKED, message);
    Some(finding.hint(format!("write `name: {labels}` for the zone's own domain")))
}

fn unusable(view: &View<'_>, policy: MailPolicy, name: &str, text: &str) -> Option<Finding> {
    let (title, version, _) = policy.words();
    if policy == MailPolicy::Spf {
        return spf::finding(view, text);
    }
    let mut tags = text.split(';').map(|tag| tag.replace(' ', ""));
    let first = tags.next()?;
    let (why, hint) = if first != version && first.to_ascii_lowercase().starts_with("v=") {
        if first.strip_prefix("V=") == version.strip_prefix("v=") {
            return None;
        }
        let hint =
            format!("begin with `{version};`, in exactly this case, and put `;` between all tags");
        ("its version is not spelt as they expect".to_owned(), hint)
    } else if policy == MailPolicy::Dmarc {
        let action = tags.find_map(|tag| Some(tag.strip_prefix("p=")?.to_ascii_lowercase()))?;
        if ["none", "quarantine", "reject"].contains(&action.as_str()) {
            return None;
        }
        let hint = "write `p=none;`, `p=quarantine;` or `p=reject;`";
        ("`p` is not a valid policy".to_owned(), hint.to_owned())
    } else if policy == MailPolicy::MtaSts {
        let host = format!("mta-sts.{}", name.strip_prefix("_mta-sts.")?);
        if !matches!(resolve(view, &host), LookupAnswer::Missing(_)) {
            return None;
        }
        let hint = "add a site of that name with `tls`, which serves /.well-known/mta-sts.txt";
        (format!("{host} does not exist"), hint.to_owned())
    } else {
        return None;
    };
    let message = format!("receivers cannot use this {title} record: {why}");
    Some(Finding::warning(codes::POLICY_UNUSABLE, message).hint(hint))
}

/// Receivers ask for TXT alone (RFC 7208 §3.1).
fn obsolete_type(zone: &ZoneView<'_>) -> Vec<Finding> {
    let has_text = |owner: &str| {
        let texts = zone.set(owner, RecordType::Txt);
        texts.is_some_and(|set| spf::among(set).is_some())
    };
    let records = zone.records.iter();
    let alone = records.filter(|it| it.record.kind.name() == "SPF" && !has_text(&it.owner));
    let findings = alone.map(|parsed| {
        Finding::warning(
            codes::NEVER_ASKED,
            "no receiver looks up records of the type SPF",
        )
        .at(zone.zone.place(&parsed.record.kind))
        .hint("write `type: TXT`")
    });
    findings.collect()
}
