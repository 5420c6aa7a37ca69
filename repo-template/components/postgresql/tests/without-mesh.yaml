name: a single member without a mesh listens only on loopback
given:
  node: homelab
  definitions:
    nodes/homelab.yaml:
      roles: [postgresql]
      addresses: { public: 10.0.0.3 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
expect:
  - file: /etc/windlass/postgresql/server.json
    contains: ['"listen": "127.0.0.1"']
    not_contains: [10.0.0.3]
