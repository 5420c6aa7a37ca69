//! The hours of each day in which only urgent notifications are sent.

use jiff::civil::Time;
use schemars::JsonSchema;
use serde::Deserialize;

/// From one time of the day to another, also over midnight: `22:00-07:00`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
#[schemars(with = "String")]
pub struct QuietHours {
    from: Time,
    until: Time,
}

impl QuietHours {
    pub fn contains(self, time: Time) -> bool {
        if self.from < self.until {
            self.from <= time && time < self.until
        } else {
            self.from <= time || time < self.until
        }
    }
}

impl TryFrom<String> for QuietHours {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let time = |text: &str| Time::strptime("%H:%M", text.trim()).ok();
        let times = text.split_once('-');
        match times.and_then(|(from, until)| time(from).zip(time(until))) {
            Some((from, until)) if from != until => Ok(Self { from, until }),
            _ => Err("write two different times of the day: `22:00-07:00`".to_owned()),
        }
    }
}
