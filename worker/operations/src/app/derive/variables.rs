//! Sets and removes an application's variables.

use anyhow::{Result, ensure};

use super::draft::{Difference, StackDraft};
use crate::app::compose::env_file::EnvFile;
use crate::app::compose::variables::{self, Assignments};

pub(super) fn derive(draft: &mut StackDraft<'_>, difference: &Difference<'_>) -> Result<()> {
    let Difference { old, new, .. } = difference;
    let mut values = Assignments::new();
    for (name, value) in &new.variables {
        if old.variables.get(name) != Some(value) {
            values.insert(name, Some(value));
        }
    }
    for name in old.variables.keys().chain(&old.uneven_variables) {
        if !new.has_variable(name) {
            unset_in_files(draft, &new.services, name)?;
            values.insert(name, None);
        }
    }
    variables::assign(&mut draft.compose, &new.services, &values)
}

fn unset_in_files(draft: &mut StackDraft<'_>, services: &[String], name: &str) -> Result<()> {
    let (mut own, mut of_others) = (Vec::new(), Vec::new());
    for (service, keys) in draft.compose.services() {
        let files = draft.compose.env_files(&keys).into_iter();
        let paths = files.map(|file| format!("stacks/{}/{}", draft.name(), file.path));
        match services.contains(&service) {
            true => own.extend(paths),
            false => of_others.extend(paths),
        }
    }
    for path in own {
        let mut file = EnvFile::parse(&path, &draft.change.text(&path).unwrap_or_default())?;
        if file.assignments().any(|(other, _)| other == name) {
            ensure!(
                !of_others.contains(&path),
                "other services also read {name} from {path}: remove it there if none needs it"
            );
            file.entries
                .retain(|entry| entry.assignment.iter().all(|(other, _)| other != name));
            draft.change.put(&path, file.text());
        }
    }
    Ok(())
}
