//! One notification as plain text. It has only the public parts of a message, because a target is
//! another party's server.

use std::fmt::Write as _;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;
use windlass_report::report::escape::{clean, clean_lines};
use windlass_report::report::message::{Level, Message, Text};
use windlass_report::report::public::Public as _;

/// In bytes. With title and link, a text stays below the 4096 of ntfy and Telegram.
const LONGEST_TITLE: usize = 200;
const LONGEST_TEXT: usize = 3000;

/// Also the webhook's JSON, and what its template sees. Texts that do not apply are empty.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notification {
    /// The same in every attempt, so that a receiver can ignore a repetition.
    pub id: String,
    pub time: Timestamp,
    pub cluster: String,
    pub change: NotificationChange,
    pub kind: String,
    pub subject: String,
    pub level: NotificationLevel,
    /// It passes quiet hours.
    pub urgent: bool,
    pub title: String,
    pub text: String,
    pub link: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NotificationChange {
    Opened,
    StillOpen,
    Resolved,
    /// A roll succeeded, and nothing had failed before it.
    RolledOut,
    Summary,
    Test,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NotificationLevel {
    Fine,
    Attention,
    Trouble,
}

impl Notification {
    pub fn new(
        change: NotificationChange,
        cluster: &str,
        message: &Message,
        time: Timestamp,
    ) -> Self {
        let message = message.public();
        let headline = clean(&message.headline.plain());
        let title = match cluster {
            "" => headline.clone(),
            cluster => format!("[{cluster}] {headline}"),
        };
        let mut lines = Vec::from_iter((title.len() > LONGEST_TITLE).then_some(headline));
        lines.extend(message.about.iter().map(Text::plain));
        for step in message.steps.iter().chain(&message.options) {
            lines.push(step.text.plain());
            lines.extend(step.command.iter().map(|own| format!("  {}", clean(own))));
        }
        Self {
            id: Uuid::new_v4().simple().to_string(),
            time,
            cluster: cluster.to_owned(),
            change,
            kind: String::new(),
            subject: String::new(),
            level: match message.level {
                Level::Fine => NotificationLevel::Fine,
                Level::Attention => NotificationLevel::Attention,
                Level::Trouble => NotificationLevel::Trouble,
            },
            urgent: false,
            title: cut(&title, LONGEST_TITLE),
            text: cut(&clean_lines(&lines.join("\n")), LONGEST_TEXT),
            link: String::new(),
        }
    }

    /// What `windlass notify test` sends.
    pub fn test(public_url: Option<&str>, time: Timestamp) -> Self {
        let message = Message::new(Level::Fine, "This is a test of Windlass's notifications.")
            .about("An operator ran \"windlass notify test\".")
            .about("Nothing needs to be done.");
        Self::new(NotificationChange::Test, "", &message, time).linked(public_url, "/")
    }

    #[must_use]
    pub(crate) fn linked(mut self, public_url: Option<&str>, path: &str) -> Self {
        if let Some(url) = public_url {
            self.link = format!("{}{path}", url.trim_end_matches('/'));
        }
        self
    }

    /// From 0, good news, to 3, trouble that cannot wait.
    pub(crate) fn loudness(&self) -> usize {
        match (self.level, self.urgent) {
            (NotificationLevel::Fine, _) => 0,
            (_, true) => 3,
            (NotificationLevel::Attention, false) => 1,
            (NotificationLevel::Trouble, false) => 2,
        }
    }

    /// For targets that show the title apart. Never empty, which several of them refuse.
    pub(crate) fn body(&self) -> String {
        match (self.text.as_str(), self.link.as_str()) {
            ("", "") => self.title.clone(),
            ("", only) | (only, "") => only.to_owned(),
            (text, link) => format!("{text}\n{link}"),
        }
    }

    /// Title, text and link in about `most` bytes; only the text is cut.
    pub fn whole(&self, most: usize) -> String {
        let room = most.saturating_sub(self.title.len() + self.link.len() + 2);
        let mut whole = self.title.clone();
        for part in [&cut(&self.text, room), &self.link] {
            if !part.is_empty() {
                // Writing to a String cannot fail.
                let _ = write!(whole, "\n{part}");
            }
        }
        whole
    }
}

/// At most `most` bytes, with a mark where something is missing.
pub(crate) fn cut(text: &str, most: usize) -> String {
    if text.len() <= most {
        return text.to_owned();
    }
    let end = text.floor_char_boundary(most.saturating_sub('…'.len_utf8()));
    format!("{}…", &text[..end])
}
