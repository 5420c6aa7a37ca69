name: haproxy
description: The edge proxy. Routes each site's HTTP and HTTPS requests to a healthy instance, and forwards TCP ports.
on: { role: edge }
after: [base, firewall]
wants: [hello]

vars:
  listen: ["*"]
  local_address: 127.0.0.1
  maxconn: 4000
  timeout: 60s
  forward_timeout: 1h
  check_interval: 2s
  standby_interval: 10s
  hard_stop_after: 60s
  redirect_code: 302
  acme_server: ""
  default_site: ""
  prometheus: false
  maintenance_text: We are working on it. Please try again in a minute.
  nameservers: []
  trusted_proxies: []
  visitor_header: X-Forwarded-For
  proxy_protocol: false
  trusted_headers: []
  buffer_size: 16K
  global: ""

var_types:
  listen:
    description: Addresses for ports 80 and 443 and for forwards; `"*"` is every IPv4 address. IPv6 is added on nodes whose sites are published at an IPv6 address.
    list: { either: [{ type: address, brackets: true }, { choice: ["*", localhost] }] }
  local_address:
    description: Where this node's own instances of sites listen. Other nodes are reached in the cluster's `internal` network, or at their edge address.
    either: [{ type: address, brackets: true }, hostname]
  maxconn: { description: The most connections at once., type: integer, min: 0, max: 10000000 }
  # HAProxy's own unit is the millisecond, so a large number may well mean that.
  timeout: { description: How long a client or an application may be silent within a request., type: duration, max: 24d, unit_from: 5000 }
  forward_timeout: { description: How long a connection of a forward may be idle., type: duration, max: 24d, unit_from: 5000 }
  check_interval: { description: The time between health checks of an instance., type: duration, min: 1ms, max: 24d, unit_from: 100 }
  standby_interval: { description: "The time between health checks of a healthy instance on another node, if it is a backup or the site's only instance, unless its check can rest.", type: duration, min: 1ms, max: 24d, unit_from: 100 }
  hard_stop_after: { description: How long a replaced HAProxy process may finish its requests., type: duration, max: 24d, unit_from: 5000 }
  redirect_code:
    description: The status of redirects; a site may set its own. Browsers forget a 302 and remember a 301.
    choice: [301, 302, 303, 307, 308]
  acme_server:
    description: 'Where /.well-known/acme-challenge/ is answered: `acme.listen` of each worker. Empty: status 404.'
    list: { type: endpoint, empty: true, example: "198.51.100.20:8402" }
  default_site: { description: "The site whose certificate clients get without a known server name (SNI). Empty: the first by name.", type: text, empty: true, example: www }
  prometheus: { description: 'Adds /metrics to 127.0.0.1:8404, which has /healthz and /stats.', type: boolean }
  maintenance_text: { description: What visitors of a site without its own page see while it is closed or no instance is healthy., type: lines }
  nameservers: { description: "Resolvers for targets that are names. Empty: those of the node's /etc/resolv.conf.", list: address }
  trusted_proxies:
    description: A CDN or load balancer in front of the edge, whose word on the visitor's address and scheme counts. `cloudflare` stands for Cloudflare's proxy, and ignores the next three variables.
    list: { either: [network, { choice: [cloudflare] }, network_name], example: 203.0.113.128/25 }
  visitor_header: { description: The header in which trusted proxies name the visitor., type: text, pattern: '[A-Za-z0-9-]+' }
  proxy_protocol: { description: Trusted proxies send the PROXY protocol instead of headers., type: boolean }
  trusted_headers:
    description: Headers that reach applications from trusted proxies, and from nobody else.
    list: { type: text, pattern: '[A-Za-z0-9-]+', example: Remote-User }
  buffer_size: { description: 'Limits the headers of a request or an answer, less 1 KiB.', type: size, unit: B, min: 16K, max: 1M }
  global:
    description: Further lines of the section `global`.
    type: lines
    example: tune.http.maxhdr 200
  backend: { description: 'In a site or forward: lines of its backend.', type: lines }
  frontend: { description: 'In a site: lines of both frontends.', type: lines }
  server: { description: 'In a site or forward: options of each of its servers.', type: lines }
  crt_list: { description: 'In a site: options for its hosts in the crt-list.', type: lines }
  ca: { description: "In a site with `scheme: https`: the certificates, in PEM, that its servers are verified with instead of the public CAs.", type: lines }
  probe: { description: 'In a forward: `true` adds a gate that connects to its target.', type: boolean }

