# What the plan holds back. `finds` has the codes of the warnings.

# Mistakes

- name: an old record that overrides a site
  edit: &override
    zones/example.org.yaml records:
      - &ns1 { name: ns1, type: A, value: 192.0.2.11 }
      - &ns2 { name: ns2, type: A, value: 192.0.2.12 }
      - &old { name: shop, type: A, value: 198.51.100.7 }
  finds: [WL121]

- name: an open path on a guarded host
  given: { sites/www.yaml allow: [10.99.0.7] }
  edit: { sites/api.yaml: { hosts: [www.example.org], path: /api, "on": { role: web }, port: 8510 } }
  finds: [WL160]

- name: an alias loop
  edit: { zones/example.org.yaml records: [*ns1, *ns2, { name: a, type: CNAME, value: b }, { name: b, type: CNAME, value: a }] }
  finds: [WL173]

- name: an alias of a removed site
  given: { zones/example.org.yaml records: [*ns1, *ns2, { name: store, type: CNAME, value: shop }] }
  edit: { sites/shop.yaml: null }
  finds: [WL152]

- name: a node's list that drops the cluster's ports
  given: { cluster.yaml components.firewall.vars.open: [587] }
  edit: { nodes/vps1.yaml vars.firewall.open: [993] }
  finds: [WL231]

- name: the same mistake on a second node
  given: &dropped { cluster.yaml components.firewall.vars.open: [587], nodes/vps1.yaml vars.firewall.open: [993] }
  edit: { nodes/vps2.yaml vars.firewall.open: [993] }
  finds: [WL231]

- name: a mistyped IPv6 address
  edit: { nodes/vps2.yaml addresses.public6: "2001:db8::21" }
  finds: [WL416]

- name: a mistyped address behind NAT
  given: &nat { nodes/vps2.yaml listen.public: 172.16.0.12 }
  edit: { nodes/vps2.yaml listen.public: 172.16.0.21 }
  finds: [WL416]

- name: mistyped glue
  edit: { zones/example.org.yaml records: [*ns1, { name: ns2, type: A, value: 192.0.2.21 }] }
  finds: [WL434]

- name: mistyped IPv6 glue
  edit: { zones/example.org.yaml records: [*ns1, *ns2, { name: ns2, type: AAAA, value: "2001:db8::21" }] }
  finds: [WL434]

- name: copied glue
  edit: { zones/example.org.yaml records: [*ns1, { name: ns2, type: A, value: 192.0.2.11 }] }
  finds: [WL434]

- name: glue with a node's private address
  edit: { zones/example.org.yaml records: [*ns1, { name: ns2, type: A, value: 10.0.0.12 }] }
  finds: [WL434]

- name: a name server in a mistyped domain
  edit: { zones/example.org.yaml nameservers: [ns1.example.org, ns2.exmaple.org] }
  finds: [WL434]

- name: an address removed under its glue
  edit: { nodes/vps1.yaml addresses.public6: null }
  finds: [WL434, WL435]

- name: a name server without its role
  edit: { nodes/vps2.yaml roles: [edge, web] }
  finds: [WL149, WL435]

- name: a name server that is retired under its glue
  edit: { nodes/vps2.yaml retired: true, forwards/mail.yaml: null }
  finds: [WL434, WL435]

- name: a node's file deleted
  edit: { nodes/vps2.yaml: null, forwards/mail.yaml: null, cluster.yaml order: [homelab, vps1] }
  finds: [WL425, WL434]

- name: a misspelt role
  edit: { nodes/vps1.yaml roles: [edge, wbe, dns-secondary] }
  finds: [WL227]

- name: an edge removed under a written record
  given:
    sites/shop.yaml dns.manage: false
    zones/example.org.yaml records: [*ns1, *ns2, { name: shop, type: A, value: 192.0.2.11 }]
  edit: &no_edge { nodes/vps1.yaml roles: [web, dns-secondary] }
  finds: [WL434, WL435]

- name: an edge removed under an alias of its node
  given:
    sites/shop.yaml dns.manage: false
    zones/example.org.yaml records: [*ns1, *ns2, { name: shop, type: CNAME, value: ns1 }]
  edit: *no_edge
  finds: [WL434, WL435]

- name: an edge removed under a provider's records
  given: &elsewhere { sites/other.yaml: { hosts: [www.example.net], "on": { role: web }, port: 8090 } }
  edit: *no_edge
  finds: [WL434, WL435]

- name: a file of root's that everyone may write
  edit:
    components/job/component.yaml: { name: job, "on": all, files: [{ path: /etc/cron.d/job, content: "# Empty.", mode: "0666" }] }
  finds: [WL271]

