name: gre
description: "Carries the forwards with `by: gre` through a tunnel, so that the target sees the client's address. `windlass help forwards` describes the setup."
on: { role: gre }
after: [base, firewall]
# Their sockets are closed before flows are moved here.
wants: [haproxy, nat, xinetd]

carries: [tcp, udp]
fallback: true

vars:
  mtu: 1376

var_types:
  mtu: { description: The MTU of the tunnels. It must be at least 24 less than that of the network below them., type: integer, min: 576, max: 8976 }
  probe: { description: 'In a forward: `false` leaves out the gates that connect to its target.', type: boolean }

definition_vars:
  forwards: { probe: {} }

# A listening node rewrites only the destination, to the target's ordinary address. At both ends a firewall mark selects
# the routing table of one tunnel. So the tunnels need no addresses, and a service need not listen on a new one.
offers:
  ports:
    - each: route in routes
      when: &is_carried route.listen and route.here
      port: "{{ route.listen }}/{{ route.protocol }}"
      for: everyone
  rules:
    # Both ends of a tunnel.
    - each: &peers peer in nodes
      when: &is_peer >-
        peer.name != node.name and [r for r in routes if r.listen and ((r.here and r.servers[0].node == peer.name) or
        (r.servers[0].node == node.name and peer.name in r.on_nodes and r.carriers[peer.name] == component.name))] | length > 0
      rule: '-s {{ peer.address }} -d {% include "near.tera" %} -p 47 -m comment --comment windlass-gre -j ACCEPT'
    # Inside a tunnel the other end can forge any source, so nothing is let in that claims to be from a private network.
    - each:
        - *peers
        - &private network in [n for n in cluster.internals if n != cluster.edge.network]
        - &ranges 'range in [r for r in cluster.networks[network] if not ":" in r]'
      when: *is_peer
      rule: '-i {% include "device.tera" %} -s {{ range }} -m conntrack --ctdir ORIGINAL ! --ctorigsrc {% include "far.tera" %} -j DROP'
    # Connections that may come through a tunnel get its mark: the gate's ping, and those of the forwards.
    - each: *peers
      when: *is_peer
      rule: >-
        -i {% include "device.tera" %} -s {% include "far.tera" %} -d {% include "near.tera" %} -p icmp --icmp-type echo-request
        -j CONNMARK --set-mark {% include "mark.tera" %}
    # A UDP client that moves to another listening node is answered there. An open TCP connection cannot be drawn away.
    - each:
        - "route in [r for r in routes if r.listen and r.servers[0].node == node.name]"
        - "peer in [p for p in nodes if p.name != node.name and p.name in route.on_nodes and route.carriers[p.name] == component.name]"
      rule: >-
        -i {% include "device.tera" %} -p {{ route.protocol }} --dport {{ route.servers[0].port or route.listen }}
        -m addrtype --dst-type LOCAL -m conntrack --ctdir ORIGINAL{% if route.protocol == "tcp" %} --ctstate NEW{% endif %}
        -j CONNMARK --set-mark {% include "mark.tera" %}
    # The answers of containers pass PREROUTING, those of the node's own services OUTPUT.
    - each: [*peers, 'chain in ["PREROUTING", "OUTPUT"]']
      when: *is_peer
      table: mangle
      chain: "{{ chain }}"
      rule: '-m connmark --mark {% include "mark.tera" %} -m conntrack --ctdir REPLY -j MARK --set-mark {% include "mark.tera" %}'

    # A listening node.
    - each:
        - &carried "route in [r for r in routes if r.listen and r.here]"
        - *peers
        - 'source in [s for s in route.allow or ["0.0.0.0/0"] if not ":" in s]'
      when: &is_target peer.name == route.servers[0].node
      table: nat
      chain: PREROUTING
      rule: >-
        -s {{ source }} -p {{ route.protocol }} --dport {{ route.listen }} -m addrtype --dst-type LOCAL
        -m comment --comment windlass-gre
        -j DNAT --to-destination {% include "address.tera" %}{% if route.servers[0].port %}:{{ route.servers[0].port }}{% endif %}
    # Matched by connection, so that a router's "fragmentation needed" takes the tunnel too.
    - each: [*carried, *peers]
      when: peer.name == route.servers[0].node and peer.name != node.name
      table: mangle
      chain: PREROUTING
      rule: >-
        -m conntrack --ctproto {{ route.protocol }} --ctorigdstport {{ route.listen }} --ctdir ORIGINAL
        -m addrtype --dst-type LOCAL -j MARK --set-mark {% include "mark.tera" %}
    # Clients in private networks, and the target itself, appear as this node: the target would drop their addresses.
    - each: [*carried, *peers, &own 'own in [a for network, a in peer.listen if not ":" in a]']
      when: &is_remote_target peer.name == route.servers[0].node and peer.name != node.name
      table: nat
      chain: POSTROUTING
      rule: '-s {{ own }} -o {% include "device.tera" %} -m conntrack --ctstate DNAT -j SNAT --to-source {% include "near.tera" %}'
    - each: [*carried, *peers, *private, *ranges]
      when: *is_remote_target
      table: nat
      chain: POSTROUTING
      rule: '-s {{ range }} -o {% include "device.tera" %} -m conntrack --ctstate DNAT -j SNAT --to-source {% include "near.tera" %}'
    - each: [*carried, &ways 'way in ["-o", "-i"]']
      table: filter
      chain: FORWARD
      rule: "{{ way }} wgre-+ -m conntrack --ctstate DNAT -j ACCEPT"
    - each: [*carried, *ways]
      table: mangle
      chain: FORWARD
      rule: "{{ way }} wgre-+ -p tcp --tcp-flags SYN,RST SYN -j TCPMSS --set-mss {{ vars.mtu - 40 }}"

    # Last, because ACCEPT ends the chain: a tunnel admits its marked connections, the other end's answers, and nothing else.
    - each: *peers
      when: *is_peer
      rule: '-i {% include "device.tera" %} -m connmark --mark {% include "mark.tera" %} -m conntrack --ctdir ORIGINAL -j ACCEPT'
    - each: [*peers, *own]
      when: *is_peer
      rule: '-i {% include "device.tera" %} -s {{ own }} -m conntrack --ctstate ESTABLISHED,RELATED --ctdir REPLY -j ACCEPT'
    - rule: -i wgre-+ -j DROP

