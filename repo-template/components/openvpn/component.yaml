name: openvpn
description: A tunnel from the interconnect at home to each VPS. `windlass help openvpn` says how to set it up.
on: { roles: [vpn-server, interconnect] }
after: [base]
# Services come after the firewall, and may listen on the tunnels' addresses.
precedes: [firewall]

vars:
  network: home
  via: []
  port: 1194
  mtu: 1400
  options: []
  handover: null
  require_firewall: true

var_types:
  network: { description: The IPv4 network with the VPSs' tunnel addresses and the home LAN., type: network_name }
  via:
    description: 'Networks in which the interconnect dials a VPS, the preferred one first. Empty: those where sites are published.'
    list: network_name
  port: { description: The UDP port on which a VPS listens., type: port }
  mtu: { description: The MTU of the tunnel interfaces., type: integer, min: 576, max: 1500 }
  options:
    description: Further lines of OpenVPN's configuration.
    list:
      type: text
      example: verb 3
      refuse:
        - { pattern: '^\s*(--)?(l?port|rport|remote|local|proto)(\s|$)', hint: set the variables `port` and `via` }
        - { pattern: '^\s*(--)?(tun|link)-mtu(\s|$)', hint: set the variable `mtu` }
        - pattern: '^\s*(--)?(dev|dev-type|ifconfig|route|redirect-gateway|push|pull|server|client|mode)(\s|$)'
          hint: the interfaces and routes follow from the ranges of the network in cluster.yaml
        - { pattern: '^\s*(<|(--)?(ca|cert|key|secret|tls-auth|tls-crypt|tls-crypt-v2)(\s|$))', hint: '`windlass secret make` makes the keys' }
        - { pattern: '^\s*(--)?(daemon|log|log-append|syslog)(\s|$)', hint: systemd runs OpenVPN and keeps its log }
  handover:
    description: How long a tunnel may keep its previous keys and port while the other end lacks the new ones. Unset, there is no limit; set it after a key was stolen.
    type: duration
    unit: s
  require_firewall: { description: A gate requires that the component `firewall` filters what the VPSs send to the LAN., type: boolean }

secrets:
  - name: openvpn
    make: x509
    each: node
    renew: &stolen { manual: true, note: "It needs a roll from home: see `windlass help openvpn`." }
  # The secret in the key of tls-crypt: packets without that key get no answer.
  - { name: openvpn_crypt, make: random, renew: *stolen }

offers:
  # The home line's address is not known.
  ports: [{ when: &on_vps "'vpn-server' in node.roles", port: "{{ vars.port }}/udp", for: everyone }]
  # The two ends signal each other with addresses of 240.0.0.0/4: see windlass-openvpn.
  tunnels:
    - when: *on_vps
      interface: ovpn-home
      from: "{{ [net for net in cluster.networks[vars.network] | default(value=[]) if not ':' in net] | join(sep=' ') }} 240.0.0.0/4"
    - each: other in nodes
      when: "'interconnect' in node.roles and 'vpn-server' in other.roles and vars.network in other.addresses"
      interface: '{% include "interface.tera" %}'
      from: "{{ other.addresses[vars.network] }} 240.0.0.0/4"
  rules:
    - { table: mangle, chain: PREROUTING, rule: -i ovpn+ -s 240.0.0.0/4 ! -p icmp -j DROP }
    - { when: &at_home "'interconnect' in node.roles", table: filter, chain: FORWARD, rule: -i ovpn+ -o ovpn+ -j DROP }
    - { when: *at_home, table: filter, chain: FORWARD, rule: -i ovpn+ -j ACCEPT }
    - { when: *at_home, table: filter, chain: FORWARD, rule: -o ovpn+ -j ACCEPT }
  jails:
    - when: *on_vps
      name: openvpn
      ports: "{{ vars.port }}/udp"
      unit: windlass-openvpn@home
      # In a handover the interconnect itself sends about ten packets with the other key.
      tries: 20
      failure: 'TLS Error: tls-crypt unwrapping failed from \[AF_INET6?\]<ADDR>:\d+'
      success: '(?:\[\S+\] )?Peer Connection Initiated with \[AF_INET6?\]<ADDR>:\d+'
  # What the other end must know of this node's variables.
  openvpn_ends:
    - port: "{{ vars.port }}"
      options: "{{ vars.options | join(sep='; ') }}"
      addresses: '{% include "dialled.tera" %}'

packages: [openvpn, openssl, iproute2, iputils-ping]
units:
  - windlass-openvpn
  - each: other in members
    when: &is_peer "('interconnect' in node.roles) != ('interconnect' in other.roles)"
    name: windlass-openvpn@{{ "home" if "interconnect" in other.roles else other.name }}

files:
  - { path: /etc/windlass/openvpn/own.pem, content: "{{ secrets.openvpn }}\n", secret: true }
  - { path: /etc/windlass/openvpn/crypt, content: "{{ secrets.openvpn_crypt }}\n", secret: true }
  - { path: /etc/windlass/openvpn/links, template: links.tera }
  - each: other in members
    when: *is_peer
    path: /etc/windlass/openvpn/{{ "home" if "interconnect" in other.roles else other.name }}.conf
    template: tunnel.conf.tera
  - each: other in members
    when: *is_peer
    path: /etc/windlass/openvpn/{{ "home" if "interconnect" in other.roles else other.name }}.terms
    template: terms.tera
  - { path: /usr/local/sbin/windlass-openvpn, source: windlass-openvpn, mode: "0755" }
  - { path: /etc/systemd/system/windlass-openvpn.service, source: links.service }
  - { path: /etc/systemd/system/windlass-openvpn@.service, source: tunnel.service }
  - { path: /etc/systemd/system/windlass-openvpn-handover@.service, source: handover.service }

checks:
  # It reads the options before it lists anything. This needs no keys, so it also runs with placeholders.
  - label: openvpn reads the options
    run: |
      for conf in /etc/windlass/openvpn/*.conf; do
          [ ! -e "$conf" ] || openvpn --suppress-timestamps --config "$conf" --show-digests
      done
    fail_on: '^Options error'
    finding: '^Options error: (?<message>.+?) in (?<file>/\S+):(?<line>\d+):'
  - label: openvpn starts with the keys
    run: windlass-openvpn try
    on: node
    finding: '^(?<file>/\S+\.conf): (?<message>.+)'

takeover:
  - label: addresses, port and tun device
    run: sh takeover.sh
    given: |
      {% if "vpn-server" in node.roles -%}
      {{ vars.port }} {{ [net for net in cluster.networks[vars.network] | default(value=[]) if not ":" in net] | join(sep=" ") }}
      {% else -%}
      - {{ [n.addresses[vars.network] for n in nodes if "vpn-server" in n.roles and vars.network in n.addresses] | join(sep=" ") }}
      {% endif -%}

apply:
  - when: /etc/systemd/system/windlass-openvpn@.service
    label: restart the tunnels that run
    run: systemctl daemon-reload && systemctl try-restart 'windlass-openvpn@*'
  - reload: windlass-openvpn
  - label: wait for tunnels that change their keys or port
    run: windlass-openvpn settle

gates:
  - each: other in members
    when: *is_peer
    label: "the tunnel to {{ other.name }} carries packets"
    command: &status windlass-openvpn status {{ "home" if "interconnect" in other.roles else other.name }}
  # The gate above does not count if the tunnel was down before the roll. This one passed then, so it does.
  - each: other in members
    when: "('interconnect' in node.roles) != ('interconnect' in other.roles) and not vars.handover"
    label: "the tunnel to {{ other.name }} accepts no previous keys"
    command: windlass-openvpn renewed {{ "home" if "interconnect" in other.roles else other.name }}
  - each: [gateway in members, other in nodes]
    when: >-
      'vpn-server' in node.roles and 'interconnect' in gateway.roles and other.name != gateway.name
      and vars.network in other.addresses and not 'vpn-server' in other.roles and not other.leaving
    label: "{{ other.name }} answers through {{ gateway.name }}"
    command: >-
      ping -q -c 1 -W 2 {{ other.addresses[vars.network] }} >/dev/null ||
      { echo "no answer: does the home router route {{ node.addresses[vars.network] | default(value='') }} to {{ gateway.name }}?"; exit 1; }
  # The interconnect forwards whatever the firewall does not drop.
  - &filtered
    when: "vars.require_firewall and 'interconnect' in node.roles and members | length > 1"
    label: the firewall keeps the VPSs out of the LAN
    command: >-
      { iptables -w -t mangle -C PREROUTING -j WINDLASS-PUBLIC && iptables -w -t mangle -C WINDLASS-THROUGH -j DROP; } 2>/dev/null ||
      { echo 'the component firewall is missing, outdated or stopped here, or has private: open'; exit 1; }

watch:
  - each: other in members
    when: "'vpn-server' in node.roles and 'interconnect' in other.roles"
    label: "the tunnel to {{ other.name }} is up"
    link: true
    command: *status
  - *filtered

remove:
  - stop: windlass-openvpn
  # The script is already gone. Forwarding stays on, because other programs may need it.
  - label: remove the tunnels and the copies of their keys
    run: |
      systemctl stop 'windlass-openvpn-handover@*' 'windlass-openvpn@*'
      for dev in $(cat /var/lib/windlass-openvpn/*/dev 2>/dev/null); do ip link delete "$dev" 2>/dev/null || true; done
      rm -rf /var/lib/windlass-openvpn
