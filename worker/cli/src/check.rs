//! `windlass check`: loads, cross-checks and renders everything, and runs the checks, which ask the
//! real programs.

use windlass_engine::plan::site_rules;
use windlass_operations::checkout::bundle_of;
use windlass_operations::console::Console as _;
use windlass_report::report::check;

use super::session::Session;
use super::{Exit, outdated, stack_warnings};

pub(super) async fn run(session: &Session<'_>, rev: Option<&str>) -> anyhow::Result<Exit> {
    let mut prepared = session.check(rev).await?;
    let base = rev.map_or_else(|| "HEAD".to_owned(), |rev| format!("{rev}~1"));
    let mut warnings = stack_warnings::changed_since(session, &base, &prepared);
    if rev.is_none() {
        warnings.extend(stack_warnings::ignored(session, &prepared.snapshot));
    }
    if let Some(rendered) = &prepared.rendered
        && rendered
            .model
            .sites
            .values()
            .any(|site| !site.vars.is_empty())
        && let Some((before, _)) = session.last_sound_from(&base)
    {
        warnings.extend(site_rules::find(&before, &rendered.model));
    }
    prepared.findings.extend(warnings);
    let outdated = outdated::advise(
        session.built_in(),
        &prepared.snapshot,
        &mut prepared.findings,
    )?;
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
