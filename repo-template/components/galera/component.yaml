name: galera
description: A MariaDB Galera cluster of three or more nodes. `windlass help galera` describes the setup.
on: { role: galera }
after: [base, firewall, python-library]

vars:
  network: mesh
  memory: 256M
  settings: {}
  live: { max_connections: 151 }
  stall_timeout: 15m

var_types:
  network:
    description: The private network in which the nodes replicate and applications connect; only IPv4. Galera encrypts nothing there.
    type: network_name
  memory: { description: InnoDB's buffer pool., type: size, min: 5M }
  stall_timeout:
    description: How long a member's start or state transfer may make no progress before it is ended.
    type: duration
    unit: s
    min: 20s
  settings:
    description: MariaDB settings that need a restart. `wsrep_provider_options` are joined with those of the component.
    example: { innodb_log_file_size: 256M }
    pattern: &name '[A-Za-z][A-Za-z0-9_.-]*'
    map: &value { either: [text, number], example: true, hint: '`true` sets a flag' }
    # MariaDB ignores case, takes `-` for `_`, and knows prefixes and abbreviations. So do these patterns.
    matching: &special
      '(?i)^(loose.)?wsrep.provider.o':
        type: text
        example: gcache.size=1G; gcs.fc_limit=64
        refuse:
          - pattern: '(gmcast\.listen_addr|base_(host|port|dir)|ist\.recv_(addr|bind)|pc\.(bootstrap|recovery|ignore_sb|ignore_quorum))[ =]'
            hint: remove the options for addresses, ports, the directory and the quorum. The component keeps replication on the private address, and decides which node bootstraps
      '(?i)^(loose.)?binlog.f': { choice: [ROW], hint: Galera replicates rows only }
      '(?i)^(loose.)?default.sto': { choice: [InnoDB], hint: Galera replicates no other tables }
      '(?i)^(loose.)?enforce.sto': { type: text, empty: true, example: InnoDB }
      '(?i)^(loose.)?innodb.autoinc': { choice: [2], hint: Galera needs it to apply writes in parallel }
      '(?i)^(loose.)?innodb.flush.log.at.tr': { choice: [1, 3], hint: recovery from a power cut relies on every commit being on the disk }
      '(?i)^(loose.)?log.bin.trust': { either: [boolean, { type: integer, min: 0, max: 1 }], example: true }
      # MariaDB would read `10m` as mega, not minutes.
      '(?i)^(wait|interactive|connect|net.read|net.write|(innodb.)?lock.wait|idle.[a-z_-]*transaction).timeout$|^binlog.expire.logs.seconds$': { type: duration, unit: s }
      '(?i)^(long.query|max.statement).time$': { either: [number, { type: duration, unit: s }] }
      '(?i)^[a-z_-]*(.size|.packet)$': { either: [integer, size, boolean], example: 64M }
    refuse:
      - &datadir
        pattern: '(?i)^((loose|skip|disable|enable|maximum|autoset).)*(data(d|$)|wsrep.data)'
        hint: remove it, because a node whose directory changes in a roll loses sight of its data. Move the data on the node, and set `datadir` in a file there (`windlass help galera`)
      - &bootstrap
        pattern: '(?i)wsrep.(new|rec|start)'
        hint: remove it, because Windlass decides which node bootstraps the cluster, and from which position
      - &replication
        pattern: '(?i)wsrep.(on$|provider$|cluster|node|sst.(m|a|r))|^(skip|disable).wsrep$'
        hint: remove it. The component sets how the members find, recognise and resynchronise each other
      - &listening
        pattern: '(?i)^((loose|skip|disable|enable).)*(bind|port$|sock|networking)'
        hint: remove it. The component listens on port 3306 of 127.0.0.1 and of the node's address in `network`, and on the usual socket
  live:
    description: MariaDB settings that take effect by `SET GLOBAL`, without a restart.
    example: { sort_buffer_size: 4M }
    pattern: *name
    map: *value
    matching: *special
    refuse:
      - *datadir
      - *bootstrap
      - *replication
      - *listening
      - { pattern: '(?i)wsrep.provider.o', hint: 'move it to `settings`, where it is joined with the options of the component' }

offers:
  python_imports: [{ package: windlass_lib }]
  ports:
    - { port: [4444, 4567, 4568], on: "{{ vars.network }}" }
    - { port: 3306, on: "{{ vars.network }}", for: all }
  unauthenticated: [{ port: 4444 }, { port: 4567 }, { port: 4568 }]
  checks:
    - name: "galera: replication"
      command: |
        mariadb --connect-timeout=5 -NBe "SHOW GLOBAL STATUS LIKE 'wsrep%'" 2>/dev/null | awk -F '\t' -v all={{ [n for n in nodes if "galera" in n.roles] | length }} '
            { v[substr($1, 7)] = $2 }
            END {
                if (!NR) { print "MariaDB does not respond"; exit 2 }
                print v["cluster_status"] ", " v["local_state_comment"] ", " v["cluster_size"] " of " all " members"
                exit v["cluster_status"] != "Primary" || v["ready"] != "ON" ? 2 : v["local_state"] != 4 || v["cluster_size"] < all
            }'

packages: [mariadb-server, mariadb-backup, galera-4, python3, tzdata]
units: [mariadb]

files:
  - { path: /etc/mysql/mariadb.conf.d/51-windlass-defaults.cnf, source: defaults.cnf }
  # It only repeats defaults, so it needs no restart. Backups must not end because of a forgotten file on the node.
  - path: /etc/mysql/mariadb.conf.d/90-windlass-backups.cnf
    when: '[o for o in offers.binary_logs if o.node == node.name] | length > 0'
    content: |
      [mariadbd]
      log_bin = mariadb-bin
      log_slave_updates = ON
      sync_binlog = 1
      binlog_expire_logs_seconds = 259200
  - path: /etc/mysql/mariadb.conf.d/91-windlass-galera.cnf
    template: galera.cnf.tera
  # Read at the next start: a node that joins or leaves restarts nobody.
  - path: /etc/mysql/mariadb.conf.d/92-windlass-peers.cnf
    content: |
      [mariadbd]
      wsrep_cluster_address = gcomm://{{ [m.addresses[vars.network] for m in members if vars.network in m.addresses] | join(sep=",") }}
  - path: /etc/mysql/mariadb.conf.d/93-windlass-live.cnf
    content: |
      [mariadbd]
      {% for name, value in vars.live -%}
      {{ name }} = {{ "ON" if value | str | lower == "yes" else "OFF" if value | str | lower == "no" else value }}
      {% endfor -%}
  # Read early, so that a compressor of the machine's own wins. With --force, gzip passes on what is not compressed.
  - path: /etc/mysql/mariadb.conf.d/10-windlass-transfer.cnf
    content: |
      [sst]
      compressor = ${WINDLASS_COMPRESSOR:-cat}
      decompressor = gzip --decompress --stdout --force
  - { path: /usr/local/lib/windlass/galera/transfer.sh, source: transfer.sh }
  - { path: /usr/local/lib/windlass/galera/guard.py, source: guard.py }
  - { path: /usr/local/sbin/windlass-galera, source: windlass-galera, mode: "0755" }
  - { path: /usr/local/lib/windlass/galera/windlass_galera, source: windlass_galera/ }
  - path: /etc/windlass/galera/members.json
    content: |
      {{ [m.name for m in members] | json }}
  - path: /etc/systemd/system/windlass-galera-zones.path
    content: |
      [Unit]
      Description=Watches tzdata for MariaDB
      PartOf=mariadb.service
      [Path]
      PathChanged=/usr/share/zoneinfo
  - path: /etc/systemd/system/windlass-galera-zones.service
    content: |
      [Unit]
      Description=Loads changed time zones into MariaDB
      After=mariadb.service
      [Service]
      Type=oneshot
      # The package's other files may still be old.
      ExecStartPre=-/usr/bin/pidwait --exact dpkg
      ExecStartPre=/bin/sleep 3
      ExecStart=-/usr/local/sbin/windlass-galera zones
  - path: /etc/windlass/galera/guard.json
    content: |
      { "members": {{ members | length }}, "stall_timeout": {{ vars.stall_timeout }} }
  - { path: /etc/systemd/system/windlass-galera-guard.service, source: windlass-galera-guard.service }
  - path: /etc/systemd/system/mariadb.service.d/windlass-galera.conf
    content: |
      [Unit]
      Wants=windlass-galera-guard.service windlass-galera-zones.path
      [Service]
      TimeoutStartSec=infinity
      Environment=BASH_ENV=/usr/local/lib/windlass/galera/transfer.sh
      ExecStartPre=-+/usr/local/sbin/windlass-galera before-start
      # After a state transfer, Debian alters the system tables in the background. A CREATE USER would deadlock with that.
      ExecStartPost=-+/usr/bin/pidwait --exact debian-start
      ExecStartPost=-+/usr/local/sbin/windlass-galera after-start
  - when: &only members | length == 1
    path: /etc/systemd/system/mariadb.service.d/windlass-only-member.conf
    content: |
      [Service]
      ExecStartPre=-+/bin/sh /usr/local/lib/windlass/galera/only-member.sh /run {{ "only-node" if nodes | length == 1 else "among-nodes" }}
      EnvironmentFile=-/run/windlass-galera.env
      ExecStartPost=+/bin/rm -f /run/windlass-galera.env
      ExecStopPost=+/bin/rm -f /run/windlass-galera.env
      ExecStopPost=+/bin/sh -c '[ "$$SERVICE_RESULT" != success ] || touch /run/windlass-galera.clean-stop'
  - { when: *only, path: /usr/local/lib/windlass/galera/only-member.sh, source: only-member.sh }

checks:
  # It ends with 0 after many a mistake.
  - label: mariadbd reads its settings
    run: mariadbd --user=mysql --datadir="$(mktemp -d)" --wsrep-on=OFF --help --verbose >/dev/null
    on: node
    fail_on: 'unknown (variable|option)|Unknown suffix|Wrong group|is ignored|Error while setting'
    finding: '(?<message>(unknown (variable|option)|Unknown suffix|Wrong group|Error while setting).*)'

takeover:
  - label: existing database
    run: |
      data=$(sh datadir.sh 2>&1) || { echo "blocks: $data"; exit 0; }
      sh unreplicated.sh "$data"
  - label: tables without a primary key
    # Also once in a cluster that an earlier release has set up.
    when: /etc/windlass/galera/guard.json
    run: timeout 25 sh keyless.sh | sed 's/^[0-9]*/Add a primary key to these tables as in "windlass help galera", because changing many of their rows stalls all members/'

members:
  state: data=$(sh datadir.sh) && sh state.sh "$data"
  address: '{{ node.addresses[vars.network] | default(value="") }}'
  bootstrap:
    - label: bootstrap the cluster
      run: data=$(sh datadir.sh) && sh start.sh first "$data"
      timeout: 7d
  settle: 60s
  parallel: true
  parallel_bootstrap: true

apply:
  - when:
      - /etc/mysql/mariadb.conf.d/90-windlass-backups.cnf
      - /etc/mysql/mariadb.conf.d/92-windlass-peers.cnf
      - /etc/mysql/mariadb.conf.d/93-windlass-live.cnf
      - /etc/systemd/system/mariadb.service.d/windlass-only-member.conf
      - /etc/systemd/system/windlass-galera-*
      - /etc/windlass/galera/*
      - /usr/local/lib/windlass/galera/**
      - /usr/local/sbin/windlass-galera
    alone: true
    label: set the live settings
    run: sh live.sh
  # A new member is filled from the others meanwhile. The limit that counts is `stall_timeout`.
  - label: restart mariadb
    run: data=$(sh datadir.sh) && sh start.sh again "$data"
    timeout: 7d

watch:
  - label: all tables are replicated
    impact: Writes to some tables reach no other member.
    advice: windlass run galera convert
    command: |
      found=$(sh unreplicated.sh || { data=$(sh datadir.sh) && sh unreplicated.sh "$data"; })
      [ -z "$found" ] || { printf '%s\n' "$found"; exit 1; }
  - value: tables without a primary key
    alert: false
    command: |
      if sh keyless.sh | grep .; then exit 1; else exit 75; fi
  - label: MariaDB has room on its disks
    impact: The member stops until there is room. If the cluster cannot spare it, writes hang or fail.
    advice: windlass help galera
    command: '! cat /run/windlass-galera-guard/shortage 2>/dev/null'
  - value: tables being converted
    impact: These tables refuse writes until a conversion has finished. If none is running, it was interrupted, or a backup from that time was restored.
    advice: windlass run galera convert
    command: |
      export SSL_CERT_FILE=/dev/null
      mariadb --connect-timeout=5 -NBe "SELECT COUNT(DISTINCT event_object_schema, event_object_table) FROM information_schema.triggers
          WHERE trigger_name REGEXP '^windlass_convert_' AND event_object_table NOT REGEXP '^windlass_convert_'" 2>/dev/null | grep -vx 0 || exit 75
      exit 1
  - value: vote on inconsistent rows
    impact: >-
      The other members voted it out as inconsistent, so it may have rows that they lack.
      After a resync, `windlass run galera salvage` gets these from the kept copy.
    command: sh vote.sh lost
  - value: table whose rows differed in Galera's vote
    summary: true
    command: sh vote.sh table
  - value: kept copies of MariaDB's data
    alert: false
    command: |
      set -- /var/lib/windlass-galera/kept/[0-9]*
      [ -e "$1" ] || exit 75
      /usr/local/sbin/windlass-galera kept
      exit 1
  - value: MariaDB's time zone
    alert: false
    command: if cat /var/lib/windlass-galera/warnings/zone 2>/dev/null; then exit 1; else exit 75; fi
  - value: MariaDB's name lookups
    alert: false
    command: if cat /var/lib/windlass-galera/warnings/lookups 2>/dev/null; then exit 1; else exit 75; fi
  - value: allowed storage engines
    alert: false
    command: if cat /var/lib/windlass-galera/warnings/engines 2>/dev/null; then exit 1; else exit 75; fi

tasks:
  convert:
    description: Convert tables to InnoDB so that every member has their rows. It also repairs a table whose rows differ between members.
    args:
      table: { description: "DATABASE.TABLE or DATABASE. Default: all unreplicated tables.", type: text, example: shop.visits }
      from: { description: "The member whose rows count, if they differ.", type: text, example: vps1 }
      merge: { description: "Take the rows of all members, if they differ.", type: boolean }
      key: { description: Add an invisible primary key column with this name., type: text, example: row_id }
    prepare: exec /usr/local/sbin/windlass-galera preview-convert "$table" "$from" "$merge" "$key"
    confirm: Writes to each table fail while it is copied, and every member needs room for the copy. The old table is kept.
    run: exec /usr/local/sbin/windlass-galera convert "$table" "$from" "$merge" "$key"
  erase-preview:
    description: Report whether a resync would keep a copy of each member's data.
    on_each: true
    run: /usr/local/sbin/windlass-galera erase-preview
  salvage:
    description: List the tables that a member had before its resync, or load some into a separate database.
    args:
      table: { description: The DATABASE.TABLE or DATABASE to load., type: text, example: shop.visits }
      copy: { description: "The copy's folder name. Default: the node's newest.", type: text, example: 20270101t120000z }
    run: exec /usr/local/sbin/windlass-galera salvage "$copy" "$table"
  delete-kept:
    description: Delete a copy that a resync has kept.
    args:
      copy: { description: The copy's folder name., type: text, example: 20270101t120000z, required: true }
    confirm: Rows that exist only in this copy are lost.
    run: /usr/local/sbin/windlass-galera delete-kept "$copy"
  leftovers:
    description: List kept copies and replaced databases for `windlass clean`, or remove those named after `--`.
    on_each: true
    confirm: What is named is deleted, unless it is an only copy or a rollback needs it.
    run: PYTHONPATH=/usr/local/lib/windlass:/usr/local/lib/windlass/galera python3 -BPsm windlass_galera.leftovers "$@"

# The data stays.
remove:
  - { label: stop the guard, run: systemctl stop windlass-galera-guard || true }
  - stop: mariadb
    timeout: 5m
