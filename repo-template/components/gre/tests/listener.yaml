name: a listening node has one tunnel to the target, however many forwards take it
given:
  node: vps1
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
    forwards/git.yaml: { listen: 2222, on: { role: edge }, to: { node: homelab, port: 22 }, by: gre }
    forwards/game.yaml: { listen: 6000-6010/udp, on: { role: edge }, to: { node: homelab }, by: gre, allow: [198.51.100.0/24] }
expect:
  - file: /etc/windlass/gre/tunnels/homelab
    contains: [wgre-homelab 10.84.1.1 192.168.50.20 3232248340 1376]
  - { file: /etc/windlass/gre/tunnels/vps2, absent: true }
  - file: /etc/windlass/gre/ports/udp-6000-6010
    contains: ["to 192.168.50.20 port 6000:6010 from 198.51.100.0/24"]
