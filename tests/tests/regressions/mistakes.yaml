# Changes that pass every check and gate, and do harm: one for each kind of probe. Cases about verdicts belong in
# worker/core/tests/regressions. cases.rs explains the keys, edits.sh the commands.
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

- - name: a forward to the wrong port
    edit: >-
      swap forwards/mail.yaml 2526 2562
    finds: forward-silent 2525
    turn: vps2

- - name: a service without a gate that crashes
    given: >-
      service queue 'sleep infinity'
    edit: >-
      service queue 'timeout 1 sleep 9'
    finds: service-failed queue.service
    turn: vps1

- - name: every client trusted as a proxy
    given: >-
      echo 'allow: [10.99.0.7]' >>sites/shop.yaml
    edit: >-
      var haproxy trusted_proxies '[0.0.0.0/0]'
    finds: site-exposed https://shop.example.org/
    turn: vps1
