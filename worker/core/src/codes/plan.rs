//! Codes of the plan and its policy.

super::codes! {
    DRIFT = "WL401", "a file on a node was changed by hand",
        "The node holds something else than the release it last confirmed. Windlass does not overwrite it silently: bring the change into the repository, or run `windlass adopt NODE PATH`, or set `drift: overwrite` in the policy of cluster.yaml. A copy of what was there is kept on the node.";
    NODE_DOWN = "WL402", "a node cannot be reached and the policy does not go on without it",
        "With `unreachable: refuse` nothing is rolled while a node is down. Bring the node back, or set `unreachable: skip`: the roll then goes on without it and the node catches up when it returns. Where no node at all can be reached nothing is rolled under either policy.";
    FROZEN = "WL403", "the cluster is frozen",
        "`policy.freeze` in cluster.yaml has a window that covers this moment. What was pushed stays pending and is rolled after the window.";
    LOCKED = "WL404", "the cluster is locked",
        "`policy.lock` in cluster.yaml says that nothing may be rolled. Remove it and push to go on.";
    QUORUM = "WL405", "a role has fewer healthy nodes than its quorum",
        "A roll takes nodes out of rotation one after the other, so it never begins on a cluster that is degraded already. A node counts as healthy when it can be reached and no attempt on it is unfinished or stuck. Mend the nodes, or lower `policy.quorum`.";
    TOO_MUCH = "WL406", "the roll would remove more than the policy allows",
        "`policy.limits` caps the share of DNS records, backends or files that one roll may remove, counted from ten existing ones up. DNS records and backends are compared by name between the commit that the nodes hold and the new one; files between the releases of every node that has a turn. If this is what you want, raise the limit in the same commit.";
    QUARANTINED = "WL407", "this was rolled back before",
        "The same files, commands, checks and gates on all nodes, under the same policy, were rolled back; the message says which gate or command failed, and where. They are not tried again by themselves. A commit that changes any of them, on any node, is rolled. When the cause lay elsewhere and is mended: `windlass retry CLUSTER` for the worker, or `windlass roll --retry`. Only where nothing but certificates changes, the worker tries again by itself, later each time: no commit would mend that, and the certificate that is served comes to its end.";
    INCOMPLETE = "WL408", "a secret or certificate is missing",
        "The bundle was rendered with a stand-in for a secret or certificate that is missing on this machine. It can be looked at and compared, but not rolled.";
    FOREIGN = "WL409", "the node belongs to someone else",
        "The machine at this address says that it is another node, or a node of another cluster. Look at the address in the node's file. If this cluster was renamed, say so: `renamed_from: OLD` in cluster.yaml. If the machine shall move here from another cluster, take it out of that one first, then `rm -r /var/lib/windlass` on it: what Windlass remembers there goes, and the files that it wrote stay.";
    UNFINISHED = "WL410", "an attempt on the node is not finished",
        "Another roll is in the middle of this node's turn, or the worker that began it died. Unless it is confirmed the node goes back by itself; try again then.";
    STUCK = "WL411", "the node is stuck half way",
        "The node could not put its old release back. A person must look: `windlass status` names the step that failed; when it is mended, `windlass rollback NODE` finishes it.";
    BAD_GLOB = "WL412", "an action's `when` is not a glob pattern",
        "The pattern under `apply: - when:` of the component cannot be read. `*` stays within one folder, `**` crosses folders.";
    UNMEASURED = "WL413", "what the roll removes could not be measured",
        "The commit that the nodes hold is not in this repository (or cannot be read any more), so the limits for DNS records and backends were not applied.";
    CLOCK = "WL414", "a node's clock is wrong",
        "The node's clock differs from the worker's by minutes. Certificates, SOA serials and logs depend on it; look at its time service.";
    CANCELLED = "WL415", "the roll was cancelled",
        "Someone stopped it before any node was touched.";
    UNUSABLE = "WL416", "a node answers, but is not as its file says",
        "The machine shows another SSH host key than its file pins, the user of its file is not root and cannot become it, or the machine belongs to another cluster that has the name in `renamed_from`. `unreachable: skip` does not cover this: the node is there, so somebody must look. The message says what to mend; nothing is rolled until then. As a warning: no interface of the machine has an address of its file. Where a provider or router translates it, `listen` in the node's file says what the machine holds. The roll goes on.";
    TOO_LARGE = "WL417", "the plan is too large for the queue",
        "With a message broker a roll goes from turn to turn in messages, each with the whole plan, and a broker takes messages up to a limit (RabbitMQ: 16 MiB). Roll this commit once by hand with `windlass roll`, which needs no messages, or push it in smaller steps.";
    CERTIFICATE_LOST = "WL418", "the nodes serve a certificate that the worker does not have",
        "A host is served over TLS now, and the worker has no certificate for it: its state directory was lost, or the site changed from a certificate by file to one that is ordered and does not cover the host yet. A roll would take TLS away from the host, so nothing is rolled until the certificate is there. The nodes were asked, and hold none that fits and is in force. What the commit that was rolled out wants is being ordered anew, and the nodes still send the authority's question on. Otherwise put the old PEM file into the worker's directory of certificates, or leave the site as it was until its new certificate is there: a file of `certificates/` with `acme: {}` has one ordered before any site uses it.";
    HELD = "WL419", "a merged request is held",
        "Someone who may merge commented `windlass hold` in a request that the commit brings, so nothing of the branch is rolled. Comment `windlass release` in the request to go on. A hold that was made on the worker's page is released there, under Waiting. `windlass roll` by hand rolls it all the same: it asks no forge.";
    DIVERGED = "WL420", "what would be rolled is not what was reviewed",
        "The request was merged, and the nodes would get something else than its comment showed: the branch moved on meanwhile, or it was merged before it had been looked at. The request's comment shows the new plan. With `on_divergence: wait` in the policy of cluster.yaml nothing is rolled until someone who may merge comments `windlass release` in the request; that is for exactly the bundle that the comment shows. With `on_divergence: roll` it is rolled and told. `windlass roll` by hand rolls it too.";
    NOT_OURS = "WL421", "files on a node were not written by Windlass",
        "The machine has files where the release puts its own. `windlass adopt NODE` lets a roll replace them and keeps copies on the node, below /var/lib/windlass/adopted; going back puts them in place again. Before, take over what they say: `windlass plan --diff` shows it beside what would stand there. Unchanged configuration files of Debian packages are replaced without a question.";
    ENDS = "WL422", "a machine would serve something no more",
        "A component looked at what the machine does before it comes there, and found something that the definitions do not have: a site, a zone, an open port. Write a definition for it, or let it end with `windlass adopt NODE --end 'NAME'`, with the name as the message has it. A look that failed counts as well: what it would have found is not known.";
    BLOCKED = "WL423", "something on the machine must go first",
        "Another program has a port that a component needs, or a folder lies where a file belongs. No roll moves that away: do it on the machine, then roll again.";
    BESIDE = "WL424", "something on the machine goes on beside Windlass",
        "What a component found when it looked at the machine before it comes there: another firewall, a timer that renews certificates. It is not touched. Look whether you still want it.";
    LEFT = "WL425", "a machine serves on, and no file names it",
        "Its file was taken out of `nodes/` while it served. Windlass asks and changes it no more, so it goes on with the configuration that it has. Put the file back with `retired: true`, roll that, and take it out then; or wipe the machine. `windlass help machines` shows the steps.";
    NOT_ASKED = "WL426", "a machine did not say what it has and does already",
        "Before something new comes to a node it is asked which files are in the way and what would end. It answered `windlass status` and then not this, so nothing is rolled. Try again.";
    SUDDEN = "WL427", "a machine stops while names still lead to it",
        "Its file says `retired: true`, and the commit before still published its addresses. Resolvers remember them for as long as the zone's `ttl`, and send people to a machine that serves nothing any more. Begin with `retired: soon`, wait that long, and go on then. Where the machine is gone already, nobody is helped by waiting.";
    RENAMED = "WL428", "the cluster's old name is not needed any more",
        "Every node has learned the cluster's new name. `renamed_from` in cluster.yaml now only lets this repository take machines of another cluster with the old name, should an address be wrong: take it out.";
    SHARED_PORT = "WL429", "sites begin to share a port",
        "Sites on one port of one node are one application, such as a web server with virtual hosts. That needs no key. If the port was only copied with another site's file, visitors of the new site get the old one, and no gate notices. This is said until the commit is rolled.";
    MEMBERS_LEAVE = "WL430", "too few members would stay",
        "The commit takes a component with `members` from nodes that serve it now, and those that stay could not carry it until the new ones are in. First give the new nodes the role and roll that, then take it from the old ones. To end the system altogether, leave one member, roll that, and take the last one away. Its data stays on the disks. `windlass help members` has the steps.";
    MEMBER_REMOVED = "WL431", "a member is removed from a clustered service",
        "The commit takes a clustered service from a node that is a member now. Once all remaining members are healthy, the node leaves and the service is stopped there. Its data stays on its disk. If that is not intended, look for a misspelt or missing role in the node's file. `windlass help members` has the steps.";
    NOT_PROBED = "WL432", "gates are not probed, because the node that asks them is skipped",
        "A gate with `from` is probed from another node. While that node is unreachable the roll goes on, and the gate neither passes nor fails. It is probed again in the next turn of its own node. With `unreachable: refuse` in the policy, nothing is rolled instead.";
    NOT_LISTENING = "WL440", "nothing listens on a site's port",
        "The site is new on this node or has a new port, no program listens there, and no component offers the port. Unless the roll starts the application, the site's gate fails and the roll is rolled back. Start the application or correct `port`. If a component of yours starts it, list the port under that component's `offers.ports`.";
}
