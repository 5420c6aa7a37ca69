name: xinetd
description: "Carries the TCP forwards with `by: xinetd`. The target sees the listening node. Debian's own xinetd service is left alone."
on: { role: xinetd }
after: [base, firewall]
# A port that moves to HAProxy is free by then. For one that comes from there, the unit waits.
precedes: [haproxy]

carries: [tcp]
fallback: true

vars:
  instances: 200
  per_source: 50

var_types:
  instances: { description: The most connections at once to one port. Each is a process., type: integer, min: 1, max: 10000 }
  per_source: { description: The most connections at once from one address to one port., type: integer, min: 1, max: 10000 }
  lines: { description: 'In a forward: further attributes of its service, as in xinetd.conf(5).', type: lines, example: 'access_times = 6:00-22:00' }
  probe: { description: 'In a forward: `false` leaves out the gates that connect to its target.', type: boolean }

definition_vars:
  forwards:
    lines:
      refuse:
        - { pattern: '^([{}]|(service|defaults|include|includedir)(\s|$))', hint: write only attributes of this one service }
        - { pattern: '^(port|redirect|only_from)\s*[+-]?=', hint: 'write `listen`, `to` or `allow` in the forward, so that the firewall and the gates know of it' }
        - { pattern: '^(instances|per_source)\s*=', hint: 'set the variable of this name in cluster.yaml or in the node' }
    probe: {}

offers:
  ports:
    - each: route in routes
      when: &is_carried route.protocol == "tcp" and route.here
      port: '{% include "refusals.tera" %}{{ route.listen }}'
      for: everyone

packages: [xinetd, iproute2, socat]
# A process for each port, so that one which waits for its port holds up no other.
units:
  - { each: &carried 'route in [r for r in routes if r.protocol == "tcp" and r.here]', name: "windlass-xinetd@{{ route.listen }}" }

files:
  - each: route in routes
    when: *is_carried
    path: /etc/windlass/xinetd/{{ route.listen }}.conf
    template: service.conf.tera
  - path: /etc/systemd/system/windlass-xinetd@.service
    source: windlass-xinetd@.service

checks:
  - label: start xinetd in a network of its own
    when: '[r for r in routes if r.protocol == "tcp" and r.here] | length > 0'
    run: sh trial.sh
    finding: '^(?<file>/etc/windlass/xinetd/\d+\.conf):(?<line>\d+): (?<message>.+)'

takeover:
  - label: ports
    when: /etc/windlass/xinetd/*
    run: sh takeover.sh
    given: |
      {% for route in [r for r in routes if r.protocol == "tcp" and r.here] -%}
      tcp {{ route.listen }} {{ route.name }}
      {% endfor -%}

apply:
  - when: /etc/windlass/xinetd/*
    label: stop the forwards that are gone
    run: sh stop.sh
  - each: *carried
    when: /etc/systemd/system/windlass-xinetd@.service
    restart: "windlass-xinetd@{{ route.listen }}"
  - each: *carried
    when: "/etc/windlass/xinetd/{{ route.listen }}.conf"
    reload: "windlass-xinetd@{{ route.listen }}"

gates:
  - each: *carried
    label: "xinetd listens on port {{ route.listen }}"
    command: ss -Hltnp 'sport = :{{ route.listen }}' | grep -q '"xinetd"'
  # xinetd accepts a client before it connects to the target. The clause over `nodes` waits for the target's turn.
  - each: &probed [*carried, other in nodes]
    when: other.name == (route.servers[0].node or node.name) and route.vars?.xinetd?.probe != false
    label: "{{ route.servers[0].node or route.servers[0].address }} serves port {{ route.servers[0].port or route.listen }}/tcp"
    command: >-
      socat -u /dev/null
      TCP:{% if ":" in route.servers[0].address %}[{{ route.servers[0].address }}]{% else %}{{ route.servers[0].address }}{% endif -%}
      :{{ route.servers[0].port or route.listen }},connect-timeout=3
  # As a client. Not to an sshd, which would block this node for so many connections without a login.
  - each: *probed
    when: >-
      other.name == (route.servers[0].node or node.name) and route.vars?.xinetd?.probe != false and not route.allow and
      not (route.servers[0].port or route.listen) in [22, 2222, ...other.ssh.listen]
    tcp: { port: "{{ route.listen }}" }

remove:
  - label: stop the forwards
    run: sh stop.sh
