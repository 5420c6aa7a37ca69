//! Maps an authority's errors, or its silence, to what they mean for an order.

use axum::http::StatusCode;
use instant_acme::{Error, Problem};
use jiff::Timestamp;
use windlass_adapters::store::StoreError;
use windlass_model::acme::{OrderFailure, OrderStep};

use super::transport::LastResponse;

/// Why a step failed.
#[derive(Debug)]
pub(super) enum OrderError {
    Failed {
        failure: OrderFailure,
        why: String,
    },
    /// The authority does not have our account.
    NoAccount,
    Store(StoreError),
}

impl From<StoreError> for OrderError {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}

impl OrderError {
    pub(super) fn new(failure: OrderFailure, why: impl Into<String>) -> Self {
        Self::Failed {
            failure,
            why: why.into(),
        }
    }

    /// Whether the order resumes where it stopped.
    pub(super) fn passes(&self) -> bool {
        match self {
            Self::Failed { failure, .. } => !failure.ends_order(),
            Self::NoAccount => false,
            Self::Store(_) => true,
        }
    }

    pub(super) fn local(why: impl Into<String>) -> Self {
        Self::new(OrderFailure::Local, why)
    }
}

/// What an error of the ACME library means in this step.
pub(super) fn from_acme(error: Error, step: OrderStep, response: &LastResponse) -> OrderError {
    let problem = match error {
        Error::Api(problem) if problem.r#type.is_some() || problem.detail.is_some() => problem,
        Error::Crypto | Error::KeyRejected => return OrderError::local(error.to_string()),
        Error::Unsupported(_) => return OrderError::new(OrderFailure::Refused, error.to_string()),
        Error::Api(_) | Error::Json(_) => return not_acme(response),
        Error::Str(_) if response.status.is_some_and(|status| !status.is_success()) => {
            return not_acme(response);
        }
        other => return OrderError::new(OrderFailure::Unreachable, other.to_string()),
    };
    let kind = problem.r#type.as_deref().unwrap_or_default();
    let kind = kind
        .strip_prefix("urn:ietf:params:acme:error:")
        .unwrap_or(kind);
    let failure = match kind {
        "accountDoesNotExist" => return OrderError::NoAccount,
        "rateLimited" => OrderFailure::RateLimited {
            until: response
                .again
                .or_else(|| retry_time(problem.detail.as_deref()?)),
        },
        "badNonce" | "serverInternal" => OrderFailure::Unreachable,
        "orderNotReady" => OrderFailure::OrderLost,
        _ if problem.status.is_some_and(|status| status >= 500) => OrderFailure::Unreachable,
        // The order's URL is gone, because the order has expired.
        _ if step != OrderStep::Place && problem.status == Some(404) => OrderFailure::OrderLost,
        _ if step == OrderStep::Prove => OrderFailure::Unproven,
        _ => OrderFailure::Refused,
    };
    OrderError::new(failure, problem_text(&problem))
}

/// A proxy before the authority answers with an HTML page, or the URL is not an authority's.
fn not_acme(response: &LastResponse) -> OrderError {
    let url = &response.url;
    let failure = match response.status {
        Some(StatusCode::TOO_MANY_REQUESTS) if response.again.is_some() => {
            OrderFailure::RateLimited {
                until: response.again,
            }
        }
        _ => OrderFailure::Unreachable,
    };
    let why = match response.status.filter(|status| !status.is_success()) {
        Some(status) => format!("{url} answers {status}"),
        None => format!("{url} answers, but not as an ACME server does"),
    };
    OrderError::new(failure, why)
}

/// `…, retry after 2026-12-19 10:00:00 UTC: see https://…`: boulder also gives the time in the
/// text.
fn retry_time(detail: &str) -> Option<Timestamp> {
    let (_, after) = detail.split_once("retry after ")?;
    let (time, _) = after.split_once(" UTC")?;
    let time = jiff::civil::DateTime::strptime("%Y-%m-%d %H:%M:%S", time).ok()?;
    Some(
        time.to_zoned_datetime(jiff::tz::TimeZone::UTC)
            .ok()?
            .timestamp(),
    )
}

