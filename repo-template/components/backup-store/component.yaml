name: backup-store
description: Pulls snapshots of all backups, and tests them by restoring them. `windlass help backups` says how to begin.
on: { role: backup-store }
after: [backups]

vars:
  path: /srv/backups
  pull_at: "*:1/15"
  logs_at: "*:*:30"
  base_every: 7d
  drill_at: "05:05"
  keep: { last: 96, daily: 14, weekly: 8, monthly: 6 }
  reserve: 2G
  timeout: 6h
  max_stall: 15m
  max_entries: 10000000
  max_age: 1h
  max_restored_age: 2d

var_types:
  path: { description: The folder of the snapshots. Its file system must support hard links., type: text, pattern: '(/[A-Za-z0-9_][A-Za-z0-9_.-]*)+/?' }
  pull_at: { description: "When snapshots are pulled, as in systemd's `OnCalendar`.", type: text }
  logs_at: { description: When the logs of the PostgreSQL cluster are pulled., type: text }
  base_every: { description: The longest time between two base backups of the PostgreSQL cluster., type: duration, unit: s, min: 1h }
  drill_at: { description: When the newest snapshots are restored as a test., type: text }
  keep:
    description: How many of the newest snapshots stay, and for how many days, weeks and months the last one does.
    keys:
      last: { type: integer, min: 1, default: 96 }
      daily: { type: integer, min: 0, default: 14 }
      weekly: { type: integer, min: 0, default: 8 }
      monthly: { type: integer, min: 0, default: 6 }
  reserve: { description: The disk space that pulls and drills leave free., type: size, unit: B, min: 1M }
  timeout: { description: "The longest time without progress in a pull, a drill or an off-site copy.", type: duration, unit: s, min: 1m }
  max_stall: { description: A shorter limit for pulls. The next pull resumes the transfer., type: duration, unit: s, min: 1m }
  max_entries: { description: "The most files, folders and links that one data set may have.", type: integer, min: 1 }
  max_age: { description: An alert is raised when the newest backup of a data set is older., type: duration, unit: s, min: 1m }
  max_restored_age: { description: The same for the newest backup that has passed a drill., type: duration, unit: s, min: 1m }

# The scratch server; these packages install no service.
packages: [openssh-client, mariadb-server-core, mariadb-client]

files:
  - { path: /etc/windlass/backups/store.json, template: store.json.tera }
  - path: /etc/windlass/backups/known_hosts
    content: |
      {% for n in nodes %}{% for key in n.ssh.host_keys -%}
      {{ n.name }} {{ key }}
      {% endfor %}{% endfor -%}

watch:
  - label: the backups are recent
    command: windlass-backups age pulled
    value: last backup
    unit: timestamp
    impact: Newer data would be lost with its nodes.
    advice: windlass backup now
  - label: a recent backup was restored
    command: windlass-backups age restored
    value: last restored backup
    unit: timestamp
    impact: Newer backups are untested.
    advice: windlass backup verify
  - label: no data set has lost data
    command: windlass-backups losses
    impact: Earlier snapshots are kept until you accept the change.
    advice: windlass backup list
  - label: PostgreSQL's logs have no recent gap
    when: &postgresql '[n for n in nodes if "postgresql" in n.roles]'
    command: windlass-backups gaps
    impact: No time in the gap can be restored. A new base backup covers later times.
    advice: windlass backup list
  - label: Galera's members have the same rows
    when: &replicated '[n for n in nodes if "galera" in n.roles] | length > 1'
    command: windlass-backups check-members
    impact: Changing a row that differs can evict a member. Do not resync it, because it may have the only copy.
    advice: windlass run backup-store differences
  - value: backups
    summary: true
    alert: false
    command: windlass-backups summary

tasks:
  pull:
    description: Take a snapshot of every data set or those named, and delete expired snapshots.
    at: "{{ vars.pull_at }}"
    args: { name: { type: text, example: "galera/*" } }
    run: windlass-backups pull ${name:+"$name"}
  pull-logs:
    description: Pull the logs of the PostgreSQL cluster, and a base backup if one is due.
    when: *postgresql
    at: "{{ vars.logs_at }}"
    run: windlass-backups pull-logs
  drill:
    description: Test the newest snapshots by restoring them. Live data is not touched.
    at: "{{ vars.drill_at }}"
    run: windlass-backups drill
  list:
    description: List the data sets, or all times to which one can be restored.
    args: { name: { type: text, example: galera/vps1 } }
    run: windlass-backups list "$name"
  differences:
    description: Show the tables in which the drill found Galera's members to differ, and how to repair them.
    when: *replicated
    run: windlass-backups differences
  accept:
    description: Accept that a data set has shrunk or was started anew.
    args: { name: { type: text, example: "galera/*", required: true } }
    confirm: The last snapshot before the change stays for 90 days. Earlier ones will expire as usual.
    on_each: true
    run: windlass-backups accept "$name"

remove:
  - { label: stop the pulls, run: "systemctl stop 'windlass-backups-pull-*'" }
