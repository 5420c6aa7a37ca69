name: settings join those of the component, and only some need a restart
given:
  definitions:
    nodes/vps1.yaml:
      roles: [edge, swarm]
      addresses: { public: 10.0.0.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
      vars: { swarm: { log_size: 1M, settings: { labels: [disk=ssd], debug: true } } }
expect:
  - file: /etc/docker/daemon.json
    contains: ['"labels": ["windlass.node=vps1","disk=ssd"]', '"debug": true,', '"max-size": "1024k"', '"insecure-registries": []']
  - file: /etc/windlass/swarm/startup-settings
    contains: ['"debug": true']
    not_contains: [disk=ssd, registr, "1048576"]
  - file: /etc/windlass/swarm/cluster
    contains: [address=127.0.0.1, open_files=1048576]
