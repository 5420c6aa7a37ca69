name: further users only read by default, and the last member revokes at once
given:
  node: vps1
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, mesh: 10.8.0.0/24 }
      order: [homelab, vps1, vps2]
      edge: { role: edge, network: public }
    nodes/vps1.yaml:
      roles: [edge, galera]
      addresses: { public: 10.0.0.1, mesh: 10.8.0.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    nodes/vps2.yaml:
      roles: [edge, galera]
      addresses: { public: 10.0.0.2, mesh: 10.8.0.2 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    nodes/homelab.yaml:
      roles: [swarm]
      addresses: { public: 10.0.0.3, mesh: 10.8.0.3 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    databases/shop.yaml:
      password: shop_db
      users: [{ name: report, password: report_db }, { name: import, password: report_db, access: read-write }]
expect:
  - file: /etc/windlass/databases/defined/shop.json
    contains: ['"report": "read-only",', '"import": "read-write",', '"shop": "owner"']
  - file: /etc/windlass/databases/node.json
    contains: ['"revoke_delay": 0']
