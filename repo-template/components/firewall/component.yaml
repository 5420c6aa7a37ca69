name: firewall
description: Allows the ports that components and definitions need, and blocks other inbound connections on every interface, including those to containers. Uses its own chains.
on: all
after: [base, netfilter]

vars:
  open: []
  allow: []
  deny: []
  closed: [3306]
  private: filter
  trusted: [docker0, docker_gwbridge, br-+, veth+, podman+, cni+, virbr+, lxcbr+, lxdbr+, incusbr+]
  networks: []
  interfaces: []
  ssh_port: null
  families: [v4, v6]

var_types:
  open:
    description: Open to everyone, besides SSH and the ports that components offer. No preview shows that a service name or a protocol opens.
    list:
      example: 51820/udp
      hint: to open a port to some sources only, use `allow`
      either:
        - ports
        - choice: &portless [vrrp, gre, esp, ah, ipip, ipencap, ipv6, igmp, ospf, pim, eigrp]
        - { type: text, pattern: '[a-z][a-z0-9-]*(/(tcp|udp))?|[0-9:]+/(sctp|dccp|udplite)', example: http, refuse: [{ pattern: '^(tcp|udp|icmp|icmpv6|all|any)$', hint: 'write a port with its protocol, as in `53/udp`; ICMP is always open' }] }
  allow:
    description: Open to some sources. A rule has `port`, or a protocol without ports.
    list:
      example: { port: 5432, from: 198.51.100.0/24 }
      either:
        - keys:
            from: &from
              description: The sources.
              list: { type: network, hint: 'every source is `[0.0.0.0/0, "::/0"]`' }
              required: true
            to: &to
              description: Other machines, reached from a VPN or mesh through this node. Without it the rule is about the node itself.
              list: network
            port:
              description: The ports.
              required: true
              list:
                example: 5432
                hint: 'the protocol has a key of its own: `protocol: udp`'
                either: [port_range, { type: text, pattern: '[a-z][a-z0-9-]*', example: http }]
            protocol:
              description: With `port`.
              list: { choice: [tcp, udp, sctp, dccp, udplite, 6, 17], hint: 'a rule for a protocol without ports, such as vrrp, has no `port`' }
              default: tcp
        - keys:
            from: *from
            to: *to
            protocol:
              description: Without `port`. `all` opens everything to the sources.
              required: true
              list: { either: [{ choice: *portless }, { choice: [icmp, l2tp, all] }, { type: integer, min: 1, max: 255 }] }
  deny:
    description: Sources whose new connections are dropped. Denying the worker fails the roll, and the node rolls back.
    list: network
  closed:
    description: TCP ports that must be unreachable, whatever opens them. Gates probe them, so list what would hurt most.
    list:
      example: { port: 22000, from: vps1 }
      either:
        - port
        - keys:
            port: { description: The ports., list: port, required: true }
            from:
              description: The nodes that probe them, or `worker`.
              list: { type: text, pattern: '[a-z0-9][a-z0-9-]*', example: vps1 }
              required: true
  private:
    description: "`filter`: meshes, VPNs and LANs reach only what is offered or allowed. `open`: they reach every port."
    choice: [filter, open]
  trusted:
    description: Interfaces that are not filtered, unless they are public or have an address of the node's file. A `+` stands for any end.
    list: &interface { type: text, pattern: '[A-Za-z0-9_][A-Za-z0-9_.@-]{0,14}\+?|\+', example: eth0 }
  networks:
    description: "The interfaces with the node's addresses in these networks are public. Empty: the networks where sites are published."
    list: network_name
  interfaces:
    description: Interfaces that are public instead, with all their addresses and for all their neighbours.
    list: *interface
  ssh_port: { description: "Leave it unset: sshd's port is `ssh.listen` in the node's file. A port here wins.", type: port }
  families:
    description: 'Leave it: the rules are written once for each of these, and both files are loaded.'
    list: { choice: [v4, v6] }

offers:
  # Whatever listens there is not the firewall.
  ports: [{ each: open in vars.open, when: open is port, port: "{{ open }}", for: everyone, listens: false }]

packages: [iptables, iproute2]
units: [windlass-firewall]

files:
  - each: family in vars.families
    path: /etc/windlass/firewall.{{ family }}
    template: rules.tera
    mode: "0600"
  - path: /etc/windlass/firewall.interfaces
    template: interfaces.tera
  - path: /etc/windlass/firewall.private
    when: vars.private == "filter"
    content: |
      # Written by Windlass (component firewall). Private networks are filtered: iptables -t mangle -S WINDLASS-PRIVATE
  - path: /usr/local/sbin/windlass-firewall
    source: windlass-firewall
    mode: "0755"
  - path: /etc/systemd/system/windlass-firewall.service
    source: windlass-firewall.service

