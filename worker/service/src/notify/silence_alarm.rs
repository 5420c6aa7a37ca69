//! A message that an ntfy server delivers unless the worker keeps postponing it, and when the worker
//! does so.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::Path;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

const FILE: &str = "silence-alarms.json";
/// ntfy.sh accepts 250 messages a day from one address, and each postponement counts. This takes 96.
const INTERVAL: SignedDuration = SignedDuration::from_mins(15);
/// How late a postponement may be: long enough for a reboot or an upgrade.
const GRACE: SignedDuration = SignedDuration::from_mins(10);
/// ntfy looks for messages that are due every 10 seconds.
const DISPATCH: SignedDuration = SignedDuration::from_secs(30);
const RETRY: SignedDuration = SignedDuration::from_mins(1);
/// ntfy.sh bans an address that repeats refused requests quickly.
const RETRY_REFUSED: SignedDuration = SignedDuration::from_mins(5);
const RETRY_UNSUPPORTED: SignedDuration = SignedDuration::from_hours(1);

/// How the server answered a postponement.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum ScheduleAnswer {
    Scheduled,
    Unanswered,
    Refused,
    /// The server is too old, and has scheduled nothing.
    Unsupported,
    /// The server took the message without its sequence, so each repetition could be an alarm.
    Unconfirmed,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SilenceAlarm {
    /// The server's name or address.
    pub(super) host: String,
    /// ntfy replaces the scheduled message that has the same.
    pub(super) sequence: String,
    /// When the server delivers the message; `None` while it has none.
    pub(super) due: Option<Timestamp>,
    pub(super) last_attempt: Option<(Timestamp, ScheduleAnswer)>,
    /// When an alarm was delivered whose end has not been announced yet.
    pub(super) delivered: Option<Timestamp>,
}

/// By the digest of their topics' addresses.
pub(super) type SilenceAlarms = BTreeMap<String, SilenceAlarm>;

/// For each of so many topics at one server, which share its daily limit.
pub(super) fn delay(topics: usize) -> SignedDuration {
    INTERVAL * i32::from(u8::try_from(topics).unwrap_or(u8::MAX)) + GRACE
}

impl SilenceAlarm {
    pub(super) fn new(host: &str) -> Self {
        Self {
            host: host.to_owned(),
            sequence: new_sequence(),
            due: None,
            last_attempt: None,
            delivered: None,
        }
    }

    pub(super) fn is_scheduled(&self, now: Timestamp) -> bool {
        self.due.is_some_and(|due| now < due)
    }

    /// The next alarm gets another sequence, because a phone would show it as an update of this one.
    pub(super) fn note_delivery(&mut self, now: Timestamp) {
        if let Some(due) = self.due.take_if(|due| now.duration_since(*due) >= DISPATCH) {
            self.delivered.get_or_insert(due);
            (self.sequence, self.last_attempt) = (new_sequence(), None);
        }
    }

    pub(super) fn needs_postponement(&self, now: Timestamp) -> bool {
        // Whether the server has delivered it is not known until `note_delivery` decides.
        if self.due.is_some_and(|due| due <= now) {
            return false;
        }
        let Some((at, answer)) = self.last_attempt else {
            return true;
        };
        let pause = match answer {
            ScheduleAnswer::Scheduled => self.due.unwrap_or(at).duration_since(at) - GRACE,
            ScheduleAnswer::Unanswered => RETRY,
            ScheduleAnswer::Refused => RETRY_REFUSED,
            ScheduleAnswer::Unsupported => RETRY_UNSUPPORTED,
            ScheduleAnswer::Unconfirmed => return false,
        };
        // The server's clock is not set back with this machine's.
        now < at || now.duration_since(at) >= pause
    }

    /// `now`: when the request began.
    pub(super) fn note_answer(
        &mut self,
        answer: ScheduleAnswer,
        delay: SignedDuration,
        now: Timestamp,
    ) {
        self.last_attempt = Some((now, answer));
        if answer == ScheduleAnswer::Scheduled {
            self.due = now.checked_add(delay).ok();
        }
    }
}

