//! Records a risk that follows from a command's own layout, so that it is told once and does not
//! remain as a warning.

use std::collections::BTreeSet;

use anyhow::Result;
use windlass_model::codes::definitions::KEYS_IN_SWARM;
use windlass_model::model;
use windlass_model::snapshot::Snapshot;
use windlass_report::report::message::Text;

use super::change::RepoChange;

/// Accepts the places where the change puts a worker or a backup store into the swarm. Returns
/// what the owner must be told before they agree or push.
pub(crate) fn accept_keys_in_swarm(change: &mut RepoChange) -> Result<Option<Text>> {
    let earlier = exposures(change.before());
    let mut new = exposures(change.snapshot());
    new.retain(|it| !earlier.iter().any(|old| old.message == it.message));
    let places = BTreeSet::from_iter(new.into_iter().map(|it| (it.file, it.line)));
    for (file, line) in &places {
        change.edit(file, |text| Ok(with_acceptance(text, *line)))?;
    }
    let files = BTreeSet::from_iter(places.iter().map(|(file, _)| file.as_str()));
    Ok((!files.is_empty()).then(|| {
        let risk = "Root on any Swarm node can get the worker's keys or the backups on another: see `windlass explain WL199`. This is recorded as accepted in ";
        Text::told(risk).join(Text::list(files, usize::MAX)).ended()
    }))
}

struct Exposure {
    file: String,
    line: u32,
    /// Tells the roles of one line apart.
    message: String,
}

fn exposures(snapshot: &Snapshot) -> Vec<Exposure> {
    let findings = model::load(snapshot).findings.into_iter();
    let exposures = findings
        .filter(|it| it.code == KEYS_IN_SWARM)
        .filter_map(|it| {
            let at = it.at?;
            Some(Exposure {
                file: at.file.to_string(),
                line: at.line,
                message: it.message,
            })
        });
    exposures.collect()
}

fn with_acceptance(text: &str, line: u32) -> String {
    let lines = text.split_inclusive('\n').zip(1..).map(|(text, number)| {
        let (content, end) = text.split_at(text.trim_end().len());
        match number == line {
            true => format!("{content}   # accept: {KEYS_IN_SWARM}{end}"),
            false => text.to_owned(),
        }
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::setup::yaml_edit;

    #[test]
    fn the_comment_stays_on_its_line_when_roles_are_added() {
        let accepted = with_acceptance("# vps1\r\nroles: [swarm]\r\nssh: {}", 2);
        let expected = "# vps1\r\nroles: [swarm]   # accept: WL199\r\nssh: {}";
        assert_eq!(accepted, expected);
        let extended = yaml_edit::append(&accepted, &["roles"], "gluster").unwrap();
        assert_eq!(extended, expected.replace("swarm", "swarm, gluster"));
    }
}
