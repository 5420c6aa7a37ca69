name: a member of PostgreSQL archives its logs
given:
  node: homelab
  definitions:
    nodes/homelab.yaml:
      roles: [postgresql, backup-store]
      addresses: { public: 10.0.0.3 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
expect:
  - file: /etc/windlass/backups/node.json
    contains: ['"postgresql": ["homelab"]']
  - file: /usr/local/lib/windlass/archive-wal
    contains: [archive-push]
