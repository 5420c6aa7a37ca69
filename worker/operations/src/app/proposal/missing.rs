//! What neither the options nor the application's files tell. The owner is asked, or gets one error for all of it.

use std::fmt::Write as _;
use std::path::PathBuf;

use anyhow::{Context as _, Result, anyhow, bail};
use windlass_model::model::compose_syntax::is_password;
use windlass_model::secrets::SecretText;
use windlass_report::report::escape::clean;

use crate::app::compose::secrets::is_secret;
use crate::app::options::AddOptions;
use crate::console::Console;
use crate::shell_word::quoted;

pub(crate) enum MissingAnswer {
    Host,
    File(Vec<String>),
    /// All of them, and the advised value.
    Profiles(Vec<String>, String),
    /// The services and ports that could serve it, and the file that was read.
    Site(Vec<(String, u16)>, String),
    EnvFile(PathBuf),
    Variable {
        name: String,
        is_required: bool,
    },
}

impl MissingAnswer {
    /// The problem, and the options that solve it.
    fn explained(&self) -> (String, String) {
        match self {
            Self::Host => (
                "the site needs a host name".to_owned(),
                "--host HOST".to_owned(),
            ),
            Self::File(files) => (
                format!(
                    "several files could describe the application: {}",
                    files.join(", ")
                ),
                format!("--file {}", quoted(&files[0])),
            ),
            Self::Profiles(all, advised) => (
                format!(
                    "every service has a profile, and none is active: {}",
                    all.join(", ")
                ),
                format!("-e COMPOSE_PROFILES={}", quoted(advised)),
            ),
            Self::Site(choices, file) => {
                let options =
                    Vec::from_iter(choices.iter().map(|(service, port)| {
                        format!("--service {} --port {port}", quoted(service))
                    }));
                match options.first() {
                    Some(first) => (
                        format!(
                            "in {file}, several ports could serve the site: `{}`",
                            options.join("` or `")
                        ),
                        first.clone(),
                    ),
                    None => (
                        format!(
                            "{file} does not tell on which port the container serves HTTP: give --port"
                        ),
                        "--port PORT".to_owned(),
                    ),
                }
            }
            Self::EnvFile(path) => (
                format!(
                    "there is no {} and no sample of it: create it, or give its variables as options",
                    path.display()
                ),
                "--env-file FILE".to_owned(),
            ),
            Self::Variable { name, is_required } => explained_variable(name, *is_required),
        }
    }

    /// Returns false if there is no answer.
    fn ask(&self, console: &dyn Console, args: &mut AddOptions) -> Result<bool> {
        let question = clean(&match self {
            Self::Host => "The site's host name:".to_owned(),
            Self::File(files) => format!("Which file ({})?", files.join(", ")),
            Self::Profiles(all, _) => format!("Which profiles ({})?", all.join(",")),
            Self::Site(choices, file) if choices.is_empty() => format!("The HTTP port of {file}:"),
            Self::Site(choices, _) => {
                let choices = choices
                    .iter()
                    .map(|(service, port)| format!("{service}:{port}"));
                format!(
                    "Which serves the site ({})?",
                    Vec::from_iter(choices).join(", ")
                )
            }
            Self::EnvFile(_) => return Ok(false),
            Self::Variable { name, .. } => format!("The value of {name}:"),
        })
        .to_string();
        let is_secret = matches!(self, Self::Variable { name, .. } if is_password(name, "text"));
        let may_be_empty = matches!(
            self,
            Self::Variable {
                is_required: false,
                ..
            }
        );
        let answer = if is_secret {
            console.ask_secret(&question)
        } else {
            console.ask(&question)
        };
        let Some(answer) = answer.filter(|text| may_be_empty || !text.is_empty()) else {
            return Ok(false);
        };
        self.record(answer, is_secret, args)?;
        Ok(true)
    }

    fn record(&self, answer: String, is_secret: bool, args: &mut AddOptions) -> Result<()> {
        match self {
            Self::Host => args
                .settings
                .hosts
                .push(answer.parse().map_err(|why| anyhow!("{why}"))?),
            Self::File(_) => args.source.file = Some(answer),
            Self::Profiles(..) => args
                .variables
                .plain
                .push(("COMPOSE_PROFILES".to_owned(), answer)),
            Self::Site(..) => {
                let (service, port) = answer
                    .rsplit_once(':')
                    .map_or((None, &*answer), |(service, port)| (Some(service), port));
                args.settings.port = Some(port.parse().context("the port must be a number")?);
                args.settings.service = service
                    .map(str::to_owned)
                    .or_else(|| args.settings.service.take());
            }
            Self::Variable { name, .. } if is_secret && !answer.is_empty() => args
                .variables
                .secrets
                .push((name.clone(), SecretText::new(&answer))),
            Self::Variable { name, .. } => args.variables.plain.push((name.clone(), answer)),
            Self::EnvFile(_) => {}
        }
        Ok(())
    }
}

fn explained_variable(name: &str, is_required: bool) -> (String, String) {
    let is_secret = is_password(name, "text");
    let ways = if is_secret {
        "--secret or --generate"
    } else {
        "-e"
    };
    let (empty, option) = match (is_required, is_secret) {
        (false, _) => (
            ", or leave it empty as Compose would",
            format!("-e {name}="),
        ),
        (true, true) => ("", format!("--secret {name}")),
        (true, false) => ("", format!("-e {name}=VALUE")),
    };
    (
        format!("the variable {name} has no value: set it with {ways}{empty}"),
        option,
    )
}

/// Adds the first answer to the options, because the further questions may depend on it.
pub(crate) fn resolve(
    missing: &[MissingAnswer],
    console: &dyn Console,
    args: &mut AddOptions,
) -> Result<()> {
    if let Some(first) = missing.first()
        && first.ask(console, args)?
    {
        return Ok(());
    }
    let (mut text, mut command) = (
        String::new(),
        Vec::from_iter(args.typed.iter().map(|word| without_secret(word))),
    );
    for (problem, options) in missing.iter().map(MissingAnswer::explained) {
        writeln!(text, "- {problem}")?;
        // These options cannot be repeated.
        for option in options.replace(" --", "\n--").lines() {
            let flag = option
                .split(' ')
                .next()
                .filter(|flag| !["-e", "--secret"].contains(flag));
            if !command
                .iter()
                .any(|word| word.split([' ', '=']).next() == flag)
            {
                command.push(option.to_owned());
            }
        }
    }
    bail!(
        "the application's files do not tell everything, so nothing was changed\n{text}Complete the command:\n  windlass {}",
        command.join(" ")
    )
}

/// A word of the command line. The shell is to take a password from its own variable.
pub(super) fn without_secret(word: &str) -> String {
    let assignment = word
        .strip_prefix("--env=")
        .or_else(|| word.strip_prefix("-e"))
        .unwrap_or(word);
    match assignment.split_once('=') {
        Some((name, value)) if is_secret(name, value) && !name.starts_with('-') => {
            format!("{}\"${{{name}:?}}\"", &word[..word.len() - value.len()])
        }
        _ => Vec::from_iter(word.splitn(2, '=').map(quoted)).join("="),
    }
}
