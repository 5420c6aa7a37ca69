name: nodes at home dial each other in their own network, and the others at their public addresses
given:
  node: homelab
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, lan: 192.168.1.0/24, mesh: 10.8.0.0/24 }
      order: [vps1, nas, homelab]
      edge: { role: edge, network: public }
      components: { wireguard: { vars: { via: [lan, public] } } }
    nodes/vps1.yaml:
      roles: [edge, wireguard]
      addresses: { public: 10.0.0.1, mesh: 10.8.0.1 }
      ssh:
        address: node.example.org
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
    nodes/vps2.yaml: null
    nodes/nas.yaml:
      roles: [wireguard]
      addresses: { lan: 192.168.1.2, mesh: 10.8.0.2 }
      ssh: { address: other.example.org, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    nodes/homelab.yaml:
      roles: [wireguard]
      addresses: { lan: 192.168.1.3, mesh: 10.8.0.3 }
      ssh: { address: home.example.org, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
expect:
  - file: /etc/windlass/wireguard/peers
    contains: ["endpoint 192.168.1.2:51820 # nas", "endpoint 10.0.0.1:51820 # vps1"]
