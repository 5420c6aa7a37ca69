//! `windlass app releases`: an application's history.

use anyhow::{Result, ensure};
use jiff::ZonedDateTime;
use windlass_adapters::git::app_files::AppReader;
use windlass_engine::observed::Observed;
use windlass_engine::releases::{AppHistory, AppRoll, PastRelease};
use windlass_model::model::Model;
use windlass_report::report::applications::ApplicationTable;
use windlass_report::report::message::{Level, Message, Text};
use windlass_report::report::times::moment;
use windlass_service::app_history::running_code;
use windlass_service::json_output::ListedRelease;

use super::delivery::existing;
use crate::app::history::records::{
    AppRecords, HistoryDepth, RecordGap, local_rolls, release_state, sound_model,
};
use crate::app::history::setback::Setback;
use crate::checkout::Checkout;
use crate::runtime::runtime;

const HEAD: [&str; 7] = [
    "COMMIT", "VERSION", "TIME", "AUTHOR", "OUTCOME", "SERVED", "SUBJECT",
];
/// The table has so many releases, and the JSON all.
const MOST_ROWS: usize = 20;
const NONE: &str = "-";

/// The releases, the newest first, and the same as text.
pub fn list(session: &Checkout, name: &str) -> Result<(Vec<ListedRelease>, String)> {
    existing(&*sound_model(session)?, name)?;
    let mut records = AppRecords::read(session, name, HistoryDepth::Whole)?;
    let setback = Setback::of(session, name, &mut records);
    let (history, console) = (&records.history, session.console());
    ensure!(
        records.gap != Some(RecordGap::Unreachable)
            || records.is_confirmed
            || !history.releases.is_empty(),
        "neither a worker nor a node responds, so the releases of {name} are unknown"
    );
    if !records.is_confirmed && !history.releases.is_empty() {
        console.note("These are the rolls from this machine, which no node has confirmed.");
    }
    let releases = history.releases.iter().rev();
    let listed = Vec::from_iter(releases.map(|release| ListedRelease::of(release, history)));
    let (layout, now) = (console.layout(), ZonedDateTime::now());
    let newest = history.releases.iter().rev().take(MOST_ROWS);
    let rows = Vec::from_iter(newest.map(|release| row(release, history, &now)));
    let mut text = match listed.len() {
        0 => format!("{name} has no release yet.\n"),
        1..=MOST_ROWS => layout.table(HEAD, &rows),
        all => {
            let more = format!("`--format json` has all {all} releases.\n");
            layout.table(HEAD, &rows) + more.as_str()
        }
    };
    if let Some(setback) = setback {
        let words = "These commits are not live, and take effect with the next release: ";
        let headline = Text::from(words).join(setback.listed_changes()).ended();
        let step = setback.discard_step("To revert them:");
        text.push('\n');
        text.push_str(&layout.message(&Message::new(Level::Attention, headline).option(step)));
    }
    Ok((listed, text))
}

/// What a worker's machine answers to a checkout, which derives the history.
pub fn rolls(session: &Checkout, name: &str) -> Result<Vec<AppRoll>> {
    let mut reader = AppReader::of_checkout(session.repo(), name)?;
    let reported = runtime()?.block_on(local_rolls(session, &*sound_model(session)?))?;
    Ok(reported.of_app(&mut reader))
}

/// The commit that each application runs, for `status`.
pub async fn running(
    session: &Checkout,
    model: &Model,
    observed: &Observed,
    health: &ApplicationTable,
) -> Vec<Text> {
    let Some(live) = release_state(observed).live else {
        return Vec::new();
    };
    let reported = local_rolls(session, model).await.unwrap_or_default();
    let mut sentences = Vec::new();
    for stack in model.stacks() {
        if let Ok(mut reader) = AppReader::of_checkout(session.repo(), &stack.name)
            && let Some(files) = reader.files(&live).filter(|it| it.version.commit.is_some())
            && let Some(code) = running_code(&AppHistory::derive(
                &reported.of_app(&mut reader),
                Some(&files),
            ))
        {
            sentences.push(health.release_line(&stack.name, &code));
        }
    }
    sentences
}

fn row(release: &PastRelease, history: &AppHistory, now: &ZonedDateTime) -> [String; 7] {
    let files = &release.files;
    let served = match release.served {
        None => NONE.to_owned(),
        Some(_) if history.is_running(release) => "now".to_owned(),
        Some(period) => period.until.map_or_else(
            || "earlier".to_owned(),
            |until| format!("until {}", moment(until, now)),
        ),
    };
    let time = release.roll.as_ref().map(|roll| moment(roll.ended, now));
    [
        format!("{:.7}", files.commit),
        files.version.name.clone(),
        time.unwrap_or_else(|| NONE.to_owned()),
        release.author().unwrap_or(NONE).to_owned(),
        release.fate.word().to_owned(),
        served,
        subject(release, history).to_owned(),
    ]
}

/// A new version is known by its own commit, and any other change by the cluster's.
fn subject<'a>(release: &'a PastRelease, history: &AppHistory) -> &'a str {
    let version = &release.files.version;
    let mut releases = history.releases.iter();
    let first = releases.find(|it| it.files.version.is_like(version));
    let is_new = first.is_some_and(|first| std::ptr::eq(first, release));
    let own = version.subject.as_ref().filter(|_| is_new);
    own.unwrap_or(&release.files.subject)
}
