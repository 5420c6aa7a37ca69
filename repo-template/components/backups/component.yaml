name: backups
description: Dumps databases, lets the store read them and the volumes, and restores them. `windlass help backups` says how to begin.
on: { roles: [galera, postgresql, swarm, backup, backup-store] }
after: [base, sshd, python-library]
wants: [galera, postgresql]
# A stack that waits for its image must not hold up the first backup.
precedes: [stacks]

vars:
  dump_at: "02:00"
  logs_at: "*:0/5"
  checksums_at: "04:00"
  postgres_at: "*:55"
  keep: 2d
  reserve: 1G
  disk_percent: 100
  folders: {}
  exclude: []

var_types:
  dump_at: { description: "When each Galera node is dumped, as in systemd's `OnCalendar`.", type: text }
  logs_at: { description: When the binary log is closed and set aside for the store., type: text }
  checksums_at: { description: When the checksums for the drill are recorded; between the dump and the drill., type: text }
  postgres_at: { description: "When the PostgreSQL, MariaDB and MySQL servers of stacks are dumped.", type: text }
  keep: { description: "How long a node keeps PostgreSQL's logs, and Galera's dump and logs after the next dump.", type: duration, unit: s, min: 1h }
  reserve: { description: The disk space that dumps and restores leave free on a node., type: size, unit: B, min: 1M }
  disk_percent:
    description: How much of a disk backups may take, unless the node is only a store. The oldest go first. A cluster's first store writes 20.
    type: integer
    min: 1
    max: 100
  folders:
    description: Further folders to back up, by name.
    example: { mail: /var/mail }
    pattern: '[a-z0-9][a-z0-9_-]*'
    map: { type: text, pattern: '/[^/].*', example: /var/mail }
  exclude:
    description: Data sets that are not backed up. `*` matches any text.
    list: { type: text, pattern: '(galera|postgresql|postgres|mariadb|mysql|volume|folder|git)/.+', example: volume/shop_cache }

# Only the keys of stores are installed and accepted. No other node is given a store's key.
secrets: [{ name: backups, make: ssh, each: node, renew: {} }]

offers:
  python_imports: [{ package: windlass_lib }]
  supported_engines: [{ engine: mariadb }, { engine: postgresql }]
  # A rebuild then creates the stacks paused, and `restore-lost` starts them.
  stack_restorers: [{ when: '"backup-store" in node.roles', task: restore-lost }]
  binary_logs: [{ when: &galera '"galera" in node.roles', purpose: backups }]
  backup_folders: [{ each: folder in vars.folders, name: "{{ folder.key }}", path: "{{ folder.value }}" }]
  backup_exclusions: [{ each: pattern in vars.exclude, pattern: "{{ pattern }}" }]

packages: [python3, sudo]

files:
  - { path: /usr/local/sbin/windlass-backups, source: windlass-backups, mode: "0755" }
  - { path: /usr/local/lib/windlass/windlass_backups, source: windlass_backups/ }
  - when: &postgresql '"postgresql" in node.roles'
    path: /usr/local/lib/windlass/archive-wal
    template: archive-wal.tera
    mode: "0755"
  - { path: /etc/windlass/backups/restore.json, template: restore.json.tera }
  - { path: /etc/windlass/backups/node.json, template: node.json.tera }
  - { path: /etc/systemd/system/windlass-backups-dump.service, source: windlass-backups-dump.service, when: *galera }
  - { path: /etc/ssh/sshd_config.d/70-windlass-backups.conf, source: sshd.conf }
  - path: /etc/ssh/windlass-backup.keys
    content: |
      {% for store in [n for n in members if "backup-store" in n.roles] -%}
      restrict {{ keys.backups[store.name] | trim }}
      {% endfor -%}
  - path: /etc/sudoers.d/windlass-backups
    mode: "0440"
    content: |
      windlass-backup ALL=(root) NOPASSWD: /usr/local/sbin/windlass-backups serve
  - when: &store '"backup-store" in node.roles'
    path: /etc/windlass/backups/key
    content: "{{ secrets.backups | trim }}\n"
    secret: true

checks:
  - { label: the data sets can be backed up, run: windlass-backups check, on: node, finding: 'error: (?<message>.+)' }
  - label: MariaDB keeps binary logs
    when: *galera
    on: node
    run: |
      my_print_defaults --mysqld | grep -q '^--log.slave.updates' ||
          { echo 'binary logs are off: run `windlass component update galera`'; exit 1; }

