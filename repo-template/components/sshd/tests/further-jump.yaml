name: a jump node that is not the first of a list forwards the worker's user
given:
  node: vps1
  definitions:
    nodes/vps2.yaml:
      roles: [edge, dns-secondary]
      addresses: { public: 10.0.0.2 }
      ssh:
        network: public
        jump: [homelab, vps1]
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
expect:
  - file: /etc/ssh/sshd_config.d/60-jump-windlass.conf
    contains:
      - |
        Match User root
            AllowTcpForwarding yes
