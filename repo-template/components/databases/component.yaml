name: databases
description: A database in Galera and its users for each file in databases/. It never drops data. `windlass help databases` describes the setup.
on: { role: galera }
after: [galera]

vars:
  revoke_delay: 30m

var_types:
  revoke_delay:
    description: How long old passwords and removed users stay valid if Swarm nodes come after the last Galera node in `order`. Must cover their turns.
    type: duration
    unit: s
    max: 7d

secrets: [databases.*]

offers:
  shows:
    - { each: database in definitions.databases, what: "database {{ database.value.name | default(value=database.key) }}", removed: its data stays }

packages: [python3]

files:
  - path: /usr/local/sbin/windlass-databases
    source: databases.py
    mode: "0755"
  - path: /etc/windlass/databases/node.json
    template: node.json.tera
  - each: database in definitions.databases
    path: /etc/windlass/databases/defined/{{ database.key }}.json
    template: database.json.tera
  - each: database in definitions.databases
    path: /etc/windlass/databases/passwords/{{ database.key }}.json
    secret: true
    content: |
      {
      {%- for user in database.value.users | default(value=[]) %}
        {{ user.name | json }}: {{ secrets[user.password] | json }},
      {%- endfor %}
        {{ database.value.name | default(value=database.key) | json }}: {{ secrets[database.value.password] | json }}
      }

apply:
  - label: create databases and users, and add new passwords
    run: /usr/local/sbin/windlass-databases grant
    finding: &failure '^error: (?<message>.+)'
    timeout: 5m
  # In a rollback, other nodes still use the new passwords and users.
  - label: drop old passwords, and lock removed users
    once: true
    run: '[ -n "${WINDLASS_ROLLBACK:-}" ] || /usr/local/sbin/windlass-databases revoke'
    finding: *failure
    timeout: 5m

gates:
  - each: database in definitions.databases
    label: the users of the database {{ database.key }} can log in
    command: /usr/local/sbin/windlass-databases login {{ database.key | shell_quote }}

tasks:
  sql:
    description: Opens the MariaDB client as the user of a database.
    args: { database: { type: text, required: true } }
    terminal: true
    run: /usr/local/sbin/windlass-databases sql "$database" "$@"
