# Mistakes

- name: a client timeout of 30 ms
  edit: &template { components/haproxy/haproxy.cfg.tera: "# A comment." }
  after: [https://www.example.org/ slow = failed]
  turn: vps1
  finds: [slow-client https://www.example.org/]

- name: a request timeout without its unit
  edit: *template
  after: [https://www.example.org/ slow = 408]
  turn: vps1
  finds: [slow-client https://www.example.org/]

- name: a buffer too small for cookies
  edit: { cluster.yaml components.haproxy.vars.global: tune.bufsize 3072 }
  after: [https://www.example.org/ slow = 400]
  turn: vps1
  finds: [slow-client https://www.example.org/]

- name: a limit of four connections
  edit: { cluster.yaml components.haproxy.vars.maxconn: 4 }
  after: [parallel = failed]
  turn: vps1
  finds: [parallel-client https://shop.example.org/]

- name: a maintenance page served with 200
  edit: &www { sites/www.yaml vars.haproxy.backend: "# A rule of this site." }
  after: [https://www.example.org/ = 200 file /etc/haproxy/errors/maintenance.html]
  turn: vps1
  finds: [site-replaced https://www.example.org/]

- name: an answer of the proxy that is in none of its files
  edit: *www
  after: [https://www.example.org/ = 200 undated]
  turn: vps1
  finds: [site-replaced https://www.example.org/]

- name: a rule that denies all but the health check
  edit: *www
  after: [https://www.example.org/ plain = 403]
  turn: vps1
  finds: [site-broken https://www.example.org/]

- name: a redirect loop
  edit: *www
  after: [https://www.example.org/ plain = 302 to https://www.example.org/]
  turn: vps1
  finds: [site-broken https://www.example.org/]

- name: a rewrite to a missing page
  edit: *www
  after: [https://www.example.org/ plain = 404]
  turn: vps1
  finds: [site-broken https://www.example.org/]

- name: one site's rule that takes every request
  edit: *www
  after: [https://shop.example.org/ = 200 from www]
  turn: vps1
  finds: [site-replaced https://shop.example.org/]

- name: one site's redirect that hits the others
  edit: *www
  after: [https://www.example.org/ plain = 302 to /welcome, https://shop.example.org/ plain = 302 to /welcome]
  turn: vps1
  finds: [site-broken https://shop.example.org/]

- name: public statistics
  edit: *www
  after: [https://www.example.org/stats = 200]
  turn: vps1
  finds: [site-exposed https://www.example.org/stats]

- name: a lost redirect to https
  edit: *template
  after: [http://www.example.org/ = 200 from www]
  turn: vps1
  finds: [site-exposed http://www.example.org/]

- name: a guard that the template no longer applies
  given: &guard { sites/www.yaml allow: [10.99.0.7] }
  edit: *template
  before: [https://www.example.org/ = 403]
  after: [https://www.example.org/ plain = 200 from www]
  turn: vps1
  finds: [site-exposed https://www.example.org/]

- name: every client trusted as a proxy
  given: *guard
  edit: { cluster.yaml components.haproxy.vars.trusted_proxies: [0.0.0.0/0] }
  before: [https://www.example.org/ = 403]
  after: [https://www.example.org/ forged = 200 from www]
  turn: vps1
  finds: [site-exposed https://www.example.org/]

- name: a site with the port of another
  edit: { sites/shop.yaml port: 8081 }
  after: [https://shop.example.org/ = 200 from www]
  turn: vps1
  finds: [site-replaced https://shop.example.org/]

- name: two sites with swapped ports
  edit: { sites/shop.yaml port: 8081, sites/www.yaml port: 8082 }
  after: [https://shop.example.org/ = 200 from www, https://www.example.org/ = 200 from shop]
  turn: vps1
  finds: [site-replaced https://shop.example.org/, site-replaced https://www.example.org/]

- name: a mistyped address of a machine that is no node
  given: { sites/shop.yaml on: { address: 198.51.100.7 } }
  edit: { sites/shop.yaml on: { address: 198.51.100.77 } }
  after: [https://shop.example.org/ = 503]
  turn: vps1
  finds: [site-broken https://shop.example.org/]

- name: challenges redirected to https
  edit: *template
  after: [http://shop.example.org/.well-known/acme-challenge/windlass-probe = 302]
  turn: vps1
  finds: &acme [acme-blocked http://shop.example.org/.well-known/acme-challenge/windlass-probe]

- name: a wrong port for the worker's challenges
  given:
    cluster.yaml acme: { contact: [admin@example.org], authorities: [{ name: ca, directory: "https://ca.example.net/directory" }] }
    cluster.yaml components.haproxy.vars.acme_server: 192.0.2.1:8402
    certificates/wildcard.yaml: { names: [shop.example.org, www.example.org], acme: {} }
  edit: { cluster.yaml components.haproxy.vars.acme_server: 192.0.2.1:8420 }
  after: [http://shop.example.org/.well-known/acme-challenge/windlass-probe = 503 undated]
  turn: vps1
  finds: *acme

- name: only what a node's checks newly find
  edit: *template
  before: [check passed unhealthy a, "check failed unhealthy b # why", "check wrong low-limit c # why"]
  after: ["check failed unhealthy a # why", "check failed unhealthy new # why", "check wrong low-limit d # why"]
  turn: vps1
  finds: [unhealthy a, low-limit d]

# Valid changes

- name: a closed shop with one entry
  edit: { cluster.yaml policy.accept: [site-broken https://shop.example.org/], sites/shop.yaml vars.haproxy.backend: "# Closed." }
  after: [https://shop.example.org/ = 503]

- name: a new site
  edit: { sites/app.yaml: { hosts: [app.example.org], "on": { role: web }, port: 8110, tls: { certificate: wildcard } } }
  after: [https://app.example.org/ = 200 from app, vps1 listen * 8110, port 8110 public from-vps2 = open]
  otherwise: [port-opened 8110 public]

- name: a site removed
  edit: { sites/shop.yaml: null }
  after: [https://shop.example.org/ plain = 404, records shop.example.org A = failed]
  otherwise: [site-broken https://shop.example.org/, name-lost shop.example.org A]

- name: a site renamed and moved
  edit:
    sites/shop.yaml: null
    sites/store.yaml: { hosts: [shop.example.org], "on": { role: web }, port: 8210, tls: { certificate: wildcard } }
  after: [https://shop.example.org/ = 200 from store]

- name: a second host
  edit: { sites/www.yaml hosts: [w.example.org, www.example.org] }
  after: [https://w.example.org/ = 200 from www]

- name: a host that moves to another site
  edit: { sites/shop.yaml: null, sites/www.yaml hosts: [www.example.org, shop.example.org] }
  after: [https://shop.example.org/ = 200 from www]
  otherwise: [site-replaced https://shop.example.org/]

- name: a host that becomes a redirect
  edit: { sites/shop.yaml: null, sites/www.yaml redirect_from: shop.example.org }
  after: [https://shop.example.org/ plain = 301 to https://www.example.org/]
  otherwise: [site-broken https://shop.example.org/]

- name: a site that only redirects
  edit: { sites/shop.yaml: { hosts: [shop.example.org], redirect: "https://www.example.org/", tls: { certificate: wildcard } } }
  after: [https://shop.example.org/ plain = 302 to https://www.example.org/]
  otherwise: [site-broken https://shop.example.org/]

- name: a wildcard site
  edit: { sites/any.yaml: { hosts: ["*.example.org"], "on": { role: web }, port: 8310, tls: { certificate: wildcard } } }
  after: [https://any.example.org/ = 200 from any]

- name: a site below a path
  edit: { sites/api.yaml: { hosts: [www.example.org], path: /api, strip_path: true, "on": { role: web }, port: 8510 } }
  before: [https://www.example.org/api/ = 200 from www]
  after: [https://www.example.org/api/ = 200 from api]

- name: a site without TLS
  edit: { sites/shop.yaml tls: null }
  after: [http://shop.example.org/ = 200 from shop, https://shop.example.org/ plain = failed]
  otherwise: [site-exposed http://shop.example.org/, site-broken https://shop.example.org/]

- name: no redirect to https
  edit: { sites/www.yaml redirect: false }
  after: [http://www.example.org/ = 200 from www]
  otherwise: [site-exposed http://www.example.org/]

- name: a site for one network
  edit: *guard
  after: [https://www.example.org/ plain = 403]
  otherwise: [site-broken https://www.example.org/]

- name: a guard removed
  given: *guard
  edit: { sites/www.yaml allow: null }
  before: [https://www.example.org/ = 403]
  after: [https://www.example.org/ = 200 from www]
  otherwise: [site-exposed https://www.example.org/]

- name: a site on one node
  edit: { sites/shop.yaml on: { nodes: [vps2] } }
  after: [vps1 https://shop.example.org/ plain = 503]
  during: vps1
  otherwise: [site-broken https://shop.example.org/]

- name: a redirect of the start page
  edit: *www
  after: [https://www.example.org/ plain = 302 to /health]
  otherwise: [site-broken https://www.example.org/]

- name: permanent redirects
  edit: { cluster.yaml components.haproxy.vars.redirect_code: 301 }
  after: [http://www.example.org/ = 301 to https://www.example.org/]

- name: another instance answers
  edit: { sites/www.yaml backend: balance }
  after: [https://www.example.org/ = 200 from vps2]

- name: a rate limit
  edit: *www
  after: [https://www.example.org/ parallel = 429]

- name: settings that no probe sees
  edit:
    cluster.yaml components.haproxy.vars: { timeout: 50s, maxconn: 500, prometheus: true, trusted_proxies: [10.200.10.0/24] }
    sites/www.yaml backend: sticky
    sites/www.yaml maintenance.text: Back in ten minutes.
    sites/www.yaml vars.haproxy.backend: "http-response set-header X-Build 10\nhttp-request deny if { path_beg /admin }"

- name: both edges in one wave
  edit: { cluster.yaml policy.serial: [3], cluster.yaml components.haproxy.vars.buffer_size: 32K }
  # The other one is restarting.
  after: [vps2 port 443 public from-vps1 = refused]
  during: vps1
  otherwise: [port-closed 443 public]

- name: a site that is closed for maintenance
  edit: { sites/www.yaml closed: true }
  after: [https://www.example.org/ plain = 503]
  otherwise: [site-broken https://www.example.org/]

- name: a login that the health check expects
  edit: { sites/www.yaml health.status: [200, 401] }
  after: [https://www.example.org/ plain = 401]
  otherwise: [site-broken https://www.example.org/]
