//! The keys of `notify`, and the checks that their types cannot express. The keys of each kind of
//! target are in its file in `notify/targets`.

use std::collections::BTreeSet;
use std::path::PathBuf;

use jiff::tz::TimeZone;
use schemars::JsonSchema;
use serde::Deserialize;
use windlass_model::codes::definitions::WRONG_VALUE;
use windlass_model::finding::{Finding, Findings};
use windlass_model::model::scalars::Seconds;
use windlass_model::yaml::At;

use crate::notify::quiet_hours::QuietHours;
use crate::notify::target::TargetMistake;
use crate::notify::targets::TargetConfig;

/// Where and when the worker sends notifications.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NotifyConfig {
    /// Each target gets every notification.
    #[serde(default)]
    pub targets: Vec<At<TargetConfig>>,
    /// Lets an external monitor detect a dead worker.
    pub heartbeat: Option<At<HeartbeatConfig>>,
    /// Announces every successful roll, not only the first after a failure.
    #[serde(default)]
    pub success: bool,
    /// Daily quiet hours, such as `22:00-07:00`. Only urgent notifications are sent then, and a
    /// summary follows.
    pub quiet: Option<QuietHours>,
    /// The time zone of `quiet` and of summaries, such as `Europe/Berlin`. Default: the machine's.
    pub time_zone: Option<At<String>>,
    /// The hourly limit over all clusters, counted separately for rolls and alerts. The rest goes
    /// into a summary. Urgent alerts have no limit.
    #[serde(default = "default_per_hour")]
    pub per_hour: At<u16>,
}

/// A URL that the worker requests regularly while everything is healthy.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HeartbeatConfig {
    /// A file with the URL, which is requested with GET.
    pub url_file: PathBuf,
    /// The monitor's interval. Requests are sent after five sixths of it, plus up to 2 seconds.
    #[serde(default = "default_every")]
    pub every: Seconds,
    /// Keeps sending while a cluster has alerts. Otherwise the monitor raises its alarm then too,
    /// even in quiet hours.
    #[serde(default)]
    pub despite_concerns: bool,
    /// Allows plain HTTP to another machine, in a network that you trust.
    #[serde(default)]
    pub unencrypted: bool,
}

fn default_per_hour() -> At<u16> {
    At::nowhere(10)
}

fn default_every() -> Seconds {
    Seconds::new(60)
}

impl NotifyConfig {
    pub(crate) fn zone(&self) -> TimeZone {
        let named = self.time_zone.as_ref();
        let named = named.and_then(|name| TimeZone::get(name).ok());
        named.unwrap_or_else(TimeZone::system)
    }

    /// All files with secrets.
    pub(crate) fn files(&mut self) -> Vec<&mut PathBuf> {
        let targets = self.targets.iter_mut().flat_map(|own| own.value.files());
        let heartbeat = self.heartbeat.iter_mut();
        let heartbeat = heartbeat.map(|own| &mut own.value.url_file);
        targets.chain(heartbeat).collect()
    }
}

pub(super) fn check(config: &At<NotifyConfig>, file: &str, findings: &mut Findings) {
    if config.targets.is_empty() && config.heartbeat.is_none() {
        let finding = Finding::error(WRONG_VALUE, "`notify` has no targets");
        let hint = "add `targets` or `heartbeat`, or remove `notify`";
        findings.push(finding.at(config.location(file)).hint(hint));
    }
    check_notify(config, file, findings);
}

/// The checks that `worker.yaml` and `notify.yaml` share.
pub(crate) fn check_notify(config: &NotifyConfig, file: &str, findings: &mut Findings) {
    let mut wrong = |place: At<()>, mistake: TargetMistake| {
        let at = mistake.at.unwrap_or(place).location(file);
        let finding = Finding::error(WRONG_VALUE, mistake.message);
        findings.push(finding.at(at).hint(mistake.hint));
    };
    let mut names = BTreeSet::new();
    for target in &config.targets {
        if let Err(mistake) = target.check() {
            wrong(target.with(()), mistake);
        } else if !names.insert(target.name()) {
            let message = format!("two targets are named {}", target.name());
            let mistake = TargetMistake::new(message, "give each a `name` of its own");
            wrong(target.with(()), mistake);
        }
    }
    if let Some(zone) = &config.time_zone
        && TimeZone::get(zone).is_err()
    {
        let hint = "write a name such as `Europe/Berlin` or `UTC`";
        let mistake = TargetMistake::new("there is no time zone of this name", hint);
        wrong(zone.with(()), mistake);
    }
    if config.per_hour.value == 0 {
        let mistake = TargetMistake::new(
            "`per_hour` would block every notification",
            "write `per_hour: 10`",
        );
        wrong(config.per_hour.with(()), mistake);
    }
    if let Some(heartbeat) = &config.heartbeat
        && heartbeat.every.get() == 0
    {
        let mistake = TargetMistake::new("`every` must be longer than 0 s", "write `every: 60s`");
        wrong(heartbeat.with(()), mistake);
    }
}
