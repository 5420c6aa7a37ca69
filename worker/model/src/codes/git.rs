//! Codes of Git and the worker.

super::codes! {
    REWOUND = "WL601", "the watched branch was rewound",
        "The branch no longer contains the commit that was rolled out last: it was force-pushed, reset, or its history was rewritten. Windlass follows a branch forward only, because going to an older tree would undo changes without review.\n\nIf the new history is right, run `windlass accept-rewind CLUSTER COMMIT` with the commit that the branch points at now. That commit, and only it, is then rolled like any other. If it is not right, push the branch to where it was. To undo a change, prefer `git revert`: it goes forward.";
    BRANCH_MISSING = "WL602", "the watched branch does not exist",
        "The remote can be reached, but has no branch of the configured name: it was renamed or deleted, or the name in the worker's configuration has a typo. Nodes stay as they are. Create the branch, or change `repository.branch` in the worker's configuration.";
    REMOTE_DENIED = "WL603", "the Git remote refuses the worker",
        "The remote denied access: the token or deploy key is wrong, was revoked, or may not read the repository; or the SSH host key matches no pinned key. With a private CA, `repository.ca_file` names its certificate. The token and the key are read from their files at every fetch, so replacing the file is enough. A changed host key is never accepted automatically: verify it through another channel, then change `repository.host_keys`.";
    ANOTHER_CLUSTER = "WL604", "the repository defines another cluster",
        "The name in the repository's `cluster.yaml` is not the one under which the worker watches this repository. Nodes remember which cluster they belong to, and a mixed-up URL must not move them to another one.";
    UNTRUSTED = "WL605", "the commit has no trusted signature",
        "`repository.signed_by` in the worker's configuration names who may sign what is rolled out, and the newest commit of the watched branch is not signed by one of them. Only that commit is verified: its signature covers its whole tree. Commits are signed with SSH keys: `git config gpg.format ssh`, `git config user.signingkey ~/.ssh/id_ed25519.pub`, `git commit -S`. A merge that a forge makes is signed by the forge's key or by none; merge on a machine with your key instead. Nodes stay as they are.";
    FORGE_DENIED = "WL606", "the forge refuses the worker",
        "The forge's API denied access. Rolls continue; pull requests wait and are retried every few minutes.\n\nIf the log blames the token, it is wrong, revoked or expired. The token is read from its file for every API call, so replacing the file is enough.\n\nOtherwise the token is valid but lacks a scope, or its account may not read pull requests, comment, set commit statuses or read merge permissions. A new token of the same kind will not help. `windlass forge check` shows what is missing, and `windlass help forges` links to a page for each forge.";
    REVOCATION_UNDONE = "WL607", "the commit undoes a revocation",
        "`keys/revoked.md` lacks a line that an earlier commit had, as after `git revert` of \"Revoke keys\". That would let the removed keys read new secrets. Revert the revert. To admit an SSH key again, leave that file alone, and delete its fingerprint from `components.sshd.vars.revoked_keys`.";
    OBJECT_FORMAT = "WL609", "the repository uses SHA-256 object names",
        "Git can name commits and files by SHA-1, which is usual, or by SHA-256, which forges offer when a repository is created. Windlass reads only SHA-1. A repository cannot be converted: create a new one without that choice (`git init --object-format=sha1`), copy the files there, and change `repository.url` in the worker's configuration.";
    CONFIG_CLUSTERS = "WL611", "`clusters` in worker.yaml is invalid",
        "Each entry of `clusters` in `worker.yaml` has a name of its own, which is the name in that repository's `cluster.yaml`, and a poll interval of at least a second.";
    CONFIG_REPOSITORY = "WL612", "a repository is misconfigured",
        "The worker fetches over https (with a token from a file), over ssh (with a deploy key and pinned host keys) or from a path on the same machine. Plain http, passwords in URLs and unpinned ssh hosts are refused, because anyone who can impersonate the server decides what your nodes run.";
    CONFIG_QUEUE = "WL613", "the queue is misconfigured",
        "`queue: embedded` is a durable queue in the worker's own database; `queue: amqp://user@host:port/vhost` or `amqps://…` is RabbitMQ, through which several workers share their clusters' work. The password belongs in a file that `broker.password_file` names, never in the URL; `broker.ca_file` and `broker.certificate_file` go with amqps. `windlass help queue` has the rest.";
    CONFIG_HOOK = "WL614", "the hook is misconfigured",
        "`hook.secret_files` names one file with the secret that the sender signs with, or two while it is being replaced, and `listen` sets where the hook is served.";
    CONFIG_ACME = "WL615", "the worker cannot order certificates",
        "To order certificates the worker must be reached by the edge nodes at `listen` or at `acme.listen`. Workers that share a cluster's work through a broker also share its orders: accounts, private keys and finished certificates go from one to the other through the broker, encrypted with age. So `age_identities` must name an identity, the same one for all workers of the cluster (`age-keygen -o FILE` makes it). Without one, use the embedded queue, or supply certificates as files.";
    CONFIG_FORGE = "WL616", "the forge is misconfigured",
        "`clusters[].forge` names the Git server whose pull requests (merge requests) get previews: `kind`, its address as people see it (`url`; github.com and gitlab.com are known), the project as `owner/name`, and a file with the access token of the account that comments. The token is sent over https only, or to this machine. `windlass help forges` links to a page for each forge.";
    CONFIG_PUBLIC = "WL617", "the worker's public address is misconfigured",
        "`public_url` is what pull request comments link to: where people's browsers reach the worker's `listen`, usually a proxy that adds TLS. It is `https://HOST` or `https://HOST/PATH`, with nothing after it; http only for localhost.";
    CONFIG_API = "WL618", "the API is misconfigured",
        "`api.token_file` names a file with the token (16 characters at least) that requests must present to wake a cluster or to replay and drop dead letters over the API; `listen` sets where the API is served. Without `api` it is read-only.";
    CONFLICT = "WL641", "a pull request has merge conflicts",
        "The pull request and the watched branch both changed the named files, and Git cannot merge the changes. Nothing was rendered. Merge the branch into the pull request, or rebase onto it, and resolve the conflict. The preview is then updated automatically.";
    FAILED_BEFORE = "WL642", "the branch contains a change that failed",
        "A change on the watched branch was rolled back or waits for acceptance. Every roll includes the whole branch, so merging another pull request tries that change again. Fix, revert or accept it first. The pull request's status stays `success`, because it may be the fix.";
    NOT_ROLLED_OUT = "WL643", "the branch has changes that are not rolled out",
        "The preview compares the merge with what was rolled out last, so it also shows changes that were merged earlier and have not reached the nodes. `windlass status` shows why they have not.";
}
