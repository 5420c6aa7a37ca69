# What the program knows about repo-template/components, beside their files.

# `windlass init` copies these. Every other component arrives only by `windlass component add`.
init:
  - base
  - bind-primary
  - bind-secondary
  - consul
  - consul-dns
  - firewall
  - galera
  - haproxy
  - hello
  - netfilter
  - python-library
  - sshd
  - tinc
  - wireguard

# `windlass init --node` pins them, and these too.
init_node: [upgrades]

# `windlass init --example NAME` copies these instead, and the files of examples/NAME.
examples:
  stack: [
    backup-store, backups, base, bind-primary, bind-secondary, consul, consul-dns, container-firewall, databases, db-proxy, fail2ban,
    firewall, galera, gluster, gre, haproxy, hello, home-dns, icinga2, icinga2-agent, netfilter, openvpn, python-library, registry,
    registry-trust, sshd, stacks, swarm, tinc, upgrades, windlass-worker, xinetd,
    ]

# `add` also brings these, beside those in the component's `after`.
needs:
  backups: [backup-store]
  consul-dns: [consul]
  databases: [db-proxy, galera]
  dnssec: [bind-primary]
  postgresql: [postgresql-databases]

# `update` of one of these also updates the others that the repository has.
together:
  - [backups, backup-store, backup-offsite]
  - [backups, stacks]
  - [firewall, netfilter, tinc, wireguard]
  - [consul, consul-dns]
  - [icinga2, icinga2-agent]
  - [registry, registry-trust]

# Goes together in the same way with each component that names it in `after`.
library: python-library

