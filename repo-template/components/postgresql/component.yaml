name: postgresql
description: PostgreSQL with automatic failover by Patroni, on one node or more. `windlass help postgresql` describes the setup.
on: { role: postgresql }
after: [base, firewall, etcd, python-library]

vars:
  network: mesh
  memory: 64M
  settings: {}
  live: {}
  standby_log: 4G
  stall_timeout: 15m

var_types:
  network: { description: 'The private network in which the nodes replicate and applications connect; only IPv4.', type: network_name }
  memory: { description: "PostgreSQL's `shared_buffers`.", type: size, min: 16M }
  standby_log:
    description: How much write-ahead log is kept for an absent standby, up to a tenth of the disk. A standby that misses more gets a new copy.
    type: size
    min: 64M
  stall_timeout:
    description: How long a member's copy or crash recovery may make no progress before it is ended.
    type: duration
    unit: s
    min: 1m
  settings:
    description: PostgreSQL settings that need a restart.
    example: { max_connections: 200 }
    pattern: &name '[a-z][a-z0-9_.]*'
    hint: &lower write the setting's name in lower case
    map: &value { either: [number, boolean, { type: text, empty: true }], example: 16MB }
    # Patroni ignores values below these.
    keys:
      max_connections: { type: integer, min: 25 }
      max_locks_per_transaction: { type: integer, min: 32 }
      max_prepared_transactions: { type: integer, min: 0 }
      max_replication_slots: { type: integer, min: 10 }
      max_wal_senders: { type: integer, min: 10 }
      max_worker_processes: { type: integer, min: 2 }
      track_commit_timestamp: boolean
      wal_level: { choice: [replica, logical] }
    refuse:
      - &durability
        pattern: '^(fsync|full_page_writes|synchronous_commit|synchronous_standby_names|wal_log_hints)$'
        hint: remove it, because failover relies on every commit being on the disks of the primary and its synchronous standby
      - &replication
        pattern: '^(hot_standby$|primary_|promote_|recovery_(target|min|end)|restore_command$|archive_(mode|command|library|cleanup)|cluster_name$)'
        hint: remove it. The component sets how the members replicate and archive their logs
      - &places
        pattern: '^(listen_addresses|port|unix_socket_.*|ssl|ssl_(ca|cert|key)_file|data_directory|(config|hba|ident|external_pid)_file|include.*)$'
        hint: remove it. The component sets the addresses, certificates and paths
      - &memory { pattern: '^shared_buffers$', hint: set the variable `memory` instead }
      - &log { pattern: '^(wal_keep_|max_slot_wal_keep_size$)', hint: set the variable `standby_log` instead }
  live:
    description: PostgreSQL settings that take effect by a reload.
    example: { work_mem: 16MB }
    pattern: *name
    hint: *lower
    map: *value
    refuse:
      - *durability
      - *replication
      - *places
      - *memory
      - *log
      - pattern: '^(max_(connections|locks_per_transaction|prepared_transactions|replication_slots|wal_senders|worker_processes)|track_commit_timestamp|wal_level|shared_preload_libraries)$'
        hint: move it to `settings`, because it needs a restart

offers:
  python_imports: [{ package: windlass_lib }]
  ports:
    # 8009 is open only on the primary, and carries no data.
    - { port: [5432, 8009], on: "{{ vars.network }}", for: all, when: vars.network in node.addresses }
    - { port: 8008, on: "{{ vars.network }}", when: vars.network in node.addresses }
    - { port: [5432, 8008, 8009], on: local, when: not vars.network in node.addresses }
  postgresql: [{ network: "{{ vars.network }}" }]
  shows:
    - what: PostgreSQL
      removed: its data stays
      value: >-
        {%- set copies = [n for n in nodes if "postgresql" in n.roles] | length -%}
        {%- set voters = [n for n in nodes if "postgresql" in n.roles or "etcd" in n.roles] | length -%}
        {%- if copies == 0 %}on chosen nodes
        {%- elif copies == 1 %}one member, down with its node
        {%- elif voters == 2 %}two copies without failover, down if either node fails
        {%- elif copies == 2 %}survives the loss of a node, possibly with one copy
        {%- else %}survives the loss of a node{% endif -%}
  checks:
    - name: "postgresql: replication"
      command: /usr/local/sbin/windlass-postgresql watch-role || exit 2

