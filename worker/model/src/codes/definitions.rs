//! Codes of the definitions: loading, types and cross-checks.

super::codes! {
    BROKEN_YAML = "WL101", "a file is not valid YAML",
        "The file could not be read as YAML 1.2 at all. The position is where the parser stopped, which may be after the mistake: check the indentation and the quotes above it.";
    UNKNOWN_KEY = "WL102", "a key that does not exist",
        "Windlass refuses keys it does not know, because a misspelt key that is silently ignored means that a setting you rely on is not there. `windlass schema site` prints the allowed keys of a site, and likewise for every kind; editors complete them.";
    WRONG_VALUE = "WL103", "a value of the wrong type or form",
        "The value does not fit what the key means: a word where a number belongs, a host name with a space, a port above 65535. The message says what was expected.";
    MISSING_KEY = "WL104", "a required key is missing",
        "The definition cannot be used without this key; there is no sensible default.";
    DUPLICATE_KEY = "WL105", "a duplicate key",
        "YAML parsers disagree on which of the two wins, so one value would be lost silently. Keep one.";
    NOT_TEXT = "WL106", "a file is not exactly one text document",
        "A definition is one YAML document in UTF-8, or in UTF-16 with a byte order mark. Other encodings are refused, so save the file as UTF-8. An empty file defines nothing: delete it instead. A script that `.gitattributes` marks `-text` keeps its Windows line endings, and no node could run it.";
    TOO_MUCH = "WL107", "a size, depth or count limit is exceeded",
        "Definitions come from Git and may be hostile, so what is read is bounded: file size, total size, number of files, depth, nodes and aliases. Split the file, or generate less.";
    NOT_A_FILE = "WL108", "a symbolic link, a submodule or a Git LFS pointer",
        "A commit must mean the same on every machine, so links and submodules are not followed, and what Git LFS keeps elsewhere is not fetched. Put the file itself into the repository.";
    UNKNOWN_FILE = "WL109", "a file or folder that no part of Windlass reads",
        "Probably a misspelt folder (`site/` for `sites/`) or a wrong extension (`.yml` for `.yaml`): its contents have no effect.";
    NO_CLUSTER = "WL110", "the repository has no cluster.yaml",
        "`cluster.yaml` names the cluster, its networks and the order of its nodes; without it no other file means anything. A commit without definitions changes nothing on any node.";
    BAD_FILE_NAME = "WL111", "a file name that cannot be the name of its definition",
        "A definition is named by its file: `nodes/vps1.yaml` is the node `vps1`. Names have a-z, 0-9 and `-`; a zone's file is its domain name, `zones/example.org.yaml`.";
    BROKEN_SCHEMA = "WL112", "a repository-owned kind without a usable schema",
        "A kind of your own lives in `definitions/<kind>/` and needs a `schema.json` (JSON Schema) there, so that mistakes in its definitions are found.";
    SCHEMA_VIOLATION = "WL113", "a definition does not match its kind's schema",
        "The schema beside the definition rejects it; the message says which value and why.";
    DUPLICATE_HOST = "WL120", "a host, or a path of it, belongs to two sites",
        "The edge sends a request to exactly one site, so one of the two would never be seen. Remove the host from one of them, or give it a `path`: the longest path of a host wins.";
    HOST_WITHOUT_ZONE = "WL121", "a site's host gets no DNS record",
        "It is in no zone of the repository, or an A, AAAA or CNAME record of the zone has its name and wins. Add the zone or remove that record, or write `dns: { manage: false }` in the site if that is intended.";
    UNKNOWN_NODE = "WL122", "a node that does not exist",
        "A node exists when it has a file in `nodes/`. Check the spelling, or add the node.";
    UNKNOWN_ROLE = "WL123", "a role that no node has",
        "What is placed by this role would run nowhere, silently. Check the spelling, or give the role to a node.";
    UNKNOWN_NETWORK = "WL124", "a network that does not exist",
        "Networks are named in `networks` of `cluster.yaml`. An entry of a node's `listen` names a network in which the node has an address; `internal` and `allow` name any of `networks`.";
    OUTSIDE_NETWORK = "WL125", "an address outside its network",
        "The address of a node in a network must be in one of the network's ranges; anything else is a typo that firewalls and DNS would inherit. An entry of `listen` is an address of one of the machine's interfaces, in the family of the address that it stands for.";
    DUPLICATE_ADDRESS = "WL126", "two nodes with the same address",
        "Gates, DNS and SSH would all reach one of the two machines and mistake it for both.";
    ORDER = "WL127", "the order does not name every node once",
        "`order` in `cluster.yaml` decides whose turn is next; a node that is missing there would never be rolled.";
    WAVES = "WL128", "waves that cannot be rolled",
        "A wave needs at least one node, and a node has one turn in a roll. A node and its jump node (`ssh.jump`) never share a wave.";
    QUORUM = "WL129", "a quorum larger than its role",
        "More nodes would have to be healthy than there are, so no roll could ever begin.";
    HOST_KEYS = "WL130", "a node's host key is missing or malformed",
        "The worker runs commands as root only on machines it can identify. The key is the content of `/etc/ssh/ssh_host_ed25519_key.pub` on the node: read it at the console, not over a connection that is not yet trusted.";
    SSH = "WL131", "it is not clear how to reach a node",
        "`ssh` has exactly one of `network` (the node's address in it is used) and `address`. `jump` names another node, or a list of them, which the worker reaches directly: there is one jump at most.";
    DEADLINES = "WL132", "deadlines that no node can meet",
        "A node counts as healthy after its gates have passed for `min_healthy_time`; `healthy_deadline` must leave time for that, and `progress_deadline` for the whole turn.";
    EMPTY_FREEZE = "WL133", "a freeze that ends before it begins",
        "It would never cover any time, and what it should protect would be rolled. Put the later time last; mind the time zones.";
    PORT_COLLISION = "WL134", "a port conflict on a node",
        "Only one can listen. Configuration checkers accept it and the service fails when it starts. Port 22 is sshd's, 53 the name server's, 80 and 443 belong to the edge. Only sites may share a port: then they are one application.";
    UNKNOWN_CERTIFICATE = "WL135", "a certificate that does not exist",
        "A certificate exists when it has a file in `certificates/`.";
    NOT_COVERED = "WL136", "a certificate that does not cover a site's host",
        "Browsers would refuse the site. A name `*.example.org` covers `www.example.org`, but neither `example.org` nor `a.b.example.org` (RFC 6125).";
    FORWARD_TARGET = "WL137", "a forward without a valid target",
        "A forward points to a node in a network where the node has an address, or to an address outside the cluster. `network` may be left out where the node is in the cluster's `internal` network, and `port` where it is the one that the client connected to.";
    MAINTENANCE = "WL138", "a maintenance page or text that cannot be shown",
        "Pages are HTML files of the repository below `errors/`; a string is one line.";
    EMPTY_LIST = "WL139", "a list must not be empty",
        "Without an entry the definition has no effect.";
    OWNER_NAME = "WL140", "an invalid record name",
        "A name has letters, digits, `-` and `_`, at most 63 characters between two dots and 253 in all. Letters beyond ASCII are published in their `xn--` form.";
    OUT_OF_ZONE = "WL141", "a record outside its zone",
        "Name servers ignore it with a warning, so the record would not exist. Put it into the zone that contains the name. The same applies below a delegation, another zone of the repository or a DNAME: resolvers never query this zone for such a name.";
    RECORD_VALUE = "WL142", "a record's value does not fit its type",
        "An A record contains an IPv4 address, an MX record a preference and a name, and so on. A value may be pasted from a zone file, with parentheses, quotes and comments; a TXT value without quotes is taken whole. Values of rarer types are checked by the name server's own program.";
    MISSING_DOT = "WL143", "a name without a trailing dot",
        "In a zone, a name without a trailing dot is relative: `www.example.org` in the zone example.org means `www.example.org.example.org`. No checker finds it, because it is valid. Write the dot, or write the name relative to the zone.";
    CNAME_CONFLICT = "WL144", "a CNAME beside other records",
        "A CNAME makes its name an alias, so no other record may have that name, not even a second CNAME. The zone itself always has SOA and NS records and can therefore never be a CNAME.";
    TARGET_IS_CNAME = "WL145", "an MX, NS or SRV record that points to an alias",
        "RFC 2181 forbids it, and mail servers and resolvers fail on it. Point to the name that has the addresses.";
    MISSING_ADDRESS = "WL146", "a server's name without an address",
        "Name servers and mail servers inside the repository's zones need an A or AAAA record there; a delegation to servers below itself needs them as glue. Checkers only mention it in passing, resolvers fail.";
    TTL = "WL147", "an unreasonable TTL",
        "A wrong record stays in caches until its TTL expires, even after a rollback; with 0, every client queries your servers each time. So a TTL outside 1 second to 7 days gets a warning. All records of one name and type share the first one's TTL.";
    SOA = "WL148", "an inconsistent SOA record",
        "Secondaries poll every `refresh`, after a failure every `retry`, and stop answering after `expire` without contact. A `minimum` above a day keeps new names unseen for that long. An SOA record in `records` sets the primary's name and the TTL; contact and timers are keys of the zone.";
    ZONE_SERVERS = "WL149", "a zone that is not served properly",
        "A zone has exactly one primary, and the names of its servers in `nameservers`. `secondaries` names nodes (`role` or `nodes`), external servers (`address`, with `key` as the name of a secret), or both; without it the primary answers.";
    EDGE_ADDRESS = "WL150", "an edge node without a published address",
        "Sites resolve to the edge nodes' addresses in `edge.network` and `edge.network6`; a node needs one of them. As a warning: two nodes must reach each other, and one has only IPv4 addresses, the other only IPv6.";
    HEALTH = "WL151", "a health check that cannot pass",
        "HTTP statuses go from 100 to 599.";
    DANGLING = "WL152", "an alias of a name that does not exist",
        "The final target is in a zone of this repository, but there is no record: clients get NXDOMAIN. Or the target can exist nowhere: an address with a trailing dot, or a name without a domain.";
    NO_ACME = "WL153", "a certificate has no CA to be ordered from",
        "A site with `tls: {}` gets a certificate that the worker orders, and so does a certificate with `acme`. For that `acme` in `cluster.yaml` must name the CAs to order from. Otherwise name a certificate of `certificates/`, whose chain and key the worker is given as a file.";
    CERTIFICATE_TAKEN = "WL154", "two certificates of the same name",
        "A certificate that is ordered for a site is named like the site (or like its zone, with `group: zone`), and a file in `certificates/` has that name already. Name that certificate in the site, or rename the file.";
    UNPROVABLE = "WL155", "a name cannot pass ACME validation",
        "With HTTP-01, the CA requests a token at every address that the name resolves to. Each must therefore belong to an edge node, where HAProxy forwards the request to the worker. With DNS-01, which wildcards require, the CA looks up a TXT record. `dns: {}` below `acme` in `cluster.yaml` sets that up; `_acme-challenge.NAME` must then be a CNAME into the challenge zone.";
    AUTHORITY = "WL156", "a certificate authority is misconfigured",
        "A CA needs a name, the https URL of its ACME directory and, if its own certificate does not come from a root that the worker's machine trusts, a PEM file of this repository with that root.";
    CHALLENGE_ZONE = "WL158", "there is no zone that challenges can be written to",
        "To validate a name through DNS the worker writes a record, new with every order, to a zone that nothing else changes. It is `acme` below the cluster's domain, or what `zone` below `acme.dns` names; it is in a zone of the repository, or `zones/` has a file for it. Only the worker may write records to that zone. The worker writes challenges to the primary directly, even if it reaches that node's sshd through `ssh.jump`.";
    CERTIFICATE_SECRET = "WL159", "a certificate's `secret` cannot be used",
        "`secret` in a file of `certificates/` names the secret that holds chain and key: `secrets/<name>.age`, or a file in the worker's directory of secrets. A certificate is either ordered (`acme`) or supplied.";
    SHARED_HOST = "WL160", "sites that share a host do not agree",
        "Several sites may share a host, each with a `path`. DNS, certificate and the redirect to https are the same for all its paths, so one file sets them: the site without a path. And a path that `allow` or `auth` guards must be guarded for every host of the same application, or visitors come in by another name. A path within a guarded site inherits no guard.";
    REDIRECT = "WL161", "a redirect without a valid target",
        "`redirect: URL` makes a site that only redirects; `redirect_from` lists names that redirect to a site's first host. Followed through the sites of this repository, each must end at an application or outside.";
    NO_EFFECT = "WL162", "a key that would have no effect",
        "A site whose `redirect` is a URL has no application, so `on`, `port`, `scheme`, `health`, `timeout`, `backend` and `maintenance` mean nothing there. `strip_path` needs a `path`.";
    UPSTREAM = "WL163", "an address that the edge cannot use",
        "`on: { address: … }` of a site and `to.address` of a forward are for machines that are not nodes. The edge looks a name up in DNS exactly as written: /etc/hosts, search domains and multicast DNS are not used. A node is named by `nodes`, so that its firewall lets the edge in. As a warning: the target is the very port at which requests come in, or port 443 without `scheme`.";
    AUTH = "WL164", "a password that cannot protect its site",
        "`auth: { users: NAME }` names a secret with a line `name:password` for each user: `windlass secret set NAME`. Passwords are entered in plain text, not as hashes. Browsers send them with every request, so the host needs `tls`.";
    RETIRED = "WL165", "something still refers to a retired node",
        "A node with `retired` in its file is leaving the cluster: nothing may run on it or point to it, because clients would get no response. Move those services first. `windlass help machines` shows the steps.";
    NO_FAILOVER = "WL166", "a name that does not fail over",
        "With `edge.aliases` the hosts of sites are aliases of DNS failover names, which omit a node while it is down. DNS allows no alias at the apex of a zone, beside other records of the same name, or as the target of an MX, NS or SRV record. Such a host keeps the addresses of all edge nodes, unless the zone is unsigned and all its name servers have the role `dns-failover`. Browsers try the next address after a while; other clients may fail.";
    STACK_BACKUP = "WL167", "data of a stack without a reliable backup",
        "System paths and volumes with their own driver or file system, such as NFS, are not backed up. Neither is the data of a node without the component `backups`.";
    REVOKED_KEY = "WL168", "a revoked age key, or a damaged record of revocations",
        "`keys/revoked.md` lists the keys that `windlass revoke` has removed. Whoever has a revoked age key could read every secret that is encrypted for it, so it never becomes a recipient again: create a new key. Each item of the list has a time in UTC, a key's fingerprint or `age1…`, and any remark.";
    SECRET_IN_CLEAR = "WL170", "a secret that is not encrypted",
        "Files of `secrets/` are encrypted with age and named `<name>.age`; `README.md` and hidden files are allowed beside them. Whatever was pushed unencrypted can be read by everyone who has the repository, even after it was deleted: replace the secret itself.";
    SECRET_FORM = "WL171", "an encrypted secret that cannot be used",
        "A secret is stored in `secrets/<name>.age`, armored (text, as `age --armor` and `windlass secret set` write it). Templates name it as `secrets.<name>`, so the name has letters, digits and `_`. A per-node secret is `secrets/<name>.<node>.age`.\n\nA public key is stored in `keys/<name>.pub`, as `windlass secret make` derives it.";
    RECIPIENT = "WL172", "a secret that is not encrypted for the recipients",
        "`secrets.recipients` in `cluster.yaml` lists who can read the secrets: the worker, and the people who change them. After a change there, `windlass secret rotate` re-encrypts all of them. Former recipients can still read the old files in Git's history: replace the secrets themselves where that matters.";
    ALIAS_LOOP = "WL173", "an alias loop",
        "Resolvers follow CNAME and DNAME records for about eleven steps, and then answer SERVFAIL. A loop may lead through several zones, or through a wildcard: `*` as an alias of a name that has no record is an alias of itself.";
    DELEGATION = "WL174", "a delegation that does not fit its zone",
        "Resolvers find a zone by the NS records of the zone above it, and a server within the zone by the addresses there (glue). So a zone below another one of the repository needs NS records in that one, with the names of its `nameservers`. Without them, each server that has only the upper zone answers that the names do not exist.";
    POLICY_TWICE = "WL175", "two mail policies of one kind at one name",
        "A name has at most one TXT record each for SPF, DMARC, DKIM, MTA-STS, TLSRPT and BIMI. With two, receivers use neither, or for DKIM either. Merge what a provider asks for into the record that exists. Other TXT records may share a name.";
    POLICY_UNUSABLE = "WL176", "a mail policy that receivers cannot use",
        "Receivers drop a policy whose version or terms are misspelt. An SPF record also fails if it includes a name without one, or needs more than 10 lookups (RFC 7208). Only includes within the repository's zones are followed, so receivers may count more.";
    NEVER_ASKED = "WL177", "a record that no client looks up",
        "Clients look for some records at fixed names: DMARC at `_dmarc`, SRV at `_service._protocol`, TLSA at `_port._protocol`, DS at a delegation. SPF is read from TXT records alone. A wildcard, and the target of a CNAME of this repository, may have any of them.";
    CONTRADICTION = "WL178", "records of one name that contradict each other",
        "An MX or SRV record with the target `.` says that there is no such service, so it must stand alone. An HTTPS or SVCB record with the priority 0 is an alias, and clients ignore the others. A name has at most one DNAME.";
    CAA_FORBIDS = "WL179", "CAA records that forbid an order",
        "A certificate authority must refuse a name whose CAA records do not list it (RFC 8659). The name's own records count, also through an alias, or else the nearest ones above it; for a wildcard `issuewild` replaces `issue`. `windlass check` knows the names of well-known CAs. The worker reads those of every CA from its directory, and logs this warning.";
    UNUSUAL_HOST = "WL180", "a host name that clients refuse",
        "DNS allows the name, but browsers and gates cannot request it: it ends in a number, or its `xn--` label encodes no valid name. A label that ends in `-` works without TLS only.";
    UNCERTIFIABLE = "WL181", "a name that a certificate authority refuses",
        "Public CAs issue only for names below a registered domain whose labels have letters, digits and `-`. One refused name fails the order for all names of its certificate. A wildcard certificate covers a host whose first label has `_`. A CA of your own has its own rules.";
    STACK_UNSUPPORTED = "WL182", "a Compose key that Windlass cannot honour",
        "Stacks run as Swarm services, which lack some of Compose's features, such as devices and fixed addresses. Swarm would drop them silently, so Windlass refuses them. `windlass help compose` lists what each key does.";
    STACK_IGNORED = "WL183", "part of a Compose file that has no effect",
        "The stack is deployed without it, and may behave differently than under `docker compose`. Remove it if the application does not need it.";
    STACK_VARIABLE = "WL184", "a variable of a stack that cannot be resolved",
        "`${NAME}` comes from `.env` beside the Compose file, else from the secret `name`, else from its default. The environment of Windlass is never read. `.env` must be committed: if `.gitignore` or your global Git settings ignore it, run `git add -f`. Secrets can go only into `environment`, `labels`, commands, `configs` and `secrets`.";
    STACK_REFERENCE = "WL185", "a stack names something that does not exist",
        "Services, volumes, networks, configs and secrets are declared in the same Compose file, and the database of `x-database` in `databases/`. `depends_on` and `extends` must not form a cycle. In the first deployment, a service does not exist yet for those that start before it. When a site's host changes, a warning names the variables that keep the former one; `windlass app set --host` changes both.";
    STACK_FILE = "WL186", "a file that a stack cannot use",
        "Relative paths stay within the stack's folder, and the files must be committed. A relative path that is not in Git, and does not look like a file, is a data folder on the node.";
    STACK_PLACEMENT = "WL187", "a service that cannot run where or as often as written",
        "A named volume or a folder exists separately on each node, so a service that moved would start without its data. Pin the service, the volume or the whole stack with `x-node: NODE`, or put the volume on GlusterFS with `x-shared: true`. A database server runs only once, and needs its own volume at its data folder: unlike Compose, Swarm discards an image's anonymous volume with each container. Two stacks that write to the same volume or folder get a warning: if they are meant to, write `# accept: WL187` on the mount's line.";
    STACK_JOB = "WL188", "a job that cannot run as written",
        "A job runs once, to completion, and publishes no ports. It runs before any published service is replaced, unless it depends on one: then it runs after all of them, and none can wait for it. A service with `x-schedule` runs only at its times.";
    STACK_NAME = "WL189", "a name in a stack that cannot be used",
        "Names become part of Docker's names, systemd units and paths. Docker allows 63 characters for `STACK_SERVICE_NODE`. With `x-database`, the host name `db` is taken. On a network that stacks share, a name resolves to every service that has it.";
    STACK_LIMIT = "WL190", "a stack that exceeds a limit",
        "`windlass help compose` lists the limits. Large files belong in the image.";
    STACK_EXPOSURE = "WL191", "a stack that exposes a password or its node",
        "Everyone with the repository can read a literal password, and every user of a node can read a command line. A container with Docker's socket is root on its node and manages the swarm.";
    STACK_FLOATING_TAG = "WL192", "an image without a version",
        "A tag keeps the digest that it had when it was first deployed, so that all nodes and every rollback run the same image. `latest` therefore never upgrades. Name a version, and change it to upgrade.";
    SITE_STACK = "WL193", "a site that cannot reach its stack",
        "`on: { stack: NAME }` routes to the TCP port that the stack publishes with `ports`, on the nodes of that service. If the stack publishes several, the site's `port` names one: the left number of `9001:80`.";
    WRONG_CARRIER = "WL194", "a forward's `by` cannot carry it",
        "`by` names the component that passes the forward's traffic on. It must be in the repository, be on every node of the forward's `on`, and have each protocol of `listen` in its `carries`.";
    SEVERAL_CARRIERS = "WL195", "several components could carry a forward",
        "A forward without `by` goes to the node's ordinary carrier of its protocol, which for TCP is `haproxy`. Where there is none, it goes to the component with `fallback: true`. This node has several of those, so the forward must name one in `by`.";
    NO_SHARED_NETWORK = "WL196", "a node is contacted at a private address from outside its network",
        "The node has no address where sites are published, and shares no network with a node that needs it for a site, zone or forward. Connect the two by a mesh or VPN and list its network in `internal`. If a router connects them already, put both ranges into one entry of `networks`.";
    EDGE_WITHOUT_PROXY = "WL197", "an edge node would lose its proxy",
        "`components.NAME.on` in cluster.yaml replaces the `on` of the component. DNS still sends visitors to every node with the edge's role, and without the component no gate would notice that nothing answers there. Include the edge's role, or take that role from the node.";
    EXAMPLE_NAME = "WL198", "an example name in a real zone",
        "example.org, example.net and example.com are reserved for documentation. Mail and DNS queries that a record sends there are lost. Replace the name with your own, or remove the record.";
    KEYS_IN_SWARM = "WL199", "the worker or the backup store is in the swarm",
        "Every Swarm node is a manager, and can start a container with the disk of any other. An intruder with root on one therefore gets all that this machine holds. The worker's keys open every node, including the backup store, so backups resist an intruder only while both are outside the swarm.";
}
