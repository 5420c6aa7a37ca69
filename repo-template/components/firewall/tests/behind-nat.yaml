name: behind NAT a node reaches its own public services, and no other port of its router
given:
  node: vps1
  definitions:
    nodes/vps1.yaml:
      roles: [edge]
      addresses: { public: 10.0.0.1 }
      listen: { public: 192.168.1.5 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
expect:
  - file: /etc/windlass/firewall.v4
    contains:
      - -A WINDLASS-OUTPUT -m comment --comment "hairpin" -d 10.0.0.1 -p tcp --dport 80 -j DNAT --to-destination 192.168.1.5
      - -A WINDLASS-PREROUTING -m comment --comment "hairpin" -d 10.0.0.1 -p tcp --dport 80 -j DNAT --to-destination 192.168.1.5
      - --ctorigdst 10.0.0.1 -j SNAT --to-source 10.0.0.1
    not_contains: [--dport 22 -j DNAT, -d 10.0.0.1 -j DNAT]
  - file: /etc/windlass/firewall.v6
    not_contains: [hairpin]
