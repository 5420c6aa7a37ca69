//! The values of `--since` and `--until`.

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Span, SpanRelativeTo, Timestamp};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TimeArgument {
    Ago(jiff::SignedDuration),
    At(Timestamp),
}

impl TimeArgument {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let days = SpanRelativeTo::days_are_24_hours();
        let ago = text.parse::<Span>().and_then(|span| span.to_duration(days));
        let utc = || {
            text.parse::<DateTime>()
                .and_then(|time| TimeZone::UTC.to_timestamp(time))
        };
        let moment = ago.map(|time| Self::Ago(time.abs()));
        let moment = moment.or_else(|_| text.parse().or_else(|_| utc()).map(Self::At));
        moment.map_err(|_| {
            "write a time ago, such as `30m` or `7d`, or `2027-01-04 12:00` in UTC".to_owned()
        })
    }

    pub(super) fn at(self, now: Timestamp) -> Timestamp {
        match self {
            Self::Ago(time) => now.checked_sub(time).unwrap_or(Timestamp::UNIX_EPOCH),
            Self::At(time) => time,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_a_duration_or_a_date() {
        let now: Timestamp = "2027-01-10T12:00:00Z".parse().unwrap();
        for (text, wanted) in [
            ("90m", "2027-01-10T10:30:00Z"),
            ("1 week", "2027-01-03T12:00:00Z"),
            ("2h ago", "2027-01-10T10:00:00Z"),
            ("2027-01-04", "2027-01-04T00:00:00Z"),
            ("2027-01-04 12:00", "2027-01-04T12:00:00Z"),
            ("2027-01-04T12:00+01:00", "2027-01-04T11:00:00Z"),
        ] {
            assert_eq!(
                TimeArgument::parse(text).unwrap().at(now).to_string(),
                wanted
            );
        }
        for text in ["", "7", "yesterday", "1 month"] {
            assert!(TimeArgument::parse(text).is_err(), "{text}");
        }
    }
}
