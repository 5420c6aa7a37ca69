# Mistakes

- name: a template that drops MX records
  edit: { components/bind-primary/zone.db.tera: "; A comment." }
  after: [records MX = failed]
  turn: homelab
  finds: [name-lost example.org MX]

- name: a template that changes a value
  edit: { components/bind-primary/zone.db.tera: "; A comment." }
  after: [records MX = 10 mail.example.net.example.org.]
  turn: homelab
  finds: [name-lost example.org MX]

- name: a zone deleted under live sites
  edit: { zones/example.org.yaml: null }
  after: [records = failed]
  turn: homelab
  finds: [name-lost shop.example.org A, name-lost www.example.org A]

- name: a live site without its records
  edit: { sites/www.yaml dns.manage: false }
  after: [records www.example.org = failed]
  turn: homelab
  finds: [name-lost www.example.org A]

- name: an open resolver
  edit: { components/bind-secondary/named.conf.tera: "// A comment." }
  after: [vps1 recursion = granted]
  turn: vps1
  finds: [dns-exposed recursion]

- name: zone updates for everyone
  edit: { zones/example.org.yaml vars.bind-primary.zone: "allow-update { any; };" }
  after: [homelab update = granted]
  turn: homelab
  finds: [dns-exposed update example.org]

- name: zone transfers for everyone
  edit: { zones/example.org.yaml vars.bind-secondary.zone: "allow-transfer { any; };" }
  after: [vps1 transfer = granted]
  turn: vps1
  finds: [dns-exposed transfer example.org]

- name: a lame name server on IPv6
  edit: { cluster.yaml components.bind-secondary.vars.networks: [public] }
  after: [vps1 public6 records = failed]
  turn: vps1
  finds: [lame-server example.org ns1.example.org]

- name: a name server that loses its role but not its NS record
  edit: { nodes/vps1.yaml roles: [edge, web] }
  after: [vps1 records = failed, vps1 port 53 = dropped]
  during: vps1
  turn: vps1
  finds: [lame-server example.org ns1.example.org]

- name: glue that leads to a node without DNS
  given: &one_server
    nodes/vps2.yaml roles: [edge, web]
    zones/example.org.yaml nameservers: [ns1.example.org]
  edit: { zones/example.org.yaml records: [{ name: ns1, type: A, value: 192.0.2.12 }] }
  before: [records ns1.example.org A = 192.0.2.11, vps2 records = failed]
  after: [records ns1.example.org A = 192.0.2.12]
  turn: homelab
  finds: [lame-server example.org ns1.example.org]

# Valid changes

- name: a new record
  edit:
    zones/example.org.yaml records:
      - &ns1 { name: ns1, type: A, value: 192.0.2.11 }
      - &ns2 { name: ns2, type: A, value: 192.0.2.12 }
      - { name: host, type: A, value: 10.200.0.10 }
  # The secondaries do not have it yet.
  before: [records host.example.org = failed]
  after: [homelab records host.example.org = defined]

- name: a changed record
  edit: { zones/example.org.yaml records: [*ns1, *ns2, { name: note, type: CNAME, value: second.example.net. }] }
  before: [records note.example.org = first.example.net.]
  after: [records note.example.org = second.example.net.]
  otherwise: [name-lost note.example.org CNAME]

- name: a record removed
  edit: { zones/example.org.yaml records: [*ns1, *ns2] }
  after: [records MX = failed]
  otherwise: [name-lost example.org MX]

- name: a record of another type
  edit: { zones/example.org.yaml records: [*ns1, *ns2, { name: note, type: TXT, value: text }] }
  before: [records note.example.org TXT = failed]
  after: [records note.example.org TXT = defined, records note.example.org CNAME = failed]
  otherwise: [name-lost note.example.org CNAME]

- name: another TTL
  edit: { zones/example.org.yaml ttl: 600 }

- name: a second zone
  edit:
    zones/example.com.yaml:
      ttl: 60
      contact: hostmaster@example.org
      primary: { role: dns-primary }
      secondaries: { role: dns-secondary }
      nameservers: [ns1.example.org, ns2.example.org]
  before: [records example.com = failed]
  after: [records example.com = defined]

- name: a name server less
  edit: *one_server
  after: [vps2 records SOA = failed, vps2 port 53 public from-worker = dropped]
  otherwise: [lame-server example.org ns2.example.org, port-closed 53 public]

- name: a name server on IPv6
  edit: { zones/example.org.yaml records: [*ns1, *ns2, { name: ns2, type: AAAA, value: "2001:db8::12" }] }
  before: [records ns2.example.org AAAA = failed]
  after: [records ns2.example.org AAAA = defined]

- name: the primary last
  edit:
    cluster.yaml order: [vps2, vps1, homelab]
    sites/late.yaml: { hosts: [late.example.org], "on": { role: web }, port: 8610, tls: { certificate: wildcard } }
  before: [records late.example.org = failed]
  after: [records late.example.org = defined]
  during: homelab
