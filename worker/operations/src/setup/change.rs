//! A change to several files of the checkout. It stays in memory until it is complete and valid,
//! and a failure while writing or committing restores every file.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, Result, anyhow, ensure};
use windlass_adapters::git::built_in::BuiltInComponents as _;
use windlass_adapters::git::checkout;
use windlass_adapters::secrets::{self, age, generate};
use windlass_model::encrypted_secrets::{self, EncryptedSecret, path_of, public_path_of};
use windlass_model::finding::{Findings, Severity};
use windlass_model::model::{self, Model, Recipient};
use windlass_model::pin::{self, PinExpansion};
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::{MAX_DEPTH, MAX_FILES, MAX_TOTAL_BYTES, Snapshot, SnapshotEntry};
use windlass_report::report::findings::{self, Style};

use super::wanted_secrets::wanted;
use super::{git, interruption};
use crate::BuiltInFiles;
use crate::backup::kit_record;
use crate::checkout::Checkout;

#[derive(Clone)]
pub struct RepoChange {
    dir: PathBuf,
    built_in: BuiltInFiles,
    before: Arc<Snapshot>,
    after: Snapshot,
}

/// How to take back one step of `apply`.
enum Undo {
    RemoveFolder(PathBuf),
    RemoveFile(PathBuf),
    Restore(PathBuf, Vec<u8>),
}

impl RepoChange {
    pub fn open(session: &Checkout) -> Result<Self> {
        let mut change = Self::create(session, session.repo());
        change.before = session.snapshot(None)?;
        change.after = Snapshot::clone(&change.before);
        Ok(change)
    }

    /// For a folder that is empty or missing.
    pub(crate) fn create(session: &Checkout, dir: &Path) -> Self {
        interruption::watch(session.shared_console());
        Self {
            dir: dir.to_owned(),
            built_in: session.built_in().clone(),
            before: Arc::default(),
            after: Snapshot::of_texts("worktree", []),
        }
    }

    /// For reading the files of another commit.
    pub(crate) fn showing(&self, after: Snapshot) -> Self {
        Self {
            after,
            ..self.clone()
        }
    }

    /// A further change, to be applied after this one.
    pub(crate) fn continued(&self) -> Self {
        Self {
            before: Arc::new(self.after.clone()),
            ..self.clone()
        }
    }

    pub(crate) fn before(&self) -> &Snapshot {
        &self.before
    }

    pub fn snapshot(&self) -> &Snapshot {
        &self.after
    }

    pub(crate) fn has(&self, path: &str) -> bool {
        self.after.entries.contains_key(path)
    }

    /// The files at or below a path.
    pub(crate) fn below(&self, path: &str) -> Vec<String> {
        let all = self.after.entries.keys();
        all.filter(|file| Path::new(file).starts_with(path))
            .cloned()
            .collect()
    }

    pub(crate) fn put_secret(
        &mut self,
        model: &Model,
        name: &str,
        secret: &SecretText,
    ) -> Result<()> {
        let secret = age::usable(secret.reveal()).with_context(|| name.to_owned())?;
        self.put(&path_of(name), encrypted(model, &secret)?);
        Ok(())
    }

    pub(crate) fn text(&self, path: &str) -> Result<String> {
        let bytes = self.after.file(path).with_context(|| {
            format!("there is no {path} here: go to the cluster repository, or give -C")
        })?;
        String::from_utf8(bytes.to_vec()).with_context(|| format!("{path} is not text"))
    }

    pub fn put(&mut self, path: &str, content: impl AsRef<[u8]>) {
        let entry = SnapshotEntry::File(Arc::from(content.as_ref()));
        self.after.entries.insert(path.to_owned(), entry);
        if path == pin::CLUSTER {
            let written = pin::without_pinned(std::mem::take(&mut self.after));
            self.after = self.built_in.expanded(written);
        }
    }

    pub(crate) fn delete(&mut self, path: &str) {
        self.after.entries.remove(path);
    }

    pub(crate) fn edit(
        &mut self,
        path: &str,
        edit: impl FnOnce(&str) -> Result<String>,
    ) -> Result<()> {
        let edited = edit(&self.text(path)?).with_context(|| path.to_owned())?;
        self.put(path, edited);
        Ok(())
    }

    pub fn model(&self) -> Result<Arc<Model>> {
        let loaded = model::load(&self.after);
        loaded.model.ok_or_else(|| self.refusal(&loaded.findings))
    }

