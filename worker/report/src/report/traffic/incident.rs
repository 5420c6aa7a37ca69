//! The alerts about a rise in a site's failed requests, and about an edge that counts none.

use std::collections::BTreeSet;

use jiff::{Timestamp, ZonedDateTime};
use serde::{Deserialize, Serialize};
use windlass_engine::traffic::{BlamedRelease, OutageCause, TrafficIncident};
use windlass_model::ids::{NodeName, short_commit};
use windlass_model::model::names::Label;
use windlass_model::shell::shell_quote;

use super::failed_of;
use super::route::requests_for;
use crate::report::alert::{Alert, AlertKey, AlertKind};
use crate::report::message::{Level, Message, Step, Text};
use crate::report::times::when;

/// How the blamed release is rolled back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Undo {
    /// The worker does it.
    Automatic,
    /// It brought only new images.
    Application,
    /// It changed settings, and no roll has followed.
    LatestRoll,
    Revert,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrafficAlert {
    pub site: Label,
    /// That defines the site.
    pub file: String,
    pub stack: Option<String>,
    pub incident: TrafficIncident,
    /// Set if the failures began with a release.
    pub undo: Option<Undo>,
}

impl TrafficAlert {
    pub fn key(site: &Label) -> AlertKey {
        AlertKind::Traffic.about(format!("traffic/{site}"))
    }

    pub fn recovery(site: &Label) -> String {
        format!("Requests for {site} no longer fail more often than usual.")
    }

    pub fn alert(&self, now: &ZonedDateTime) -> Alert {
        let (site, TrafficIncident { rise, blamed, .. }) = (&self.site, &self.incident);
        let mut headline = Text::from(format!("{} ", failed_of(rise.after)))
            .join(requests_for(&rise.scope, &rise.worst, site.as_str()))
            .words(" have failed");
        let cause = blamed.as_ref().filter(|blamed| blamed.began_with_it);
        if let Some(blamed) = cause {
            headline = headline.words(" since the release ").join(commit(blamed));
        } else if let Some(outage) = &self.incident.outage {
            headline = headline.words(" since ").join(event(&outage.cause));
        }
        let level = match self.incident.opened_with.mostly_fails() {
            true => Level::Trouble,
            false => Level::Attention,
        };
        let time = |second| when(Timestamp::from_second(second).unwrap_or_default(), now);
        let before = match rise.before.total() {
            0 => "Before that, there were no requests.".to_owned(),
            _ => format!("Before that, {} failed.", failed_of(rise.before)),
        };
        let mut message = Message::new(level, headline.words("."))
            .about(format!("The failures began {}. {before}", time(rise.since)));
        if let Some(blamed) = blamed.as_ref().filter(|_| cause.is_none()) {
            let ended = time(blamed.release.ended);
            let release = Text::from("The release ").join(commit(blamed));
            message = message
                .about(release.words(format!(" was rolled out {ended}, and worked at first.")));
        }
        let message = self.with_advice(message);
        // A release that is named later is news.
        let parts = BTreeSet::from([cause
            .map_or("no release", |it| &it.release.commit)
            .to_owned()]);
        Alert {
            parts,
            ..Alert::new(Self::key(site), message)
        }
    }

    fn with_advice(&self, mut message: Message) -> Message {
        let cause = self.incident.blamed.as_ref().filter(|it| it.began_with_it);
        let undo = cause.zip(self.undo);
        if self.undo == Some(Undo::Automatic) {
            message =
                message.about("The worker rolls that release back, as `traffic.roll_back` asks.");
        }
        if let Some(command) = undo.and_then(|(blamed, undo)| self.undo_command(blamed, undo)) {
            message = message
                .step(Step::new("Roll the release back; data stays as it is:").command(command));
        }
        let has_outage = self.incident.outage.is_some();
        if has_outage {
            let check = Step::new("Check that all nodes and services are back:");
            message = message.step(check.command("windlass status --full"));
        }
        if let Some(stack) = &self.stack {
            let command = format!("windlass app logs {stack}");
            message = message
                .step(Step::new("Find the error in the application's log:").command(command));
        }
        let command = format!("windlass traffic {}", self.site);
        message = message.step(Step::new("See which routes fail:").command(command));
        if let Some(stack) = self
            .stack
            .as_ref()
            .filter(|_| cause.is_none() && !has_outage)
        {
            let command = format!("windlass app releases {stack}");
            message = message.step(Step::new("See which release served then:").command(command));
        }
        message
    }

