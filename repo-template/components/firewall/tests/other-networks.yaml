name: a node's addresses in other networks are private, also on the public interface
given:
  node: homelab
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, vpn: 10.9.0.0/24 }
      order: [homelab, vps1, vps2]
      edge: { role: edge, network: public }
    nodes/homelab.yaml:
      roles: [dns-primary]
      addresses: { public: 10.0.0.3, vpn: 10.9.0.3 }
      ssh:
        network: public
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
expect:
  - file: /etc/windlass/firewall.v4
    contains:
      - -A WINDLASS-PUBLIC -d 10.0.0.3 -m addrtype --dst-type LOCAL --limit-iface-in -g WINDLASS-IN
      - -A WINDLASS-PUBLIC -d 10.9.0.3 -m addrtype --dst-type LOCAL --limit-iface-in -g WINDLASS-PRIVATE
  - file: /etc/windlass/firewall.interfaces
    contains: [address 10.0.0.3]
    not_contains: [address 10.9.0.3]
