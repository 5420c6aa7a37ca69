name: nat
description: Carries UDP forwards by the kernel's NAT. The target sees the listening node, and needs nothing of its own.
on: { role: edge }
after: [base, firewall]

carries: [udp]

var_types:
  probe: { description: 'In a forward: `false` leaves out the gate that sends a datagram to its target.', type: boolean }

definition_vars:
  forwards: { probe: {} }

offers:
  ports:
    - each: route in routes
      when: &is_carried route.protocol == "udp" and route.here
      port: '{% include "refusals.tera" %}{{ route.listen }}/udp'
      for: everyone
  rules:
    - each: [&carried 'route in [r for r in routes if r.protocol == "udp" and r.here]', 'source in [s for s in route.allow or ["0.0.0.0/0", "::/0"] if (":" in s) == (":" in route.servers[0].address)]']
      family: &family '{{ "v6" if ":" in route.servers[0].address else "v4" }}'
      table: nat
      chain: PREROUTING
      rule: >-
        -s {{ source }} -p udp --dport {{ route.listen }} -m addrtype --dst-type LOCAL -m comment --comment windlass-nat
        -j DNAT --to-destination {% include "address.tera" %}{% if route.servers[0].port %}:{{ route.servers[0].port }}{% endif %}
    - each: *carried
      family: *family
      table: nat
      chain: POSTROUTING
      rule: -m conntrack --ctstate DNAT --ctproto udp --ctorigdstport {{ route.listen }} --ctreplsrc {{ route.servers[0].address }} -j MASQUERADE
    - each: *carried
      family: *family
      table: filter
      chain: FORWARD
      rule: >-
        -m conntrack --ctstate DNAT --ctproto udp --ctorigdstport {{ route.listen }} --ctreplsrc {{ route.servers[0].address }}
        -m comment --comment windlass-nat -j ACCEPT

packages: [conntrack, iproute2, procps, socat]

files:
  # When one of these changes, the flows of its ports begin anew.
  - each: route in routes
    when: *is_carried
    path: /etc/windlass/nat/ports/udp-{{ route.listen | str | replace(from=":", to="-") }}
    content: |
      to {{ route.servers[0].address }} port {{ route.servers[0].port or route.listen }} from {{ route.allow | default(value=["everyone"]) | join(sep=" ") }}
  - path: /etc/sysctl.d/61-windlass-nat.conf
    when: '[r for r in routes if r.protocol == "udp" and r.here and not ":" in r.servers[0].address] | length > 0'
    content: |
      # Written by Windlass (component nat).
      net.ipv4.ip_forward = 1

checks:
  # The firewall's check tries the rules. This setting is left to the owner, because it can cost the node its IPv6 route.
  - label: IPv6 forwarding is on
    when: '[r for r in routes if r.protocol == "udp" and r.here and ":" in r.servers[0].address] | length > 0'
    run: |
      grep -qsE '^net.ipv6.conf.all.forwarding *= *1' /etc/sysctl.conf /etc/sysctl.d/*.conf && exit
      echo 'a UDP forward to an IPv6 address needs `net.ipv6.conf.all.forwarding: 1` in the variable sysctl of base'
      exit 1
    on: node
    finding: '(?<message>a UDP forward .+)'

takeover:
  - label: ports
    when: /etc/windlass/nat/ports/*
    run: sh takeover.sh
    given: |
      {% for route in [r for r in routes if r.protocol == "udp" and r.here] -%}
      udp {{ route.listen }} {{ route.name }}
      {% endfor -%}

apply:
  - when: /etc/sysctl.d/61-windlass-nat.conf
    label: set IP forwarding
    run: sh forwarding.sh
  - when: /etc/windlass/nat/ports/*
    label: end the flows of changed forwards
    run: sed -n 's|^/etc/windlass/nat/ports/udp-||p' "$WINDLASS_CHANGED" | sh flows.sh
    verify: |
      set -- /etc/windlass/nat/ports/*
      if [ -e "$1" ] && ! { iptables -w -S; ip6tables -w -S; } | grep -q windlass-nat; then
          echo 'the firewall has not loaded the rules of nat: run `windlass component update firewall`'
          exit 1
      fi

gates:
  # UDP has no handshake: only an ICMP error shows that nothing listens. The clause over `nodes` waits for the target's turn.
  - each: [*carried, other in nodes]
    when: other.name == (route.servers[0].node or node.name) and not ":" in (route.listen | str) and route.vars?.nat?.probe != false
    label: "{{ route.servers[0].node or route.servers[0].address }} serves port {{ route.servers[0].port or route.listen }}/udp"
    command: echo | socat -t 1 - UDP:{% include "address.tera" %}:{{ route.servers[0].port or route.listen }}

remove:
  - label: end the flows of the forwards
    run: sh remove.sh | sh flows.sh
  - { label: restore IP forwarding, run: sh forwarding.sh }
