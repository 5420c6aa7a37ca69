//! The top of every view: the sentence that answers its question, what follows from it, and what to
//! do.

use serde::Serialize;
use windlass_report::report::alert::{Alert, AlertKind};
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Message, Step, Text};

use super::html::{escaped, sentence_for};
use super::layout::Template;
use super::view::PageView;
use crate::overview::alert_class::AlertClass;
use crate::overview::headline::StateMark;
use crate::web::reader::HttpReader;

static TOP: Template = Template::new(include_str!("top.html"));
static ALERT: Template = Template::new(include_str!("alert.html"));

/// Further things that need a person are counted.
const MOST_ALERTS: usize = 20;
const SIGN_IN: &str = r#"<a href="/sign-in">Sign in</a> to see log lines and routes."#;
const NO_SIGN_IN: &str =
    "Log lines and routes need a sign-in, and so <code>api.token_file</code> in worker.yaml.";

/// The fields that end in `html` are markup.
#[derive(Default, Serialize)]
pub(super) struct Top {
    mark: &'static str,
    headline_html: String,
    pub(super) lead_html: String,
    steps: Vec<StepRow>,
    pub(super) buttons_html: String,
    /// When it changes, the view has other blocks: a live page then offers to load it again.
    pub(super) shape: String,
    path: String,
}

#[derive(Serialize)]
struct StepRow {
    text_html: String,
    evidence: Vec<String>,
    command: Option<String>,
}

impl Top {
    pub(super) fn new(view: &PageView, mark: StateMark, message: &Message) -> Self {
        let mut top = Self::for_reader(view.visitor.reader(), mark, message);
        let shown = view.shown(message.clone());
        if (&shown.headline, &shown.steps) != (&message.headline, &message.steps) {
            top.add(match view.visitor.may_sign_in {
                true => SIGN_IN,
                false => NO_SIGN_IN,
            });
        }
        top
    }

    fn for_reader(reader: HttpReader, mark: StateMark, message: &Message) -> Self {
        let message = reader.sees(message.clone());
        let sentence = |text: &Text| sentence_for(reader, text);
        let about: Vec<String> = message.about.iter().map(sentence).collect();
        let headline = sentence(&message.headline);
        Self {
            mark: mark.class(),
            headline_html: headline.strip_suffix('.').unwrap_or(&headline).to_owned(),
            lead_html: about.join(" "),
            steps: message
                .steps
                .iter()
                .map(|step| StepRow::new(reader, step))
                .collect(),
            ..Self::default()
        }
    }

    pub(super) fn plain(mark: StateMark, headline: &Text) -> Self {
        Self::for_reader(
            HttpReader::Anybody,
            mark,
            &Message::new(Level::Fine, headline.clone()),
        )
    }

    pub(super) fn of_alert(view: &PageView, alert: &Alert) -> Self {
        Self {
            buttons_html: buttons(view, alert),
            shape: name(alert),
            path: view.known().alert_path(alert),
            ..Self::new(view, StateMark::of_alert(alert), &alert.message)
        }
    }

    /// For a headline that tells no state.
    pub(super) fn unmarked(self) -> Self {
        Self { mark: "", ..self }
    }

    /// Adds a sentence below the headline.
    pub(super) fn add(&mut self, html: &str) {
        self.lead_html = format!("{} {html}", self.lead_html).trim().to_owned();
    }

    pub(super) fn render(&self) -> anyhow::Result<String> {
        TOP.render(self)
    }
}

impl StepRow {
    fn new(reader: HttpReader, step: &Step) -> Self {
        Self {
            text_html: sentence_for(reader, &step.text),
            evidence: step
                .evidence
                .iter()
                .flat_map(|own| own.lines())
                .map(clean)
                .collect(),
            command: step.command.as_deref().map(clean),
        }
    }
}

/// Each as a block of its own.
pub(super) fn articles(view: &PageView, alerts: &[&Alert]) -> anyhow::Result<String> {
    let shown = alerts.iter().take(MOST_ALERTS);
    let shown = shown.map(|alert| ALERT.render(&Top::of_alert(view, alert)));
    let mut html = shown.collect::<anyhow::Result<String>>()?;
    if alerts.len() > MOST_ALERTS {
        html += &format!("<p>And {} more.</p>", alerts.len() - MOST_ALERTS);
    }
    Ok(html)
}

/// Differs when other things need a person.
pub(super) fn shape<'a>(alerts: impl Iterator<Item = &'a Alert>) -> String {
    let names = alerts.take(MOST_ALERTS).map(|alert| name(alert) + ";");
    names.collect()
}

fn name(alert: &Alert) -> String {
    let kind = AlertClass::of(alert.key.kind);
    format!("{kind:?} {}", alert.key.subject)
}

pub(super) fn link(path: &str, words: &str) -> String {
    format!(r#"<a href="{}">{}</a>"#, escaped(path), escaped(words))
}

fn buttons(view: &PageView, alert: &Alert) -> String {
    let subject = alert.key.subject.as_str();
    match alert.key.kind {
        AlertKind::RolledBack => view.button("Retry", "retry", None),
        AlertKind::Stuck => view.button(
            &format!("Roll {subject} back"),
            "roll-back",
            Some(("node", subject)),
        ),
        AlertKind::Certificate => {
            let all = view
                .known()
                .certificates
                .iter()
                .flat_map(|own| &own.certificates);
            let mut ordered = all.filter(|own| own.due.is_some());
            match ordered.any(|own| own.name.as_str() == subject) {
                true => view.button("Renew now", "renew", Some(("certificate", subject))),
                false => String::new(),
            }
        }
        _ => String::new(),
    }
}