carries: [http, tcp]
secrets: [sites.auth]

# What a site or forward may set below `vars.haproxy`. `haproxy -c` judges the rest.
definition_vars:
  sites:
    # Lines of its backend, after `allow` and `auth`.
    backend: &lines
      refuse:
        - &section
          pattern: '^(global|defaults|frontend|backend|listen|resolvers|userlist|peers|mailers|program|ring|cache|http-errors|log-forward|fcgi-app|crt-store|traces)(\s|$)'
          hint: it begins a section, which would swallow the lines after it. Sections belong in components/haproxy/haproxy.cfg.tera, which `windlass component eject haproxy` writes
        - &acl
          pattern: '^acl\s+(acme|windlass-\S*)(\s|$)'
          hint: choose another name, because HAProxy would join it with an acl of the component
        - &visitor
          pattern: '(?i)^http-request\s+set-src\s+\S*hdr(_ip)?\(\S*(forwarded|-ip)'
          hint: 'that header is removed before this line. List the proxy in cluster.yaml: `components: { haproxy: { vars: { trusted_proxies: [ADDRESS] } } }`'
    # Lines of both frontends. They see the requests of all sites, so they need a condition.
    frontend:
      refuse: [*section, *acl, *visitor]
      unique:
        - pattern: '^acl\s+(\S+)'
          hint: rename one, because HAProxy joins all acl lines of one name in a frontend
    # Options of each of its servers.
    server: &options
      refuse:
        - { pattern: '^server\s', hint: write only the options that follow the address }
        - &comment { pattern: '#', hint: 'the options are joined into one line, so a comment would swallow those after it. Put it above the key' }
    # Options for its hosts in the crt-list: verify optional ca-file /etc/haproxy/ca/office.pem
    crt_list:
      refuse: [{ pattern: '[\[\]]', hint: write the options without brackets }, *comment]
    # Its servers' own CA, or their self-signed certificate.
    ca:
      refuse: [{ pattern: 'PRIVATE KEY', hint: write only the certificate }]
    # For its redirects: to https, of `redirect_from`, and to a URL.
    redirect_code: {}
  forwards:
    backend: *lines
    server: *options
    probe: {}

offers:
  ports:
    # Sites are published where the edge's role is.
    - { port: 80, for: everyone, when: cluster.edge.role in node.roles }
    - port: 443
      for: everyone
      when: cluster.edge.role in node.roles and [r for r in routes if r.tls] | length > 0
    # Any other proxy, such as the shim at home, serves its private networks.
    - each: &private network in [n for n, a in node.addresses if not n in [cluster.edge.network, cluster.edge.network6 | default(value="")]]
      when: not cluster.edge.role in node.roles
      port: 80
      on: "{{ network }}"
      for: everyone
    - each: *private
      when: not cluster.edge.role in node.roles and [r for r in routes if r.tls] | length > 0
      port: 443
      on: "{{ network }}"
      for: everyone
    - { each: route in routes, when: route.protocol == "tcp" and route.here, port: "{{ route.listen }}", for: everyone }
    - { port: 8404, on: local }
  # Its statistics name every site and server.
  unauthenticated: [{ port: 8404 }]
  request_counters: [{ command: /usr/local/lib/windlass/haproxy/count-requests }]
  # For stacks, which runs this program in front of a new container and the old one.
  trial_proxies: [{ connections: "{{ vars.maxconn }}", buffer_size: "{{ vars.buffer_size }}", error_page: /etc/haproxy/errors/maintenance.html }]
  # For dns-failover, whose probes cannot speak the PROXY protocol.
  edge_proofs: [{ when: 'not vars.proxy_protocol and [n for n in nodes if "dns-failover" in n.roles] | length > 0', header: Windlass-Challenge }]