checks:
  - label: load the rules in a test namespace
    run: sh trial.sh {{ vars.ssh_port | default(value=node.ssh.listen | join(sep=" ")) }}
    finding: '(?<file>/etc/windlass/firewall\.v[46]):(?<line>\d+): (?<message>.+)'
  # ufw, firewalld and rules made by hand are asked as well. Without a word of them a gate would fail, and nobody knew why.
  - label: no other firewall closes what the definitions open
    run: sh beside.sh check{% if [c for c in certificates if c.sites] | length == 0 %} 443{% endif %}
    on: node
    finding: '(?<message>.+ lets nobody in on port .+)'
  # With a name that is not there everything would be open.
  - label: the public interfaces exist
    when: vars.interfaces | length > 0
    run: |
      for name in{% for name in vars.interfaces %} {{ name | shell_quote }}{% endfor %}; do
          # In iptables' words a + stands for any end.
          set -- $(ls /sys/class/net | case $name in *+) grep "^${name%+}" ;; *) grep -x "$name" ;; esac)
          if [ $# = 0 ]; then
              echo "this machine has no interface $name, but $(ls /sys/class/net | grep -vx lo | paste -sd ' ')"
              exit 1
          fi
      done
    on: node
    finding: '(?<message>this machine has no interface .+)'

takeover:
  - label: open ports and other firewalls
    run: sh beside.sh takeover
    # Also before a firewall that is there begins to filter private networks.
    when: /etc/windlass/firewall.private
    given: |
      {% if vars.private == "filter" -%}
      filters {{ vars.trusted | join(sep=" ") }}
      {% for network, address in node.listen -%}
      holds {{ address }}
      {% endfor -%}
      {% for rule in [rule for rule in vars.allow if "all" in rule.protocol and rule.to is undefined] -%}
      {% for source in rule.from -%}
      admits {{ source }}
      {% endfor -%}
      {% endfor -%}
      {% endif -%}
      {% for network, address in node.listen -%}
      {% if vars.networks | length == 0 and (network == cluster.edge.network or network == cluster.edge.network6 | default(value="")) or network in vars.networks -%}
      address {{ address }}
      {% endif -%}
      {% endfor -%}
      {% for port in [vars.ssh_port] if vars.ssh_port else node.ssh.listen -%}
      port {{ port }}/tcp
      {% endfor -%}
      {#- Behind a router the component sshd says better what to write, if the worker arrives at another port. -#}
      {% if node.listen != node.addresses -%}
      port 22/tcp
      {% endif -%}
      {% if cluster.edge.role in node.roles -%}
      port 80/tcp
      port 443/tcp
      {% endif -%}
      {% if "dns-primary" in node.roles or "dns-secondary" in node.roles -%}
      port 53/tcp
      port 53/udp
      {% endif -%}
      {% for route in [r for r in routes if r.listen and r.here] -%}
      port {{ route.listen }}/{{ route.protocol }}
      {% endfor -%}
      {% for port in [r.port for r in routes if r.port and r.here] -%}
      port {{ port }}/tcp
      {% endfor -%}
      {% for route in [r for r in routes if r.listen] -%}
      {% for server in [s for s in route.servers if s.node | default(value="") == node.name] -%}
      port {{ server.port | default(value=route.listen) }}/{{ route.protocol }}
      {% endfor -%}
      {% endfor -%}
      {% for offer in offers.ports -%}
      {% if offer.node == node.name and offer.on | default(value="") != "local" -%}
      port {{ offer.port }}/{{ offer.protocol }}
      {% endif -%}
      {% endfor -%}
      {% for rule in [rule for rule in vars.allow if rule.to is undefined] -%}
      {% for protocol in rule.protocol -%}
      {% for port in rule.port | default(value=[]) -%}
      port {{ port }}/{{ protocol }}
      {% endfor -%}
      {% endfor -%}
      {% endfor -%}

apply:
  - reload: windlass-firewall
    verify: iptables -t mangle -C PREROUTING -j WINDLASS-PUBLIC && iptables -t mangle -S WINDLASS-IN | grep -q '^-A'

gates:
  - each: port in [entry for entry in vars.closed if entry is number]
    closed: { tcp: "{{ port }}" }
  - each: ["entry in [entry for entry in vars.closed if entry is map]", port in entry.port, prober in entry.from]
    when: prober != node.name
    closed: { tcp: "{{ port }}" }
    from: "{{ prober }}"
  # A port that is offered to some nodes is probed from the first of the others, unless something else may open it.
  - each:
      - >-
        offer in [o for o in offers.ports if o.node == node.name and o.protocol == "tcp" and o.port is number
        and o.for != "everyone" and o.on is defined and o.on != "local"]
      - >-
        prober in [n.name for n in nodes if n.name != node.name and not n.name in offer.for and not n.leaving
        and n.network | default(value="") == offer.on][:1]
    when: >-
      vars.private == "filter" and not offer.port in [53, 80, 443, vars.ssh_port or 0, ...node.ssh.listen]
      and [o for o in vars.open if not o is port] | length == 0
      and [o for o in offers.ports if o.node == node.name and o.protocol == "tcp" and (o.for == "everyone" or prober in o.for)
      and (o.port | str | split(pat=":") | first | int) <= offer.port and offer.port <= (o.port | str | split(pat=":") | last | int)] | length == 0
      and [n for n in nodes if n.name == prober and [rule for rule in vars.allow if n.address is within(cidrs=rule.from)]] | length == 0
      and [r for r in routes if r.port and r.here and r.port == offer.port or r.listen and (r.here or r.servers[0].node | default(value="") == node.name)
      and (r.listen is string or offer.port in [r.listen, r.servers[0].port or 0])] | length == 0
    closed: { tcp: "{{ offer.port }}", on: "{{ offer.on }}" }
    from: "{{ prober }}"

watch:
  - value: connection table
    unit: percent
    command: |
      cd /proc/sys/net/netfilter && count=$(cat nf_conntrack_count) && most=$(cat nf_conntrack_max) && [ "$most" -gt 0 ] || exit 75
      echo "$((100 * count / most)): $count of $most connections"
      [ "$((100 * count / most))" -lt 80 ]
    impact: When the table is full, the node drops new connections, including SSH.
    advice: windlass help firewall

remove:
  # The installed script is already gone.
  - run: sh remove.sh
    label: remove the firewall's chains
