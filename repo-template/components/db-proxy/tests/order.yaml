name: the single writer follows the cluster's order, and the local address prefers this node
given:
  node: vps1
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, mesh: 10.8.0.0/24 }
      order: [vps2, vps1, homelab]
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
expect:
  - file: /etc/windlass/db-proxy/haproxy.cfg
    contains:
      - |2
            server vps2 10.8.0.2:3306
            server vps1 10.8.0.1:3306
      - |2
            server vps1 10.8.0.1:3306 track one/vps1
            server vps2 10.8.0.2:3306 track one/vps2
    not_contains: [homelab]
  - file: /etc/windlass/db-health/listen
    contains: [10.8.0.1 4569]
