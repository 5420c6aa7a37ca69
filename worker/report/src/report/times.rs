//! Times as people read them: in the zone of `now`, and no longer than needed.

use jiff::{SignedDuration, Timestamp, ZonedDateTime};

/// So long a weekday is clear.
const WEEK: SignedDuration = SignedDuration::from_hours(6 * 24);

/// "17:19", on another day "Fri 17:19", and after a week "12 December" or "12 December 2027".
pub fn moment(at: Timestamp, now: &ZonedDateTime) -> String {
    let local = at.to_zoned_datetime(now.time_zone().clone());
    let form = if local.date() == now.date() {
        "%H:%M"
    } else if at.duration_since(now.timestamp()).abs() < WEEK {
        "%a %H:%M"
    } else if local.year() == now.year() {
        "%-d %B"
    } else {
        "%-d %B %Y"
    };
    local.strftime(form).to_string()
}

/// The same after a verb: "at 17:19", "on Fri at 17:19", "on 12 December".
pub fn when(at: Timestamp, now: &ZonedDateTime) -> String {
    let moment = moment(at, now);
    match moment.split_once(' ') {
        None => format!("at {moment}"),
        Some((weekday, time)) if time.contains(':') => format!("on {weekday} at {time}"),
        Some(_) => format!("on {moment}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_as_long_as_it_must_be() {
        let zoned =
            |text: &str| -> ZonedDateTime { format!("{text}[Europe/Vienna]").parse().unwrap() };
        let now = zoned("2026-12-18T17:30:00+01:00");
        for (at, short, long) in [
            ("2026-12-18T17:19:03+01:00", "17:19", "at 17:19"),
            ("2026-12-17T23:59:00+01:00", "Thu 23:59", "on Thu at 23:59"),
            ("2026-12-05T08:00:00+01:00", "5 December", "on 5 December"),
            (
                "2025-12-30T08:00:00+01:00",
                "30 December 2025",
                "on 30 December 2025",
            ),
        ] {
            let at = zoned(at).timestamp();
            assert_eq!((&*moment(at, &now), &*when(at, &now)), (short, long));
        }
    }
}
