//! Tells the owner what a command has understood, which data has no volume, and which releases interrupt the site.

use std::fmt::Write as _;
use std::path::Path;

use windlass_model::finding::{Finding, Findings, Severity};
use windlass_model::model::Model;
use windlass_model::model::stack::{Replacement, Service, ServiceKind, Stack};
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::terminal::Layout;

use crate::app::derive::StackDraft;
use crate::app::names::folder_of;
use crate::app::options::AppDatabase;
use crate::app::proposal::AppProposal;
use crate::app::source::folder::read_text;
use crate::remote_worker::deploy_step;
use crate::setup::{dns_records, git};

/// Prints the result of `app add`.
pub(super) fn report(
    draft: &StackDraft<'_>,
    proposal: &AppProposal,
    after: &Model,
    push_sources: Option<Step>,
) {
    let (session, app) = (draft.session, &proposal.app);
    let (layout, has_tls) = (session.console().layout(), after.cluster.acme.is_some());
    let scheme = if has_tls { "https" } else { "http" };
    let urls = app
        .site
        .hosts
        .iter()
        .map(|host| format!("{scheme}://{host}"));
    let headline =
        Text::fill("Added {} for ", [format!("stacks/{}", app.name)]).join(Text::list(urls, 3));
    let mut message = Message::new(Level::Fine, headline.words(". No machine has changed yet."));
    let warnings = Vec::from_iter(proposal.warnings.iter().chain(&draft.warnings));
    if !warnings.is_empty() {
        message = message.about(Text::told("Read the warnings below."));
    }
    let records = dns_changes(&layout, &draft.before, after, &mut message);
    if has_tls && git::run(session.repo(), &["remote"]).is_ok_and(|remotes| remotes.is_empty()) {
        message = message.step(Step::new("Install the worker:").command("windlass worker install"));
    }
    message.steps.extend(push_sources);
    message
        .steps
        .push(deploy_step(session, proposal.options.no_commit));
    let stack = after.stack(&app.name);
    let mut details = stack
        .map(|it| understood(&layout, draft, proposal, it))
        .unwrap_or_default();
    details.extend(
        warnings
            .into_iter()
            .map(|it| layout.beside("warning: ", it)),
    );
    let text = layout.with_details(&message, &format!("{details}\n{records}"));
    session.console().text(&text);
}

/// Returns the table of the DNS records that change, and adds their step to the message.
pub(super) fn dns_changes(
    layout: &Layout,
    before: &Model,
    after: &Model,
    message: &mut Message,
) -> String {
    let [old, new] = [before, after].map(dns_records::needed);
    let records = dns_records::changes(layout, &old, &new);
    if !records.is_empty() {
        let step = Step::new("Set the DNS records below, and verify them:");
        message.steps.push(step.command("windlass doctor --dns"));
    }
    records
}

/// The table, and the sentences below it.
fn understood(
    layout: &Layout,
    draft: &StackDraft<'_>,
    proposal: &AppProposal,
    stack: &Stack,
) -> String {
    let (app, main) = (&proposal.app, proposal.app.main_service());
    let folders = stack
        .services
        .get(main)
        .map(Service::persistent_paths)
        .unwrap_or_default();
    let mut rows = proposal.rows.clone();
    for &folder in &folders {
        let known = proposal.volume_rows.get(folder).cloned();
        let [value, source] = known.unwrap_or_else(|| [folder.to_owned(), proposal.file.clone()]);
        rows.push(["kept folder".to_owned(), value, source]);
    }
    if folders.is_empty() {
        rows.push(["kept folders", "none found", "set with --volume NAME:PATH"].map(str::to_owned));
    }
    let mut corrections = Text::fill(
        "To correct a row, give its option to `windlass app set {}`.",
        [&app.name],
    );
    if !proposal.options.no_commit {
        corrections =
            corrections.words(" To add the application again, first run `git reset --keep HEAD~`.");
    }
    let mut notes = vec![corrections];
    if !proposal.options.settings.wants_database()
        && app.database_kind() == Some(AppDatabase::PostgresCluster)
        && !draft
            .before
            .nodes
            .values()
            .any(|it| it.has_role("postgresql"))
    {
        notes.push(Text::told(
            "The database is of the kind postgres-cluster, which installs PostgreSQL and etcd on the nodes so that it can fail over. \
             The light choice is a container: add the application again with `--database postgres`.",
        ));
    }
    notes.extend(draft.all_notes());
    notes.push(match folders.is_empty() {
        true => Text::fill(
            "{} has no volume, so each release or restart loses the files that it writes.",
            [main],
        ),
        false => Text::fill(
            "Each release or restart loses the files that {} writes outside ",
            [main],
        )
        .join(Text::list(folders, 5))
        .ended(),
    });
    notes.extend(interruptions(stack, |service| {
        let name = service.name.as_str();
        name == app.site.service || name == main || stack.servers.contains_key(name)
    }));
    let notes = String::from_iter(notes.iter().map(|note| layout.paragraph(note)));
    layout.table(["WHAT", "VALUE", "FROM"], &rows) + "\n" + &notes
}

