//! `windlass diff`: what merging one revision into another would change. It begins as the comment
//! under a pull request does, and merges and checks as a preview does, but contacts no node.

use std::collections::{BTreeMap, BTreeSet};

use windlass_adapters::git::merge::Merged;
use windlass_engine::effects;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::{Inventory, Plan, harm};
use windlass_model::codes::plan::SILENCED;
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::Severity;
use windlass_model::ids::NodeName;
use windlass_operations::console::Console as _;
use windlass_operations::setup::dns_records;
use windlass_report::preview::{
    Against, CommentLimits, ForgeKind, Preview, PullRequest, Verdict, built_in, describe_merge,
};
use windlass_report::report::alike::NodeAddresses;
use windlass_report::report::conflict::{self, ConflictDiff};
use windlass_report::report::diff::{self, FileDiff, Fingerprints};
use windlass_report::report::effects::lines;
use windlass_report::report::message::{Message, Step, Text};
use windlass_report::report::terminal::Layout;
use windlass_report::report::{alike, commands};
use windlass_service::pipeline::offline_plan;
use windlass_service::pipeline::prepare::{PreparedCommit, RenderedCommit};
use windlass_service::preview::added_findings::without_warnings_of;
use windlass_service::preview::assemble;

use super::session::Session;
use super::{Exit, diff_update, outdated, stack_warnings};

/// Further changes for the outside are counted.
const MOST_CHANGES: usize = 12;

type Diffs = BTreeMap<NodeName, Vec<FileDiff>>;

pub(super) async fn run(
    session: &Session<'_>,
    base: Option<&str>,
    head: Option<&str>,
    is_full: bool,
) -> anyhow::Result<Exit> {
    let base = base.unwrap_or("HEAD");
    let old = session.render(Some(base))?;
    let mut preview = begun(base, &old)?;
    let merged = match session.merged(base, head)? {
        Merged::Clean { snapshot, .. } => snapshot,
        Merged::Conflicted { files, diffs } => {
            return conflicted(session, preview, files, &diffs);
        }
    };
    let mut new = session.render_snapshot(merged.into())?;
    session.examine(&mut new, Some(base)).await?;
    if head.is_none() {
        new.findings
            .extend(stack_warnings::ignored(session, &new.snapshot));
    }
    let Some(rendered) = new.sound().cloned() else {
        return refused(session, preview, &new);
    };
    // A merge that repairs a broken base is accepted, although there is nothing to compare it with.
    let before = old.sound().unwrap_or(&rendered);
    let mut plan = offline_plan::plan(before, &rendered, &new.snapshot.subject);
    let result = (&*rendered.model, &*rendered.bundle);
    harm::add_warnings(&mut plan, &before.model, result);
    let of_data = stack_warnings::changed_since(session, base, &new);
    new.findings.extend(of_data.clone());
    new.findings.extend(plan.findings.clone());
    let added = without_warnings_of(new.findings.clone(), &old.findings);
    new.findings
        .extend(harm::predicted(&rendered.model, &added));
    new.findings = std::mem::take(&mut new.findings).sorted();
    if new.findings.has_errors() {
        return refused(session, preview, &new);
    }
    let silenced = added.into_iter().filter(|found| found.code == SILENCED);
    let leading = of_data.into_iter().chain(silenced).collect();
    assemble::findings(&mut preview, &leading, &new.snapshot);
    let diffs = compared(&mut preview, before, &rendered, &plan);
    let mut edits = String::new();
    if !is_full && !session.output.is_json() {
        edits = diff_update::fold(session, &mut preview, &old, &new)?;
    }
    let mut message = described(&preview);
    let provenance = outdated::provenance(session.built_in(), &old.snapshot, &new.snapshot)?;
    message.about.extend(provenance);
    message.steps.extend(unused_records(before, &rendered));
    let verdict = message.headline.plain();
    if session.output.annotated(&new.findings, &verdict)? {
        return Ok(Exit::Done);
    }
    if session.output.is_json() {
        session.show(&new);
    }
    session.output.result(&diffs, || {
        let layout = session.output.layout();
        let nodes = alike::addresses(&rendered.model);
        let details = text(&preview, &edits, &nodes, &layout) + &session.listed(&new);
        layout.with_details(&message, &details)
    })?;
    Ok(Exit::Done)
}

/// Records outside of the repository's zones keep pointing at the nodes after their site is gone.
fn unused_records(old: &RenderedCommit, new: &RenderedCommit) -> Option<Step> {
    let names = |commit: &RenderedCommit| -> BTreeSet<String> {
        let records = dns_records::needed(&commit.model);
        records.into_keys().map(|(name, _)| name).collect()
    };
    let mut unused = &names(old) - &names(new);
    for host in new.model.sites.values().flat_map(|site| site.held()) {
        unused.remove(host.as_str());
    }
    let text =
        Text::from("Afterwards delete the records of ").join(Text::list(&unused, MOST_CHANGES));
    (!unused.is_empty()).then(|| Step::new(text.words(" at your DNS provider.")))
}

