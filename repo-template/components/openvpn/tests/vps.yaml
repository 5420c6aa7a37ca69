name: a VPS listens, routes the LAN home, and has no tunnel to another VPS
given:
  node: vps1
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, public6: "2001:db8::/32", home: [10.84.0.0/16, 192.168.50.0/24] }
      order: [homelab, vps1, vps-in-frankfurt]
      edge: { role: edge, network: public, network6: public6 }
    nodes/homelab.yaml:
      roles: [interconnect]
      addresses: { home: 192.168.50.10 }
      ssh: { address: home.example.org, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    nodes/vps1.yaml:
      roles: [edge, vpn-server]
      addresses: { public: 10.0.0.1, public6: "2001:db8::1", home: 10.84.1.1 }
      ssh: { address: one.example.org, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
      vars: { openvpn: { port: 41194 } }
    nodes/vps2.yaml: null
    nodes/vps-in-frankfurt.yaml:
      roles: [edge, vpn-server]
      addresses: { public: 10.0.0.2, home: 10.84.2.1 }
      ssh: { address: two.example.org, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
expect:
  - { file: /etc/windlass/openvpn/home.conf, contains: [proto udp6, lport 41194], not_contains: [remote] }
  - { file: /etc/windlass/openvpn/vps-in-frankfurt.conf, absent: true }
  - file: /etc/windlass/openvpn/links
    contains: ["home,ovpn-home,192.168.50.10", "routes='10.84.0.0/16 192.168.50.0/24'"]
