//! Refuses components that would show secrets: in a path, in a command, or in a file that is not
//! marked as secret.

use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Findings};

use super::engine::Engine;
use super::inline_templates;
use crate::component::Folder;

/// The files and commands that would show secrets.
pub(super) fn exposed(folder: &Folder, engine: &Engine) -> Findings {
    let uses_secrets = |name: &str| engine.uses(name).any(|used| used == "secrets");
    let mut findings = Findings::default();
    for (index, file) in folder.definition.files.iter().enumerate() {
        let in_path = uses_secrets(&format!("files[{index}].path"));
        let in_body = inline_templates::body(index, file).is_some_and(|body| uses_secrets(&body));
        if in_path || (in_body && !file.secret) {
            let message = "this file is made from secrets but is not marked `secret: true`";
            let finding = Finding::error(codes::SECRET_SHOWN, message).at(folder.place(&file.path));
            findings.push(
                finding
                    .in_component(folder.name())
                    .hint("add `secret: true`"),
            );
        }
    }
    let texts = inline_templates::texts(folder);
    for (name, at, _) in texts
        .into_iter()
        .chain(inline_templates::step_texts(folder))
    {
        let is_fetch = [".url", ".sha256", ".inside"];
        let is_fetch = is_fetch.iter().any(|key| name.ends_with(key));
        let is_file = name.starts_with("files[") && !is_fetch;
        let is_command = !is_file && !inline_templates::is_offer(&name);
        if is_command && uses_secrets(&name) {
            let message = "commands cannot use secrets: a process list shows them";
            let finding = Finding::error(codes::SECRET_SHOWN, message).at(folder.place(at));
            let hint = "let the command read the secret from a file that the component writes";
            findings.push(finding.in_component(folder.name()).hint(hint));
        }
    }
    for (name, each, _) in inline_templates::expressions(folder) {
        if uses_secrets(&name) && !inline_templates::is_offer(&name) {
            let message = "an expression in `each` cannot use secrets: paths and labels show items";
            let finding = Finding::error(codes::SECRET_SHOWN, message).at(folder.place(each));
            let hint = "read the secret in the template of a file with `secret: true`";
            findings.push(finding.in_component(folder.name()).hint(hint));
        }
    }
    for (name, key, at) in inline_templates::expectations(folder) {
        if uses_secrets(&name) {
            let message = format!("`{key}` cannot use secrets: plans and reports show it");
            let finding = Finding::error(codes::SECRET_SHOWN, message).at(folder.place(&at));
            findings.push(
                finding
                    .in_component(folder.name())
                    .hint("expect something else"),
            );
        }
    }
    findings
}
