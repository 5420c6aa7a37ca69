name: a node sends a site to its own instance, and to the others when that is down
given:
  node: vps2
  definitions:
    sites/www.yaml:
      hosts: [www.example.org, example.org]
      on: { role: edge }
      port: 8081
      health: { path: /up, status: [200, 204] }
expect:
  - file: /etc/haproxy/haproxy.cfg
    contains:
      - "http-check send meth GET uri /up ver HTTP/1.1 hdr Host www.example.org"
      - "http-check expect status 200,204"
      - |
        server vps2 127.0.0.1:8081 check
            server vps1 10.0.0.1:8081 check backup inter 10s fastinter 2s downinter 2s pool-max-conn 0
      - option idle-close-on-response
      - hard-stop-after 60s
    not_contains:
      - frontend https
      - redirect scheme
      - load-server-state
  - file: /etc/haproxy/hosts.map
    contains:
      - |
        www.example.org site-www
        example.org site-www
