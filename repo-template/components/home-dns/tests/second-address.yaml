name: on a second address and without a shim, sites at home resolve to the edge in both families
given:
  node: homelab
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, home: [10.84.0.0/16, 192.168.50.0/24], home6: "fd84::/64", lan: 192.168.50.0/24 }
      internal: [public, home]
      order: [homelab, vps1, vps2]
      edge: { role: edge, network: public }
    nodes/vps1.yaml:
      roles: [edge, dns-secondary]
      addresses: { public: 10.0.0.1, home: 10.84.1.1, home6: "fd84::1" }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    nodes/homelab.yaml:
      roles: [dns-primary, home-dns]
      addresses: { home: 192.168.50.20, lan: 192.168.50.53 }
      ssh: { network: home, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
      vars: { home-dns: { networks: [home, home6], listen: [lan] } }
    zones/example.org.yaml:
      contact: hostmaster@example.org
      primary: { role: dns-primary }
      secondaries: { role: dns-secondary }
      nameservers: [vps1.example.org]
    sites/wiki.yaml: { hosts: [wiki.example.org], on: { nodes: [homelab] }, port: 8083 }
expect:
  - file: /etc/unbound/windlass/example.org.db
    contains: [wiki.example.org. 60 IN A 10.84.1.1, "wiki.example.org. 60 IN AAAA fd84::1"]
    not_contains: [10.0.0.2]
  - file: /etc/unbound/unbound.conf
    contains: ["interface: 192.168.50.53"]
    not_contains: ["interface: 192.168.50.20"]
  - file: /etc/default/unbound
    contains: [USE_RESOLVCONF_FORWARDS=false]