- name: a zone's TTL of a week
  edit: { zones/example.org.yaml ttl: 7d }
  finds: [WL272]

- name: a site's TTL of a day
  edit: { sites/www.yaml dns.ttl: 1d }
  finds: [WL272]

- name: a long TTL of written addresses of the edges
  edit: { zones/example.org.yaml records: [*ns1, *ns2, { name: git, type: A, ttl: 2d, values: [192.0.2.11, 192.0.2.12] }] }
  finds: [WL272]

- name: a zone that expires with its primary
  edit: { zones/example.org.yaml expire: 2h }
  finds: [WL272]

- name: rare health checks
  edit: { cluster.yaml components.haproxy.vars.check_interval: 30s }
  finds: [WL272]

- name: rare checks of standbys on one node
  edit: { nodes/vps2.yaml vars.haproxy.standby_interval: 2m }
  finds: [WL272]

- name: rare checks of one site
  edit: { sites/www.yaml vars.haproxy.server: inter 600000 }
  finds: [WL272]

- name: many failures before an instance is down
  edit: { sites/www.yaml vars.haproxy.server: fall 30 }
  finds: [WL272]

- name: a long wait for a lost instance
  edit: { sites/www.yaml vars.haproxy.backend: timeout connect 30s }
  finds: [WL272]

- name: an interval and a count that are slow together
  edit: { sites/www.yaml vars.haproxy.server: inter 20s fall 10 }
  finds: [WL272]

- name: no retries
  edit: { sites/www.yaml vars.haproxy.backend: [retries 0] }
  finds: [WL272]

- name: errors that count as healthy
  edit: { sites/www.yaml health.status: [200, 503] }
  finds: [WL272]

- name: sshd on another port
  edit: { cluster.yaml components.sshd.vars.port: 2222 }
  finds: [WL273]

- name: the firewall opens another SSH port
  edit: { nodes/vps2.yaml vars.firewall.ssh_port: 2222 }
  finds: [WL273]

- name: the worker's user without a shell
  edit: { nodes/vps2.yaml vars.base.users+: [{ name: root, shell: /usr/sbin/nologin }] }
  finds: [WL273]

# Valid changes

- name: usual times
  edit: { zones/example.org.yaml ttl: 4h, cluster.yaml components.haproxy.vars.check_interval: 10s, sites/www.yaml vars.haproxy.backend: timeout server 1h }

- name: long TTLs of glue and mail
  edit: { zones/example.org.yaml records: [*ns1, { name: ns2, type: A, value: 192.0.2.12, ttl: 2d }, { name: "@", type: MX, value: 10 ns2, ttl: 2d }] }

- name: old slow values, one of them lowered
  given: { zones/example.org.yaml ttl: 7d, cluster.yaml components.haproxy.vars.check_interval: 10m }
  edit: { zones/example.org.yaml ttl: 1d }

- name: an old variable for a translated SSH port
  given: { nodes/vps2.yaml ssh.port: 2200, nodes/vps2.yaml vars.sshd.port: 22 }
  edit: { cluster.yaml components.haproxy.vars.maxconn: 900 }

- name: another user without a shell
  edit: { nodes/vps2.yaml vars.base.users+: [{ name: robot, shell: /usr/sbin/nologin }] }

- name: an old warning on another line
  given: *override
  edit: { zones/example.org.yaml records: [{ name: new, type: TXT, value: text }, *ns1, *ns2, *old] }

- name: an old warning of a variable
  given: *dropped
  edit: { cluster.yaml components.haproxy.vars.maxconn: 900 }

- name: a policy that only warns
  given: { cluster.yaml policy.on_regression: warn }
  edit: *override

- name: a site whose DNS is elsewhere
  edit: *elsewhere

- name: a site that moves to a CDN
  edit: { sites/shop.yaml dns.manage: false, zones/example.org.yaml records: [*ns1, *ns2, *old] }

- name: a new public address behind NAT
  given: *nat
  edit:
    nodes/vps2.yaml addresses.public: 192.0.2.99
    zones/example.org.yaml records: [*ns1, { name: ns2, type: A, value: 192.0.2.99 }]

- name: a provider's name server
  edit:
    zones/example.org.yaml secondaries.address: [198.51.100.53]
    zones/example.org.yaml nameservers: [ns1.example.org, ns2.example.org, ns.provider.net]

- name: a role as a label
  edit: { nodes/vps1.yaml roles: [edge, web, dns-secondary, frankfurt], cluster.yaml components.haproxy.vars.maxconn: 900 }