    /// The limits apply while a tree is read, which this one was not.
    fn refuse_oversize(&self) -> Result<()> {
        let paths = || self.after.entries.keys();
        let bytes: usize = paths()
            .filter_map(|path| self.after.file(path))
            .map(<[u8]>::len)
            .sum();
        ensure!(
            paths().len() <= MAX_FILES
                && bytes as u64 <= MAX_TOTAL_BYTES
                && paths().all(|path| path.split('/').count() <= MAX_DEPTH),
            "the repository would exceed {MAX_FILES} files, {} MiB or {MAX_DEPTH} levels of folders; an application can be built from its Git URL instead",
            MAX_TOTAL_BYTES >> 20
        );
        Ok(())
    }

    /// Loads and renders the result.
    pub(crate) fn verify(&self, session: &Checkout) -> Result<()> {
        self.refuse_oversize()?;
        let prepared = session.render_snapshot(Arc::new(self.after.clone()))?;
        if prepared.findings.has_errors() {
            return Err(self.refusal(&prepared.findings));
        }
        Ok(())
    }

    pub(crate) fn refusal(&self, all: &Findings) -> anyhow::Error {
        let errors = all.iter().filter(|it| it.severity == Severity::Error);
        let errors: Findings = errors.cloned().collect();
        let text = findings::text(&errors, &self.after, Style::Plain);
        let verb = if self.paths().is_empty() {
            "have"
        } else {
            "would have"
        };
        anyhow!(
            "the definitions {verb} errors, so nothing was changed\n\n{}",
            text.trim_end()
        )
    }

    /// Generates the secrets that this change makes necessary. One that was missing before may be
    /// a file of the worker.
    pub(crate) fn make_secrets(&mut self, session: &Checkout) -> Result<()> {
        self.make_secrets_and(session, |_| false)
    }

    /// Like `make_secrets`, but `also` selects among the secrets that were missing before.
    pub(crate) fn make_secrets_and(
        &mut self,
        session: &Checkout,
        also: impl Fn(&str) -> bool,
    ) -> Result<()> {
        let model = self.model()?;
        let (given, _) = secrets::load(&session.directories())?;
        let earlier = wanted(&self.before).unwrap_or_default();
        for (name, recipe) in wanted(&self.after)? {
            let exists = self.has(&path_of(&name)) || given.secrets.contains_key(&name);
            let is_in_use = self.has(&public_path_of(&name));
            if exists || (earlier.contains_key(&name) && (is_in_use || !also(&name))) {
                continue;
            }
            let secret = recipe.generate(&name)?;
            self.put(&path_of(&name), encrypted(&model, &secret)?);
            if let Some(public) = generate::public_half(recipe.kind, &secret)? {
                self.put(&public_path_of(&name), public + "\n");
            }
        }
        Ok(())
    }

    /// Encrypts every secret for the recipients that cluster.yaml now has.
    pub(crate) fn reencrypt(&mut self, session: &Checkout) -> Result<()> {
        self.reencrypt_with(|old| {
            age::open(old.armored, session.age_identities())
                .with_context(|| format!("cannot decrypt {} (give --age-identity FILE)", old.path))
        })
    }