packages: [postgresql, patroni, pgbackrest, procps, python3, python3-etcd, python3-psycopg2]
units: [windlass-patroni]

files:
  - { path: /etc/windlass/postgresql/server.json, template: server.json.tera }
  - { path: /etc/windlass/postgresql/live.json, template: live.json.tera }
  - { path: /etc/systemd/system/windlass-patroni.service, source: windlass-patroni.service }
  - { path: /etc/systemd/system/windlass-postgresql-guard.service, source: windlass-postgresql-guard.service }
  - path: /etc/apt/apt.conf.d/50windlass-postgresql
    content: |
      // The data needs its own major version, also after a Debian upgrade.
      APT::NeverAutoRemove { "^postgresql-(client-)?[0-9]+"; };
  - path: /etc/postgresql-common/createcluster.d/windlass.conf
    content: |
      create_main_cluster = false
  - path: /usr/local/sbin/windlass-patronictl
    mode: "0755"
    content: |
      #!/bin/sh
      exec setpriv --reuid postgres --regid postgres --groups etcd --reset-env patronictl -c /run/windlass-patroni/patroni.yml "$@"
  - { path: /usr/local/lib/windlass/windlass-patroni, source: windlass-patroni, mode: "0755" }
  - { path: /usr/local/sbin/windlass-postgresql, source: windlass-postgresql, mode: "0755" }
  - { path: /usr/local/lib/windlass/windlass_postgresql, source: windlass_postgresql/ }

checks:
  - label: postgres reads its settings
    run: /usr/local/sbin/windlass-postgresql check
    on: node
    finding: &error '^error: (?<message>.+)'

takeover:
  - { label: existing PostgreSQL server, run: sh other-clusters.sh }

members:
  elected_by: etcd
  state: /usr/local/sbin/windlass-postgresql state
  bootstrap:
    # Health checks start the program several times a minute. Python ignores bytecode whose source has another hash.
    - &compile
      label: compile the program
      run: python3 -m compileall -f -q --invalidation-mode checked-hash /usr/local/lib/windlass/windlass_postgresql
    - &port
      label: reserve port 5432
      run: "! sh other-clusters.sh disable | grep ."
    - { label: bootstrap the cluster, run: /usr/local/sbin/windlass-postgresql bootstrap, finding: *error, timeout: 7d }
  forget: /usr/local/sbin/windlass-postgresql forget "$WINDLASS_MEMBER"
  settle: 60s
  reapply: true
  parallel: true
  parallel_bootstrap: true

