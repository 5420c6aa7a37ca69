//! Certificates as text for operators: the state in a sentence, what needs them, then the rest.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use jiff::{Timestamp, ZonedDateTime};
use windlass_model::acme::DueReason;
use windlass_model::acme::served::{Served, ServedStatus, time_left};
use windlass_model::ids::NodeName;
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Message, Text};
use windlass_report::report::node_list::{node_list, part_with_verb, with_verb};
use windlass_report::report::refusal::finding_step;
use windlass_report::report::terminal::Layout;
use windlass_report::report::times::{moment, when};

use super::view::{CertificateSource, CertificateView, DueView};

/// Which certificate ends first, which nodes do not serve what they should, and what to do.
pub fn summary(views: &[CertificateView], now: &ZonedDateTime) -> Message {
    let used = views.iter().filter_map(|view| Some((ends(view)?, view)));
    let first = used.min_by_key(|(until, _)| *until);
    let findings = views.iter().flat_map(|view| &view.findings);
    let headline = match first {
        _ if views.is_empty() => return Message::new(Level::Fine, "No site has a certificate."),
        None => "No certificate has been issued yet.".to_owned(),
        Some((until, view)) if until <= now.timestamp() => {
            format!("{} expired {}.", view.name, when(until, now))
        }
        Some((until, view)) if views.len() == 1 => {
            format!("{} expires {}.", view.name, when(until, now))
        }
        Some((until, view)) => format!("{} expires first, {}.", view.name, when(until, now)),
    };
    let level = match findings.clone().next() {
        Some(_) => Level::Attention,
        None => Level::Fine,
    };
    let mut message = Message::new(level, headline);
    message.about.extend(serving(views).map(Text::from));
    findings.fold(message, |message, finding| {
        message.step(finding_step(finding))
    })
}

/// "2 of 3 nodes serve it; vps3 does not."; nothing where none was asked.
fn serving(views: &[CertificateView]) -> Option<String> {
    let served = || views.iter().flat_map(|view| &view.served);
    let all: BTreeSet<&NodeName> = served().map(|own| &own.node).collect();
    let lacking = served().filter(|own| own.stand != ServedStatus::Current);
    let lacking: BTreeSet<&NodeName> = lacking.map(|own| &own.node).collect();
    let (asked, wrong) = (all.len(), lacking.len());
    let what = match views.len() {
        1 => "it",
        _ => "the current certificates",
    };
    Some(match (asked, wrong) {
        (0, _) => return None,
        (1, 0) => format!("The node serves {what}."),
        (_, 0) => format!("All {asked} nodes serve {what}."),
        _ => {
            let serve = part_with_verb(asked - wrong, asked, "serves", "serve");
            let others = with_verb(lacking, "does not", "do not");
            format!("{serve} {what}; {others}.")
        }
    })
}

/// When clients are refused: the certificate in use, or else the one that nodes serve.
pub(crate) fn ends(view: &CertificateView) -> Option<Timestamp> {
    let served = view.served.iter();
    let served = served.filter(|own| own.stand == ServedStatus::Current);
    let in_use = view.in_use.as_ref().map(|own| own.until);
    in_use.or_else(|| served.filter_map(|own| own.until).min())
}

/// A table, one certificate a line.
pub fn table(views: &[CertificateView], now: &ZonedDateTime) -> String {
    let row = |view: &CertificateView| {
        [
            view.name.to_string(),
            ends(view).map_or_else(|| "none yet".to_owned(), |until| left(until, now)),
            served(&view.served),
            next_order(view, now),
        ]
    };
    let rows: Vec<[String; 4]> = views.iter().map(row).collect();
    let head = ["CERTIFICATE", "EXPIRES", "SERVED BY", "NEXT ORDER"];
    Layout::default().table(head, &rows)
}

/// "30 December, 11 days".
fn left(until: Timestamp, now: &ZonedDateTime) -> String {
    let left = time_left(until, now.timestamp());
    format!("{}, {left}", moment(until, now))
}

pub(crate) fn next_order(view: &CertificateView, now: &ZonedDateTime) -> String {
    match (&view.due, view.origin) {
        (Some(due), _) => next(due, now),
        (None, CertificateSource::File) => format!("none: replace {}.pem before", view.name),
        (None, CertificateSource::Secret) => "none: replace the secret before".to_owned(),
        (None, CertificateSource::Ordered) => "not known".to_owned(),
    }
}