packages: [conntrack, iproute2, iputils-ping, socat]
units: [windlass-gre]

files:
  - each: *peers
    when: *is_peer
    path: /etc/windlass/gre/tunnels/{{ peer.name }}
    content: |
      {% include "device.tera" %} {% include "near.tera" %} {{ peer.address }} {% include "mark.tera" %} {{ vars.mtu }}
  # When one of these changes, the UDP flows of its ports begin anew.
  - each: route in routes
    when: *is_carried
    path: /etc/windlass/gre/ports/{{ route.protocol }}-{{ route.listen | str | replace(from=":", to="-") }}
    content: |
      {% include "refusals.tera" -%}
      to {{ route.servers[0].address }} port {{ route.servers[0].port or route.listen }} from {{ route.allow | default(value=["everyone"]) | join(sep=" ") }}
  - { path: /usr/local/sbin/windlass-gre, source: windlass-gre, mode: "0755" }
  - { path: /etc/systemd/system/windlass-gre.service, source: windlass-gre.service }

checks:
  # Twice: the second run meets what the first has made.
  - label: set the tunnels up in a network of their own
    run: windlass-gre apply && windlass-gre apply
    on: node
    finding: '(?<message>cannot make the tunnel .+)'

takeover:
  - label: ports
    when: /etc/windlass/gre/ports/*
    run: sh takeover.sh
    given: |
      {% for route in [r for r in routes if r.listen and r.here] -%}
      {{ route.protocol }} {{ route.listen }} {{ route.name }}
      {% endfor -%}

apply:
  # The tunnels stay while the service restarts.
  - restart: windlass-gre
    verify: |
      set -- /etc/windlass/gre/tunnels/*
      if [ -e "$1" ] && ! iptables -w -t mangle -S | grep -q windlass-gre; then
          echo 'the firewall has not loaded the rules of gre: run `windlass component update firewall`'
          exit 1
      fi
  - when: /etc/windlass/gre/ports/udp-*
    label: end the UDP flows of changed forwards
    run: sed -n 's|^/etc/windlass/gre/ports/udp-||p' "$WINDLASS_CHANGED" | sh flows.sh

gates:
  # The answer counts only if it returns through the tunnel, which proves the other end's marks and routing table.
  - each: *peers
    when: *is_peer
    label: "{{ peer.name }} answers a full-size packet through GRE"
    command: ping -q -c 1 -W 2 -M do -s {{ vars.mtu - 28 }} -I {% include "device.tera" %} -I {% include "near.tera" %} {% include "far.tera" %}
  - each: [&probed 'route in [r for r in routes if r.listen and r.here and not ":" in (r.listen | str) and r.vars?.gre?.probe != false]', *peers]
    when: *is_target
    label: "{{ peer.name }} serves port {{ route.servers[0].port or route.listen }}/{{ route.protocol }}"
    command: >-
      {% if route.protocol == "tcp" %}socat -u /dev/null TCP4{% else %}echo | socat -t 1 - UDP4{% endif -%}
      :{% include "address.tera" %}:{{ route.servers[0].port or route.listen }},connect-timeout=3
      {%- if peer.name != node.name %},so-bindtodevice={% include "device.tera" %},bind={% include "near.tera" %}{% endif %}
  # As a client. Not to an sshd, which would block the worker's address for so many connections without a login.
  - each: [*probed, *peers]
    when: >-
      peer.name == route.servers[0].node and route.protocol == "tcp" and not route.allow and
      not (route.servers[0].port or route.listen) in [22, 2222, ...peer.ssh.listen]
    tcp: { port: "{{ route.listen }}" }

remove:
  - stop: windlass-gre
  - label: remove the tunnels and end their UDP flows
    run: sh remove.sh | sh flows.sh
