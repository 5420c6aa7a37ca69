//! Finds what else `--generate` and `--secret` must change, so that services which shared a value still do.

use std::collections::BTreeSet;

use windlass_model::model::compose_syntax::variables_in;

use super::values::VariableRole;
use super::{AppProject, AppProposal, values};

pub(super) fn trace(project: &AppProject, application: &str, proposal: &mut AppProposal) {
    let (mut all, mut of_servers) = (Vec::new(), BTreeSet::new());
    for (service, keys) in project.compose.services() {
        let mut literals = project.written_environment(&keys);
        literals.retain(|_, value| variables_in(value).next().is_none());
        if project.backends.contains_key(&service) {
            of_servers.extend(literals.values().cloned());
        }
        all.push((service, literals));
    }
    let generated = Vec::from_iter(proposal.options.generated.iter().map(|it| &it.name));
    let typed = proposal
        .options
        .variables
        .secrets
        .iter()
        .map(|(name, _)| name);
    let own = all.iter().find(|(service, _)| service == application);
    for name in generated.iter().copied().chain(typed) {
        let own = own.and_then(|(_, literals)| literals.get(name));
        let is_published = project.is_tracked && generated.contains(&name);
        let is_password = values::role(name, "") == VariableRole::Password;
        for value in all.iter().filter_map(|(_, literals)| literals.get(name)) {
            // A server's password is also in addresses and commands, which would keep the old one.
            let is_fixed = is_password && of_servers.contains(value);
            if !is_fixed && (is_published || own.is_none_or(|own| own == value)) {
                proposal.replaced.insert((name.clone(), value.clone()));
            }
        }
    }
    for (first, value) in &proposal.replaced {
        let is_apart = |second: &String| {
            all.iter()
                .all(|(_, it)| !it.contains_key(first) || !it.contains_key(second))
        };
        for (second, other) in &proposal.replaced {
            if first < second && value == other && !value.is_empty() && is_apart(second) {
                let key = proposal.same_key.get(first).unwrap_or(first).clone();
                proposal.same_key.insert(second.clone(), key);
            }
        }
    }
}
