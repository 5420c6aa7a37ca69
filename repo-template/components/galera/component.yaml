name: galera
description: MariaDB on three nodes or more, each with all data. `windlass help galera` says how to begin.
on: { role: galera }
after: [base, firewall]

vars:
  # The private network in which the nodes replicate and applications connect. Nothing is encrypted here.
  network: mesh
  # For InnoDB's buffer pool.
  memory: 256M
  # Settings of MariaDB that need a restart: { innodb_log_file_size: 256M }.
  settings: {}
  # Settings that take effect at once, by SET GLOBAL.
  live: { max_connections: 151 }

offers:
  ports:
    - { port: [4444, 4567, 4568], on: "{{ vars.network }}" }
    - { port: 3306, on: "{{ vars.network }}", for: all }

packages: [mariadb-server, mariadb-backup, galera-4]
units: [mariadb]

files:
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
      {{ name }} = {{ value }}
      {% endfor -%}

checks:
  # It ends with 0 after many a mistake.
  - label: mariadbd reads its settings
    run: mariadbd --user=mysql --datadir="$(mktemp -d)" --wsrep-on=OFF --help --verbose >/dev/null
    on: node
    fail_on: 'unknown (variable|option)|Unknown suffix|Wrong group|is ignored|Error while setting'
    finding: '(?<message>(unknown (variable|option)|Unknown suffix|Wrong group|Error while setting).*)'

takeover:
  - label: the database that is there
    run: |
      data=$(sh datadir.sh 2>&1) || { echo "blocks: $data"; exit 0; }
      sh unreplicated.sh "$data"

members:
  state: data=$(sh datadir.sh) && sh state.sh "$data"
  address: '{{ node.addresses[vars.network] | default(value="") }}'
  bootstrap:
    - label: begin the cluster
      run: data=$(sh datadir.sh) && sh start.sh first "$data"
      timeout: 15m
  settle: 60s

apply:
  - when: [/etc/mysql/mariadb.conf.d/92-windlass-peers.cnf, /etc/mysql/mariadb.conf.d/93-windlass-live.cnf]
    alone: true
    label: set the live settings
    run: sh live.sh
  # A new member is filled from the others meanwhile.
  - label: restart mariadb
    run: data=$(sh datadir.sh) && sh start.sh again "$data"
    timeout: 40m

watch:
  # With a full disk it still says that it is in.
  - label: the database's disk has room
    command: |
      data=$(sh datadir.sh) && df --output=pcent "$data" | awk 'NR == 2 { print $1 " is used"; exit $1 + 0 >= 95 }'
  - label: all tables are replicated
    command: |
      data=$(sh datadir.sh) && ! sh unreplicated.sh "$data" | grep .

# The data stays.
remove:
  - stop: mariadb
    timeout: 5m
