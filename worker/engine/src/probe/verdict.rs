//! Whether an observation lets a gate pass, with a short text on what was seen.

use std::fmt::Display;
use std::net::SocketAddr;

use windlass_model::gate::{HttpProbe, InstanceProbe, ProbeResult};
use windlass_model::reason::ProbeFailure;

use super::dns::DnsAnswer;
use super::error::ProbeError;
use super::observation::{OpenPort, ResponseHead, VerifiedCertificate};

fn judged(ok: bool, seen: impl Display) -> ProbeResult {
    let seen = seen.to_string();
    ProbeResult { ok, seen }
}

fn passed(seen: impl Display) -> ProbeResult {
    judged(true, seen)
}

pub fn failed(seen: impl Display) -> ProbeResult {
    judged(false, seen)
}

pub fn open(connection: Result<OpenPort, ProbeError>) -> ProbeResult {
    connection.map_or_else(failed, |_| passed("accepted"))
}

pub fn closed(connection: Result<OpenPort, ProbeError>) -> ProbeResult {
    match connection {
        Ok(port) if port.bypassed_firewall => passed("not tested: the worker runs on this node"),
        Err(ProbeError::TimedOut(_)) => passed(ProbeFailure::TimedOut),
        other => port(false, other.map(drop)),
    }
}

pub(crate) fn port(must_be_open: bool, connection: Result<(), ProbeError>) -> ProbeResult {
    match connection {
        Ok(()) => judged(must_be_open, "a connection was accepted"),
        Err(error) if must_be_open => failed(error),
        Err(error) if error.proves_closed_port() => passed(error),
        Err(error) => failed(format!("cannot tell whether the port is closed: {error}")),
    }
}

pub fn certificate(
    served: &VerifiedCertificate,
    days_left: u32,
    serial: Option<&str>,
) -> ProbeResult {
    let days = served.days_left.unwrap_or(0);
    if days < i64::from(days_left) {
        failed(format!("the certificate expires in {days} days"))
    } else if let Some(wanted) = serial.filter(|wanted| *wanted != served.serial) {
        let found = &served.serial;
        failed(format!(
            "another certificate is served: {found}, not {wanted}"
        ))
    } else if served.days_left.is_none() {
        passed("it expired during the roll, and is served until it is replaced")
    } else {
        passed(format!("valid for {days} more days"))
    }
}

fn location(head: &ResponseHead) -> Option<&str> {
    head.values("location").next().filter(|to| to.is_ascii())
}

/// A body may never end, so it is read only if it matters.
pub fn needs_body(gate: &HttpProbe, head: &ResponseHead) -> bool {
    gate.body.is_some() && gate.is_wanted(head.status, location(head))
}

pub fn http(
    gate: &HttpProbe,
    response: Result<(ResponseHead, Vec<u8>), ProbeError>,
) -> ProbeResult {
    let (head, body) = match response {
        Ok(response) => response,
        Err(ProbeError::Closed { detail: Some(why) }) => return failed(why),
        Err(error) => return failed(error),
    };
    let (status, reason, location) = (head.status, head.reason, location(&head));
    let seen = match location {
        Some(to) if (300..400).contains(&status) => format!("{status} {reason} to {to}"),
        _ => format!("{status} {reason}").trim_end().to_owned(),
    };
    if !gate.is_wanted(status, location) {
        return judged(gate.is_tolerated(status, location), seen);
    }
    match gate.body.as_deref() {
        Some(part) if !String::from_utf8_lossy(&body).contains(part) => {
            failed(format!("{seen}, but the body lacks {part:?}"))
        }
        _ => passed(seen),
    }
}

pub(crate) fn instance(probe: &InstanceProbe, status: Result<u16, ProbeError>) -> ProbeResult {
    status.map_or_else(failed, |status| {
        judged(probe.request.accepts(status), status)
    })
}

pub fn records(answer: &DnsAnswer, expected: &[String]) -> ProbeResult {
    answer
        .has_all(expected)
        .map_or_else(failed, |()| passed(answer.listed()))
}

pub fn authority(answer: &DnsAnswer) -> ProbeResult {
    match answer.authoritative_serial() {
        Ok(serial) => passed(format!("authoritative, serial {serial}")),
        Err(mismatch) => failed(mismatch),
    }
}

/// Compares a secondary's serial with the answer of its primary.
pub fn serial(
    here: u32,
    primary: SocketAddr,
    answer: Result<DnsAnswer, ProbeError>,
) -> ProbeResult {
    match answer.map(|answer| answer.authoritative_serial()) {
        // Serials wrap around (RFC 1982), so the smaller number may be the newer one.
        Ok(Ok(there)) if here.wrapping_sub(there) < 1 << 31 => passed(format!("serial {here}")),
        Ok(Ok(there)) => failed(format!("serial {here} is behind {there}")),
        Ok(Err(mismatch)) => failed(format!("the primary {primary}: {mismatch}")),
        Err(error) => failed(format!("the primary {primary}: {error}")),
    }
}
