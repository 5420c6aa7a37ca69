//! Why something that a platform's file declares is not taken over.

use std::collections::BTreeSet;

use windlass_report::report::message::Text;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Omission {
    InvalidLine,
    ManualProcess,
    ReplacedProcess,
    Scale,
    Script,
    Addon,
    Scheduler,
    Buildpack,
    WebServer,
    Statics,
    Port,
    Files,
    Unexported,
    NoGuess,
    /// A setting of the platform's machines, proxy or catalogue.
    Setting,
}

impl Omission {
    /// The warning, unless the application behaves the same without these.
    pub(crate) fn explained(self, file: &str, names: &BTreeSet<String>) -> Option<Text> {
        let why = match self {
            Self::InvalidLine => "A process is written as `NAME: COMMAND`.",
            Self::ManualProcess => {
                "Such a process is run manually, or only for development. If it must always run, see `windlass help background-jobs`."
            }
            Self::ReplacedProcess => "Another declaration replaces it.",
            Self::Scale => {
                "Each process runs once, or on each node if it serves the site. See `windlass help app-commands` to scale it."
            }
            Self::Script => {
                "Such a script often loads sample data. If it is needed, run it once with `windlass app run`."
            }
            Self::Addon => "An add-on ends with the old application, so replace it first.",
            Self::Scheduler => {
                "Only the platform's dashboard lists its jobs. Add each as in `windlass help background-jobs`."
            }
            Self::Buildpack => {
                "If the application needs what a buildpack installs, add that to its Dockerfile."
            }
            Self::WebServer => "The Dockerfile configures the web server instead.",
            Self::Statics => "The application must serve these files itself.",
            Self::Port => {
                "Only the site's port is published. For others, see `windlass help forwards`."
            }
            Self::Files => {
                "Mount these files as `configs` or `secrets`: see `windlass help compose`."
            }
            Self::Unexported => {
                "The exported variables show that the old application runs without them. To set one, use `windlass app env`."
            }
            Self::NoGuess => "The reason is --no-guess.",
            Self::Setting => return None,
        };
        let lead = Text::fill("Not taken over from {}: ", [file]);
        Some(
            lead.join(Text::list(names, 20))
                .words(". ")
                .join(Text::told(why)),
        )
    }
}
