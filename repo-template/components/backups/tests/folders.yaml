name: a node without Galera backs up its folders alone
given:
  definitions:
    nodes/vps1.yaml:
      roles: [edge, backup-store]
      addresses: { public: 10.0.0.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
      vars: { backups: { folders: { mail: /var/mail } } }
expect:
  - file: /etc/windlass/backups/node.json
    contains: [/var/mail]
  - file: /etc/systemd/system/windlass-backups-dump.service
    absent: true
