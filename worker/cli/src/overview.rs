//! The list of commands in `windlass --help`, by task. clap can only list them in one block.

use std::fmt::Write as _;

const GROUPS: [(&str, &[(&str, &str)]); 6] = [
    (
        "Everyday",
        &[
            ("status", "Show what runs, and what needs attention"),
            ("app", "Add, release and operate applications"),
            ("db", "Open a SQL shell or a tunnel, or dump a database"),
            ("traffic", "Show requests, failures and response times"),
            ("backup", "Set up, take, verify and restore backups"),
            ("run", "Run a component's task on the nodes"),
            ("pull", "Update the checkout with the worker's releases"),
            ("check", "Validate the definitions"),
            ("diff", "Show what your edits change"),
            ("secret", "Manage encrypted secrets"),
        ],
    ),
    (
        "Set up",
        &[
            ("init", "Create a cluster repository"),
            ("worker", "Install or run the service that deploys pushes"),
            ("node", "Add, replace or remove a machine"),
            ("failover", "Prepare three nodes for the loss of one"),
            ("component", "List, add and update components"),
            ("doctor", "Check this computer, the nodes or DNS"),
            (
                "import",
                "Turn zone files or an haproxy.cfg into definitions",
            ),
            ("forge", "Connect a Git server"),
            ("notify", "Set up and test notifications"),
        ],
    ),
    (
        "Roll manually",
        &[
            ("plan", "Show what a roll would do"),
            ("roll", "Roll a commit out, node by node"),
            ("rollback", "Roll whole nodes back; see also `app rollback`"),
            ("adopt", "Roll out over edited or unmanaged files"),
        ],
    ),
    (
        "Inspect",
        &[
            ("drift", "Show manual changes on the nodes"),
            ("cert", "List and renew certificates"),
            ("event", "Inspect the worker's queue"),
            ("health", "Check that the local worker is ready"),
            ("render", "Write every node's files to a folder"),
            ("drill", "Test failover by isolating a node"),
        ],
    ),
    (
        "Recover",
        &[
            ("retry", "Retry a release that was rolled back"),
            ("accept", "Accept a commit's regressions and warnings"),
            ("accept-rewind", "Accept a rewound branch"),
            ("clean", "List and remove leftovers on the nodes' disks"),
            ("resync", "Replace a broken member's data"),
            ("bootstrap", "Restart a clustered service from one node"),
            ("rebuild", "Rebuild a lost cluster from backups"),
            ("revoke", "Remove a person's keys, and renew the secrets"),
        ],
    ),
    (
        "Reference",
        &[
            ("help", "Show a command's options, or a page of the manual"),
            ("explain", "Explain an error code"),
            ("schema", "Print JSON Schemas"),
            ("man", "Write man pages"),
            ("completions", "Print shell completions"),
        ],
    ),
];

pub(super) fn grouped(program: clap::Command) -> clap::Command {
    let styles = program.get_styles();
    let (header, literal) = (*styles.get_header(), *styles.get_literal());
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (task, commands) in GROUPS {
        _ = writeln!(template, "\n{header}{task}:{header:#}");
        for (name, line) in commands {
            _ = writeln!(template, "  {literal}{name:14}{literal:#} {line}");
        }
    }
    _ = write!(
        template,
        "\n{header}Options:{header:#}\n{{options}}{{after-help}}"
    );
    program.help_template(template)
}
