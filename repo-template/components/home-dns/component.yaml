name: home-dns
description: The resolver at home. Sites that run there resolve to the shim, the others to the edge's VPN addresses. `windlass help split-dns` describes the setup.
on: { role: home-dns }
after: [base, firewall]
# On a shared machine, named gives up an address before Unbound takes it.
wants: [bind-primary, bind-secondary, haproxy, openvpn]

vars:
  networks: [home]
  listen: []
  clients: []
  shim_role: shim
  ttl: 60
  forwarders: []
  validate: true
  public_zones: []
  test_name: root-servers.net
  extra: ""

var_types:
  networks: { description: The networks whose addresses sites resolve to. Add a second one for IPv6., list: network_name }
  listen: { description: "Networks in which it listens on the node's address. Empty: `networks`.", list: network_name }
  clients: { description: "Who may query it, besides `networks` and `listen`.", list: { either: [network, network_name], example: 192.168.60.0/24 } }
  shim_role: { description: The role of the proxies at home., type: text, pattern: '[a-z0-9][a-z0-9-]*' }
  ttl: { description: How long clients keep a site's addresses., type: duration, unit: s, max: 1d }
  forwarders: { description: "Resolvers for all other names. Empty: it resolves them from the root.", list: address }
  validate: { description: Validates other names with DNSSEC., type: boolean }
  public_zones: { description: Zones of the repository that are resolved like any other instead of from a copy., list: hostname }
  test_name: { description: "An outside name that a gate resolves. Empty: no such gate.", type: hostname, empty: true }
  extra:
    description: Further lines of unbound.conf. They begin in the section `server`, and may open others.
    type: lines
    example: "cache-min-ttl: 30"
  via:
    description: "In a site: where its names resolve to at home, if not by where it runs."
    choice: [shim, edge, public]
  hosts: { description: "In a forward: names that resolve at home to its listening shims, or else to its other nodes.", list: hostname }

definition_vars:
  forwards:
    hosts: {}
  sites:
    via: {}

offers:
  ports:
    - { each: network in vars.listen or vars.networks, port: [53/udp, 53], on: "{{ network }}", for: everyone }

packages: [unbound, dns-root-data, bind9-dnsutils, curl]
units: [unbound]

files:
  - path: /etc/unbound/unbound.conf
    template: unbound.conf.tera
  - each: zone in zones
    when: not zone.dynamic and not zone.name in vars.public_zones
    path: /etc/unbound/windlass/{{ zone.file_name }}.db
    template: zone.db.tera
  - path: /etc/unbound/windlass/names
    template: names.tera
  - path: /etc/default/unbound
    content: |
      # Written by Windlass (component home-dns). resolvconf would replace the forwarders with this machine's own
      # name servers, which may be this resolver.
      USE_RESOLVCONF_FORWARDS=false

checks:
  - label: unbound-checkconf
    run: unbound-checkconf /etc/unbound/unbound.conf
    finding: '(?:(?<file>/etc/unbound/[^:\s]+):? ?(?<line>\d+):(?:\d+:?)? (?:error: )?|\] (?:fatal )?error: )(?<message>[^/].*)'
    # Debian 13's exits with 0 after an error in a zone.
    fail_on: 'error: '
  - label: every shim is a proxy
    when: "[n for n in nodes if vars.shim_role in n.roles and not n.name in cluster.proxies] | length > 0"
    run: |
      echo "a node with the role {{ vars.shim_role }} runs no proxy. Write in cluster.yaml: components: { haproxy: { on: { roles: [{{ cluster.edge.role }}, {{ vars.shim_role }}] } } }"
      exit 1
    finding: '(?<message>.+)'

takeover:
  - label: port 53
    run: sh takeover.sh
    given: |
      {% for network in [n for n in vars.listen or vars.networks if n in node.listen] -%}
      listen {{ node.listen[network] }}
      {% endfor -%}
      {% if [z for z in zones if z.is_primary or z.is_secondary] -%}
      managed named
      {% endif -%}

apply:
  # A reload does not bind new addresses, and would empty the cache too.
  - restart: unbound

gates:
  # A gate's own queries ask for no recursion, which Unbound refuses for all but local data. So this one proves the way
  # through the firewall, and a command the answers.
  - each: network in [n for n in vars.listen or vars.networks if n in node.listen]
    label: "the resolver answers in {{ network }}"
    dns: { name: home-dns.windlass.invalid, type: TXT, answer: ["{{ node.name }}"], on: "{{ network }}" }
  - label: sites resolve to their proxies
    command: sh answers.sh {{ [node.listen[n] for n in vars.listen or vars.networks if n in node.listen] | join(sep=" ") }}
  - when: vars.test_name != ""
    label: "{{ vars.test_name }} resolves"
    command: |
      {% set own = [node.listen[n] for n in vars.listen or vars.networks if n in node.listen] -%}
      answer=$(dig +time=4 +tries=1 @{{ own[0] | default(value="") }} -q {{ vars.test_name }}. -t A) || true
      case $answer in *'status: NOERROR'*) exit 0 ;; esac
      printf '%s\n' "$answer" | grep -o 'status: [A-Z]*' || echo 'no answer'
      exit 1
  - each: [other in nodes, network in vars.networks]
    when: network in other.addresses and (cluster.edge.role in other.roles or vars.shim_role in other.roles)
    label: "the proxy on {{ other.name }} answers in {{ network }}"
    command: |
      {% set address = other.addresses[network] -%}
      curl --silent --show-error --noproxy '*' --max-time 4 --output /dev/null 'http://{{ "[" ~ address ~ "]" if address is ipv6 else address }}/'

watch:
  - label: sites resolve to their proxies
    command: sh answers.sh {{ [node.listen[n] for n in vars.listen or vars.networks if n in node.listen] | join(sep=" ") }}

remove:
  - stop: unbound