/// A sentence for each service that `counts`, and that is down while it is replaced.
pub(super) fn interruptions(stack: &Stack, counts: impl Fn(&Service) -> bool) -> Vec<Text> {
    let (mut sentences, mut servers) = (Vec::new(), Vec::new());
    for (name, service) in stack.services.iter().filter(|(_, it)| counts(it)) {
        let has_several = service.kind == ServiceKind::Published && service.nodes.len() > 1;
        match stack.replacement.get(name).filter(|_| !has_several) {
            None | Some(Replacement::Beside) => {}
            Some(Replacement::Server) => servers.push(name),
            Some(Replacement::Volume) => sentences.push(
                Text::fill("Each release interrupts {}, which stops first because it writes to a volume. ", [name])
                    .words("If two containers can share those files, give it `deploy: { update_config: { order: start-first } }`."),
            ),
            Some(_) => sentences.push(Text::fill("Each release interrupts {}, which stops first.", [name])),
        }
    }
    if !servers.is_empty() {
        let start = Text::from("A database or cache is down while a change replaces it: ");
        sentences.push(start.join(Text::list(servers, 5)).ended());
    }
    sentences
}

/// Whether a change has caused this warning. Lines move, so only the findings' files are compared.
pub(super) fn is_new(finding: &Finding, before: &Findings) -> bool {
    let file = |finding: &Finding| finding.at.as_ref().map(|at| at.file.clone());
    finding.severity == Severity::Warning
        && !before
            .iter()
            .any(|old| old.message == finding.message && file(old) == file(finding))
}

/// Lists findings in the application's own files, whose lines may hold passwords and are not shown.
pub(super) fn listed(label: &str, findings: &[Finding]) -> String {
    let mut text = String::new();
    for finding in findings {
        let place = finding.at.as_ref().map(|at| match at.line {
            0 => format!("{}: ", at.file),
            line => format!("{}:{line}: ", at.file),
        });
        let _ = writeln!(
            text,
            "{label}[{}]: {}",
            finding.code,
            clean(&(place.unwrap_or_default() + &finding.message))
        );
        text.extend(
            finding
                .hint
                .iter()
                .map(|hint| format!("  help: {}\n", clean(hint))),
        );
    }
    text
}

/// Moves a finding from the stack's `folder`, which is not written yet, to the owner's Compose file.
pub(super) fn relocate(finding: &mut Finding, folder: &str, edited: &str, file: &Path) {
    let dir = folder_of(file);
    let moved = |text: &str| {
        text.replace(&format!("{folder}/compose.yaml"), &file.to_string_lossy())
            .replace(folder, &dir.to_string_lossy())
    };
    finding.message = moved(&finding.message);
    finding.hint = finding
        .hint
        .as_deref()
        .map(|hint| moved(hint).replace(".env, which Git must not ignore", ".env"));
    let Some(at) = &mut finding.at else { return };
    at.file = moved(&at.file);
    let original = read_text(Path::new(&at.file)).unwrap_or_default();
    let line = edited
        .lines()
        .nth(at.line.saturating_sub(1) as usize)
        .unwrap_or_default();
    let key = |line: &str| line.split([':', '=']).next().map(str::to_owned);
    let similar = (1_u32..)
        .zip(original.lines())
        .filter(|(_, other)| key(other) == key(line));
    at.line = similar
        .min_by_key(|(number, other)| (*other != line, number.abs_diff(at.line)))
        .map_or(0, |(number, _)| number);
}
