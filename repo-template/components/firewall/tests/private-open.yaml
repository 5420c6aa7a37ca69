name: "with `private: open` only public interfaces are filtered"
given:
  node: homelab
  definitions:
    nodes/homelab.yaml:
      roles: []
      addresses: { public: 10.0.0.3 }
      vars: { firewall: { private: open } }
      ssh:
        network: public
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
expect:
  - file: /etc/windlass/firewall.v4
    contains: [-A WINDLASS-IN -m conntrack --ctstate NEW -j DROP]
    not_contains: [-A WINDLASS-PRIVATE, -A WINDLASS-SOURCES]
  - file: /etc/windlass/firewall.private
    absent: true
