name: a unit of the owner's is stopped after the edge and the database
given:
  definitions:
    nodes/vps1.yaml:
      roles: [edge]
      addresses: { public: 10.0.0.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
      vars: { upgrades: { reboot: "no", overdue: 1d, stop_first+: shop.service } }
expect:
  - file: /etc/windlass/upgrades.conf
    contains: [may_reboot=false, overdue_seconds=86400, "mariadb.service shop.service'"]
