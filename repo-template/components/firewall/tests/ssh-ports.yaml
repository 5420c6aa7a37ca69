name: every port that sshd listens at is open
given:
  node: homelab
  definitions:
    nodes/homelab.yaml:
      roles: [dns-primary]
      addresses: { public: 10.0.0.3 }
      ssh:
        network: public
        port: 2200
        listen: [22, 2222]
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
expect:
  - file: /etc/windlass/firewall.v4
    contains:
      - |
        -A WINDLASS-IN -p icmp -j ACCEPT
        -A WINDLASS-IN -p tcp --dport 22 -j ACCEPT
        -A WINDLASS-IN -p tcp --dport 2222 -j ACCEPT
    not_contains: [--dport 2200]
