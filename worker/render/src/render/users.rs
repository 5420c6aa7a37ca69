//! Checks the secrets that hold the users of sites. A line in another form would let nobody in, or
//! make a hash the password. No finding quotes the secret.

use windlass_model::codes::definitions as codes;
use windlass_model::finding::Finding;
use windlass_model::secrets::is_stand_in;
use windlass_model::snapshot::decode;

use super::inputs::Inputs;

/// How the hashes of `htpasswd` and `mkpasswd` begin.
const HASHES: [&str; 9] = [
    "$apr1$", "$1$", "$2a$", "$2b$", "$2y$", "$5$", "$6$", "$y$", "{SHA}",
];

pub(super) fn unusable_users(inputs: &Inputs<'_>) -> Vec<Finding> {
    let findings = inputs.model.sites.values().filter_map(|site| {
        let name = &site.auth.as_ref()?.users;
        let secret = inputs.materials.secrets.get(name.as_str())?.reveal();
        let why = problem(secret).filter(|_| !is_stand_in(secret))?;
        let finding = Finding::error(codes::AUTH, format!("the secret `{name}` {why}"));
        Some(finding.at(site.place(name)).hint(format!(
            "give `windlass secret set {name}` a line `name:password` for each user, with the password in plain text"
        )))
    });
    findings.collect()
}

fn problem(secret: &str) -> Option<String> {
    let secret = decode(secret.as_bytes());
    let lines = (1..).zip(secret.lines().map(str::trim));
    let mut lines = lines
        .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
        .peekable();
    if lines.peek().is_none() {
        return Some("has no users".to_owned());
    }
    lines.find_map(|(number, line): (usize, &str)| match line.split_once(':') {
        None | Some(("", _) | (_, "")) => {
            Some(format!("has no name and password in line {number}"))
        }
        Some((_, password)) if HASHES.iter().any(|own| password.starts_with(own)) => {
            Some(format!("has a hash in line {number}"))
        }
        Some(_) => None,
    })
}
