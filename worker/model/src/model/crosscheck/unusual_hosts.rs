//! Host names that DNS holds, and that a browser or a certificate authority refuses.

use std::collections::{BTreeMap, BTreeSet};

use super::public_authorities::{self, LETS_ENCRYPT};
use super::view::View;
use crate::codes::definitions as codes;
use crate::collect::CollectMap as _;
use crate::finding::{Finding, Findings, Location};
use crate::model::{Authority, spelling};
use crate::yaml::At;

/// Endings that public DNS does not have.
const PRIVATE: [&str; 14] = [
    "alt",
    "arpa",
    "corp",
    "example",
    "home",
    "internal",
    "intranet",
    "invalid",
    "lan",
    "local",
    "localdomain",
    "localhost",
    "private",
    "test",
];
const MOST_LABELS: usize = 10;

/// Gates ask as browsers do, so a roll of these names fails.
pub(super) fn browsers(view: &View<'_>, findings: &mut Findings) {
    for site in view.model.sites.values() {
        for host in site.held() {
            let name = host.example();
            let finding = if spelling::ends_in_number(&name) {
                let message =
                    format!("browsers and gates take {host} for an address: it ends in a number");
                Finding::warning(codes::UNUSUAL_HOST, message).hint("correct its domain")
            } else if name.contains("xn--") && idna::domain_to_ascii(&name).is_err() {
                let message = format!(
                    "browsers and gates refuse {host}: it is not a valid internationalised name"
                );
                Finding::warning(codes::UNUSUAL_HOST, message)
                    .hint("write it in its own letters; Windlass derives the `xn--` form")
            } else if site.tls.is_some() && name.contains("-.") {
                let message =
                    format!("no certificate can be verified for {host}: a label ends in `-`");
                Finding::error(codes::UNUSUAL_HOST, message).hint("remove the `-`, or `tls`")
            } else {
                continue;
            };
            findings.push(finding.at(site.place(host)));
        }
    }
}

/// Why public authorities refuse a name.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Unfit {
    Underscore,
    NoDomain,
    Private,
    ReservedHyphens,
    TooDeep,
    BesideWildcard,
}

impl Unfit {
    fn of(name: &str) -> Option<Self> {
        let base = name.trim_start_matches("*.");
        let is_reserved = |label: &str| label.get(2..4) == Some("--") && !label.starts_with("xn");
        if !base.split('.').all(spelling::is_strict) {
            Some(Self::Underscore)
        } else if !base.contains('.') {
            Some(Self::NoDomain)
        } else if base
            .rsplit('.')
            .next()
            .is_some_and(|last| PRIVATE.contains(&last))
        {
            Some(Self::Private)
        } else {
            base.split('.')
                .any(is_reserved)
                .then_some(Self::ReservedHyphens)
        }
    }

    fn at_lets_encrypt(name: &str, names: &BTreeSet<&str>) -> Option<Self> {
        let (first, above) = name.split_once('.')?;
        if first != "*" && names.contains(format!("*.{above}").as_str()) {
            return Some(Self::BesideWildcard);
        }
        (name.trim_start_matches("*.").split('.').count() > MOST_LABELS).then_some(Self::TooDeep)
    }

    /// The reason and the hint.
    fn words(self) -> (&'static str, &'static str) {
        const BY_WILDCARD: &str = "rename the host, or serve it with a wildcard certificate: `tls: { certificate: NAME }`";
        const PRIVATELY: &str =
            "use a name below a registered domain, a CA of your own, or a certificate file";
        match self {
            Self::Underscore => (
                "its labels may only have letters, digits and, within, `-`",
                BY_WILDCARD,
            ),
            Self::NoDomain => ("it has no domain", PRIVATELY),
            Self::Private => ("its ending is not in public DNS", PRIVATELY),
            Self::ReservedHyphens => (
                "`--` as third and fourth character of a label is reserved",
                BY_WILDCARD,
            ),
            Self::TooDeep => ("it has more than 10 labels", "choose a shorter name"),
            Self::BesideWildcard => (
                "a wildcard of the same certificate covers it",
                "remove the name: the wildcard serves it",
            ),
        }
    }
}

/// One refused name fails the order for all names of its certificate.
pub(super) fn authorities(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    let Some(acme) = &model.cluster.acme else {
        return;
    };
    let of_sites: BTreeMap<&str, Location> = model
        .sites
        .values()
        .flat_map(|site| site.held().map(|host| (host.as_str(), site.place(host))))
        .collect_map();
    for certificate in model.certificates.values() {
        let Some(ordered) = &certificate.acme else {
            continue;
        };
        let asked: Vec<_> = acme
            .authorities
            .iter()
            .filter(|it| ordered.asks(it))
            .collect();
        let names = certificate.names.iter().map(|name| name.as_str()).collect();
        for name in &certificate.names {
            let of_site = of_sites.get(name.as_str()).filter(|_| !name.is_written());
            let place = || of_site.cloned().unwrap_or_else(|| certificate.place(name));
            findings.extend(refusal(name.as_str(), &names, &asked).map(|it| it.at(place())));
        }
    }
}

fn refusal(name: &str, names: &BTreeSet<&str>, asked: &[&At<Authority>]) -> Option<Finding> {
    let domain = |authority: &Authority| Some(public_authorities::at(&authority.directory)?.0);
    let public = asked.iter().find(|it| domain(it).is_some());
    let (unfit, authority) = match Unfit::of(name) {
        Some(unfit) => (unfit, public),
        None => {
            let authority = asked.iter().find(|it| domain(it) == Some(LETS_ENCRYPT))?;
            (Unfit::at_lets_encrypt(name, names)?, Some(authority))
        }
    };
    let is_malformed = matches!(unfit, Unfit::Underscore | Unfit::NoDomain);
    let (why, hint) = unfit.words();
    let message = match authority {
        Some(authority) => format!(
            "the certificate authority `{}` refuses {name}: {why}",
            authority.name
        ),
        // An authority of one's own is what private names are for.
        None if !is_malformed => return None,
        None => format!("public certificate authorities refuse {name}, and yours may too: {why}"),
    };
    // Earlier releases took the other names, and the rest of such a repository works.
    let finding = if is_malformed && asked.iter().all(|it| domain(it).is_some()) {
        Finding::error(codes::UNCERTIFIABLE, message)
    } else {
        Finding::warning(codes::UNCERTIFIABLE, message)
    };
    Some(finding.hint(hint))
}
