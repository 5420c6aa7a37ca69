name: a target has a tunnel and a routing table for each node that listens
given:
  node: homelab
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, home: [10.84.0.0/16, 192.168.50.0/24] }
      internal: home
      order: [homelab, vps1, vps2]
      edge: { role: edge, network: public }
    nodes/vps1.yaml:
      roles: [edge, gre]
      addresses: { public: 10.0.0.1, home: 10.84.1.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIN4ioMAnham3bEQudLc1+/41aHuzR+NPcYyTUJ2gYQbk] }
    nodes/vps2.yaml:
      roles: [edge, gre]
      addresses: { public: 10.0.0.2, home: 10.84.2.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIN4ioMAnham3bEQudLc1+/41aHuzR+NPcYyTUJ2gYQbk] }
    nodes/homelab.yaml:
      roles: [gre]
      addresses: { home: 192.168.50.20 }
      ssh: { network: home, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIN4ioMAnham3bEQudLc1+/41aHuzR+NPcYyTUJ2gYQbk] }
    forwards/git.yaml: { listen: 2222, on: { nodes: [vps2] }, to: { node: homelab, port: 22 }, by: gre }
expect:
  - file: /etc/windlass/gre/tunnels/vps2
    contains: [wgre-vps2 192.168.50.20 10.84.2.1 173277697 1376]
  - { file: /etc/windlass/gre/tunnels/vps1, absent: true }
  - { file: /etc/windlass/gre/ports/tcp-2222, absent: true }