apply:
  - when:
      - /etc/windlass/postgresql/live.json
      - /etc/systemd/system/windlass-postgresql-guard.service
      - /etc/apt/apt.conf.d/*
      - /etc/postgresql-common/createcluster.d/*
      - /usr/local/sbin/*
      - /usr/local/lib/windlass/windlass_postgresql/**
    alone: true
    label: reload PostgreSQL
    run: |
      python3 -m compileall -f -q --invalidation-mode checked-hash /usr/local/lib/windlass/windlass_postgresql
      /usr/local/sbin/windlass-postgresql reload
    finding: *error
    timeout: 5m
  - *compile
  - *port
  # The unit switches over before it stops. A new member is copied first; the limit that counts is `stall_timeout`.
  - { label: restart PostgreSQL, run: /usr/local/sbin/windlass-postgresql start, finding: *error, timeout: 7d }
  - when: /etc/windlass/postgresql/server.json
    once: true
    label: align the settings that all members share
    run: /usr/local/sbin/windlass-postgresql align
    finding: *error
    timeout: 1h

watch:
  - value: postgresql role
    summary: true
    alert: false
    command: /usr/local/sbin/windlass-postgresql watch-role
  - value: postgresql lag
    summary: true
    unit: bytes
    when: members | length > 1
    impact: This standby is over five minutes behind, so a failover to it would be slow.
    advice: windlass run postgresql status
    command: /usr/local/sbin/windlass-postgresql watch-lag
  - label: PostgreSQL has room on its disk
    impact: When the disk is full, a standby takes over or writes fail. Absent standbys will need a new copy.
    advice: windlass run postgresql status
    command: /usr/local/sbin/windlass-postgresql watch-disk
  - label: logical replication slots are read
    when: vars.settings.wal_level | default(value="") == "logical"
    impact: The slot keeps log until the disk runs short, and then its subscriber must start anew.
    advice: windlass run postgresql status
    command: /usr/local/sbin/windlass-postgresql watch-slots
  - label: indexes match the sort order
    impact: The library that sorts text has another version, and an index cannot be rebuilt. Queries may miss rows. The primary tries again every five minutes.
    advice: windlass help node-upgrades
    command: '! cat /run/windlass-postgresql.reindex 2>/dev/null'
  - label: automatic failover is on
    when: members | length > 1
    impact: Patroni is paused, so no standby would replace the primary. `windlass-patronictl resume` on a member ends the pause.
    command: '! grep -qs ''"pause": true'' /var/lib/postgresql/windlass/data/patroni.dynamic.json'
  - label: node upgrades protect PostgreSQL
    impact: The component upgrades is too old to switch over before it installs packages, or to check a Debian upgrade.
    advice: windlass component update upgrades
    command: "[ ! -e /usr/local/sbin/windlass-upgrade ] || [ -e /usr/local/lib/windlass-upgrade/postgresql.sh ]"

tasks:
  status:
    description: Lists the members with their roles, positions and lag.
    run: /usr/local/sbin/windlass-postgresql status
    timeout: 2m
  switchover:
    description: Makes the named standby the primary, or else the synchronous standby.
    args: { to: text }
    confirm: Open database connections are closed, and writes pause for some seconds.
    run: |
      primary=$(/usr/local/sbin/windlass-postgresql primary)
      # The primary can have the proxies hold new connections back.
      [ "$primary" = {{ node.name }} ] || exit 75
      /usr/local/sbin/windlass-postgresql switchover "$to"
    timeout: 15m
  upgrade:
    description: Converts all databases from PostgreSQL 15 to 17, and keeps the old data.
    input: { plan: /usr/local/sbin/windlass-postgresql version-plan upgrade, run: "true" }
    prepare: &upgrade /usr/local/sbin/windlass-postgresql version-step upgrade "$WINDLASS_STEP"
    confirm: All databases are down while the primary converts its data. There is then no failover until a standby has copied it.
    run: *upgrade
  downgrade:
    description: Returns to PostgreSQL 15, with the data from before the upgrade.
    input: { plan: /usr/local/sbin/windlass-postgresql version-plan downgrade, run: "true" }
    prepare: &downgrade /usr/local/sbin/windlass-postgresql version-step downgrade "$WINDLASS_STEP"
    confirm: All writes since the upgrade are UNDONE. They remain only in the data of version 17, which is kept.
    run: *downgrade
  erase-preview:
    description: Reports whether a resync would keep a copy of this member's data.
    on_each: true
    run: /usr/local/sbin/windlass-postgresql erase-preview
  kept:
    description: Lists the data that an upgrade, a resync or a bootstrap has replaced.
    on_each: true
    run: /usr/local/sbin/windlass-postgresql kept
  delete-kept:
    description: Deletes the named kept data, or else all of it.
    args: { name: text }
    on_each: true
    confirm: Writes that exist only in this data are lost. Without the data from before an upgrade, there is no downgrade.
    run: /usr/local/sbin/windlass-postgresql delete-kept "$name"
  drop-slot:
    description: Drops an idle logical replication slot.
    args: { name: { type: text, required: true } }
    on_each: true
    confirm: The slot's subscriber loses the changes that it has not read.
    run: /usr/local/sbin/windlass-postgresql drop-slot "$name"
  leftovers:
    description: List kept data and replaced databases for `windlass clean`, or remove those named after `--`.
    on_each: true
    confirm: What is named is deleted, unless it is an only copy or a rollback needs it.
    run: PYTHONPATH=/usr/local/lib/windlass python3 -BPsm windlass_postgresql.leftovers "$@"

# The data stays.
remove:
  - { stop: windlass-patroni, timeout: 20m }
  - { label: stop the guard, run: systemctl stop windlass-postgresql-guard || true }
  - { label: remove the bytecode, run: rm -rf /usr/local/lib/windlass/windlass_postgresql/__pycache__ }
