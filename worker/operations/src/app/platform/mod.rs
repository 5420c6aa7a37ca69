//! Reads what an application has declared for Heroku, Dokku or Fly, and the variables that they export.

mod app_json;
pub(super) mod command;
mod declaration;
pub(super) mod export;
mod file_names;
mod fly;
mod omission;
mod procfile;
mod server_kind;
pub(super) mod unread;

use std::path::Path;

use anyhow::{Result, ensure};

use super::source::folder::{leads_outside, read_text};
pub(super) use declaration::{Declaration, Declared, DeclaredValue, Process};
pub(super) use file_names::{APP_JSON, FLY_TOML, PROCFILE};
use omission::Omission;
pub(super) use server_kind::ServerKind;

/// The files that are read. A later one overrides an earlier one.
pub(super) const FILES: [&str; 3] = [PROCFILE, APP_JSON, FLY_TOML];

pub(super) fn read(dir: &Path) -> Result<Declaration> {
    let mut declaration = Declaration::default();
    for file in FILES.into_iter().filter(|file| dir.join(file).is_file()) {
        let path = dir.join(file).display().to_string();
        ensure!(
            !leads_outside(dir, file),
            "{path} leads out of the repository: replace the link with a file"
        );
        let text = read_text(&dir.join(file))?;
        match file {
            PROCFILE => procfile::read(dir, &text, &mut declaration),
            APP_JSON => app_json::read(&path, &text, &mut declaration)?,
            _ => fly::read(&path, &text, &mut declaration)?,
        }
    }
    declaration.omit_platform_variables();
    declaration.verify()?;
    Ok(declaration)
}
