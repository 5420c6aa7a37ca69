name: a primary at home is polled through the second internal network
given:
  node: vps1
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, home: [10.84.0.0/16, 192.168.50.0/24] }
      internal: [public, home]
      order: [homelab, vps1, vps2]
      edge: { role: edge, network: public }
    nodes/vps1.yaml:
      roles: [edge, dns-secondary]
      addresses: { public: 10.0.0.1, home: 10.84.1.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
      vars: { bind-secondary: { networks: [public] } }
    nodes/vps2.yaml:
      roles: [edge, dns-secondary]
      addresses: { public: 10.0.0.2, home: 10.84.2.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    nodes/homelab.yaml:
      roles: [dns-primary]
      addresses: { home: 192.168.50.20 }
      ssh: { network: home, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    zones/example.org.yaml:
      contact: hostmaster@example.org
      primary: { role: dns-primary }
      secondaries: { role: dns-secondary }
      nameservers: [vps1.example.org]
expect:
  - file: /etc/bind/named.conf
    contains: ["10.84.1.1;", '192.168.50.20 key "xfer";', "max-refresh-time 60;"]