/// A problem document as text: on one line, and of limited length.
pub(super) fn problem_text(problem: &Problem) -> String {
    let mut words = problem
        .detail
        .clone()
        .unwrap_or_else(|| "the CA gives no reason".to_owned());
    for part in &problem.subproblems {
        words.push_str("; ");
        words.push_str(&part.to_string());
    }
    if let Some(kind) = &problem.r#type {
        let kind = kind
            .strip_prefix("urn:ietf:params:acme:error:")
            .unwrap_or(kind);
        words.push_str(&format!(" ({kind})"));
    }
    let plain = words.chars().map(|c| if c.is_control() { ' ' } else { c });
    plain.take(600).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(text: &str) -> Error {
        Error::Api(serde_json::from_str(text).unwrap())
    }

    #[track_caller]
    fn failed(error: Error, step: OrderStep, response: &LastResponse) -> (OrderFailure, String) {
        match from_acme(error, step, response) {
            OrderError::Failed { failure, why } => (failure, why),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn an_order_that_has_expired_is_lost_in_every_step() {
        let gone = r#"{"type": "urn:ietf:params:acme:error:malformed", "status": 404, "detail": "no such order"}"#;
        for step in [
            OrderStep::Publish,
            OrderStep::Prove,
            OrderStep::Finalize,
            OrderStep::Download,
        ] {
            let (failure, why) = failed(problem(gone), step, &LastResponse::default());
            assert_eq!(failure, OrderFailure::OrderLost, "{step:?}: {why}");
        }
    }

    #[test]
    fn a_limit_tells_its_end_in_the_header_or_in_words() {
        let limit = r#"{"type": "urn:ietf:params:acme:error:rateLimited", "status": 429, "detail":
            "too many certificates (5) already issued for this exact set of domains in the last 168h0m0s, retry after 2026-12-19 10:00:00 UTC: see https://letsencrypt.org/docs/rate-limits/"}"#;
        let in_words = Some("2026-12-19T10:00:00Z".parse().unwrap());
        let in_header = Some("2026-12-19T09:00:00Z".parse().unwrap());
        let header = LastResponse {
            again: in_header,
            ..LastResponse::default()
        };
        for (response, until) in [(LastResponse::default(), in_words), (header, in_header)] {
            let (failure, _) = failed(problem(limit), OrderStep::Place, &response);
            assert_eq!(failure, OrderFailure::RateLimited { until });
        }
    }

    #[test]
    fn a_page_of_a_proxy_is_told_by_its_status() {
        let page = || Error::Json(serde_json::from_str::<u8>("<html>").unwrap_err());
        let again = Some("2026-12-19T09:00:00Z".parse().unwrap());
        let response = |status| LastResponse {
            again,
            status: Some(status),
            url: "https://ca.example.org/dir".to_owned(),
            is_late: false,
        };
        for (error, status, failure, words) in [
            (
                page(),
                503,
                OrderFailure::Unreachable,
                "answers 503 Service Unavailable",
            ),
            (
                page(),
                429,
                OrderFailure::RateLimited { until: again },
                "answers 429 Too Many Requests",
            ),
            (
                problem(r#"{"message": "no"}"#),
                502,
                OrderFailure::Unreachable,
                "answers 502 Bad Gateway",
            ),
            (
                Error::Str("error response from newNonce resource"),
                429,
                OrderFailure::RateLimited { until: again },
                "answers 429",
            ),
            (
                page(),
                200,
                OrderFailure::Unreachable,
                "not as an ACME server does",
            ),
        ] {
            let response = response(StatusCode::from_u16(status).unwrap());
            let (seen, why) = failed(error, OrderStep::Place, &response);
            assert_eq!(seen, failure, "{why}");
            assert!(
                why.starts_with("https://ca.example.org/dir ") && why.contains(words),
                "{why}"
            );
        }
    }
}
