name: behind a router sshd has a port of its own, and root may stay out
given:
  node: vps1
  definitions:
    nodes/vps1.yaml:
      roles: [edge]
      addresses: { public: 10.0.0.1 }
      vars: { sshd: { allow_users: [ops, mia] } }
      ssh:
        network: public
        port: 2200
        listen: 22
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
        user: ops
        sudo: true
expect:
  - file: /etc/ssh/sshd_config.d/50-windlass.conf
    contains:
      - Port 22
      - PermitRootLogin no
      - AllowUsers ops mia
      - .ssh/authorized_keys2