/// "20 November, from letsencrypt".
fn next(due: &DueView, now: &ZonedDateTime) -> String {
    let at = match due.now {
        true => "now".to_owned(),
        false => moment(due.at, now),
    };
    let put_off = if due.put_off { ", postponed" } else { "" };
    let rehearsed = if due.rehearsal {
        ", rehearsed first"
    } else {
        ""
    };
    let why = describe_reason(due.why);
    format!("{at}, from {}{rehearsed}{put_off}{why}", due.authority)
}

/// Nothing for a certificate that is simply renewed in time.
fn describe_reason(why: DueReason) -> &'static str {
    match why {
        DueReason::Missing => ": there is none",
        DueReason::Changed => ": its definition has changed",
        DueReason::Asked => ": requested",
        DueReason::Suggested | DueReason::Ageing => "",
    }
}

/// "vps1 and vps2, not vps3".
pub(crate) fn served(all: &[Served]) -> String {
    let of = |is_current: bool| {
        let own = all.iter();
        let own = own.filter(|own| (own.stand == ServedStatus::Current) == is_current);
        node_list(own.map(|own| &own.node))
    };
    match (of(true), of(false)) {
        (nobody, wrong) if nobody.is_empty() && wrong.is_empty() => "not checked".to_owned(),
        (right, wrong) if wrong.is_empty() => right,
        (right, wrong) if right.is_empty() => format!("none, not {wrong}"),
        (right, wrong) => format!("{right}, not {wrong}"),
    }
}

/// One certificate with all details.
pub fn whole(view: &CertificateView, layout: &Layout, now: &ZonedDateTime) -> String {
    let message = summary(std::slice::from_ref(view), now);
    layout.with_details(&message, &details(view, now))
}

fn details(view: &CertificateView, now: &ZonedDateTime) -> String {
    let mut text = String::new();
    let mut line = |what: &str, value: &str| {
        _ = writeln!(text, "{what:<12} {}", clean(&value.replace('\n', " ")));
    };
    line("names", &view.names.join(", "));
    if !view.sites.is_empty() {
        let sites: Vec<&str> = view.sites.iter().map(|site| site.as_str()).collect();
        line("sites", &sites.join(", "));
    }
    let from = match (view.origin, &view.authority) {
        (CertificateSource::Ordered, Some(authority)) => format!("ordered, from {authority}"),
        (CertificateSource::Secret, _) => "a secret".to_owned(),
        _ => "a file".to_owned(),
    };
    line("from", &from);
    if let Some(own) = &view.in_use {
        line("serial", &own.serial);
        line("issuer", &own.issuer);
        line("valid from", &moment(own.from, now));
        line("expires", &left(own.until, now));
        if let Some(directory) = &own.directory {
            line("directory", directory);
        }
    }
    if let Some(why) = &view.unusable {
        line("unusable", why);
    }
    if let Some(due) = &view.due {
        line("next order", &next(due, now));
        if let Some(explanation) = &due.explanation {
            line("explained", explanation);
        }
    }
    if let Some(order) = &view.order {
        line("in progress", order);
    }
    if let Some(failed) = &view.failure {
        let at = moment(failed.at, now);
        line("last failure", &format!("{at}: {}", failed.why));
    }
    for own in &view.served {
        line(own.node.as_str(), &seen(own));
    }
    text
}

fn seen(own: &Served) -> String {
    let stand = match own.stand {
        ServedStatus::Current => "serves it",
        ServedStatus::Behind => "is behind, serves another",
        ServedStatus::Silent => "serves nothing",
    };
    let mut text = format!("{stand} ({} for {}", own.connect.ip(), own.host);
    if let (Some(serial), Some(until)) = (&own.serial, own.until) {
        let left = match time_left(until, Timestamp::now()).as_str() {
            "expired" => "expired".to_owned(),
            some => format!("{some} left"),
        };
        _ = write!(text, ", serial {serial}, {left}");
    }
    text.push(')');
    if let Some(problem) = &own.problem {
        _ = write!(text, ": {problem}");
    }
    text
}

#[cfg(test)]
#[path = "text_tests.rs"]
mod tests;