    pub(crate) fn reencrypt_with(
        &mut self,
        decrypt: impl Fn(EncryptedSecret<'_>) -> Result<SecretText>,
    ) -> Result<()> {
        let (model, current) = (self.model()?, self.after.clone());
        for old in encrypted_secrets::all(&current) {
            self.put(old.path, encrypted(&model, &decrypt(old)?)?);
        }
        if let Some(record) = kit_record::after_reencryption(&current, &self.after) {
            self.put(kit_record::FILE, record);
        }
        Ok(())
    }

    /// A commit must not take the owner's unfinished edits along.
    pub(crate) fn refuse_uncommitted(&self) -> Result<()> {
        self.refuse_uncommitted_in(&self.paths())
    }

    pub(crate) fn refuse_uncommitted_in(&self, paths: &[&str]) -> Result<()> {
        if paths.is_empty() {
            return Ok(());
        }
        let edited = git::on_paths(&self.dir, &["status", "--short"], paths)?;
        ensure!(
            edited.is_empty(),
            "commit or stash your changes to these files first:\n{edited}"
        );
        Ok(())
    }

    /// Writes the files, commits them if there is a subject, and returns their paths.
    pub fn apply(self, subject: Option<&str>) -> Result<Vec<String>> {
        let paths = self.paths();
        if paths.is_empty() {
            return Ok(Vec::new());
        }
        self.refuse_overwriting(&paths)?;
        interruption::deferred(|| {
            let mut undo = Vec::new();
            let Err(error) = self.write(&paths, subject, &mut undo) else {
                return Ok(());
            };
            let failed = undo.iter().rev().filter(|step| step.run().is_err());
            Err(error.context(match failed.count() {
                0 => "the repository is unchanged",
                _ => "some files could not be restored (see `git status`)",
            }))
        })
        .inspect_err(|_| interruption::give_way())?;
        Ok(paths.into_iter().map(str::to_owned).collect())
    }

    /// The files that change.
    pub(crate) fn paths(&self) -> Vec<&str> {
        let (before, after) = (&self.before.entries, &self.after.entries);
        let all: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
        let pins = [&*self.before, &self.after].map(PinExpansion::of);
        all.into_iter()
            .filter(|path| !pins.iter().flatten().any(|pin| pin.added(path)))
            .filter(|path| before.get(*path) != after.get(*path))
            .map(String::as_str)
            .collect()
    }

    /// The owner may have saved a file while the command waited for an answer.
    fn refuse_overwriting(&self, paths: &[&str]) -> Result<()> {
        if !self.dir.exists() {
            return Ok(());
        }
        let now = checkout::snapshot_worktree(&self.dir)?;
        for path in paths {
            let is_as_read = match self.before.file(path) {
                Some(bytes) => now.file(path) == Some(bytes),
                None => self.dir.join(path).symlink_metadata().is_err(),
            };
            ensure!(
                is_as_read,
                "{path} has changed meanwhile, or Git ignores it; nothing was written"
            );
        }
        Ok(())
    }

    fn write(&self, paths: &[&str], subject: Option<&str>, undo: &mut Vec<Undo>) -> Result<()> {
        let dir = std::path::absolute(&self.dir)?;
        for path in paths {
            write_file(&dir.join(path), self.after.file(path), undo)
                .with_context(|| format!("cannot write {path}"))?;
        }
        let Some(subject) = subject else {
            return Ok(());
        };
        let is_new = self.before.entries.is_empty() && !dir.join(".git").exists();
        if is_new && !checkout::is_in_repository(&dir) {
            undo.push(Undo::RemoveFolder(dir.join(".git")));
            git::run(&dir, &["init", "--quiet", "--initial-branch=main"])?;
        }
        git::commit(&dir, subject, paths)
    }
}

impl Undo {
    fn run(&self) -> std::io::Result<()> {
        let result = match self {
            Self::RemoveFolder(path) => fs::remove_dir_all(path),
            Self::RemoveFile(path) => fs::remove_file(path),
            Self::Restore(path, bytes) => return replace(path, bytes),
        };
        match result {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            other => other,
        }
    }
}

fn write_file(path: &Path, content: Option<&[u8]>, undo: &mut Vec<Undo>) -> std::io::Result<()> {
    let folders: Vec<&Path> = path.ancestors().skip(1).collect();
    for folder in folders.into_iter().rev().filter(|folder| !folder.exists()) {
        fs::create_dir(folder)?;
        undo.push(Undo::RemoveFolder(folder.to_owned()));
    }
    let step = if path.exists() {
        Undo::Restore(path.to_owned(), fs::read(path)?)
    } else {
        Undo::RemoveFile(path.to_owned())
    };
    match content {
        Some(bytes) => replace(path, bytes)?,
        None => fs::remove_file(path)?,
    }
    undo.push(step);
    Ok(())
}

/// By renaming, so that a full disk leaves the old content.
pub(crate) fn replace(path: &Path, bytes: &[u8]) -> std::io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(bytes)?;
    file.as_file().set_permissions(match path.metadata() {
        Ok(old) => old.permissions(),
        Err(_) if folder.ends_with("hooks") => Permissions::from_mode(0o755),
        Err(_) => Permissions::from_mode(0o644),
    })?;
    file.persist(path)?;
    Ok(())
}

fn encrypted(model: &Model, secret: &SecretText) -> Result<Vec<u8>> {
    let listed = model.cluster.secrets.iter().flat_map(|it| &it.recipients);
    let recipients: Vec<&Recipient> = listed.map(|recipient| &recipient.value).collect();
    ensure!(
        !recipients.is_empty(),
        "a new key needs `secrets.recipients` in cluster.yaml: see `windlass help secrets`"
    );
    Ok(age::seal(secret, &recipients)?)
}
