//! Codes of nodes and rolls.

super::codes! {
    UNREACHABLE = "WL501", "a node could not be reached",
        "The SSH connection to the node failed or was interrupted. Check that the machine is up, its address \
         and port in `nodes/`, and any firewall between it and the worker. If the connection was lost during \
         a turn, the node's rollback timer restores the last confirmed release.";
    HOST_KEY = "WL502", "a node's SSH host key does not match the pinned key",
        "The machine's host key is not in `ssh.host_keys` of the node's file. If the machine was reinstalled, \
         run `windlass node replace NODE`. If only its key has changed, \
         pin the key that `cat /etc/ssh/ssh_host_ed25519_key.pub` prints on its console (not one fetched over \
         the network). Otherwise someone may be intercepting the connection.";
    NODE_REFUSED = "WL503", "a node refused a request",
        "The agent on the node changed nothing and reports why: another attempt is in progress, the node runs \
         a different release than the plan was made for, it belongs to another cluster, or `sudo` requires a \
         password. The next plan queries the nodes again.";
    DRIFT = "WL504", "files on a node differ from its last release",
        "Files that this roll would replace were changed by hand, or were never written by Windlass. They are not \
         overwritten silently. See what changed with `windlass drift`; bring the change into the repository, or take \
         the file over with `windlass adopt`, which keeps a copy on the node below /var/lib/windlass/adopted.";
    STEP_FAILED = "WL505", "a step failed on a node",
        "A command of a component failed or timed out on the node. A failed activation has already been rolled back. \
         The finding includes the last lines of output.";
    FENCED = "WL506", "a newer roll has taken over a node",
        "Every roll has a number that only grows, and the node has seen a higher one: another worker or another roll \
         has taken over. This one stops.";
    STUCK = "WL507", "a node's automatic rollback failed",
        "Restoring the previous release failed partway, and the node needs manual repair. Log in to the node; \
         the attempt's `log` below /var/lib/windlass/attempts shows what failed, and its `keep.tar` contains \
         the original files. Fix the cause, then roll back again: that repeats every step.";
    NOT_ADMITTED = "WL508", "a gate failed before a node's turn",
        "A component names gates under `before:` that must pass before the node is taken out of rotation. One of them \
         did not, so no node was touched. The message names the gate and what was seen.";
    BLIND = "WL512", "the worker cannot reach most of the cluster's services",
        "Before the first turn, the worker probes the nodes' existing gates. More than half of them got no \
         response: refused, timed out or no route. An error response counts as a response. The usual cause is \
         the worker's own network. The roll could not be verified, so no node was touched. If the services \
         really are down, `windlass retry CLUSTER` or `windlass roll --retry` rolls out the fix anyway.";
}
