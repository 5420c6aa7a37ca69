//! Finds the commit of its own repository that each application runs, and since when.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Result;
use windlass_engine::releases::{AppFiles, AppHistory, AppVersion, BranchHistory as _, stack_of};
use windlass_model::release::RolledFiles;
use windlass_report::report::message::Text;

use crate::app_history::{ReportedRolls, running_code};
use crate::deploy::fleet::SshFleet;
use crate::deploy::reconciler::Reconciler;

/// Keeps each result until the application's version changes, because a history reads every report's commit.
#[derive(Default)]
pub(super) struct RunningCode {
    settled: BTreeMap<String, (AppVersion, Text)>,
}

impl RunningCode {
    /// By the application's name. It lacks what the mirror lacks, as after a manual roll of another branch.
    pub(super) async fn read(
        &mut self,
        reconciler: &Reconciler<SshFleet>,
        live: &RolledFiles,
    ) -> Result<BTreeMap<String, Text>> {
        let (store, source) = (&reconciler.store, &reconciler.pipeline.source);
        let commit = live.commit.clone();
        let mut names = source
            .with_history(move |history| history.stacks(&commit))
            .await?;
        names.extend(
            live.earlier
                .keys()
                .filter_map(|area| stack_of(area))
                .map(str::to_owned),
        );
        let (mut before, mut code) = (std::mem::take(&mut self.settled), BTreeMap::new());
        let mut changed = Vec::new();
        for name in names {
            let live = live.clone();
            let files = source
                .with_app(&name, move |reader| reader.files(&live))
                .await?;
            let Some(files) = files.filter(|it| it.version.commit.is_some()) else {
                continue;
            };
            match before.remove(&name).filter(|it| it.0 == files.version) {
                Some(known) => {
                    code.insert(name.clone(), known.1.clone());
                    self.settled.insert(name, known);
                }
                None => changed.push((name, files)),
            }
        }
        if changed.is_empty() {
            return Ok(code);
        }
        let reported =
            Arc::new(ReportedRolls::of_worker(store, source, &reconciler.cluster).await?);
        for (name, files) in changed {
            let reported = Arc::clone(&reported);
            let rolls = source
                .with_app(&name, move |reader| reported.of_app(reader))
                .await?;
            let Some(text) = running_code(&AppHistory::derive(&rolls, Some(&files))) else {
                continue;
            };
            // The report with the time may arrive later than the nodes' answer.
            if runs(&AppHistory::derive(&rolls, None), &files) {
                self.settled
                    .insert(name.clone(), (files.version, text.clone()));
            }
            code.insert(name, text);
        }
        Ok(code)
    }
}

fn runs(history: &AppHistory, files: &AppFiles) -> bool {
    let running = history.running();
    running.is_some_and(|it| it.files.version.is_like(&files.version))
}