packages: [haproxy, openssl, socat]
units: [haproxy]

files:
  - path: /etc/haproxy/haproxy.cfg
    template: haproxy.cfg.tera
    mode: "0640"
    owner: root:haproxy
  - { path: /etc/haproxy/unanswered.lua, source: unanswered.lua }
  - { path: /etc/haproxy/dropped-logs.lua, source: dropped-logs.lua }
  - { path: &unit /etc/systemd/system/haproxy.service.d/10-windlass.conf, source: unit.conf }
  - each: route in routes
    when: route.protocol == "http" and route.vars?.haproxy?.ca
    path: /etc/haproxy/ca/{{ route.id }}.pem
    content: |
      {{ route.vars.haproxy.ca }}
  # This `each` has one item, and only names the list.
  - each: stack_ports in [[o.port | int for o in offers.stack_ports | default(value=[])] | unique]
    when: '[r for r in routes if r.port and r.port in stack_ports and r.health?.path == "/"] | length > 0'
    path: /etc/haproxy/rest.lua
    source: rest.lua
  - path: /etc/haproxy/machine.lua
    when: '[o for o in offers.edge_proofs | default(value=[]) if o.node == node.name] | length > 0'
    source: machine.lua
  - { path: /usr/local/lib/windlass/haproxy/count-requests, source: count-requests.sh, mode: "0755" }
  - { path: /usr/local/lib/windlass/haproxy/count-requests.awk, source: count-requests.awk }
  - path: /etc/haproxy/hosts.map
    template: hosts.map.tera
  - path: /etc/haproxy/secure-hosts.map
    template: secure-hosts.map.tera
  - path: /etc/haproxy/paths.map
    when: "[r for r in routes if r.paths] | length > 0"
    template: paths.map.tera
  - path: /etc/haproxy/paths.lst
    when: "[r for r in routes if r.paths] | length > 0"
    template: paths.lst.tera
  - path: /etc/haproxy/redirect.lst
    template: redirect.lst.tera
  - path: /etc/haproxy/nodes.lst
    content: |
      127.0.0.0/8
      ::1
      {% for other in nodes %}{% for address in [...[a for network, a in other.addresses], ...[a for network, a in other.listen]] | unique -%}
      {{ address }}
      {% endfor %}{% endfor -%}
  - path: /etc/haproxy/challenges.lst
    template: challenges.lst.tera
  - path: /etc/haproxy/crt-list.txt
    template: crt-list.txt.tera
  - path: /etc/haproxy/errors/maintenance.html
    template: maintenance.html.tera
  - each: route in routes
    when: route.maintenance is defined
    path: /etc/haproxy/errors/site-{{ route.name }}.html
    template: site-maintenance.html.tera
  - path: /etc/haproxy/users.lst
    when: "[r for r in routes if r.auth] | length > 0"
    template: users.lst.tera
    secret: true
  - each: certificate in certificates
    when: certificate.sites | length > 0
    path: /etc/haproxy/certs/{{ certificate.name }}.pem
    content: "{{ certificate.pem }}"
    mode: "0600"
    secret: true

