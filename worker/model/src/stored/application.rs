//! The application that an entry of `watch` reports on, as the first line of its command.

const NAME: &str = "# application: ";
/// Follows the name. Without it, the first line is an owner's comment.
const WRAPPER: &str = "probe() (\nset -e\n";
/// The agent merges both outputs of a command, so this marks the last line of its standard output.
const VERSION: &str = "version ";

pub(super) fn decode(run: &str) -> Option<&str> {
    let (name, rest) = run.strip_prefix(NAME)?.split_once('\n')?;
    rest.starts_with(WRAPPER).then_some(name)
}

pub(super) fn encode(name: &str, command: &str) -> String {
    format!(
        "{NAME}{name}\n{WRAPPER}{command}\n)\nset +e\noutput=$(probe)\nstatus=$?\n\
         [ -z \"$output\" ] || printf '\\n{VERSION}%s\\n' \"$(printf '%s\\n' \"$output\" | tail -n 1)\"\n\
         exit \"$status\"\n"
    )
}

/// What an entry with `application` printed. Each part may be empty.
#[derive(Debug, Clone, Copy)]
pub struct ApplicationOutput<'a> {
    pub version: &'a str,
    pub reason: &'a str,
}

impl<'a> ApplicationOutput<'a> {
    pub fn parse(output: &'a str) -> Self {
        let last = output.lines().rfind(|line| !line.trim().is_empty());
        let last = last.unwrap_or_default();
        let (version, reason) = match last.strip_prefix(VERSION) {
            Some(line) => line.split_once(": ").unwrap_or((line, "")),
            None => ("", last),
        };
        Self { version, reason }
    }
}
