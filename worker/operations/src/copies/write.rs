//! Writes a planned change into the working tree, and never through a link or over a file that the
//! plan has not read.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use windlass_render::component::ORIGIN_FILE;

use super::update::{FolderChange, UpdateObstacle};

impl FolderChange<'_> {
    /// Paths in the repository with their new content. `.origin` is last, so that an interrupted
    /// update does not look finished.
    pub fn writes(&self) -> impl Iterator<Item = (String, &[u8])> {
        (self.after.files.iter())
            .filter(|(file, bytes)| self.before.get(*file) != Some(bytes))
            .map(|(file, bytes)| (file.as_str(), &**bytes))
            .chain([(ORIGIN_FILE, self.origin.as_bytes())])
            .filter(|_| !self.is_pinned)
            .map(|(file, bytes)| (self.path_of(file), bytes))
    }

    pub fn path_of(&self, file: &str) -> String {
        format!("components/{}/{file}", self.name)
    }

    pub fn obstacle(&self, repo: &Path) -> Option<UpdateObstacle> {
        let folder = self.path_of("");
        let kind = |path: &Path| fs::symlink_metadata(repo.join(path)).ok();
        self.writes().find_map(|(path, _)| {
            let file = path.strip_prefix(&folder)?;
            let may_exist = file == ORIGIN_FILE || self.before.contains_key(file);
            let path = Path::new(&path);
            let mut parents = path.ancestors().skip(1).filter(|dir| *dir != Path::new(""));
            let blocked = parents.find(|dir| kind(dir).is_some_and(|found| !found.is_dir()));
            let is_taken = kind(path).is_some_and(|found| !found.is_file() || !may_exist);
            let path = blocked.or_else(|| is_taken.then_some(path))?;
            let path = path.display().to_string();
            Some(UpdateObstacle::InTheWay { path })
        })
    }

    /// Files are rewritten in place, which keeps their modes.
    pub fn write(&self, repo: &Path) -> Result<()> {
        let files = self.before.keys().filter(|_| !self.is_pinned);
        for file in files.filter(|file| !self.after.files.contains_key(*file)) {
            let path = repo.join(self.path_of(file));
            fs::remove_file(&path).with_context(|| format!("cannot remove {}", path.display()))?;
        }
        for (path, bytes) in self.writes() {
            let path = repo.join(path);
            path.parent()
                .map_or(Ok(()), fs::create_dir_all)
                .and_then(|()| fs::write(&path, bytes))
                .with_context(|| format!("cannot write {}", path.display()))?;
        }
        Ok(())
    }
}
