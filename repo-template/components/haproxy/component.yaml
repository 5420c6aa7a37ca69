name: haproxy
description: The edge. Takes HTTP and HTTPS for every site, sends it to a healthy instance, and forwards TCP ports.
on: { role: edge }
after: [base, firewall, hello]

vars:
  # Addresses to listen on, for ports 80 and 443 and for forwards; "*" is every IPv4 address. IPv6 is
  # added by itself on nodes whose sites are published at an IPv6 address.
  listen: ["*"]
  # Where this node's own instances of sites listen. Other nodes' are reached in the cluster's `internal` network,
  # or at their edge address.
  local_address: 127.0.0.1
  maxconn: 4000
  # For how long a client or an application may be silent within a request.
  timeout: 60s
  forward_timeout: 1h
  check_interval: 2s
  # How long a replaced worker may finish its requests.
  hard_stop_after: 60s
  # 302 is forgotten by browsers, 301 is not: change to 301 when you are sure.
  redirect_code: 302
  # "address:port" of whatever answers /.well-known/acme-challenge/, or a list where several workers do; empty: 404.
  acme_server: ""
  # Adds /metrics to 127.0.0.1:8404, which has /healthz and /stats.
  prometheus: false
  # What visitors of sites without a page of their own see while no instance is healthy.
  maintenance_text: We are working on it. Please try again in a minute.
  # Who is asked for targets that are names: [192.0.2.53]. Empty: those of the machine's /etc/resolv.conf.
  nameservers: []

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
          hint: it begins a section, which would swallow the lines after it. Sections belong into components/haproxy/haproxy.cfg.tera
        - &acl
          pattern: '^acl\s+(acme|windlass-\S*)(\s|$)'
          hint: choose another name, because HAProxy would join it with an acl of the component
    # Lines of both frontends. They see the requests of all sites, so they need a condition.
    frontend:
      refuse: [*section, *acl]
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
    # For its redirects: to https, of `redirect_from`, and to a URL.
    redirect_code:
      refuse: [{ pattern: '^([^3]|3[^0]|30[^12378]|....|..?$)', hint: 'write 301, 302, 303, 307 or 308' }]
  forwards:
    backend: *lines
    server: *options

offers:
  ports:
    # Sites are published where the edge's role is.
    - { port: 80, for: everyone, when: cluster.edge.role in node.roles }
    - port: 443
      for: everyone
      when: cluster.edge.role in node.roles and [r for r in routes if r.tls] | length > 0
    - { each: route in routes, when: route.protocol == "tcp" and route.here, port: "{{ route.listen }}", for: everyone }
    - { port: 8404, on: local }
  # Its statistics name every site and server.
  unauthenticated: [{ port: 8404 }]

packages: [haproxy, openssl, socat]
units: [haproxy]

files:
  - path: /etc/haproxy/haproxy.cfg
    template: haproxy.cfg.tera
    mode: "0640"
    owner: root:haproxy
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

gates:
  - http: { site: every, from: worker }
  - tls: { certificate: every }
  - tcp: { port: 80 }
  # The statistics are for the machine itself.
  - closed: { tcp: 8404 }

remove:
  - stop: haproxy
