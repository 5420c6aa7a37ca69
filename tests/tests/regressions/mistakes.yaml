# Changes that pass every check and gate, and do harm. cases.rs explains the keys, edits.sh the commands.
# Each inner list is one commit, whose cases are independent of each other.

- - name: a client timeout of 30 ms
    edit: >-
      swap $HAPROXY 'client {{ vars.timeout }}' 'client 30ms'
    finds: slow-client https://www.example.org/
    turn: vps1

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
  - name: a node's users in place of the cluster's
    edit: >-
      on_vps1 base "users: [$GUEST]"
    finds: sudo-lost admin1
    turn: vps1

- - name: a zone deleted under live sites
    edit: >-
      rm $ZONE
    finds: name-lost www.example.org A
    turn: homelab
  - name: a former user let in again
    edit: >-
      var sshd allow_users '[]'
    finds: login-gained former
    turn: homelab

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

- - name: a lame name server on IPv6
    edit: >-
      var bind-secondary networks '[public]'
    finds: lame-server example.org ns1.example.org
    turn: vps1
  - name: a request timeout without its unit
    edit: >-
      swap $HAPROXY 'http-request 10s' 'http-request 200'
    finds: slow-client https://www.example.org/
    turn: vps1
  - name: applications reachable past the edge
    edit: >-
      var firewall allow '[{ port: 8000-8099, from: 0.0.0.0/0 }]'
    finds: port-opened 8081 public
    turn: vps1

- - name: a name server that loses its role but not its NS record
    edit: >-
      swap nodes/vps1.yaml ', dns-secondary' ''
    finds: lame-server example.org ns1.example.org
    turn: vps1
  - name: a rule that denies all but the health check
    edit: >-
      backend 'http-request deny unless { path /health }'
    finds: site-broken https://www.example.org/
    turn: vps1
  - name: a new debug port open to all
    edit: >-
      listener debug 9229; on_vps1 firewall 'allow: [{ port: 9229, from: 0.0.0.0/0 }]'
    finds: port-opened 9229 public
    turn: vps1

- - name: a buffer too small for cookies
    edit: >-
      var haproxy global 'tune.bufsize 3072'; swap $HAPROXY h2,http/1.1 http/1.1
    finds: slow-client https://www.example.org/
    turn: vps1
  - name: a lost redirect to https
    edit: >-
      echo '# none' >components/haproxy/redirect.lst.tera
    finds: site-exposed http://www.example.org/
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

- - name: an edge that stops listening on IPv6
    edit: >-
      swap $HAPROXY 'if ipv6 %}' 'if false %}'
    finds: port-closed 443 public6
    turn: vps1
  - name: a redirect loop
    edit: >-
      backend 'http-request redirect scheme https if { path / }'
    finds: site-broken https://www.example.org/
    turn: vps1
  - name: DNS over TCP blocked
    edit: >-
      swap $RULES '-m conntrack --ctstate INVALID' "-d {{ '$NET6:11' if family6 else '$NET.11' }} -p tcp --dport 53"
    finds: port-closed 53 public
    turn: vps1

- - name: a rewrite to a missing page
    edit: >-
      backend 'http-request set-path /app/ if { path / }'
    finds: site-broken https://www.example.org/
    turn: vps1

- - name: one site's rule that takes every request
    edit: >-
      www 'vars: { haproxy: { frontend: "http-request set-var(txn.host) str(www.example.org)" } }'
    finds: site-replaced https://shop.example.org/
    turn: vps1

- - name: one site's redirect that hits the others
    edit: >-
      www 'vars: { haproxy: { frontend: "http-request redirect location /welcome if { path / }" } }'
    finds: site-broken https://shop.example.org/
    turn: vps1

- - name: public statistics
    edit: >-
      backend 'stats uri /stats'
    finds: site-exposed https://www.example.org/stats
    turn: vps1

- - name: a forward to the wrong port
    edit: >-
      swap forwards/mail.yaml 2526 2562
    finds: forward-silent 2525
    turn: vps2

- - name: a firewall that accepts all of IPv6
    edit: >-
      swap $RULES 'WINDLASS-IN -p ipv6-icmp' WINDLASS-IN
    finds: unfiltered public6
    turn: homelab
  - name: a private network that is no longer filtered
    edit: >-
      swap $RULES 'WINDLASS-PRIVATE -p icmp' WINDLASS-PRIVATE
    finds: port-opened 3306 lan
    turn: homelab
  - name: a live site without its records
    edit: >-
      www 'dns: { manage: false }'
    finds: name-lost www.example.org A
    turn: homelab
  - name: a truncated SSH key
    edit: >-
      swap cluster.yaml Zrj5YqAHdd ''
    finds: login-lost admin1
    turn: homelab

- - name: a service without a gate that crashes
    given: >-
      service queue 'sleep infinity'
    edit: >-
      service queue 'timeout 1 sleep 9'
    finds: service-failed queue.service
    turn: vps1

- - name: glue that leads to a node without DNS
    given: >-
      swap nodes/vps2.yaml ', dns-secondary' ''; swap $ZONE ', ns2.example.org' ''
    edit: >-
      swap $ZONE "$NET.11" "$NET.12"
    finds: lame-server example.org ns1.example.org
    turn: homelab

- - name: a guard that the template no longer applies
    given: >-
      www 'allow: [10.99.0.7]'
    edit: >-
      swap components/haproxy/requests.tera 'deny unless windlass-allowed' 'deny if windlass-allowed'
    finds: site-exposed https://www.example.org/
    turn: vps1

- - name: every client trusted as a proxy
    given: >-
      echo 'allow: [10.99.0.7]' >>sites/shop.yaml
    edit: >-
      var haproxy trusted_proxies '[0.0.0.0/0]'
    finds: site-exposed https://shop.example.org/
    turn: vps1
