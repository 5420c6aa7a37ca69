name: databases
description: Reads databases/, and creates those of Galera with their users. It never drops data. `windlass help databases` describes the setup.
on: { roles: [galera, postgresql] }
after: [python-library]
wants: [galera]

vars:
  revoke_delay: 30m

var_types:
  revoke_delay:
    description: How long old passwords and removed users stay valid if Swarm nodes come after the last Galera node in `order`. Must cover their turns.
    type: duration
    unit: s
    max: 7d

secrets:
  - name: databases.*
    renew: { note: "Clients outside the stacks need the new password. The old one can stay valid for `revoke_delay`." }

offers:
  python_imports: [{ package: windlass_lib }]
  supported_engines: [{ engine: mariadb }]
  shows:
    - each: database in definitions.databases
      when: &in_galera '"galera" in node.roles and database.value.engine | default(value="mariadb") == "mariadb"'
      what: database {{ database.value.name | default(value=database.key) }}
      removed: its data stays

packages: [python3, socat]

files:
  - { path: /usr/local/sbin/windlass-load, source: windlass-load, mode: "0755" }
  - { path: /usr/local/lib/windlass/windlass_load, source: windlass_load/ }
  - path: /usr/local/sbin/windlass-databases
    when: &member '"galera" in node.roles'
    source: databases.py
    mode: "0755"
  - path: /etc/windlass/databases/node.json
    when: *member
    template: node.json.tera
  # Never written: it refuses each definition of a user that one engine has twice.
  - each:
      - engine in ["mariadb", "postgresql"]
      # A single item, with all the engine's users as words, because expressions cannot flatten lists.
      - >-
        words in [(d.name or key) ~ " " ~ (([u.name for u in d.users] | join(sep=" ")) if d.users else "")
        for key, d in definitions.databases if (d.engine or "mariadb") == engine] | join(sep=" ") | split(pat=",")
      - >-
        login in [name for name, same in [{"name": word} for word in words | split(pat=" ") if word] | group_by(attribute="name")
        if same | length > 1]
      - database in definitions.databases
    when: >-
      (database.value.engine or "mariadb") == engine and
      (login == (database.value.name or database.key) or login in [u.name for u in database.value.users or []])
    path: /etc/windlass/databases/duplicate
    content: '{{ throw(message="the user with `name: " ~ login ~ "` is defined in several places: rename one") }}'
  - each: database in definitions.databases
    when: '"postgresql" in node.roles'
    path: /etc/windlass/databases/engines/{{ database.key }}
    template: engine.tera
  - each: database in definitions.databases
    when: *in_galera
    path: /etc/windlass/databases/defined/{{ database.key }}.json
    template: database.json.tera
  - each: database in definitions.databases
    when: *in_galera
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
  - each: 'role in [r for r in node.roles if r == "galera"]'
    label: create databases and users, and add new passwords
    run: /usr/local/sbin/windlass-databases grant
    finding: &failure '^error: (?<message>.+)'
    timeout: 5m
  # In a rollback, other nodes still use the new passwords and users.
  - when: [/usr/local/sbin/windlass-databases, /etc/windlass/databases/node.json, /etc/windlass/databases/defined/*, /etc/windlass/databases/passwords/*]
    label: drop old passwords, and lock removed users
    once: true
    run: '{% if "galera" in node.roles %}[ -n "${WINDLASS_ROLLBACK:-}" ] || /usr/local/sbin/windlass-databases revoke{% else %}true{% endif %}'
    finding: *failure
    timeout: 5m

gates:
  - each: database in definitions.databases
    when: *in_galera
    label: the users of the database {{ database.key }} can log in
    command: /usr/local/sbin/windlass-databases login {{ database.key | shell_quote }}

tasks:
  load:
    description: Load the dump on standard input into a database. A dump that fails changes nothing.
    args:
      database: { type: text, example: shop, required: true }
      from: &from { description: "The database to take, if there are several.", type: text, example: shop_production }
      replace: &replace { description: Replace existing data. It is kept under another name., type: boolean }
      sort: &sort { description: "PostgreSQL: whose sort order counts if the data's and the database's differ.", choice: [source, target] }
    # Without `exec`, so that a swap can outlive an interrupted task.
    run: windlass-load load "$database" "$replace" "$from" "$sort"
  move-database:
    description: Receive a stack's database, as a step of `windlass run stacks move-database`.
    when: '"postgresql" in node.roles'
    args: { stack: { type: text, required: true }, from: *from, replace: *replace, sort: *sort }
    input:
      when: '"postgresql" in node.roles'
      plan: &elsewhere |
        echo "error: the command is: windlass run stacks move-database $stack" >&2
        exit 1
      run: windlass-load receive
    run: *elsewhere
  sql:
    description: Opens the MariaDB client or psql as the user of a database.
    args: { database: { type: text, required: true } }
    terminal: true
    run: |
      {% include "program.sh.tera" %}
      exec "$program" sql "$database" "$@"
  queries:
    description: Show a database's blocked and most expensive queries.
    args: &database { database: { type: text, required: true } }
    run: |
      {% include "program.sh.tera" %}
      exec "$program" queries "$database"
  dump:
    description: Send a dump to `windlass db dump`.
    args: *database
    verbatim: true
    run: |
      {% include "program.sh.tera" %}
      exec "$program" dump "$database"
  connect:
    description: Relay a connection to a database, for `windlass db tunnel`.
    args: *database
    run: |
      {% include "program.sh.tera" %}
      exec "$program" connect "$database" '{{ [o.address for o in offers.db_hosts if o.node == node.name and o.writer == "one"] | join(sep="") }}'
