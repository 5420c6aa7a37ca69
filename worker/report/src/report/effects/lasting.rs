//! Says how long something lasts, as people do.

/// "an hour", "5 minutes".
pub(super) fn lasting(seconds: u32) -> String {
    match rounded(seconds) {
        (1, "hour") => "an hour".to_owned(),
        (1, unit) => format!("a {unit}"),
        (count, unit) => format!("{count} {unit}s"),
    }
}

/// "another hour", "another 5 minutes".
pub(super) fn another(seconds: u32) -> String {
    match rounded(seconds) {
        (1, unit) => format!("another {unit}"),
        (count, unit) => format!("another {count} {unit}s"),
    }
}

/// Rounded up, so that nobody stops waiting too early. Below two of a unit the next smaller one is
/// counted: 90 minutes.
fn rounded(seconds: u32) -> (u32, &'static str) {
    let units = [(86400, "day"), (3600, "hour"), (60, "minute")];
    let fits = |(length, _): &(u32, &str)| seconds == *length || seconds >= 2 * length;
    match units.into_iter().find(fits) {
        Some((length, unit)) => (seconds.div_ceil(length), unit),
        None => (seconds, "second"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_said_as_people_say_them() {
        let said = [1, 45, 60, 90, 300, 3600, 5400, 9000, 86400, 604_800].map(lasting);
        let expected = [
            "a second",
            "45 seconds",
            "a minute",
            "90 seconds",
            "5 minutes",
            "an hour",
            "90 minutes",
            "3 hours",
            "a day",
            "7 days",
        ];
        assert_eq!(said, expected);
        assert_eq!(
            [3600, 300].map(another),
            ["another hour", "another 5 minutes"]
        );
    }
}
