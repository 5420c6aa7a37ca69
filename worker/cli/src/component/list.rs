//! `windlass component list`.

use windlass_operations::console::Console as _;
use windlass_operations::copies::catalog::{ComponentCatalog, FixKind};
use windlass_operations::copies::installed::{InstalledCopy, Lineage};
use windlass_operations::copies::update::CopyUpdater;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::terminal::Layout;
use windlass_service::json_output::{CopyState, ListedComponent, MissingFix};

use super::report;
use crate::Exit;
use crate::output::Output;

pub(super) fn run(output: &Output, updater: &CopyUpdater<'_, '_>) -> anyhow::Result<Exit> {
    let CopyUpdater {
        catalog, copies, ..
    } = *updater;
    let available = catalog
        .names()
        .filter(|name| copies.iter().all(|copy| copy.name != *name))
        .map(|name| ListedComponent {
            name: name.to_owned(),
            state: CopyState::Available,
            modified: false,
            base: None,
            base_is_guessed: false,
            description: catalog.definition(name).map(|found| found.description),
            missing_fixes: Vec::new(),
            pinned: false,
        });
    let present = copies.iter().map(|copy| listed(catalog, copy));
    let components: Vec<ListedComponent> = present.chain(available).collect();
    output.result(&components, || text(updater, &components, &output.layout()))?;
    Ok(Exit::Done)
}

fn listed(catalog: &ComponentCatalog, copy: &InstalledCopy<'_>) -> ListedComponent {
    let state = match copy.lineage {
        Lineage::Newer => CopyState::Newer,
        Lineage::Unrelated => CopyState::Yours,
        _ if copy.is_outdated => CopyState::Outdated,
        _ => CopyState::Current,
    };
    let base = match &copy.lineage {
        Lineage::Known(base) | Lineage::Guessed(base) => base.release,
        Lineage::Unreleased(_) | Lineage::Newer | Lineage::Unrelated => None,
    };
    let fixes = copy.missing_fixes(catalog).into_iter();
    let fixes = fixes.map(|fix| MissingFix {
        id: fix.id.clone(),
        security: fix.kind == FixKind::Security,
        problem: fix.problem.clone(),
    });
    ListedComponent {
        name: copy.name.clone(),
        state,
        modified: copy.is_modified,
        base: base.map(str::to_owned),
        base_is_guessed: matches!(copy.lineage, Lineage::Guessed(_)),
        description: None,
        missing_fixes: fixes.collect(),
        pinned: copy.is_pinned,
    }
}

fn text(updater: &CopyUpdater<'_, '_>, components: &[ListedComponent], layout: &Layout) -> String {
    let outdated = components.iter();
    let outdated = outdated.filter(|component| component.state == CopyState::Outdated);
    let outdated_message = |headline: String| {
        Message::new(Level::Attention, headline)
            .option(Step::new("See what is new:").command("windlass component diff --new"))
            .option(Step::new("Merge it in:").command("windlass component update"))
    };
    let mut message = match outdated.count() {
        0 => Message::new(Level::Fine, "No component is outdated."),
        1 => outdated_message("1 component is outdated.".to_owned()),
        count => outdated_message(format!("{count} components are outdated.")),
    };
    let release = updater.pin.as_ref().map(|pin| pin.release.as_str());
    message
        .about
        .extend(release.map(|release| Text::fill("cluster.yaml pins Windlass {}.", [release])));
    message.options.extend(report::pin_option(updater));
    let rows: Vec<[String; 4]> = components.iter().flat_map(rows).collect();
    let table = layout.table(["COMPONENT", "STATE", "BASE", "NOTES"], &rows);
    layout.with_details(&message, &table)
}

/// Further notes get rows of their own.
fn rows(component: &ListedComponent) -> Vec<[String; 4]> {
    let state = match component.state {
        CopyState::Current => "current",
        CopyState::Outdated => "outdated",
        CopyState::Newer => "newer",
        CopyState::Yours => "yours",
        CopyState::Available => "available",
    };
    let modified = if component.modified { ", modified" } else { "" };
    let base = match (component.state, &component.base) {
        (CopyState::Newer | CopyState::Yours | CopyState::Available, _) => String::new(),
        _ if component.pinned => "pinned".to_owned(),
        (_, None) => "unreleased".to_owned(),
        (_, Some(base)) if component.base_is_guessed => format!("{base}?"),
        (_, Some(base)) => base.clone(),
    };
    let fixes = component.missing_fixes.iter().map(|fix| {
        let kind = if fix.security { "security: " } else { "" };
        format!("{kind}{}", fix.problem)
    });
    let mut notes = component.description.clone().into_iter().chain(fixes);
    let name = component.name.clone();
    let note = notes.next().unwrap_or_default();
    let mut rows = vec![[name, format!("{state}{modified}"), base, note]];
    rows.extend(notes.map(|note| [String::new(), String::new(), String::new(), note]));
    rows
}
