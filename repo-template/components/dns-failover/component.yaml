name: dns-failover
description: DNS failover at any DNS provider. Each name server probes the edges, and omits dead ones from its answers. `windlass help dns-failover` describes the setup.
on: { role: dns-failover }
after: [base, firewall, python-library]
# On a node with one of the BIND components, that component configures named.
wants: [bind-primary, bind-secondary, haproxy]

vars:
  ttl: 15

var_types:
  ttl: { description: 'How long resolvers keep an answer, and so a node that is down.', type: duration, unit: s, min: 1s, max: 1d }

offers:
  python_imports: [{ package: windlass_lib }]
  failover_zones: [{ name: &zone '{{ cluster.edge.aliases | default(value="failover." ~ cluster.domain) }}' }]
  ports:
    - { port: [53/udp, 53], for: everyone, when: &alone 'not "dns-primary" in node.roles and not "dns-secondary" in node.roles' }
    - { port: 8407, on: local }
  # For haproxy: the checks of a node's readiness that a stack's instances need.
  instance_checks:
    - { each: &stacks 'stack in definitions.stacks | default(value={})', stack: "{{ stack.key }}", check: swarm, agent_port: 8407 }
    - each: *stacks
      when: stack.value.database | default(value="")
      stack: "{{ stack.key }}"
      check: '{{ definitions.databases[stack.value.database].engine | default(value="mariadb") }}'
      agent_port: 8407
    - each: *stacks
      when: '[name for name, s in stack.value.services if s.ports and "shared" in [m.type for m in s.mounts]] | length > 0'
      stack: "{{ stack.key }}"
      check: shared
      agent_port: 8407

packages: [bind9, bind9-utils, bind9-dnsutils, python3]
units: [windlass-dns-failover, { name: named, when: *alone }]

files:
  - { path: /etc/bind/named.conf, template: named.conf.tera, owner: "root:bind", when: *alone }
  - { path: /etc/windlass/dns-failover/names.json, template: names.json.tera }
  - { path: /usr/local/lib/windlass/windlass_dns, source: windlass_dns/ }
  - { path: /usr/local/sbin/windlass-dns-failover, source: windlass-dns-failover, mode: "0755" }
  - { path: /etc/systemd/system/windlass-dns-failover.service, source: windlass-dns-failover.service }

checks:
  - label: named-checkconf
    when: *alone
    run: mkdir -p /var/cache/bind && named-checkconf /etc/bind/named.conf
    on: node
  - label: named-checkzone, with all edges
    run: /usr/local/sbin/windlass-dns-failover check
    on: node

takeover:
  - label: port 53
    # systemd-resolved listens only on loopback addresses, which stay free.
    run: |
      if grep -qs '^// Written by Windlass' /etc/bind/named.conf; then exit 0; fi
      while read -r address; do
          if ss -Hlnu 'sport = :53' | awk '{ print $4 }' | tr -d '[]' | grep -qxF -e "$address:53" -e 0.0.0.0:53 -e '*:53' -e :::53; then
              echo "blocks: another name server has port 53 of $address: stop it, or remove the node's role dns-failover"
          elif pgrep -x named >/dev/null; then
              echo "blocks: named runs here with its own configuration: stop it, or remove the node's role dns-failover"
          fi
      done
    given: |
      {% if not "dns-primary" in node.roles and not "dns-secondary" in node.roles -%}
      {% for network in [cluster.edge.network, cluster.edge.network6 | default(value="")] -%}
      {% if network in node.listen %}{{ node.listen[network] }}
      {% endif -%}
      {% endfor -%}
      {% endif -%}

apply:
  # Health checks start the program. Python ignores bytecode whose source has another hash.
  - label: compile the program
    when: [/usr/local/lib/windlass/windlass_dns/**, /usr/local/sbin/windlass-dns-failover]
    run: python3 -m compileall -f -q --invalidation-mode checked-hash /usr/local/lib/windlass/windlass_dns
  - each: &own_named 'unit in [u for u in ["named"] if not "dns-primary" in node.roles and not "dns-secondary" in node.roles]'
    when: /etc/bind/named.conf
    restart: named
  - restart: windlass-dns-failover

gates:
  - label: named serves the failover zone of this release
    command: /usr/local/sbin/windlass-dns-failover served
  - label: resolvers can reach the failover zone
    dns: { name: *zone, type: TXT, answer: ['"windlass"'] }

watch:
  - label: DNS follows the edges
    impact: DNS failover is broken, so visitors may get the address of a node that is down.
    command: systemctl is-active windlass-dns-failover && /usr/local/sbin/windlass-dns-failover served

remove:
  - stop: windlass-dns-failover
  - { label: remove the bytecode, run: rm -rf /usr/local/lib/windlass/windlass_dns/__pycache__ }
  - { each: *own_named, stop: named }
  - label: remove the zone files and the proofs
    run: rm -f /var/cache/bind/windlass-failover.db /var/cache/bind/windlass-policy.db /var/cache/bind/windlass-proofs.json