/// The preview that a pull request with this base would get, as far as the base decides it.
fn begun(base: &str, old: &PreparedCommit) -> anyhow::Result<Preview> {
    let cluster = match &old.rendered {
        Some(rendered) => rendered.model.cluster.name.clone(),
        // Only what people type under a pull request contains it.
        None => "cluster".parse()?,
    };
    let pull_request = PullRequest {
        number: 0,
        head: String::new(),
        base: old.snapshot.commit.clone(),
        branch: base.to_owned(),
    };
    let mut preview = Preview::new(cluster, pull_request, Verdict::NoChange);
    let mut findings = old.findings.iter();
    let error = findings.find(|finding| finding.severity == Severity::Error);
    preview.broken = error.map(|error| error.message.clone());
    Ok(preview)
}

/// Adds what changes to the preview, and returns the files' differences.
fn compared(
    preview: &mut Preview,
    old: &RenderedCommit,
    new: &RenderedCommit,
    plan: &Plan,
) -> Diffs {
    let diffs = differences(old, new);
    if preview.broken.is_some() {
        return diffs;
    }
    preview.commands = commands::changes(
        &commands::of_bundle(&old.bundle),
        &commands::of_bundle(&new.bundle),
    );
    preview.effects =
        effects::between_commits((&old.model, &old.bundle), (&new.model, &new.bundle));
    let shown = effects::shown_between(&old.bundle.remarks, &new.bundle.remarks);
    preview.effects.extend(shown);
    let before = Inventory::before(&old.model, &new.model);
    let after = Inventory::from_model(&new.model);
    let inventories = (Some(&before), &after);
    assemble::planned(preview, plan, inventories, Against::Base, &diffs);
    preview.alike = alike::groups(&preview.diffs, &alike::addresses(&new.model));
    // A turn without a file installs packages.
    let verdict = Verdict::of_plan(plan);
    preview.verdict = verdict.with(&preview.commands, new.bundle.releases.len());
    diffs
}

fn differences(old: &RenderedCommit, new: &RenderedCommit) -> Diffs {
    let (old, new) = (&old.bundle.releases, &new.bundle.releases);
    // A new key for every run: fingerprints show whether two contents in one output are equal, and
    // nothing more.
    let key = uuid::Uuid::new_v4().into_bytes();
    let nodes = new.keys().chain(old.keys()).map(|node| {
        let (before, after) = (old.get(node), new.get(node));
        let files = diff::releases(before, after, &Fingerprints(&key));
        (node.clone(), files)
    });
    nodes.filter(|(_, files)| !files.is_empty()).collect_map()
}

/// The sentences of the comment, without what people can type there.
fn described(preview: &Preview) -> Message {
    Message {
        options: Vec::new(),
        ..describe_merge(preview, &CommentLimits::for_forge(ForgeKind::Gitea))
    }
}

/// First what the outside sees, then the owner's `edits` of updated components, the files and
/// commands, and last what is folded.
fn text(preview: &Preview, edits: &str, nodes: &NodeAddresses, layout: &Layout) -> String {
    let mut text = layout.changes(&lines(&preview.effects, MOST_CHANGES));
    if !text.is_empty() {
        text.push('\n');
    }
    text.push_str(edits);
    let mut files = preview.diffs.clone();
    files.retain(|shared| !built_in::is_folded(shared.file.note.as_deref()));
    text.push_str(&diff::shared_text(&files, nodes, layout.colour));
    let mut changed = preview.commands.clone();
    changed.retain(|command| !built_in::is_folded(command.note.as_deref()));
    text.push_str(&commands::text_of(&changed, layout.colour));
    let folded = built_in::lines(preview);
    if !folded.is_empty() {
        text.push_str(&layout.paragraph(&built_in::heading()));
        text.push_str(&format!("  {}\n\n", folded.join("\n  ")));
    }
    text
}

fn conflicted(
    session: &Session<'_>,
    mut preview: Preview,
    files: Vec<String>,
    diffs: &[ConflictDiff],
) -> anyhow::Result<Exit> {
    let findings = assemble::conflicts(&files);
    (preview.verdict, preview.broken) = (Verdict::Conflicted { files }, None);
    let message = described(&preview);
    let verdict = message.headline.plain();
    if !session.output.annotated(&findings, &verdict)? {
        let layout = session.output.layout();
        session.output.result(&Outcome::Refused { findings }, || {
            let branch = &preview.pull_request.branch;
            layout.with_details(&message, &conflict::text(diffs, branch, &layout))
        })?;
    }
    Ok(Exit::Findings)
}

fn refused(
    session: &Session<'_>,
    mut preview: Preview,
    new: &PreparedCommit,
) -> anyhow::Result<Exit> {
    preview.broken = None;
    assemble::findings(&mut preview, &new.findings, &new.snapshot);
    // What a pull request's author would do is no help here: the errors follow.
    let message = Message {
        steps: Vec::new(),
        ..described(&preview)
    };
    let verdict = message.headline.plain();
    if session.output.annotated(&new.findings, &verdict)? {
        return Ok(Exit::Findings);
    }
    session.refused(new, &message)
}
