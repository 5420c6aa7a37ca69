//! The starter repository with further files, rendered and checked as `windlass check` does it.

use std::path::{Path, PathBuf};

use tokio_util::sync::CancellationToken;
use windlass_adapters::check::{CheckCache, Checker, Sandbox};
use windlass_adapters::git::checkout::snapshot_worktree;
use windlass_adapters::secrets::{self, Directories};
use windlass_model::finding::Findings;
use windlass_model::model;
use windlass_model::release::Bundle;
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_render::check::lead_to_owner;
use windlass_render::component;
use windlass_render::render::{self, Inputs, RenderCache};

pub(crate) const WILDCARD: (&str, &str) = (
    "certificates/wildcard.yaml",
    "names: [\"*.example.org\", example.org, \"*.app.example.org\"]\n",
);

pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

#[derive(Clone)]
pub(crate) struct Repository {
    pub(crate) snapshot: Snapshot,
    materials: RenderSecrets,
}

impl Repository {
    pub(crate) fn starter() -> Self {
        Self::at(&root().join("repo-template"))
    }

    pub(crate) fn at(folder: &Path) -> Self {
        Self {
            snapshot: snapshot_worktree(folder).unwrap(),
            materials: secrets::load(&Directories::default()).unwrap().0,
        }
    }

    pub(crate) fn with(mut self, files: &[(&str, &str)]) -> Self {
        for (path, text) in files {
            let entry = SnapshotEntry::File(text.as_bytes().into());
            self.snapshot.entries.insert((*path).to_owned(), entry);
        }
        self
    }

    pub(crate) fn without_component(mut self, name: &str) -> Self {
        let folder = format!("components/{name}/");
        let entries = &mut self.snapshot.entries;
        entries.retain(|path, _| !path.starts_with(&folder));
        self
    }

    pub(crate) fn text(&self, path: &str) -> String {
        String::from_utf8(self.snapshot.file(path).unwrap().to_vec()).unwrap()
    }

    pub(crate) fn edited(self, path: &str, from: &str, to: &str) -> Self {
        let text = self.text(path);
        assert!(text.contains(from), "{path} lacks {from:?}");
        self.with(&[(path, &text.replace(from, to))])
    }

    pub(crate) fn with_secret(mut self, name: &str, text: &str) -> Self {
        self.materials
            .secrets
            .insert(name.to_owned(), SecretText::new(text));
        self
    }

    /// The worker has yet to order this certificate.
    pub(crate) fn waiting_for(mut self, certificate: &str) -> Self {
        self.materials.pending.insert(certificate.to_owned());
        self
    }

    /// Without the findings about stand-ins.
    pub(crate) fn render(&self) -> (Option<Bundle>, Findings) {
        let snapshot = &self.snapshot;
        let loaded = model::load(snapshot);
        let (components, mut findings) = component::load(snapshot);
        findings.extend(loaded.findings);
        let Some(model) = loaded.model.filter(|_| !findings.has_errors()) else {
            return (None, findings);
        };
        let inputs = Inputs {
            snapshot,
            model: &model,
            components: &components,
            materials: &self.materials,
        };
        let rendered = render::render(inputs, &mut RenderCache::default());
        let missing = rendered
            .bundle
            .as_ref()
            .map(|own| own.incomplete.as_slice())
            .unwrap_or_default();
        findings.extend(
            rendered
                .findings
                .into_iter()
                .filter(|own| !missing.contains(own)),
        );
        (rendered.bundle, findings)
    }

    pub(crate) fn bundle(&self) -> Bundle {
        let (bundle, findings) = self.render();
        bundle.unwrap_or_else(|| panic!("{findings:#?}"))
    }

    pub(crate) fn file(&self, node: &str, path: &str) -> String {
        let bundle = self.bundle();
        let path: windlass_model::ids::NodePath = path.parse().unwrap();
        String::from_utf8(bundle.releases[node].contents[&path].to_vec()).unwrap()
    }

    /// All findings, with those of the real programs.
    pub(crate) async fn check(&self, cache: &CheckCache) -> Findings {
        let (bundle, mut findings) = self.render();
        let Some(bundle) = bundle else {
            return findings;
        };
        let (checker, cancel) = (Checker::new(Sandbox::default()), CancellationToken::new());
        let found = checker.run(&bundle, cache, &|_| (), &cancel).await.unwrap();
        let again = |snapshot: &Snapshot| {
            let snapshot = snapshot.clone();
            Self {
                snapshot,
                ..self.clone()
            }
            .render()
            .0
        };
        let base = Snapshot::of_texts("none", []);
        findings.extend(lead_to_owner(found, &base, &self.snapshot, &bundle, again));
        findings
    }
}

/// A line for each: severity, code, place, message and hint.
pub(crate) fn lines(findings: &Findings) -> String {
    let lines = findings.iter().map(|own| {
        let at = own.at.as_ref().unwrap();
        let (word, hint) = (own.severity.word(), own.hint.as_deref().unwrap_or_default());
        format!(
            "{word} {} {}:{} {} | {hint}\n",
            own.code, at.file, at.line, own.message
        )
    });
    lines.collect()
}
