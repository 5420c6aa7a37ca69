name: sites at home resolve to the shim and others to the edge, and a name keeps its other records
given:
  node: homelab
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
    nodes/vps2.yaml:
      roles: [edge, dns-secondary]
      addresses: { public: 10.0.0.2, home: 10.84.2.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    nodes/homelab.yaml:
      roles: [dns-primary, shim, home-dns]
      addresses: { home: 192.168.50.20 }
      ssh: { network: home, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    zones/example.org.yaml:
      contact: hostmaster@example.org
      primary: { role: dns-primary }
      secondaries: { role: dns-secondary }
      nameservers: [vps1.example.org]
      records:
        - { name: "@", type: MX, value: 10 mail.example.net. }
        - { name: "@", type: HTTPS, value: "1 . ipv4hint=10.0.0.1" }
        - { name: lab, type: NS, value: ns.example.net. }
    sites/www.yaml: { hosts: [example.org, shop.example.org], on: { role: edge }, port: 8081 }
    sites/api.yaml: { hosts: [shop.example.org], path: /api, on: { nodes: [homelab] }, port: 8082 }
    sites/wiki.yaml: { hosts: [wiki.example.org, "*.wiki.example.org"], redirect_from: old.example.org, on: { nodes: [homelab] }, port: 8083 }
    sites/nas.yaml: { hosts: [nas.lab.example.org, "*.example.net"], on: { address: 192.168.50.7 }, port: 80, dns: { manage: false } }
    sites/git.yaml: { hosts: [git.example.org], on: { nodes: [homelab] }, port: 8084, vars: { home-dns: { via: public } } }
    forwards/code.yaml: { listen: [2222, 9418], on: { nodes: [vps2] }, to: { address: 192.168.50.7 }, vars: { home-dns: { hosts: [code.example.org, old.example.org] } } }
    forwards/mail.yaml: { listen: 993, on: { roles: [edge, shim] }, to: { address: 192.168.50.7 }, vars: { home-dns: { hosts: [imap.example.org] } } }
expect:
  - file: /etc/unbound/windlass/names
    contains: ["code.example.org example.org 10.84.2.1\nimap.example.org example.org 192.168.50.20\n"]
    not_contains: [old.example.org example.org 10.84]
  - file: /etc/unbound/windlass/example.org.db
    contains:
      - |
        example.org. 60 IN A 10.84.1.1
        example.org. 60 IN A 10.84.2.1
      - shop.example.org. 60 IN A 192.168.50.20
      - "*.wiki.example.org. 60 IN A 192.168.50.20"
      - old.example.org. 60 IN A 192.168.50.20
      - git 3600 IN A 10.0.0.1
      - "@ 3600 IN MX 10 mail.example.net."
    not_contains: ["@ 3600 IN A", wiki 3600 IN A, HTTPS, nas.lab]
  - file: /etc/unbound/unbound.conf
    contains: ['local-data: "nas.lab.example.org. 60 A 192.168.50.20"', "access-control: 192.168.50.0/24 allow"]
    not_contains: [example.net, 10.0.0.0/24]