fn new_sequence() -> String {
    format!("windlass-{}", Uuid::new_v4().simple())
}

/// Empty if the state directory has none, or they cannot be read.
pub(super) fn load(state: &Path) -> SilenceAlarms {
    let bytes = std::fs::read(state.join(FILE)).unwrap_or_default();
    serde_json::from_slice(&bytes).unwrap_or_default()
}

pub(super) fn save(state: &Path, alarms: &SilenceAlarms) -> anyhow::Result<()> {
    let mut file = tempfile::NamedTempFile::new_in(state)?;
    file.write_all(&serde_json::to_vec(alarms)?)?;
    // The file matters most after a power cut.
    file.as_file().sync_all()?;
    file.persist(state.join(FILE))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::ScheduleAnswer::{Refused, Scheduled, Unanswered, Unconfirmed, Unsupported};
    use super::*;

    fn minute(number: i64) -> Timestamp {
        Timestamp::UNIX_EPOCH + SignedDuration::from_mins(number)
    }

    /// The minutes of a day in which the worker sends a request. `None`: it does not run then.
    fn day(
        alarm: &mut SilenceAlarm,
        topics: usize,
        answer: impl Fn(i64) -> Option<ScheduleAnswer>,
    ) -> Vec<i64> {
        let mut requests = Vec::new();
        for (number, answer) in (0..1440).filter_map(|number| Some((number, answer(number)?))) {
            alarm.note_delivery(minute(number));
            if alarm.needs_postponement(minute(number)) {
                alarm.note_answer(answer, delay(topics), minute(number));
                requests.push(number);
            }
        }
        requests
    }

    #[test]
    fn all_topics_of_a_server_leave_most_of_its_daily_limit_to_alerts() {
        for topics in 1..=4 {
            let mut alarm = SilenceAlarm::new("ntfy.sh");
            assert_eq!(
                day(&mut alarm, topics, |_| Some(Scheduled)).len() * topics,
                96
            );
            assert_eq!(alarm.delivered, None);
        }
    }

    #[test]
    fn nine_minutes_without_the_worker_or_the_server_raise_no_alarm() {
        for (start, during) in (1..=30).flat_map(|it| [(it, None), (it, Some(Unanswered))]) {
            let mut alarm = SilenceAlarm::new("ntfy.sh");
            day(&mut alarm, 1, |number| {
                match (start..start + 9).contains(&number) {
                    true => during,
                    false => Some(Scheduled),
                }
            });
            assert_eq!(alarm.delivered, None, "from minute {start}");
        }
    }

    #[test]
    fn a_delivered_alarm_is_remembered_and_the_next_is_a_new_message() {
        let mut alarm = SilenceAlarm::new("ntfy.sh");
        let first = alarm.sequence.clone();
        let requests = day(&mut alarm, 1, |it| {
            (!(20..60).contains(&it)).then_some(Scheduled)
        });
        assert_eq!(requests[..4], [0, 15, 60, 75]);
        assert_eq!(alarm.delivered, Some(minute(40)));
        assert_ne!(alarm.sequence, first);
    }

    #[test]
    fn a_server_that_schedules_nothing_is_asked_rarely_and_ends_no_alarm() {
        for (answer, requests) in [(Refused, 288), (Unsupported, 24), (Unconfirmed, 1)] {
            let mut alarm = SilenceAlarm::new("ntfy.sh");
            assert_eq!(day(&mut alarm, 1, |_| Some(answer)).len(), requests);
            assert_eq!((alarm.due, alarm.delivered), (None, None));
        }
    }

    #[test]
    fn a_clock_that_is_set_back_delays_no_postponement() {
        let mut alarm = SilenceAlarm::new("ntfy.sh");
        alarm.note_answer(Scheduled, delay(1), minute(60));
        assert!(!alarm.needs_postponement(minute(61)));
        assert!(alarm.needs_postponement(minute(1)));
    }
}