checks:
  # -dW: a warning counts as a failure. The exit status is not enough for those of the SSL library. HAProxy takes a map
  # value that names no backend, and answers 503 for that host: it is said here as HAProxy would say it.
  - label: haproxy -c and the maps
    run: |
      cd /etc/haproxy
      awk '
          FILENAME == "haproxy.cfg" { if ($1 == "backend") known[$2] = 1; next }
          /^(#|$)/ || $2 in known { next }
          {
              print "[ALERT] (1) : parsing [/etc/haproxy/" FILENAME ":" FNR "]: " \
                  $1 " is sent to " $2 ", which haproxy.cfg does not have"
              bad = 1
          }
          END { exit bad }' \
          haproxy.cfg hosts.map secure-hosts.map $(ls paths.map 2>/dev/null)
      WINDLASS_CHECK=1 haproxy -dW -c -f /etc/haproxy/haproxy.cfg
    finding: '\[(?:ALERT|WARNING)\]\s+\(\d+\) : (?:config : )?(?:(?:parsing )?\[(?<file>/[^:\]]+):(?<line>\d+)\] ?: ?)?(?<message>.+)'
    fail_on: '\[(?:ALERT|WARNING)\]'

takeover:
  - label: sites and ports
    run: sh takeover.sh
    given: |
      {% for address in vars.listen -%}
      listen {{ address }} 80
      {% if [c for c in certificates if c.sites] | length > 0 -%}
      listen {{ address }} 443
      {% endif -%}
      {% for route in [r for r in routes if r.protocol == "tcp" and r.here] -%}
      {% set ends = route.listen | str | split(pat=":") -%}
      {% for port in range(start=ends[0] | int, end=(ends | last | int) + 1) -%}
      listen {{ address }} {{ port }}
      {% endfor -%}
      {% endfor -%}
      {% endfor -%}
      listen 127.0.0.1 8404
      {% for route in routes -%}
      {% for host in route.held or [] -%}
      host {{ host }}{% if route.tls and (route.secure[0].host == host or host in [own.host for own in route.secure]) %} tls{% endif %}
      {% endfor -%}
      {% endfor -%}

apply:
  # A restart would end connections, so a running HAProxy gets the unit's mount here.
  - when: *unit
    label: give haproxy the journal's socket
    run: |
      systemctl daemon-reload
      master=$(systemctl show --property MainPID --value haproxy)
      folder=/var/lib/haproxy/run/systemd/journal
      if [ "$master" != 0 ] && [ ! -S "/proc/$master/root$folder/dev-log" ]; then
          (umask 022 && mkdir -p "$folder")
          nsenter --mount --target "$master" mount --bind -o ro /run/systemd/journal "$folder"
      fi
  # A renewal: the running HAProxy takes the certificates, and no connection notices.
  - when: [/etc/haproxy/certs/*, /etc/haproxy/crt-list.txt]
    alone: true
    label: change haproxy's certificates
    run: |
      {% include "certificates.sh.tera" %}
      {% include "reload.sh.tera" %}
    timeout: 90s
  - when: /etc/haproxy/**
    label: reload haproxy
    run: '{% include "reload.sh.tera" %}'
    timeout: 60s
  # systemd passes the limit on to journald only when it starts one of the unit's commands.
  - when: *unit
    label: raise the rate limit of haproxy's log
    run: '[ -L /run/systemd/units/log-rate-limit-burst:haproxy.service ] || systemctl reload haproxy'

gates:
  - http: { site: every, from: worker }
  - tls: { certificate: every }
  - tcp: { port: 80 }
  # The statistics are for the machine itself.
  - closed: { tcp: 8404 }
  # HAProxy accepts a forward's client before it connects to the target. The clause over `nodes` waits for the target's turn.
  - each: ['route in [r for r in routes if r.protocol == "tcp" and r.vars?.haproxy?.probe and not r.closed and r.here and not ":" in (r.listen | str)]', other in nodes]
    when: other.name == (route.servers[0].node or node.name)
    label: "{{ route.servers[0].node or route.servers[0].address }} serves port {{ route.servers[0].port or route.listen }}/tcp"
    command: >-
      socat -u /dev/null
      TCP:{% if ":" in route.servers[0].address %}[{{ route.servers[0].address }}]{% else %}{{ route.servers[0].address }}{% endif -%}
      :{{ route.servers[0].port or route.listen }},connect-timeout=3

remove:
  - stop: haproxy
