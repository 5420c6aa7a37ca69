# Changes that pass every check and gate, and do harm: one for each kind of probe. Cases about verdicts belong in
# worker/tests/regressions. cases.rs explains the keys, edits.sh the commands.
# Each inner list is one commit, whose cases are independent of each other.

- - name: a database open on IPv6
    edit: >-
      var firewall allow '[{ port: 3306, from: "::/0" }]'
    finds: port-opened 3306 public6
    turn: homelab
  - name: a template that drops MX records
    edit: >-
      swap components/bind-primary/zone.db.tera 'in zone.records' 'in [r for r in zone.records if r.type != "MX"]'
    finds: name-lost example.org MX
    turn: homelab
  - name: only the worker in allow_users
    edit: >-
      var sshd allow_users '[root]'
    finds: login-lost oncall
    turn: homelab
  - name: sudo for every user
    edit: >-
      swap components/base/component.yaml '{{ user.name }} ALL=' 'ALL ALL='
    finds: sudo-gained guest
    turn: homelab

- - name: a maintenance page served with 200
    edit: >-
      backend 'http-request return status 200 content-type text/html file /etc/haproxy/errors/maintenance.html'
    finds: site-replaced https://www.example.org/
    turn: vps1
  - name: an open resolver
    edit: >-
      swap $NAMED 'recursion no;' 'recursion yes; forward only; forwarders { 127.0.0.1 port 5; };'
    finds: dns-exposed recursion
    turn: vps1

- - name: nodes that deny each other
    edit: >-
      var firewall deny "['$NET6:11', '$NET6:12']"
    finds: port-closed 53 public6
    turn: homelab
  - name: zone updates for everyone
    edit: >-
      echo 'vars: { bind-primary: { zone: "allow-update { any; };" } }' >>$ZONE
    finds: dns-exposed update example.org
    turn: homelab
  - name: passwords for one user
    edit: >-
      printf 'Match User guest\n  PasswordAuthentication yes\n' >>$SSHD
    finds: password-login guest
    turn: homelab

- - name: a buffer too small for cookies
    edit: >-
      var haproxy global 'tune.bufsize 3072'; swap $HAPROXY h2,http/1.1 http/1.1
    finds: slow-client https://www.example.org/
    turn: vps1
  - name: zone transfers for everyone
    edit: >-
      echo 'vars: { bind-secondary: { zone: "allow-transfer { any; };" } }' >>$ZONE
    finds: dns-exposed transfer example.org
    turn: vps1

- - name: a limit of four connections
    edit: >-
      var haproxy maxconn 4
    finds: parallel-client https://shop.example.org/
    turn: vps1

- - name: a template that hides dot files
    edit: >-
      frontend 'http-request deny if { path_beg /. }'
    finds: acme-blocked http://shop.example.org/.well-known/acme-challenge/windlass-probe
    turn: vps1
  - name: a template that forgets DELETE
    edit: >-
      frontend 'http-request deny unless { method GET HEAD POST PUT PATCH OPTIONS }'
    finds: request-refused DELETE https://shop.example.org/
    turn: vps1
  - name: a body limit in the wrong unit
    edit: >-
      frontend 'http-request deny deny_status 413 if { req.hdr_val(content-length) gt 10240 }'
    finds: request-refused upload https://shop.example.org/
    turn: vps1
  - name: no WebSockets
    edit: >-
      frontend 'http-request del-header Upgrade'
    finds: request-refused websocket https://shop.example.org/
    turn: vps1
  - name: too few headers
    edit: >-
      var haproxy global 'tune.http.maxhdr 20'
    finds: request-refused login https://shop.example.org/
    turn: vps1
  - name: a timeout of two seconds
    edit: >-
      var haproxy timeout 2s
    finds: low-limit timeout server 2s in defaults
    turn: vps1
  - name: a site that refuses POST
    edit: >-
      www 'vars:'; www '  haproxy:'; www '    backend: http-request deny if METH_POST'
    finds: request-refused POST https://www.example.org/
    turn: vps1
  - name: a site's rule that takes a path from all hosts
    edit: >-
      www '    frontend: use_backend site-www if { path_beg /api }'
    finds: site-replaced https://shop.example.org/api
    turn: vps1
  - name: a rate limit below one page view
    edit: >-
      frontend 'stick-table type ipv6 size 1k expire 1m store http_req_rate(10s)';
      frontend 'http-request track-sc0 src unless { path / /health }';
      frontend 'http-request deny deny_status 429 if { sc_http_req_rate(0) gt 10 } !{ path / /health }'
    finds: request-refused burst https://shop.example.org/
    turn: vps1
  - name: a name server's rate limit
    edit: >-
      var bind-secondary rate_limit 4
    finds: low-limit responses-per-second 4 in BIND
    turn: vps1

- - name: a forward to the wrong port
    edit: >-
      swap forwards/mail.yaml 2526 2562
    finds: forward-silent 2525
    turn: vps2

# These services run for up to a second, so the soak must be longer.
- - name: a service without a gate that crashes
    given: >-
      service queue 'sleep infinity'; service clock 'sleep infinity'; watched clock
    edit: >-
      policy min_healthy_time 4s; service queue 'timeout 1 sleep 9'
    finds: service-failed queue.service
    turn: vps1
  - name: a service that ends quietly
    edit: >-
      service clock 'sleep 0.5'; watched clock
    finds: service-failed clock.service
    turn: vps1
  - name: a health check that fails
    edit: ":"
    finds: unhealthy clock it runs
    turn: vps1
  - name: a new service that crashes
    edit: >-
      service extra 'timeout 1 sleep 9'
    finds: service-failed extra.service
    turn: vps1

- - name: every client trusted as a proxy
    given: >-
      echo 'allow: [10.99.0.7]' >>sites/shop.yaml
    edit: >-
      var haproxy trusted_proxies '[0.0.0.0/0]'
    finds: site-exposed https://shop.example.org/
    turn: vps1