    /// `app rollback` gets its version, so that running the command twice goes no further back.
    fn undo_command(&self, blamed: &BlamedRelease, undo: Undo) -> Option<String> {
        let (site, former) = (&self.site, short_commit(blamed.release.former.last()?));
        Some(match undo {
            Undo::Automatic => return None,
            Undo::Application => format!(
                "windlass app rollback {} --to {former} --push",
                self.stack.as_ref()?
            ),
            Undo::LatestRoll => "windlass rollback".to_owned(),
            // A roll may have carried several commits, and other sites' changes.
            Undo::Revert => {
                let stack = self.stack.iter().map(|stack| format!(" stacks/{stack}"));
                let paths = format!("{}{}", shell_quote(&self.file), String::from_iter(stack));
                let commit = short_commit(&blamed.release.commit);
                format!(
                    "windlass pull && git diff --binary {commit} {former} -- {paths} | git apply --index \
                     && git commit -m 'Roll {site} back' -- {paths} && git push"
                )
            }
        })
    }
}

fn commit(blamed: &BlamedRelease) -> Text {
    Text::commit(&blamed.release.commit, &blamed.release.subject)
}

fn event(cause: &OutageCause) -> Text {
    match cause {
        OutageCause::Reboot(node) => format!("{node} rebooted").into(),
        OutageCause::LostNode(node) => format!("{node} became unreachable").into(),
        OutageCause::Failover(service) => Text::fill("a failover of {}", [service]),
    }
}

/// An edge answers, but its counter fails.
pub fn uncounted(edge: &NodeName, error: &str) -> Alert {
    let headline =
        format!("The requests at {edge} cannot be counted, so their failures raise no alert.");
    let step = Step::new("Try the counter again:")
        .command("windlass traffic")
        .evidence([error.to_owned()]);
    let message = Message::new(Level::Attention, Text::from(headline)).step(step);
    Alert::new(AlertKind::Vitals.about(format!("requests/{edge}")), message)
}

#[cfg(test)]
mod tests {
    use jiff::tz::TimeZone;
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_release_that_the_failures_began_with_is_to_be_rolled_back() {
        let tally = json!({ "succeeded": 0, "failed": 22 });
        let rise = json!({
            "scope": { "route": "GET /" }, "worst": "GET /", "since": 0, "first_end": 0,
            "last_failure": 0, "before": tally, "after": tally, "is_regression": true,
        });
        let release = json!({
            "result": "rolled-out", "started": 0, "ended": 0, "commit": "b", "subject": "",
            "roll": null, "former": ["a"],
        });
        let blamed = |began: bool| json!({ "release": release, "began_with_it": began });
        let outage = |cause| json!({ "cause": cause, "at": 0 });
        for (key, value, since, commands) in [
            (
                "blamed",
                blamed(true),
                " since the release b",
                "rollback logs hc",
            ),
            ("blamed", blamed(false), "", "logs hc releases"),
            (
                "outage",
                outage(json!({ "reboot": "vps1" })),
                " since vps1 rebooted",
                "--full logs hc",
            ),
            (
                "outage",
                outage(json!({ "failover": "galera" })),
                " since a failover of galera",
                "--full logs hc",
            ),
        ] {
            let incident = json!({ "rise": rise, "opened_with": tally, key: value });
            let found = json!({
                "site": "hc", "file": "", "stack": "hc", "incident": incident, "undo": "application",
            });
            let found: TrafficAlert = serde_json::from_value(found).unwrap();
            let now = Timestamp::UNIX_EPOCH.to_zoned_datetime(TimeZone::UTC);
            let message = found.alert(&now).message;
            let headline = format!("22 of 22 requests for GET / of hc have failed{since}.");
            assert_eq!(message.headline.plain(), headline);
            let steps = message.steps.iter();
            let words = steps.filter_map(|step| step.command.as_ref()?.split(' ').nth(2));
            assert_eq!(Vec::from_iter(words).join(" "), commands, "{headline}");
        }
    }
}
