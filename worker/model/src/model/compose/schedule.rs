//! Translates cron's schedules to systemd's.

use jiff::tz::TimeZoneDatabase;

use super::units::Unit;

pub(super) const SCHEDULE: Unit<String> = Unit {
    parse: on_calendar,
    hint: "write `@daily` or cron's five fields, and optionally a time zone: `\"30 3 * * mon-fri Europe/Berlin\"`. \
           Restrict the day of the month or the weekday, not both",
};

const WEEKDAYS: [&str; 7] = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
const MONTHS: [&str; 12] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
];

fn on_calendar(text: &str) -> Option<String> {
    let mut fields: Vec<&str> = text.split_whitespace().collect();
    let prefix = fields.first()?.split_once('=');
    let zone = match prefix {
        Some(("TZ" | "CRON_TZ", zone)) => {
            fields.remove(0);
            zone
        }
        _ if matches!(fields.len(), 2 | 6) => fields.pop()?,
        _ => "UTC",
    };
    let zone = TimeZoneDatabase::bundled().get(zone).ok()?;
    let [minute, hour, day, month, weekday] = match fields[..] {
        ["@hourly"] => ["0", "*", "*", "*", "*"],
        ["@daily" | "@midnight"] => ["0", "0", "*", "*", "*"],
        ["@weekly"] => ["0", "0", "*", "*", "0"],
        ["@monthly"] => ["0", "0", "1", "*", "*"],
        ["@yearly" | "@annually"] => ["0", "0", "1", "1", "*"],
        _ => fields.try_into().ok()?,
    };
    // Cron runs when either of the two matches, systemd when both do.
    let weekdays = match (day, weekday) {
        (_, "*") => String::new(),
        ("*", _) => {
            let days = values(weekday, 0, 7, &WEEKDAYS)?;
            let days = (1..=7).filter(|day| days.contains(day) || days.contains(&(day % 7)));
            days.map(|day| WEEKDAYS[day % 7])
                .collect::<Vec<_>>()
                .join(",")
                + " "
        }
        _ => return None,
    };
    let first_day = *values(day, 1, 31, &[])?.first()?;
    let lengths = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
    let months = values(month, 1, 12, &MONTHS)?;
    months
        .iter()
        .find(|month| first_day <= lengths[*month - 1])?;
    Some(format!(
        "{weekdays}*-{}-{} {}:{}:00 {}",
        listed(month, 1, 12, &MONTHS)?,
        listed(day, 1, 31, &[])?,
        listed(hour, 0, 23, &[])?,
        listed(minute, 0, 59, &[])?,
        zone.iana_name()?
    ))
}

fn listed(field: &str, least: usize, most: usize, names: &[&str]) -> Option<String> {
    if field == "*" {
        return Some(field.to_owned());
    }
    let values = values(field, least, most, names)?.into_iter();
    let values: Vec<String> = values.map(|value| format!("{value:02}")).collect();
    Some(values.join(","))
}

fn values(field: &str, least: usize, most: usize, names: &[&str]) -> Option<Vec<usize>> {
    let number = |word: &str| {
        let named = names.iter().position(|it| it.eq_ignore_ascii_case(word));
        let number = named
            .map(|index| index + least)
            .or_else(|| word.parse().ok());
        number.filter(|number| (least..=most).contains(number))
    };
    let mut values = std::collections::BTreeSet::new();
    for part in field.split(',') {
        let (range, step) = part.split_once('/').unwrap_or((part, "1"));
        let (first, last) = match range.split_once('-') {
            Some((first, last)) => (number(first)?, number(last)?),
            None if range == "*" => (least, most),
            None if part.contains('/') => (number(range)?, most),
            None => (number(range)?, number(range)?),
        };
        let step = step
            .parse()
            .ok()
            .filter(|step| *step > 0 && first <= last)?;
        values.extend((first..=last).step_by(step));
    }
    Some(values.into_iter().collect())
}
