name: behind NAT, challenges reach the node's own worker without leaving the machine
given:
  node: vps1
  definitions:
    nodes/vps1.yaml:
      roles: [edge, windlass-worker]
      addresses: { public: 10.0.0.5 }
      listen: { public: 172.31.0.5 }
      ssh: { network: public, user: root, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA] }
      vars: { haproxy: { acme_server: ["10.0.0.5:8402", "10.0.0.6:8402"] } }
expect:
  - file: /etc/haproxy/haproxy.cfg
    contains:
      - "    server acme 172.31.0.5:8402 no-check\n    server acme2 10.0.0.6:8402 no-check"
