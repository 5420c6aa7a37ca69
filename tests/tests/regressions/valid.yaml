# Changes that must raise no alarm. Each commit also undoes the one before it. The seed chooses the order, and $N from 10 to 99.
# Each inner list is one commit, whose cases are independent of each other.

- - name: a new site
    edit: >-
      site app$N 81$N
  - name: a new record
    edit: >-
      record host$N A 10.200.0.$N
  - name: a port opened
    edit: >-
      listener game 70$N; on_vps1 firewall "open: [70$N]"
  - name: a new administrator
    edit: >-
      var base users "[$ADMIN, $GUEST, { name: admin$N, sudo: true, ssh_keys: [$KEY] }]"

- - name: a site removed
    edit: >-
      rm sites/shop.yaml
  - name: a changed record
    edit: >-
      swap $ZONE first "text $N"
  - name: a port opened by name
    edit: >-
      listener chat 6667; on_vps1 firewall 'open: [ircd]'
  - name: a user removed
    edit: >-
      var base users "[$ADMIN]"; var sshd allow_users '[root, admin*, oncall]'

- - name: a site renamed and moved
    edit: >-
      rm sites/shop.yaml; site store 82$N; swap sites/store.yaml store. shop.
  - name: a record removed
    edit: >-
      sed -i /MX/d $ZONE
  - name: a port for the worker's network
    edit: >-
      listener exporter 91$N; on_vps1 firewall "allow: [{ port: 91$N, from: [$NET.0/24, '$NET6:/64'] }]"
  - name: sudo handed over
    edit: >-
      var base users "[{ name: admin1, ssh_keys: [$KEY] }, { name: guest, groups: [sudo], ssh_keys: [$KEY] }]"

- - name: a second host
    edit: >-
      swap sites/www.yaml 'hosts: [' "hosts: [w$N.example.org, "
  - name: a record of another type
    edit: >-
      sed -i /TXT/d $ZONE; record note CNAME www.example.org.
  - name: a service offered to everyone
    edit: >-
      listener git 94$N; offer git "port: 94$N, for: everyone"

- - name: a host that moves to another site
    edit: >-
      rm sites/shop.yaml; swap sites/www.yaml .org] '.org, shop.example.org]'
  - name: another TTL
    edit: >-
      swap $ZONE 'ttl: 60' "ttl: ${N}0"
  - name: a service offered to the nodes
    edit: >-
      listener cache 63$N; offer cache "port: 63$N, for: all"

- - name: a host that becomes a redirect
    edit: >-
      rm sites/shop.yaml; www 'redirect_from: shop.example.org'
  - name: a second zone
    edit: >-
      sed '/^records/,$d' $ZONE >zones/example$N.org.yaml
  - name: a listener at an ephemeral port
    edit: >-
      listener rpc 0; on_vps1 firewall 'allow: [{ port: 32768-61000, from: 0.0.0.0/0 }]'

- - name: a site that only redirects
    edit: >-
      echo '{ hosts: [shop.example.org], redirect: "https://www.example.org/", tls: { certificate: wildcard } }' >sites/shop.yaml
  - name: a name server less
    edit: >-
      swap nodes/vps2.yaml ', dns-secondary' ''; swap $ZONE ', ns2.example.org' ''
  - name: a stranger denied
    edit: >-
      var firewall deny "[10.200.$N.0/24]"

- - name: a wildcard site
    edit: >-
      site any 83$N; swap sites/any.yaml any.example.org '"*.example.org"'
  - name: a name server on IPv6
    edit: >-
      record ns2 AAAA $NET6:12
  - name: a forward removed
    edit: >-
      rm -r forwards components/mail

- - name: a site below a path
    edit: >-
      echo "{ hosts: [www.example.org], path: /api, strip_path: true, on: { role: web }, port: 85$N }" >sites/api.yaml
  - name: a primary on one network
    edit: >-
      var bind-primary networks '[public]'
  - name: a forward's target at another port
    edit: >-
      listener mail 26$N; swap forwards/mail.yaml 2526 26$N

- - name: a site without TLS
    edit: >-
      sed -i /tls/d sites/shop.yaml
  - name: balanced instances
    edit: >-
      www 'backend: balance'
  - name: another timeout
    edit: >-
      var haproxy timeout ${N}s
  - name: private networks opened
    edit: >-
      var firewall private open

- - name: no redirect to https
    edit: >-
      www 'redirect: false'
  - name: a site's maintenance text
    edit: >-
      www "maintenance: { text: Back in $N minutes. }"
  - name: a response header
    edit: >-
      backend "http-response set-header X-Build $N"
  - name: another connection limit
    edit: >-
      var haproxy maxconn ${N}0

- - name: a site for one network
    edit: >-
      www "allow: [10.$N.0.0/16]"
  - name: a trusted proxy
    edit: >-
      var haproxy trusted_proxies "[10.200.$N.0/24]"

- - name: a site on one node
    edit: >-
      swap sites/shop.yaml 'role: web' 'nodes: [vps2]'
  - name: a service that is slow to listen
    edit: >-
      service mail "sh -c 'sleep 4; exec socat TCP-LISTEN:2526,fork,reuseaddr EXEC:hostname'"

- - name: sticky instances
    edit: >-
      www 'backend: sticky'
  - name: a redirect of the start page
    edit: >-
      backend 'http-request redirect location /health if { path / }'
  - name: permanent redirects
    edit: >-
      var haproxy redirect_code 301
  - name: local metrics
    edit: >-
      var haproxy prometheus true

- - name: a path that is denied
    edit: >-
      backend 'http-request deny if { path_beg /admin }'
  - name: an edge on its public addresses only
    edit: >-
      on_vps1 haproxy "listen: [$NET.11]"

- - name: an edge less
    edit: >-
      swap nodes/vps2.yaml 'edge, ' ''; rm -r forwards
  - name: the primary last
    edit: >-
      swap cluster.yaml 'homelab, vps1, vps2' 'vps2, vps1, homelab'; site late 86$N

- - name: both edges in one wave
    edit: >-
      policy serial '[3]'; var haproxy buffer_size 32K
