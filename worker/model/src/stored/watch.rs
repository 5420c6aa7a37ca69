//! The options of an entry of `watch` are stored as comments around its command: the application in
//! the first line, and the others in the last.

use crate::gate::{WRAPPER, WatchOptions};

const APPLICATION: &str = "# application: ";
const OPTIONS: &str = "\n# windlass watch: ";

pub(super) fn encode(run: &str, watch: &WatchOptions) -> String {
    let name = watch.application.as_ref();
    let first = name.map(|name| format!("{APPLICATION}{name}\n"));
    format!("{}{run}{}", first.unwrap_or_default(), last_line(watch))
}

/// Takes only what `encode` gives back, so an owner's comment stays in the command.
pub(super) fn decode(stored: &str) -> (&str, WatchOptions) {
    let (run, mut watch) =
        split_options(stored).unwrap_or_else(|| (stored, WatchOptions::default()));
    let Some((name, run)) = split_application(run) else {
        return (run, watch);
    };
    watch.application = Some(name.to_owned());
    (run, watch)
}

/// Empty if there is no option beside the application.
fn last_line(watch: &WatchOptions) -> String {
    let options = WatchOptions {
        application: None,
        ..watch.clone()
    };
    if options == WatchOptions::default() {
        return String::new();
    }
    format!("{OPTIONS}{}\n", serde_json::json!(options))
}

fn split_options(stored: &str) -> Option<(&str, WatchOptions)> {
    let (run, json) = stored.rsplit_once(OPTIONS)?;
    let options = serde_json::from_str(json).ok()?;
    (stored.strip_prefix(run)? == last_line(&options)).then_some((run, options))
}

fn split_application(stored: &str) -> Option<(&str, &str)> {
    let (name, run) = stored.strip_prefix(APPLICATION)?.split_once('\n')?;
    run.starts_with(WRAPPER).then_some((name, run))
}
