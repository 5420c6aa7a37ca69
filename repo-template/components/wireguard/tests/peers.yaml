name: a node is dialled at its own port, and one without a public address is not dialled
given:
  node: vps1
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, mesh: 10.8.0.0/24 }
      order: [vps1, vps-2, homelab]
      edge: { role: edge, network: public }
    nodes/vps1.yaml:
      roles: [edge, wireguard]
      addresses: { public: 10.0.0.1, mesh: 10.8.0.1 }
      ssh:
        address: node.example.org
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
    nodes/vps2.yaml: null
    nodes/vps-2.yaml:
      roles: [wireguard]
      addresses: { public: 10.0.0.2, mesh: 10.8.0.2 }
      vars: { wireguard: { port: 4500 } }
      ssh: { address: other.example.org, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    nodes/homelab.yaml:
      roles: [wireguard]
      addresses: { mesh: 10.8.0.3 }
      ssh: { address: home.example.org, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
expect:
  - file: /etc/windlass/wireguard/peers
    contains:
      - "allowed-ips 10.8.0.2 persistent-keepalive 25 endpoint 10.0.0.2:4500 # vps-2"
      - "allowed-ips 10.8.0.3 persistent-keepalive 25 # homelab"
    not_contains: [vps1]
