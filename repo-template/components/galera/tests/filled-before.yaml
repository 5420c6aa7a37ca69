name: a database that somebody filled before is not taken for an empty one
given:
  definitions:
    nodes/vps1.yaml:
      roles: [edge, galera]
      addresses: { public: 10.0.0.1 }
      vars: { galera: { network: public } }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
  files: { /var/lib/mysql/mysql/user.frm: x, /var/lib/mysql/shop/orders.frm: x, /etc/machine-id: m }
  programs: { systemctl: echo active }
expect: [{ state: out id=m position=0 }]