apply:
  # Health checks start the program often. Python ignores bytecode whose source has another hash.
  - label: compile the program
    when: /usr/local/lib/windlass/windlass_backups/**
    run: python3 -m compileall -f -q --invalidation-mode checked-hash /usr/local/lib/windlass/windlass_backups
  - label: let the store log in
    when: /etc/ssh/sshd_config.d/*
    run: |
      getent passwd windlass-backup >/dev/null ||
          useradd --system --user-group --home-dir / --shell /bin/sh --password '*' windlass-backup
      sshd -t
      systemctl try-reload-or-restart ssh
  - label: dump MariaDB whenever it starts
    when: /etc/systemd/system/windlass-backups-dump.service
    run: |
      systemctl daemon-reload
      {% if "galera" in node.roles -%}
      systemctl enable --quiet --now --no-block windlass-backups-dump
      {%- else -%}
      rm -f /etc/systemd/system/mariadb.service.wants/windlass-backups-dump.service
      {%- endif %}
  - label: turn PostgreSQL's archive on or off
    when: /usr/local/lib/windlass/archive-wal
    run: windlass-backups trim-archive

watch:
  - label: PostgreSQL's logs are archived
    when: *postgresql
    command: windlass-backups check-archive
    impact: New data may be missing from the backups.

tasks:
  trim-archive:
    description: Delete PostgreSQL's oldest archived logs from this node.
    when: *postgresql
    at: "*:3/5"
    on_each: true
    run: windlass-backups trim-archive
  dump:
    description: Dump all databases of Galera.
    when: *galera
    at: "{{ vars.dump_at }}"
    on_each: true
    run: windlass-backups dump
  logs:
    description: Close the binary log and set it aside for the store.
    when: *galera
    at: "{{ vars.logs_at }}"
    on_each: true
    run: windlass-backups logs
  checksums:
    description: Record the checksums of the live tables, which the next drill must reproduce.
    when: *galera
    at: "{{ vars.checksums_at }}"
    on_each: true
    run: windlass-backups checksums
  dump-postgres:
    description: Dump the PostgreSQL, MariaDB and MySQL servers of stacks.
    when: '"swarm" in node.roles'
    at: "{{ vars.postgres_at }}"
    on_each: true
    run: windlass-backups dump-postgres
  restore:
    description: Restore a stack, a table, a database, a volume or a folder. It shows what it will replace, and keeps that.
    args:
      what: &what
        description: stack/NAME, DATABASE, DATABASE.TABLE, postgresql/DATABASE, or a name from `windlass backup list`.
        type: text
        pattern: '[^./-](.*[^./])?'
        example: shop.orders
        required: true
      until: &until { description: "A time in UTC, `latest`, `before-loss` or `dump`.", type: text, example: "2026-03-01 14:30:00" }
      from: &from { description: Use only backups of this node., type: text, example: vps2 }
    # Only a stack's parts, and whole databases of PostgreSQL or of a stack in Galera, are restored in steps.
    input:
      when: *store
      plan: exec windlass-backups plan "$what" "$until" "$from"
      run: |
        [ -z "${WINDLASS_STEP-}" ] || exec windlass-backups send "$WINDLASS_STEP" "$until"
        exec windlass-backups extract "$what" "$until" "$from"
    prepare: |
      [ -z "${WINDLASS_STEP-}" ] || exec windlass-backups step "$WINDLASS_STEP" "$WINDLASS_RUN"
      exec windlass-backups prepare "$what" "$WINDLASS_RUN"
    confirm: &replaces This replaces the live data. The replaced data is kept.
    run: |
      [ -z "${WINDLASS_STEP-}" ] || exec windlass-backups step "$WINDLASS_STEP" "$WINDLASS_RUN"
      exec windlass-backups apply "$what" "$WINDLASS_RUN"
  restore-as:
    description: Restore under another name, as `windlass backup restore --as` does. The original stays as it is.
    args:
      what: *what
      as: { description: "A new name, or an existing database, volume or stack.", type: text, example: shop_old, required: true }
      until: *until
      from: *from
    input:
      when: *store
      plan: exec windlass-backups plan-as "$what" "$as" "$until" "$from"
      run: exec windlass-backups send "$WINDLASS_STEP" "$until"
    prepare: &planned exec windlass-backups step "$WINDLASS_STEP" "$WINDLASS_RUN"
    confirm: The original stays as it is. Any data under the other name is replaced, and kept.
    run: *planned
  copy-table:
    description: Copy a table from a restored copy to the live database. If the table exists there, add the rows that it lacks.
    args:
      copy: &copy { description: "The copy's name, as the restore has printed it.", type: text, example: shop_old, required: true }
      database: { description: The live database in the same server., type: text, example: shop, required: true }
      table: { type: text, example: orders, required: true }
    confirm: The live database gets this table, or the rows of it that it lacks. No live row is replaced.
    run: exec windlass-backups copy-table "$copy" "$database" "$table"
  drop-copy:
    description: Delete a copy that `windlass backup restore --as` has made.
    args: { copy: *copy }
    confirm: The copy is deleted, with whatever was written to it.
    run: exec windlass-backups drop-copy "$copy"
  resume:
    description: Start a stack that an unfinished restore has left stopped.
    when: '"swarm" in node.roles'
    args: { stack: { type: text, example: shop, required: true } }
    confirm: The stack's migrations run, and it starts with its data as it is, which may be restored only in part.
    run: exec windlass-backups resume "$stack"
  start-empty:
    description: Let `windlass rebuild` continue although the backups were lost with the store.
    when: *store
    on_each: true
    confirm: The rebuild starts the applications without their data, and visitors reach them.
    run: exec windlass-backups start-empty
  restore-lost:
    description: Restore the data of lost machines, as a step of `windlass rebuild`.
    args:
      phase: { type: text, pattern: plan|early|late|finish, example: plan, required: true }
      until: *until
    input:
      when: *store
      plan: exec windlass-backups plan-rebuild "$phase" "$until" "$@"
      run: exec windlass-backups send "$WINDLASS_STEP"
    prepare: &step exec windlass-backups rebuild-step "$WINDLASS_STEP" "$WINDLASS_RUN" "$@"
    confirm: *replaces
    run: *step
  leftovers:
    description: List what restores have replaced for `windlass clean`, or remove those named after `--`.
    on_each: true
    confirm: What is named is deleted, unless it is an only copy or a rollback needs it.
    run: PYTHONPATH=/usr/local/lib/windlass python3 -BPsm windlass_backups.leftovers "$@"

# Dumps and snapshots stay.
remove:
  - label: remove the bytecode
    run: rm -rf /usr/local/lib/windlass/windlass_backups/__pycache__ /usr/local/lib/windlass/windlass_backups/*/__pycache__
  - label: lock the store out
    run: |
      rm -f /etc/systemd/system/mariadb.service.wants/windlass-backups-dump.service
      ! getent passwd windlass-backup >/dev/null || userdel --force windlass-backup
      systemctl try-reload-or-restart ssh
