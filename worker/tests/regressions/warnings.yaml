# Warnings about a change that hold nothing back. `finds` has their codes.

# Fallbacks

- name: a new site comes first by name
  edit: { certificates/other.yaml: { names: [new.example.org] }, sites/api.yaml: { hosts: [new.example.org], "on": { role: web }, port: 8090, tls: { certificate: other } } }
  finds: [WL436]

- name: it comes last
  edit: { certificates/other.yaml: { names: [new.example.org] }, sites/zoo.yaml: { hosts: [new.example.org], "on": { role: web }, port: 8090, tls: { certificate: other } } }

- name: it has the same certificate
  edit: { certificates/other.yaml: { names: [new.example.org] }, sites/api.yaml: { hosts: [new.example.org], "on": { role: web }, port: 8090, tls: { certificate: wildcard } } }

- name: the default site is chosen
  edit: { certificates/other.yaml: { names: [new.example.org] }, sites/api.yaml: { hosts: [new.example.org], "on": { role: web }, port: 8090, tls: { certificate: other } }, cluster.yaml components.haproxy.vars.default_site: shop }

- name: a text hides a wildcard
  given: { zones/example.org.yaml records: [&ns1 { name: ns1, type: A, value: 192.0.2.11 }, &ns2 { name: ns2, type: A, value: 192.0.2.12 }, &any { name: "*", type: A, value: 192.0.2.11 }] }
  edit: { zones/example.org.yaml records: [*ns1, *ns2, *any, { name: _verify.git, type: TXT, value: x }] }
  finds: [WL436]

- name: names that need no wildcard
  given: { zones/example.org.yaml records: [*ns1, *ns2, *any] }
  edit: { zones/example.org.yaml records: [*ns1, *ns2, *any, { name: a._domainkey, type: TXT, value: x }, { name: git, type: A, value: 192.0.2.12 }] }

- name: an address hides a wildcard for mail
  given: { zones/example.org.yaml records: [*ns1, *ns2, &mail { name: "*", type: MX, value: 10 ns1 }] }
  edit: { zones/example.org.yaml records: [*ns1, *ns2, *mail, &git { name: git, type: A, value: 192.0.2.12 }] }
  finds: [WL436]

- name: the name gets its own mail route
  given: { zones/example.org.yaml records: [*ns1, *ns2, *mail] }
  edit: { zones/example.org.yaml records: [*ns1, *ns2, *mail, *git, { name: git, type: MX, value: 10 ns1 }] }

# A site's own rules

- name: 503 for everything
  edit: { sites/www.yaml vars.haproxy.backend: http-request return status 503 content-type text/plain string closed }
  finds: [WL437]

- name: 503 that spares the health path
  given: { sites/www.yaml health.path: /health }
  edit: { sites/www.yaml vars.haproxy.backend: 'http-request return status 503 unless { path /health }' }
  finds: [WL437]

- name: a login, by named conditions
  given: { sites/www.yaml health.path: /health }
  edit: { sites/www.yaml vars.haproxy.backend: [acl up path_beg /health, 'http-request auth if !up !{ req.hdr(Authorization) -m found }'] }
  finds: [WL437]

- name: a rule of the frontend
  given: { sites/www.yaml health.path: /health }
  edit: { sites/www.yaml vars.haproxy.frontend: 'http-request deny if { var(txn.host) -m str www.example.org } { path / }' }
  finds: [WL437]

- name: an accepted rule
  given: { sites/www.yaml health.path: /health }
  edit: { sites/www.yaml vars.haproxy.backend: 'http-request deny unless { path /health }', cluster.yaml policy.accept: [site-broken https://www.example.org/] }

- name: an old rule
  given: { sites/www.yaml health.path: /health, sites/www.yaml vars.haproxy.backend: 'http-request deny if { path / }' }
  edit: { cluster.yaml components.haproxy.vars.maxconn: 900 }

- name: a login that the health check expects
  edit: { sites/www.yaml vars.haproxy.backend: http-request auth, sites/www.yaml health.status: [200, 401] }

- name: rules for other requests
  edit: { sites/www.yaml vars.haproxy.backend: ['http-request deny if METH_POST || { path_beg /admin }', 'http-request deny unless { src 192.0.2.0/24 }'] }

- name: a refusal after an exception
  edit: { sites/www.yaml vars.haproxy.backend: ['http-request allow if { src 192.0.2.0/24 }', http-request deny] }
