//! `windlass check`: loads, cross-checks and renders everything, and runs the checks, which ask the
//! real programs.

use windlass_core::report::check;

use super::session::{Checkout, bundle_of};
use super::{BuiltInFiles, Exit, outdated};

pub(super) async fn run(
    session: &Checkout<'_>,
    files: &BuiltInFiles,
    rev: Option<&str>,
) -> anyhow::Result<Exit> {
    let mut prepared = session.check(rev).await?;
    let outdated = outdated::advise(files, &prepared.snapshot, &mut prepared.findings)?;
    let findings = &prepared.findings;
    let mut message = check::message(bundle_of(&prepared), findings);
    message.about.extend(outdated);
    if !session
        .output
        .annotated(findings, &message.headline.plain())?
    {
        session.output.result(findings, || {
            let layout = session.output.layout();
            layout.with_details(&message, &session.listed(&prepared))
        })?;
    }
    Ok(if findings.has_errors() {
        Exit::Findings
    } else {
        Exit::Done
    })
}
