//! Codes of components, templates and rendering.

super::codes! {
    TEMPLATE_FAILED = "WL201", "a template could not be rendered",
        "The template named a value that does not exist, or failed otherwise. The message names the template, line and column.";
    TEMPLATE_SYNTAX = "WL202", "a template is not valid",
        "The template is not valid Tera 2: a tag that is not closed, an unknown filter, an include of a template that its component's folder does not have. `windlass help templates` has the language on one page; many examples on the web are for Tera 1.";
    UNKNOWN_NAME = "WL203", "a template uses a name that does not exist",
        "Templates see exactly the names that `windlass help templates` lists. A misspelt name in an `if` would silently be false, so every name is looked up before anything is rendered.";
    FILE_MISSING = "WL204", "a component names a file that its folder does not have",
        "`template`, `source` and scripts of checks are files of the component's own folder, by their path below it.";
    BAD_COMPONENT_VALUE = "WL205", "a value in component.yaml cannot be used",
        "A path, glob, regular expression, mode, owner, unit or package that does not have the form it needs. The message says which.";
    ONE_OF = "WL206", "an entry of component.yaml has missing or conflicting keys",
        "Files, actions and gates choose one of several keys: a file has one of `template`, `content` and `source`; an action does one thing; a gate probes one thing.";
    ORDER = "WL207", "components cannot be ordered",
        "`after` names a component that does not exist, or components form a dependency cycle through `after` or `precedes`.";
    SAME_PATH = "WL208", "two files claim the same path",
        "On one node every path belongs to exactly one file of one component, else the one written last would win. A file cannot be where another one needs a folder either.";
    PATH_REFUSED = "WL209", "a path is reserved",
        "Windlass writes configuration. Device, process and temporary file systems, its own state, the package database and the user database are left to their owners; create users with systemd-sysusers or a command.";
    SECRET_SHOWN = "WL210", "a secret would be visible",
        "A file made from `secrets` or from a certificate's key must be marked `secret: true`, so that it is never diffed, logged or world-readable. Commands and gates cannot use secrets, because a process list shows them.";
    MATERIAL_MISSING = "WL211", "a certificate or secret is missing",
        "A placeholder was rendered in its place, so that checks and diffs can run. Such a release is never rolled. Put `<name>.pem` into the worker's directory of certificates, or `<name>` into that of secrets. `windlass secret make` generates the keys that a component declares with `make`.";
    UNKNOWN_VAR = "WL212", "an override names a variable that the component does not have",
        "cluster.yaml or a node overrides a variable of a component that component.yaml does not declare in `vars`; it would have no effect.";
    TOO_LARGE = "WL213", "a rendered file is too large",
        "A template wrote more than a configuration file can sensibly hold, so it probably loops.";
    GATE_UNRESOLVED = "WL214", "a gate cannot be resolved",
        "The gate names a site, certificate, zone, node or network that does not exist, a template gives a value that its key does not take, or the node has no address in the network to probe.";
    COMPONENT_TEST_FAILED = "WL215", "a component's own test failed",
        "A test in `components/<name>/tests/` expects something of a rendered file that it does not have.";
    COMPONENT_TEST_BROKEN = "WL216", "a component's own test cannot be run",
        "The definitions given in the test do not make a valid repository, or the test names a node that it does not have.";
    CERTIFICATE_PENDING = "WL217", "a certificate that is being ordered",
        "The first roll of a new site or host sets up the route for ACME challenges. Meanwhile the host is served over plain HTTP, or with another ordered certificate that covers it. Hosts that the current certificate covers keep it. The worker then orders the certificate and rolls again, adding TLS, the redirect and their gate. If that does not happen within minutes, check the worker's log.";
    ENDLESS = "WL218", "rendering exceeds its time or memory limit",
        "Rendering runs in a process of its own, with 10 s of processor time and 512 MiB of memory (more for large clusters), because a template cannot be interrupted. A thousand sites take a fifth of a second, so look for deeply nested loops, or a `set` that keeps doubling its text.";
    UNANSWERED = "WL219", "HTTP-01 challenges cannot reach the worker",
        "For HTTP-01 validation, every edge node must forward the CA's request to the worker. The component `haproxy` sends `/.well-known/acme-challenge/` to its variable `acme_server`, and answers 404 where that is empty. Set it in cluster.yaml, `components: { haproxy: { vars: { acme_server: \"ADDRESS:PORT\" } } }`, to the address of `acme.listen` in worker.yaml as the edge nodes reach it. Names that are validated through DNS do not need it.";
    UNREAD = "WL225", "a key that no component reads",
        "Components are copies that belong to you, so a new key of the definitions may be unknown to an old one: the key would have no effect there. `windlass component update` merges the current components into your copies, and keeps your own changes.\n\nA component of your own sees every site and forward in `routes`, and declares in `carries` which it serves. `sites` and `forwards` leave out those with `path`, `allow`, `auth` and other keys that they cannot express.";
    OWN_LINE = "WL226", "a custom configuration line is not allowed there",
        "`vars` of a site, forward or zone puts lines into a component's files. `definition_vars` in its component.yaml declares which variables there are, and which lines would harm other sites: one that begins a section swallows the lines after it, and a name that two files use may be joined into one. The real program validates all other lines.";
    UNUSED_ROLE = "WL227", "a role that nothing uses",
        "No component, site, forward, zone or quorum names this role, and no template or variable mentions it. Usually it is misspelt, or its component is missing from the repository: `windlass component list` shows those that can be added. With a misspelt role the node loses what the right one gave it: a database member is removed from its cluster.";
    OUTSIDE_MESH = "WL228", "a member lacks the mesh that it replicates in",
        "The node has an address in the mesh and is a member of a clustered service there, but lacks the component that connects it. Rolling this out would cut the members off from each other. Give it the mesh's role again. To take a node out of the mesh, remove it from the clustered service first and roll that out.";
    UNAUTHENTICATED = "WL229", "a port without authentication would be public",
        "The component lists this port under `offers.unauthenticated`: anyone who reaches it can use it without a password. A site on it needs `allow` or `auth`, and a forward needs `allow`.";
    WRONG_VAR = "WL230", "an invalid value for a variable",
        "`var_types` in a component's component.yaml declares what each of its variables takes, down to the keys of entries in lists. The program behind the component would ignore or misread this value. The message says what to write; `windlass help variables` lists the variables of the starter's components.";
    LOST_ENTRIES = "WL231", "an override drops entries that it inherits",
        "A list or map in cluster.yaml replaces the component's default, and one in a node's file replaces that of cluster.yaml. Write `open+: [587]` to add to the inherited entries, or `open=: [587]` to say that you mean to replace them. `windlass help variables` has the details.";
    BAD_VAR_TYPE = "WL232", "a mistake in `var_types`",
        "Each entry of `var_types` names a variable of `vars` or `definition_vars` and gives its type. `windlass help component-yaml` lists the types and their keys.";
    CONFLICT_MARKER = "WL240", "a file has an unresolved merge conflict",
        "A line begins with one of Git's conflict markers, left by a merge or by `windlass component update`. In a script or a template the markers would reach the nodes. Keep the lines that you want and delete the markers. If a node really needs such a line, let a template write it from an expression.";
    INSECURE_COPY = "WL241", "a copy of a component lacks a security or data safety fix",
        "Your repository pins or copies its components, so a new program does not change them. This program contains a newer version, which closes a security hole or prevents data loss. `windlass component diff --new NAME` shows it, and `windlass component update NAME` merges it with your own changes. This warning never stops a roll.";
    UNTYPED_COPY = "WL242", "a copy of a component declares no variable types",
        "The copy is older than the type declarations of Windlass' components, so any value passes for its variables: a string where a boolean is meant, or a number without its unit. `windlass component update` brings the declarations.";
    BROKEN_ORIGIN = "WL243", "a component's .origin cannot be read",
        "`components/NAME/.origin` records the files that a copy began with, as the base for `windlass component update`. Restore it from Git. If you delete it, the update looks for the base in Git's history. No node depends on this file.";
    UNKNOWN_PIN = "WL244", "this program lacks the pinned components",
        "`built_in` in cluster.yaml names the components of one Windlass release or build, and no others are used in their place, so nothing is rolled. If the worker reports this, run `windlass worker install` with the program that wrote the pin. If your own program reports it, install that release, or move the pin to your program with `windlass component update`.";
    UNKNOWN_BUILT_IN = "WL245", "the pinned release has no such component",
        "`built_in.use` lists components of Windlass, as `windlass component list` shows them. Your own components need only their folder.";
    MISFIT_COPY = "WL246", "a copy of a component does not fit the pinned components",
        "Components are tested together, release by release. This folder is based on another release than `built_in` names. That is an error if it shares code or files with a pinned component. `windlass component update` brings both to this program's release. To undo an update, revert the pin and the folders together.";
    FEW_MEMBERS = "WL250", "a clustered service that survives no failure",
        "A component with `members` serves while more than half of them are up. Of two, whichever fails takes the majority with it, so the service is down twice as often as on one machine. Three members survive one failure, five survive two. With `members.elected_by`, the majority is that of the electing component, and two members suffice.";
    MEMBER_INTERRUPTED = "WL251", "an action that interrupts another component's clustered service",
        "A roll restarts a member only while a majority stays up without it, and waits until it has rejoined. This protects only the actions of the component with `members`. Another component that restarts or stops the unit may take the whole service down. Put its files into the clustered component, or use that component's variables.";
    UNREACHABLE_PATH = "WL260", "no request can reach a site's path",
        "The edge sends `/.well-known/acme-challenge/` to the worker for every name that the worker validates over HTTP. An application can answer challenges only for other names, or when the worker validates the name through DNS.";
    MESH_DEVICE = "WL261", "a device's address does not fit the mesh",
        "A device that is not a node needs an address in the mesh's network that no node and no other device has. Otherwise it would get nothing, or the traffic of another machine.";
    NOBODY_IN_MESH = "WL262", "a target in the mesh belongs to no machine",
        "The site or forward points to an address in the mesh that no node and no device has, so every connection fails. List the machine in the variable `devices` of `wireguard`, or correct the address.";
    LOCKS_OUT = "WL270", "the firewall's `deny` shuts out wanted sources",
        "`deny` wins over `allow` and `open`, and applies to every port, including SSH and your sites. It cannot express \"everyone but these\", and need not: a port that only `allow` names is closed to all other sources. To limit SSH logins to some addresses, write `USER@ADDRESS` entries in sshd's `allow_users`, including one for the worker.";
    UNSAFE_PERMISSIONS = "WL271", "a file's mode or owner does harm",
        "Whoever can change a file that root runs or obeys, such as a unit, a crontab or a sudoers file, can become root. sshd, sudo and cron ignore such files, which can lock people out. A secret must not belong to a user or group that unrelated programs share. Without `mode` and `owner`, a file belongs to root, and only root can write it.";
    SLOW_FAILOVER = "WL272", "a value defeats failover",
        "The value works while all nodes are healthy, but makes the loss of one last far longer: a long TTL, check interval or timeout, a short `expire`, or HAProxy settings that switch checks or retries off. To keep it, write the comment `# accept: WL272` on its line or above it.";
    ENDS_LOGIN = "WL273", "a variable would end the worker's SSH login",
        "sshd's `port` and the firewall's `ssh_port` override the node's `ssh.listen`, and a shell such as `nologin` runs no commands. The worker could not confirm the turn, so SSH would fail until the node rolls back. `windlass help machines` shows how to change the port.";
    CAUTION = "WL280", "a component warns of what this change does",
        "The roll changes a file for which a component has an entry in `offers.cautions`, for example because a service is down while it is replaced. The text is the component's. This warning never stops a roll.";
    BAD_TASK = "WL290", "a mistake in `tasks`",
        "A task's name, arguments or schedule cannot be used as written. Arguments are single values with lower-case names. `at` takes a calendar event of systemd, not a line of a crontab: try it with `systemd-analyze calendar`. `windlass help component-yaml` lists the keys.";
    BAD_APPLICATION = "WL291", "an entry of `watch` has keys that do not fit together",
        "`application` or `value` names a row in `windlass status`, so an entry has at most one of them, and it must not be empty. They need a `command`, whose exit status is the health and whose last line is the version or the value. `impact`, `advice`, `alert` and `link` need a `command` too; `unit` needs `value`, and `link` needs `each` over `members` or `nodes`.";
}
