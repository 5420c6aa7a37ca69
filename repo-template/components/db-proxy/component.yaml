name: db-proxy
description: Two addresses on each node that forward its containers to a healthy Galera member, or to PostgreSQL's primary. `windlass help databases` explains them.
on: { roles: [swarm, galera, postgresql] }
after: [base, firewall]
wants: [galera, postgresql]

vars:
  network: mesh
  health_port: 4569
  drain_grace: 10s
  drain_timeout: 30s

var_types:
  network: { description: The `network` of the component galera., type: network_name }
  health_port: { description: The port on which each member reports its health to the proxies. Changing it interrupts connections., type: port }
  drain_grace: { description: 'How long a member that is about to stop leaves all connections open, before it closes the idle ones.', type: duration, unit: s, max: 10m }
  drain_timeout: { description: The longest time that a member waits for queries and transactions before it stops., type: duration, unit: s, max: 10m }

offers:
  ports:
    - { port: "{{ vars.health_port }}", on: "{{ vars.network }}", for: all, when: '"galera" in node.roles' }
  # From the range for benchmarks (RFC 2544), which neither Docker nor a provider hands out.
  db_hosts:
    - { writer: one, address: 198.19.33.1 }
    - { writer: local, address: 198.19.33.2 }
  postgresql_hosts: [{ address: 198.19.33.1 }]
  supported_engines: [{ engine: mariadb }, { engine: postgresql }]

packages: [haproxy, iproute2, iptables, python3, socat]
units: [windlass-db-proxy, windlass-db-health]

files:
  - path: /etc/windlass/db-proxy/haproxy.cfg
    template: haproxy.cfg.tera
  - path: /etc/windlass/db-proxy/await-primary.lua
    when: &has_postgresql offers.postgresql | length > 0
    source: await-primary.lua
  - path: /usr/local/lib/windlass-db-proxy/addresses.sh
    source: addresses.sh
  - path: /etc/systemd/system/windlass-db-proxy.service
    source: windlass-db-proxy.service
  # Whatever flushes the packet filter has the firewall reloaded, and that restores the proxy's rules too.
  - path: /etc/systemd/system/windlass-firewall.service.d/db-proxy.conf
    content: |
      [Service]
      ExecReload=-/bin/sh /usr/local/lib/windlass-db-proxy/addresses.sh

  - path: /etc/windlass/db-health/listen
    when: &member '"galera" in node.roles'
    content: |
      {{ node.listen[vars.network] | default(value="") }} {{ vars.health_port }}
  - { path: /usr/local/lib/windlass-db-health/health.py, source: health.py, when: *member }
  - { path: /usr/local/lib/windlass-db-health/prepare.sh, source: prepare.sh, when: *member }
  - { path: /usr/local/lib/windlass-db-health/drain.sh, source: drain.sh, when: *member }
  - { path: /etc/systemd/system/windlass-db-health.service, template: windlass-db-health.service.tera, when: *member }

checks:
  - label: haproxy -c
    run: haproxy -c -f /etc/windlass/db-proxy/haproxy.cfg
    finding: '\[ALERT\]\s+\(\d+\) : (?:config : )?(?:(?:parsing )?\[(?<file>/[^:\]]+):(?<line>\d+)\] ?: ?)?(?<message>.+)'

# Neither unit is ever restarted here, because that would end connections.
apply:
  - when: [/etc/windlass/db-health/*, /usr/local/lib/windlass-db-health/*, /etc/systemd/system/windlass-db-health.service]
    label: reload the member's health report
    run: sh reload-health.sh
    timeout: 2m
  - when: [/etc/windlass/db-proxy/*, /usr/local/lib/windlass-db-proxy/*, /etc/systemd/system/windlass-db-proxy.service, /etc/systemd/system/windlass-firewall.service.d/*]
    label: reload the database proxy
    run: sh reload-proxy.sh

gates:
  # Not on other nodes: in a first roll, their turn may come before that of any member.
  - when: *member
    label: the database proxy uses this node's member
    command: sh usable.sh {{ node.name }}

watch:
  - when: '[n for n in nodes if "galera" in n.roles] | length > 0'
    label: the database proxy reaches a member
    command: sh usable.sh
    impact: Applications there cannot reach the database.
  - when: *has_postgresql
    label: the database proxy reaches PostgreSQL's primary
    command: sh primary.sh
    impact: Applications there cannot reach PostgreSQL.

remove:
  - label: stop the database proxy, and remove its addresses
    run: |
      for unit in windlass-db-proxy windlass-db-health; do
          systemctl stop "$unit" 2>/dev/null || true
          rm -f /etc/systemd/system/*.wants/"$unit".service
      done
      ip address flush dev lo to 198.19.33.0/30
      while iptables -w 10 -t mangle -D INPUT -d 198.19.33.0/30 -j WINDLASS-DB 2>/dev/null; do :; done
      iptables -w 10 -t mangle -F WINDLASS-DB 2>/dev/null || true
      iptables -w 10 -t mangle -X WINDLASS-DB 2>/dev/null || true