# What older copies lack. `after` is the last of releases/ without the fix: for a new entry, the newest there.
# `check` warns of the kinds `security`, `data` and `types`; `other` only appears in `list` and `update`.
# `update` prints `action` as a step, and asks for `also_update` while that component is outdated.
# Never rename or remove an id: `.origin` lists them, and an unknown id marks a copy from a newer program.
fixes:
  - id: container-ports
    components: [firewall]
    after: "0.1.0"
    kind: security
    problem: ports that Docker and other containers publish are open to everyone
    action: Published container ports are closed now. Open those that must stay public.
  - id: cloud-init-passwords
    components: [sshd]
    after: "0.1.0"
    kind: security
    problem: password logins stay on where cloud-init enables them
    action: Password logins are off now. Make sure that everyone has a key.
  - id: requests-in-reports
    components: [bind-primary, bind-secondary, haproxy]
    after: "0.1.0"
    kind: other
    problem: failure reports can quote visitors' addresses and requests
  - id: sudo-no
    components: [base]
    after: "0.2.0"
    kind: security
    problem: "`sudo: no` gives a user root"
  - id: no-public-address
    components: [firewall]
    after: "0.2.0"
    kind: security
    problem: a node without a public address has no firewall
    action: Nodes without a public address are filtered now. Open the ports that they must still offer.
  - id: galera-datadir
    components: [galera]
    after: "0.2.0"
    kind: security
    problem: a database outside /var/lib/mysql counts as empty and is overwritten
  - id: consul-long-absence
    components: [consul]
    after: "0.2.0"
    kind: other
    problem: a server does not start after a week's absence
  - id: forged-headers
    components: [haproxy]
    after: "0.2.0-post1"
    kind: security
    problem: clients can forge X-Real-IP and similar headers for the applications
  - id: further-jump-nodes
    components: [sshd]
    after: "0.2.0-post1"
    kind: other
    problem: of several jump nodes, only the first is set up to forward
  - id: shim-ports
    components: [haproxy]
    after: "0.2.0-post1"
    kind: other
    problem: a proxy that is no edge node does not offer ports 80 and 443 in its private networks
  - id: signed-zones
    components: [bind-primary]
    after: "0.2.0-post1"
    kind: other
    problem: zones that the component dnssec signs are served unsigned
  - id: lost-notify
    components: [bind-secondary]
    after: "0.2.0-post1"
    kind: other
    problem: after an outage of the line to a primary at home, zones stay outdated until their refresh
  - id: unwatched-mesh
    components: [tinc, wireguard]
    after: "0.2.0-post1"
    kind: other
    problem: a broken mesh raises no alert of its own, so alerts blame the services that use it
  - id: wireguard-go-crash
    components: [wireguard]
    after: "0.2.0-post1"
    kind: other
    problem: the mesh stays down after wireguard-go crashes
  - id: revoked-groups
    components: [base]
    after: "0.2.0-post1"
    kind: security
    problem: users stay in groups that were removed from their definition
  - id: private-networks
    components: [firewall]
    after: "0.2.0-post1"
    kind: security
    problem: every port is open to meshes, VPNs and LANs
    action: "Private networks reach only offered ports now. Offer or `allow` the others, or set the firewall's `private: open`."
  - id: ssh-socket
    components: [sshd]
    after: "0.2.0-post1"
    kind: other
    problem: with ssh.socket, as on Ubuntu, a new SSH port is not opened
  - id: variable-types
    components:
      [base, bind-primary, bind-secondary, consul, consul-dns, firewall, galera, haproxy, hello, netfilter, sshd, tinc, wireguard]
    after: "0.2.0-post1"
    kind: types
    problem: variables have no declared types, so a wrong value can pass unnoticed
  - id: detached-storage
    components: [stacks]
    after: "0.3.0"
    kind: data
    problem: a changed mount, or an image's volume without a mount, starts a service without its data
    action: >-
      Roll this update out before you change a stack. A roll now refuses to replace a service whose image declares a
      volume that has no mount; see `windlass help applications`.
  - id: database-containers
    components: [stacks]
    after: "0.3.0"
    kind: data
    problem: a health check can interrupt a database's recovery, and a renewed password locks its application out
    action: Health checks change when a container is next replaced, as by `windlass run stacks restart STACK`.
  - id: compose-meaning
    components: [stacks]
    after: "0.3.0"
    kind: other
    problem: nginx keeps the address of a replaced service, data folders belong to root, and services stop before their image arrives
  - id: unnoticed-crashes
    components: [stacks]
    after: "0.3.0"
    kind: other
    problem: crash loops and out-of-memory kills raise no alert, and the logs of jobs and failed releases are lost
  - id: unrestorable-galera
    components: [backups]
    after: "0.3.0"
    kind: data
    problem: backups of Galera with large values, MyISAM tables or named time zones may not restore, even after a passed drill
  - id: databases-in-volumes
    components: [backups]
    after: "0.3.0"
    kind: data
    problem: MariaDB, MySQL and SQLite in volumes are copied in use, and some writable mounts are in no backup
    action: More mounts are backed up now, and more databases are dumped. See "Disk space" in `windlass help backups`.
  - id: slow-pulls
    components: [backup-store]
    after: "0.3.0"
    kind: data
    problem: one large volume delays all backups, may never get a snapshot, and keeps old dumps from expiring
  - id: offsite-repository
    components: [backup-offsite]
    after: "0.3.0"
    kind: data
    problem: while its disk is not mounted, the off-site copy goes to the store's own disk
  - id: galera-full-disk
    components: [galera]
    after: "0.3.0"
    kind: data
    problem: one member's full disk stops all writes, and a member cannot join if its state transfer takes over 40 minutes
    action: The Galera members restart one at a time.
  - id: galera-triggers
    components: [galera]
    after: "0.3.0"
    kind: other
    problem: applications cannot create triggers or functions, and tables without a primary key are not reported
  - id: gluster-debian-13
    components: [upgrades]
    after: "0.3.0"
    kind: data
    problem: the upgrade to Debian 13 splits GlusterFS
  - id: registry-build-caches
    components: [registry]
    after: "0.3.0"
    kind: data
    problem: one build cache ends garbage collection, so the disk fills
  - id: restore-whole-stack
    components: [backups]
    after: "0.3.0"
    kind: other
    problem: an application's parts are restored to different moments, and `windlass rebuild` restores no data
  - id: forwards-to-stacks
    components: [firewall]
    after: "0.3.0"
    kind: other
    problem: a forward with a stack's own port number stays closed on that stack's nodes
  - id: base-settings
    components: [base]
    after: "0.3.0"
    kind: security
    problem: ICMP redirects stay on, a removed kernel setting stays in force, and a rollback leaves a changed login shell
  - id: challenges-behind-nat
    components: [haproxy]
    after: "0.3.0"
    kind: other
    problem: behind NAT and without a mesh, a worker on the edge node gets no certificate
  - id: upgrades-wait-for-apt
    components: [upgrades]
    after: "0.3.0"
    kind: other
    problem: an upgrade fails while another apt refreshes the package lists
  - id: container-firewall
    components: [swarm]
    after: "0.3.0"
    kind: security
    problem: containers reach the cluster's services, other stacks, private networks and the provider's metadata service
    action: Containers no longer reach the nodes, other stacks, private networks, or sites that allow only private addresses. Allow what your stacks need; see "Containers" in `windlass help firewall`.
  - id: public-broadcasts
    components: [firewall]
    after: "0.3.0"
    kind: security
    problem: neighbours reach closed UDP ports by broadcast, and a node with 1 GB tracks too few connections
    action: Broadcasts and multicasts on public interfaces are filtered now. If you use VRRP, mDNS or a DHCP server there, open it.
  - id: published-api
    components: [windlass-worker]
    after: "0.3.0"
    kind: security
    problem: a site on port 8320 publishes the worker's API without a finding
    action: "A site on port 8320 now needs `allow`, `auth` or `path: [/hooks, /previews]`."
  - id: nat-forwarding
    components: [nat]
    after: "0.3.0"
    kind: other
    problem: IP forwarding stays on after the last UDP forward is removed or rolled back
  - id: probe-rule
    components: [haproxy]
    after: "0.3.0"
    kind: other
    problem: a roll does not notice rules that block POST, uploads or ordinary visitors
  - id: sshd-key-files
    components: [sshd]
    after: "0.3.0"
    kind: other
    problem: sshd stops reading `.ssh/authorized_keys2` and other key files, which can lock you out
    action: Keys in `.ssh/authorized_keys2` work again, unless you empty `key_files`.
  - id: icinga-notify-secret
    components: [icinga2]
    after: "0.3.0"
    kind: security
    problem: "`notify` cannot use a secret, and every local user can read a token in it"
  - id: primary-rate-limit
    components: [bind-primary]
    after: "0.3.0"
    kind: security
    problem: a public primary has no rate limit, so it can reflect floods
  - id: resolvconf-forwarders
    components: [home-dns]
    after: "0.3.0"
    kind: other
    problem: resolvconf replaces the resolver's forwarders
  - id: consul-election-timing
    components: [consul]
    after: "0.3.0"
    kind: other
    problem: small or distant servers keep electing new leaders
    action: The Consul servers restart one at a time.
  - id: connections-to-old-containers
    components: [haproxy]
    after: "0.3.0"
    kind: other
    problem: open connections keep requests with a container that is being replaced
  - id: release-downtime
    components: [stacks]
    after: "0.3.0"
    kind: other
    problem: an application on one node is down during each release
    also_update: haproxy
    action: >-
      New containers now start beside the old ones. If a service must never run
      twice, see "Services that stop first" in `windlass help applications`.
  - id: idle-check-traffic
    components: [haproxy, db-proxy]
    after: "0.3.0"
    kind: other
    problem: health checks between idle nodes use much of a small server's traffic allowance
    action: If you have set haproxy's `check_interval`, set `standby_interval` too.
  - id: upgrades-postgresql
    components: [upgrades]
    after: "0.3.0"
    kind: other
    problem: upgrades neither stop the component postgresql first, nor protect its major version and sort orders
  - id: galera-repairs
    components: [galera]
    after: "0.4.0"
    kind: data
    problem: the advice on MyISAM tables loses their rows, and a resync keeps no copy
    action: The Galera members restart one at a time.
  - id: galera-defaults
    components: [galera]
    after: "0.4.0"
    kind: other
    problem: named time zones are unknown, each member uses its local time, and a silent resolver blocks logins
  - id: differing-members
    components: [backups]
    after: "0.4.0"
    kind: data
    problem: Galera members with different rows go unnoticed, and a restore may choose one that lacks rows
    action: If you use Galera, run `windlass backup verify` after the roll, which compares the members.
  - id: last-good-backup
    components: [backup-store]
    after: "0.4.0"
    kind: data
    problem: accepting a loss lets the last backup before it expire
  - id: pulls-fill-disks
    components: [stacks]
    after: "0.4.0"
    kind: data
    problem: a pull can fill every node's disk, and a registry's outage fails a build
    action: Roll this update out before you change an image.
  - id: data-outside-volumes
    components: [stacks]
    after: "0.4.0"
    kind: data
    problem: a release discards databases and uploads that a container wrote outside its volumes
  - id: open-files
    components: [swarm]
    after: "0.4.0"
    kind: other
    problem: on Debian 13, a limit of a billion open files makes some containers hang
  - id: postgresql-kept-data
    components: [postgresql]
    after: "0.4.0"
    kind: data
    problem: logical replication slots are dropped, and a resync keeps no copy
    action: The PostgreSQL members restart one at a time.
  - id: closed-sites
    components: [haproxy]
    after: "0.4.0"
    kind: other
    problem: a site cannot be `closed`, and a new site can change the default certificate
  - id: gluster-resync
    components: [gluster]
    after: "0.4.0"
    kind: other
    problem: a member whose brick was intact does not rejoin after a resync
  - id: etcd-override
    components: [etcd]
    after: "0.4.0"
    kind: data
    problem: after a manual override, the members can have different keys, and a later failover blocks PostgreSQL's writes
  - id: galera-full-disk-13
    components: [galera]
    after: "0.4.0"
    kind: other
    problem: on Debian 13, one member's full disk blocks all writes
  - id: rabbitmqctl-ports
    components: [rabbitmq]
    after: "0.4.0"
    kind: other
    problem: the firewall makes `rabbitmqctl list_queues` time out
  - id: rabbitmq-4
    components: [rabbitmq]
    after: "0.5.0"
    kind: other
    problem: on Debian 13, the broker never bootstraps, and a new password hangs
  - id: crash-after-healthy-start
    components: [stacks]
    after: "0.5.0"
    kind: other
    problem: a release that crashes after a healthy start counts as deployed, and one slow health check can roll back a good one
  - id: stopped-by-move
    components: [stacks]
    after: "0.5.0"
    kind: other
    problem: a failed or interrupted move of data leaves the application stopped
  - id: galera-at-boot
    components: [galera]
    after: "0.5.0"
    kind: other
    problem: after a reboot, the database of a cluster with one node waits for the worker
  - id: etcd-repair
    components: [etcd]
    after: "0.5.0"
    kind: other
    problem: members with different keys go unnoticed, and cannot be repaired
  - id: builds-apart
    components: [stacks]
    after: "0.5.0"
    kind: security
    problem: every build gets all registry logins, and other stacks' images and caches
    action: If a Dockerfile has a private base image, add its stack to `builds` in the login's file in registries/. See `windlass help builds`.
  - id: build-downloads
    components: [container-firewall]
    after: "0.5.0"
    kind: security
    problem: "`ADD` and `FROM` in a Dockerfile reach the node's loopback, private networks and the metadata service"
    action: If a Dockerfile or a logging driver needs a private server, add it to `allow`. See `windlass help builds`.
  - id: dns-readiness
    components: [db-proxy, dns-failover]
    after: "0.5.0"
    kind: other
    problem: an edge without the mesh or its database stays in DNS
  - id: git-backup
    components: [backups]
    after: "0.5.0"
    kind: data
    problem: backups omit the worker's Git repository, which alone has the releases of followed applications
  - id: connecting-clients
    components: [db-proxy]
    after: "0.5.0"
    kind: other
    problem: on Debian 13, a client that connects while the database fails over waits for ever, which can hang its application
  - id: visitors-failures
    components: [haproxy, stacks]
    after: "0.6.0"
    kind: other
    problem: a release that passes its health check and fails its visitors counts as healthy
  - id: repeated-requests
    components: [haproxy]
    after: "0.7.0"
    kind: data
    problem: if the application drops a connection, a POST can run several times, and a GET can crash every instance
  - id: unverified-targets
    components: [haproxy]
    after: "0.7.0"
    kind: security
    problem: "`scheme: https` accepts any certificate from a public target"
    action: A public target's certificate is verified now. Put a self-signed one into the site's `vars.haproxy.ca`.
  - id: uncounted-requests
    components: [haproxy]
    after: "0.7.0"
    kind: other
    problem: restarting rsyslog ends the counting of requests, so that a failing release is not stopped
  - id: ended-containers
    components: [stacks, upgrades]
    after: "0.7.0"
    kind: data
    problem: an upgrade, a removal or a crash deletes databases and uploads outside volumes, without an alert
    action: Data outside volumes raises an alert now, and postpones reboots. See `windlass help unsaved-data`.
  - id: secrets-in-logs
    components: [stacks]
    after: "0.7.0"
    kind: security
    problem: logs show secrets in very long lines, and those that were replaced or whose stack was removed
  - id: cut-output
    components: [stacks]
    after: "0.7.0"
    kind: data
    problem: on a slow link, a dump or a command's output can lose its end without an error
  - id: writes-through-restores
    components: [backups, stacks]
    after: "0.7.0"
    kind: data
    problem: one-off runs write through a restore or a move, a restore runs no migration, and a rebuild starts empty applications
    action: A restore runs the stack's jobs now. To undo a migration, run `windlass app rollback` first.
  - id: other-databases
    components: [backups]
    after: "0.7.0"
    kind: data
    problem: MongoDB and similar databases in volumes are copied in use, and still pass the drill
  - id: sort-order
    components: [databases, postgresql, postgresql-databases]
    after: "0.7.0"
    kind: other
    problem: new PostgreSQL databases sort "Zebra" before "apple", and a load changes the sort order silently
  - id: unreplicated-tables
    components: [galera]
    after: "0.7.0"
    kind: other
    problem: a new cluster accepts tables whose rows stay on one member
  - id: replaced-tunnel-key
    components: [openvpn]
    after: "0.7.0"
    kind: security
    problem: a replaced key stays valid after the roll if its tunnel is down
