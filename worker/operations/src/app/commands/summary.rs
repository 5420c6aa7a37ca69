//! Tells the owner what `app add` has understood, what is not kept, and which releases interrupt the site.

use std::fmt::Write as _;
use std::path::Path;

use serde_json::Value;
use windlass_model::finding::Finding;
use windlass_model::model::Model;
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::terminal::Layout;

use crate::app::derive::draft::StackDraft;
use crate::app::names::folder_of;
use crate::app::options::AppDatabase;
use crate::setup::placement::stack;
use crate::app::proposal::AppProposal;
use crate::checkout::Checkout;
use crate::remote_worker::deploy_step;
use crate::setup::{dns_records, git};

pub(crate) fn report(
    session: &Checkout,
    draft: &StackDraft<'_>,
    before: &Model,
    after: &Model,
    push_sources: Option<Step>,
) {
    let (layout, has_tls) = (session.console().layout(), after.cluster.acme.is_some());
    let scheme = if has_tls { "https" } else { "http" };
    let urls = draft
        .args
        .hosts
        .iter()
        .map(|host| format!("{scheme}://{host}"));
    let headline =
        Text::fill("Added {} for ", [format!("stacks/{}", draft.name)]).join(Text::list(urls, 3));
    let mut message = Message::new(Level::Fine, headline.words(". No machine has changed yet."));
    let warnings = Vec::from_iter(draft.proposal.warnings.iter().chain(&draft.warnings));
    if !warnings.is_empty() {
        message = message.about(Text::told("Read the warnings below."));
    }
    let records = dns_records::changes(
        &layout,
        &dns_records::needed(before),
        &dns_records::needed(after),
    );
    if !records.is_empty() {
        let step = Step::new("Set the DNS records below, and verify them:");
        message = message.step(step.command("windlass doctor --dns"));
    }
    if has_tls && git::run(session.repo(), &["remote"]).is_ok_and(|remotes| remotes.is_empty()) {
        message = message.step(Step::new("Install the worker:").command("windlass worker install"));
    }
    message = push_sources
        .into_iter()
        .chain([deploy_step(session, draft.args.no_commit)])
        .fold(message, Message::step);
    let mut details = understood(&layout, draft, before, after);
    for warning in warnings {
        details += &layout.beside("warning: ", warning);
    }
    session
        .console()
        .text(&layout.with_details(&message, &format!("{details}\n{records}")));
}

/// The table, and the sentences below it.
fn understood(layout: &Layout, draft: &StackDraft<'_>, before: &Model, after: &Model) -> String {
    let (stack, proposal) = (stack(after, &draft.name), draft.proposal);
    let rows = proposal.rows.iter().cloned();
    let rows = Vec::from_iter(rows.chain(folder_rows(stack, proposal)));
    let mut details = layout.table(["WHAT", "VALUE", "FROM"], &rows) + "\n";
    let mut corrections = Text::fill(
        "To correct a row, give its option to `windlass app set {}`.",
        [&draft.name],
    );
    if !draft.args.no_commit {
        corrections =
            corrections.words(" To add the application again, first run `git reset --keep HEAD~`.");
    }
    details += &layout.paragraph(&corrections);
    if proposal.is_database_guessed
        && draft.args.database == Some(AppDatabase::PostgresCluster)
        && !before
            .nodes
            .values()
            .any(|node| node.has_role("postgresql"))
    {
        details += &layout.paragraph(&Text::told(
            "The database is of the kind postgres-cluster, which installs PostgreSQL and etcd on the nodes so that it can fail over. \
             The light choice is a container: add the application again with `--database postgres`.",
        ));
    }
    let serving = |name: &str| {
        name == proposal.site.0
            || proposal
                .application
                .first()
                .is_some_and(|main| main == name)
            || stack["servers"].get(name).is_some()
    };
    for note in draft
        .notes
        .iter()
        .chain(&kept(stack, &proposal.application))
        .chain(&interruptions(stack, serving))
    {
        details += &layout.paragraph(note);
    }
    details
}

/// The paths at which a service's writes outlast its container.
pub(crate) fn kept_folders(service: &Value) -> Vec<&str> {
    let mounts = service["mounts"].as_array().into_iter().flatten();
    let lasting = mounts.filter(|mount| {
        mount["read_only"] != true
            && mount["source"]
                .as_str()
                .is_some_and(|source| !source.is_empty())
    });
    lasting
        .filter_map(|mount| mount["target"].as_str())
        .collect()
}

fn folder_rows(stack: &Value, proposal: &AppProposal) -> Vec<[String; 3]> {
    let main = proposal.application.first().map_or("", String::as_str);
    let folders = kept_folders(&stack["services"][main]).into_iter();
    let mut rows = Vec::from_iter(folders.map(|folder| {
        let known = proposal.kept_folders.get(folder).cloned();
        let (value, source) = known.unwrap_or_else(|| (folder.to_owned(), proposal.file.clone()));
        ["kept folder".to_owned(), value, source]
    }));
    if rows.is_empty() {
        rows.push(["kept folders", "none found", "set with --volume NAME:PATH"].map(str::to_owned));
    }
    rows
}

fn kept(stack: &Value, application: &[String]) -> Option<Text> {
    let main = application.first()?;
    let folders = kept_folders(&stack["services"][main]);
    Some(if folders.is_empty() {
        Text::fill(
            "{} has no volume, so each release or restart loses the files that it writes.",
            [main],
        )
    } else {
        Text::fill(
            "Each release or restart loses the files that {} writes outside ",
            [main],
        )
        .join(Text::list(folders, 5))
        .ended()
    })
}

/// A sentence for each of these services that is down while it is replaced.
pub(crate) fn interruptions(stack: &Value, counts: impl Fn(&str) -> bool) -> Vec<Text> {
    let reasons = stack["replacement"].as_object().into_iter().flatten();
    let (mut sentences, mut servers) = (Vec::new(), Vec::new());
    for (name, reason) in reasons.filter(|(name, reason)| counts(name) && *reason != "beside") {
        let service = &stack["services"][name];
        if service["kind"] == "published" && !service["nodes"][1].is_null() {
            continue;
        }
        match reason.as_str() {
            Some("server") => servers.push(name),
            Some("volume") => sentences.push(
                Text::fill("Each release interrupts {}, which stops first because it writes to a volume. ", [name])
                    .words("If two containers can share those files, give it `deploy: { update_config: { order: start-first } }`."),
            ),
            _ => sentences.push(Text::fill("Each release interrupts {}, which stops first.", [name])),
        }
    }
    if !servers.is_empty() {
        sentences.push(
            Text::from("A database or cache is down while a change replaces it: ")
                .join(Text::list(servers, 5))
                .ended(),
        );
    }
    sentences
}

/// Findings in the application's own files, whose lines may hold passwords and are not shown.
pub(crate) fn listed(label: &str, findings: &[Finding]) -> String {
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
pub(crate) fn relocate(finding: &mut Finding, folder: &str, edited: &str, file: &Path) {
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
    let original = super::folder::read_text(Path::new(&at.file)).unwrap_or_default();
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
