name: the interconnect dials each VPS at that VPS's port, over both families
given:
  node: homelab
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
  - file: /etc/windlass/openvpn/vps1.conf
    contains: [remote 10.0.0.1 41194 udp4, "remote 2001:db8::1 41194 udp6"]
  - file: /etc/windlass/openvpn/vps-in-frankfurt.conf
    contains: [remote 10.0.0.2 1194 udp4]
    not_contains: [udp6]
  - file: /etc/windlass/openvpn/links
    contains: ["vps1,ovpn-vps1,10.84.1.1", "vps-in-frankfurt,ovpn84-2-1,10.84.2.1", "routes=''"]
