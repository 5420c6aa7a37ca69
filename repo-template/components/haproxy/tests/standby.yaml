name: a site's only instance is checked rarely from other nodes, unless its gate depends on the check
given:
  node: vps1
  definitions:
    sites/git.yaml: { hosts: [git.example.org], on: { nodes: [vps2] }, port: 8082 }
    sites/wiki.yaml: { hosts: [wiki.example.org], on: { nodes: [vps2] }, port: 8083, allow: [192.0.2.0/24] }
expect:
  - file: /etc/haproxy/haproxy.cfg
    contains:
      - |
        server vps2 10.0.0.2:8082 check inter 10s fastinter 2s downinter 2s
      - |
        server vps2 10.0.0.2:8083 check
