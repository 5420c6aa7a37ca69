//! Codes of the plan and its policy.

super::codes! {
    DRIFT = "WL401", "a file on a node was changed by hand",
        "A file differs from the release that the node last confirmed. Windlass does not overwrite it silently: bring the change into the repository, or run `windlass adopt NODE PATH`, or set `drift: overwrite` in the policy of cluster.yaml. A copy of what was there is kept on the node.";
    NODE_DOWN = "WL402", "a node is unreachable, and the policy does not allow skipping it",
        "With `unreachable: refuse` nothing is rolled while a node is down. Bring the node back, or set `unreachable: skip`: the roll then continues without it and the node catches up when it returns. If no node is reachable, nothing is rolled under either policy.";
    FROZEN = "WL403", "the cluster is frozen",
        "`policy.freeze` in cluster.yaml has a window that covers this moment. What was pushed stays pending and is rolled after the window.";
    LOCKED = "WL404", "the cluster is locked",
        "`policy.lock` in cluster.yaml blocks all rolls. Remove it and push to continue.";
    QUORUM = "WL405", "a role has fewer healthy nodes than its quorum",
        "A roll takes nodes out of rotation one after the other, so it never begins on a cluster that is degraded already. A node counts as healthy when it can be reached and no attempt on it is unfinished or stuck. Repair the nodes, or lower `policy.quorum`.";
    TOO_MUCH = "WL406", "the roll would remove more than the policy allows",
        "`policy.limits` caps the share of DNS records, backends or files that one roll may remove, once there are at least ten. DNS records and backends are compared by name between the commit that the nodes run and the new one; files between the releases of every node that has a turn. If this is what you want, raise the limit in the same commit.";
    QUARANTINED = "WL407", "this was rolled back before",
        "The same files, commands, checks and gates on all nodes, under the same policy, were rolled back; the message says which gate or command failed, and where. They are not retried automatically. A commit that changes any of them, on any node, is rolled. If the cause was elsewhere and is fixed, run `windlass retry CLUSTER` for the worker, or `windlass roll --retry`. If only certificates change, the worker retries with increasing delays, because no commit would fix that and the served certificate will expire.";
    INCOMPLETE = "WL408", "a secret or certificate is missing",
        "The bundle was rendered with a placeholder for a secret or certificate that is missing on this machine. It can be inspected and compared, but not rolled.";
    FOREIGN = "WL409", "the machine is a different node, or belongs to another cluster",
        "The machine at this address identifies as another node, or a node of another cluster. Check the address in the node's file. If this cluster was renamed, set `renamed_from: OLD` in cluster.yaml. To move the machine here from another cluster, remove it from that cluster first, then run `rm -r /var/lib/windlass` on it: this deletes Windlass' state and keeps the managed files.";
    UNFINISHED = "WL410", "an attempt on the node is not finished",
        "Another roll is in the middle of this node's turn, or the worker that began it died. Unless it is confirmed the node rolls back automatically; try again then.";
    STUCK = "WL411", "the node is stuck between two releases",
        "The node could not restore its previous release. `windlass status` names the step that failed. Fix the cause, then finish with `windlass rollback NODE`.";
    BAD_GLOB = "WL412", "an action's `when` is not a glob pattern",
        "The pattern under `apply: - when:` of the component cannot be read. `*` stays within one folder, `**` crosses folders.";
    UNMEASURED = "WL413", "what the roll removes could not be measured",
        "The commit that the nodes run is not in this repository (or cannot be read any more), so the limits for DNS records and backends were not applied.";
    CLOCK = "WL414", "a node's clock is wrong",
        "The node's clock differs from the worker's by minutes. Certificates, SOA serials and logs depend on it; check its time service.";
    CANCELLED = "WL415", "the roll was cancelled",
        "Someone stopped it before any node was touched.";
    UNUSABLE = "WL416", "a node is reachable, but does not match its definition",
        "The machine's SSH host key does not match the pinned key, the SSH user cannot become root, its release needs a newer version of Windlass, or the machine belongs to another cluster with the name in `renamed_from`. `unreachable: skip` does not apply: rolls are blocked until you fix what the message names.\n\nAs a warning: an address in the node's file is on none of the machine's interfaces. Behind NAT, set `listen` in the node's file to the local address. The roll continues.";
    TOO_LARGE = "WL417", "the plan is too large for the queue",
        "With a message broker a roll goes from turn to turn in messages, each with the whole plan, and a broker takes messages up to a limit (RabbitMQ: 16 MiB). Roll this commit once manually with `windlass roll`, which needs no messages, or push it in smaller steps.";
    CERTIFICATE_LOST = "WL418", "the nodes serve a certificate that the worker does not have",
        "A host is served over TLS, but the worker has no certificate for it. Either its state directory was lost, or the site changed from a certificate file to an ordered certificate that does not cover the host yet. The nodes have no matching valid certificate either. A roll would remove TLS from the host, so rolls are blocked.\n\nIf the commit on the nodes needs the certificate, the worker is already ordering it again. Otherwise put the old PEM file into the worker's certificate directory, or leave the site unchanged until its new certificate is issued: a file in `certificates/` with `acme: {}` orders one before any site uses it.";
    HELD = "WL419", "a merged pull request is on hold",
        "Someone with merge permission commented `windlass hold` on a pull request in this commit, so the branch is not rolled out. Comment `windlass release` there to continue. A hold set in the web UI is released there, under Waiting. A manual `windlass roll` ignores holds, because it does not query the forge.";
    DIVERGED = "WL420", "what would be rolled is not what was reviewed",
        "The pull request was merged, but the result differs from its preview: the branch has moved, or it was merged before the preview finished. Its comment shows the new plan. With `on_divergence: wait` in the policy of cluster.yaml, rolls are blocked until someone with merge permission comments `windlass release`, which approves exactly the bundle shown. With `on_divergence: roll` it is rolled out and the difference is reported. A manual `windlass roll` also rolls it out.";
    NOT_OURS = "WL421", "files on a node were not written by Windlass",
        "The machine has unmanaged files where the release puts its own. `windlass adopt NODE` lets a roll replace them and keeps copies on the node, below /var/lib/windlass/adopted; a rollback restores them. First copy any settings that you need: `windlass plan --diff` shows the differences. Unchanged configuration files of Debian packages are replaced without confirmation.";
    ENDS = "WL422", "a machine would stop serving something",
        "Before its first roll to a machine, a component inspects it. It found a site, zone or open port that the definitions lack. Add a definition for it, or accept its removal with `windlass adopt NODE --end 'NAME'`, using the name in the message. A failed inspection also blocks the roll.";
    BLOCKED = "WL423", "something on the machine is in the way",
        "Another program uses a port that a component needs, or a directory exists where a file belongs. Windlass does not remove either: fix it on the machine, then roll again.";
    BESIDE = "WL424", "something unmanaged keeps running on the machine",
        "Before its first roll to a machine, a component inspects it. It found something like another firewall or a certificate renewal timer. Windlass leaves it alone. Check whether you still need it.";
    LEFT = "WL425", "a removed node is still serving",
        "Its file was deleted from `nodes/` while it was in service. Windlass no longer manages it, so it keeps running with its last configuration. Restore the file with `retired: true`, roll that out, then delete the file; or wipe the machine. `windlass help machines` shows the steps.";
    NOT_ASKED = "WL426", "a machine could not be inspected",
        "Before a node gets something new, Windlass checks which files are in the way and which services would stop. The node reported its status, but this inspection failed, so nothing is rolled. Try again.";
    SUDDEN = "WL427", "a machine stops while names still resolve to it",
        "Its file has `retired: true`, but the previous commit still published its addresses. Resolvers cache them for the zone's `ttl`, and send clients to a machine that no longer serves. Set `retired: soon` first, and wait for the TTL to expire. If the machine is already gone, there is no need to wait.";
    RENAMED = "WL428", "the cluster's old name is not needed any more",
        "Every node has learned the cluster's new name. `renamed_from` in cluster.yaml now only lets this repository take machines of another cluster with the old name, should an address be wrong: remove it.";
    SHARED_PORT = "WL429", "sites begin to share a port",
        "Sites on one port of one node are one application, such as a web server with virtual hosts. That needs no key. If the port was only copied with another site's file, visitors of the new site get the old one, and no gate notices. This warning appears until the commit is rolled.";
    MEMBERS_LEAVE = "WL430", "too few members would remain",
        "The commit removes so many members from a clustered service that the rest could not keep it running until the new members have joined. First give the new nodes the role and roll that out, then remove it from the old nodes. To shut the service down, reduce it to one member, roll that out, then remove the last member. The data stays on disk. `windlass help members` has the steps.";
    MEMBER_REMOVED = "WL431", "a member is removed from a clustered service",
        "The commit takes a clustered service from a node that is a member now. Once all remaining members are healthy, the node leaves and the service is stopped there. Its data stays on its disk. If that is not intended, look for a misspelt or missing role in the node's file. `windlass help members` has the steps.";
    NOT_PROBED = "WL432", "gates are not probed, because the node that probes them is skipped",
        "A gate with `from` is probed from another node. While that node is unreachable the roll continues, and the gate neither passes nor fails. It is probed again in the next turn of its own node. With `unreachable: refuse` in the policy, nothing is rolled instead.";
    NEEDS_ACCEPTANCE = "WL433", "a harmful change needs acceptance",
        "The commit brings a new warning that names real harm, and `policy.on_regression` is `refuse`. Correct the definition. If the change is intended, accept it once the roll was refused: `windlass accept` with a worker, also as a comment in the pull request, or `windlass roll --accept` without one. `windlass help regressions` lists these warnings.";
    STRAY_NAME = "WL434", "a name would resolve to an address that does not serve it",
        "After this commit a record has the former address of a node, a name server is not one of the zone's servers, or a site's host resolves to a node without the edge's role. Change the records together with the node, and those at a registrar or DNS provider before it.";
    SILENCED = "WL435", "a published address stops answering",
        "The roll stops a site, name server or forward at an address that DNS has published until now. Resolvers keep the records for their TTL, and a delegation often for two days. First roll out a commit that only takes the address out of DNS, wait, and then stop the service. If no client uses the address, accept the commit. `windlass help machines` has the steps.";
    DEFAULT_MOVES = "WL436", "an addition changes what other clients get",
        "A client that sends no server name, or an unknown one, gets the certificate of the first site by name, unless haproxy's variable `default_site` chooses one. An older copy of haproxy gets that variable with `windlass component update haproxy`. A DNS wildcard stops answering for a name that has any record, or a name below it. This warning never stops a roll.";
    RULE_FAILS = "WL437", "a site's own rule will fail the roll",
        "A rule in the site's `vars.haproxy` answers its health path or start page with an error, which fails a gate or counts as a regression. The keys `closed`, `auth` and `allow` state that intent, and raise no alarm. Only conditions on the path, the host and credentials are evaluated.";
    NOT_LISTENING = "WL440", "nothing listens on a site's port",
        "The site is new on this node or has a new port, no program listens there, and no component offers the port. Unless the roll starts the application, the site's gate fails and the roll is rolled back. Start the application or correct `port`. If a component of yours starts it, list the port under that component's `offers.ports`.";
    STORAGE_LEFT = "WL441", "a service leaves its storage",
        "After this change a service has other storage at a path, or none. The old data stays on disk, but the application starts without it, and usually passes its health checks. The help names the edit that keeps the storage. `windlass help storage` has the steps for an intended change.";
    DATABASE_VERSION = "WL442", "a database gets another major version on the same files",
        "PostgreSQL cannot read the files of another major version. Most other databases convert them at their first start, after which a rollback's older image may not read them. For MariaDB, MySQL and MongoDB the first two numbers are the major version. `windlass help storage` has the steps: dump, new volume, restore.";
    FIRST_START_ONLY = "WL443", "a database reads a changed variable only at its first start",
        "Images use variables such as `POSTGRES_PASSWORD` only to initialise an empty data folder. Unless the database is changed too, an application with the new value cannot log in. `windlass help storage` has the steps. A preview, or a command without a key, also reports a secret that was only re-encrypted.";
    PORT_CLOSED = "WL444", "a published port is closed to the outside",
        "Unlike under Compose, `ports` opens a port only to the cluster's nodes. A site lets HTTP clients in, and a forward any others. Services of one stack reach each other by name, and need no `ports` for that.";
}
