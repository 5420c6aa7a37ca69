//! The reply to an operator who asks for a renewal: the worker orders now, or why it waits.

use jiff::{Timestamp, ZonedDateTime};
use windlass_model::acme::{OrderFailure, OrderHistory, due};
use windlass_model::model::names::Label;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::times::moment;

use super::manager::{CertificateManager, DesiredCertificates};

/// A requested order that has to wait.
#[derive(Debug)]
pub struct PutOff {
    at: Timestamp,
    why: String,
    /// `--force` would order at once.
    has_choice: bool,
}

impl CertificateManager {
    /// Whether earlier failures delay the requested order.
    pub async fn put_off(
        &self,
        picture: &DesiredCertificates,
        name: &Label,
        force: bool,
    ) -> anyhow::Result<Option<PutOff>> {
        let Some(wanted) = picture.ordered.get(name) else {
            return Ok(None);
        };
        let mut known = self.history(wanted).await?;
        known.asked = true;
        let now = Timestamp::now();
        let next = |known: &OrderHistory| due(wanted, known, now).filter(|due| due.at > now);
        let mut forced = known.clone();
        let is_limit = |failure: &OrderFailure| matches!(failure, OrderFailure::RateLimited { .. });
        forced.failures.retain(|failed| is_limit(&failed.failure));
        let at_once = next(&forced).is_none();
        let known = if force { forced } else { known };
        let last = known.failures.iter().chain(&known.limits);
        let last = last.max_by_key(|failed| failed.at);
        Ok(next(&known).map(|due| PutOff {
            at: due.at,
            why: last.map_or_else(String::new, |failed| failed.why.clone()),
            has_choice: at_once && !force,
        }))
    }
}

impl PutOff {
    pub fn message(&self, name: &Label, now: &ZonedDateTime) -> Message {
        let at = moment(self.at, now);
        let headline = format!("{name} waits until {at}, because the last attempt failed.");
        let message = Message::new(Level::Attention, headline);
        let message = match self.why.as_str() {
            "" => message,
            why => message.about(Text::sentence(why)),
        };
        if self.has_choice {
            let force = format!("windlass cert renew {name} --force");
            message.option(Step::new("Retry now:").command(force))
        } else {
            message.about("This is the CA's rate limit, which also applies to --force.")
        }
    }
}
