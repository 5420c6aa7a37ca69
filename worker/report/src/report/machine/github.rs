//! Writes annotations for a GitHub Actions run (Gitea and Forgejo show them as well), one line for
//! each finding. Messages are escaped as the runner unescapes them, so that none can begin another
//! command.

use std::fmt::Write as _;

use windlass_model::finding::Findings;

use super::whole;
use crate::report::escape::clean;

/// `verdict` is the last line, as a notice.
pub fn text(findings: &Findings, verdict: &str) -> String {
    let mut text = String::new();
    for finding in findings {
        let mut place = String::new();
        if let Some(at) = &finding.at {
            _ = write!(place, "file={},", property(&at.file));
            if at.line > 0 {
                _ = write!(place, "line={},", at.line);
            }
            if at.column > 0 {
                _ = write!(place, "col={},", at.column);
            }
        }
        let title = property(finding.code.as_str());
        let message = data(&whole(finding));
        _ = writeln!(
            text,
            "::{} {place}title={title}::{message}",
            finding.severity.word()
        );
    }
    _ = writeln!(text, "::notice title=windlass::{}", data(verdict));
    text
}

/// The only line breaks are those of `whole`, which escapes all others.
fn data(text: &str) -> String {
    text.replace('%', "%25")
        .replace('\r', "%0D")
        .replace('\n', "%0A")
}

fn property(text: &str) -> String {
    data(&clean(text)).replace(':', "%3A").replace(',', "%2C")
}
