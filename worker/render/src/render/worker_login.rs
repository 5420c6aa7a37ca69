//! Finds variables that would end the worker's own SSH login. A roll would find them only by its
//! timeout. They are warnings, because a router may translate the port.

use serde_json::Value;
use windlass_model::codes::components::ENDS_LOGIN;
use windlass_model::finding::Finding;
use windlass_model::model::Node;

use super::inputs::Inputs;
use super::lockouts::items;
use super::vars::{place_of_var, var};

type Rule = fn(&str, &Value, &Node) -> Option<Finding>;

const RULES: [(&str, &str, Rule); 3] = [
    ("sshd", "port", other_port),
    ("firewall", "ssh_port", other_port),
    ("base", "users", no_shell),
];

pub(super) fn ended_logins(inputs: &Inputs<'_>) -> Vec<Finding> {
    let mut found = Vec::new();
    for (component, key, rule) in RULES {
        let Some(folder) = inputs.components.get(component) else {
            continue;
        };
        let variable = format!("{component}'s variable `{key}`");
        for (_, node) in folder.members(inputs.model) {
            let value = var(inputs.model, folder, node, key);
            let finding = value.and_then(|value| rule(&variable, value, node));
            found.extend(finding.map(|it| it.at(place_of_var(inputs.snapshot, folder, node, key))));
        }
    }
    found
}

fn other_port(variable: &str, value: &Value, node: &Node) -> Option<Finding> {
    let port = u16::try_from(value.as_u64()?).ok()?;
    let (dialled, listens) = (node.ssh.port.get(), node.ssh.listens());
    let is_translated = !listens.contains(&dialled) && listens.contains(&port);
    (port != dialled && !is_translated).then(|| {
        let message = format!("{variable} leaves SSH only port {port}, but the worker connects to port {dialled}");
        Finding::warning(ENDS_LOGIN, message).hint(format!(
            "remove the variable. To change the port, roll out `listen: [{dialled}, {port}]` under the node's `ssh`, and then \
             `port: {port}`. If a router translates it, write `listen: {port}`"
        ))
    })
}

fn no_shell(variable: &str, users: &Value, node: &Node) -> Option<Finding> {
    let name = node.ssh.user.as_str();
    let user = items(Some(users))
        .iter()
        .find(|user| user["name"] == name)?;
    let shell = user["shell"].as_str()?;
    let program = shell.rsplit('/').next()?;
    ["nologin", "false", "true", "git-shell"]
        .contains(&program)
        .then(|| {
            let message = format!(
                "{variable} gives {name} the shell {shell}, but the worker logs in as {name}"
            );
            Finding::warning(ENDS_LOGIN, message)
                .hint("remove `shell`, or first roll out another `ssh.user` with `sudo: true`")
        })
}
