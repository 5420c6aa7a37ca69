# Changes that must raise no alarm, and that only real machines show. Cases about verdicts belong in worker/tests/regressions.
# Each commit also undoes the one before it. The seed chooses the order, and $N from 10 to 99.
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

- - name: a service that is slow to listen
    edit: >-
      service mail "sh -c 'sleep 4; exec socat TCP-LISTEN:2526,fork,reuseaddr EXEC:hostname'"

- - name: both edges in one wave
    edit: >-
      policy serial '[3]'; var haproxy buffer_size 32K
  - name: sensible limits
    edit: >-
      var haproxy timeout 15s; var haproxy maxconn 200;
      frontend 'stick-table type ipv6 size 1k expire 1m store http_req_rate(10s)';
      frontend 'http-request track-sc0 src';
      frontend 'http-request deny deny_status 429 if { sc_http_req_rate(0) gt 100 }';
      frontend 'http-request deny if METH_TRACE || { path_beg /.git } || { req.hdr_val(content-length) gt 1000000 }'
