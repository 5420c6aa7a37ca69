name: people get an account, their keys and, if wanted, sudo
given:
  node: vps1
  definitions:
    nodes/vps1.yaml:
      roles: [edge]
      addresses: { public: 10.0.0.1 }
      vars:
        base:
          users:
            - { name: mia, groups: [adm, docker], ssh_keys: ["ssh-ed25519 AAAA mia@home"], sudo: true }
            - { name: bo, shell: /bin/sh }
          sysctl: { net.ipv4.ip_forward: 1 }
      ssh:
        network: public
        port: 2200
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
expect:
  - file: /etc/windlass/users
    contains:
      - |
        mia - adm,docker
        bo /bin/sh
  - file: /etc/ssh/authorized_keys.d/mia
    contains: [ssh-ed25519 AAAA mia@home]
  - file: /etc/sudoers.d/windlass-mia
    contains: ["mia ALL=(ALL:ALL) NOPASSWD: ALL"]
  - file: /etc/sudoers.d/windlass-bo
    absent: true
  - file: /etc/sysctl.d/60-windlass.conf
    contains: [net.ipv4.ip_forward = 1]
