name: it listens only in the private network, and has no mirror by default
given:
  node: homelab
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, mesh: 10.8.0.0/24 }
      order: [homelab, vps1, vps2]
      edge: { role: edge, network: public }
    nodes/homelab.yaml:
      roles: [dns-primary, registry]
      addresses: { public: 10.0.0.3, mesh: 10.8.0.3 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIN4ioMAnham3bEQudLc1+/41aHuzR+NPcYyTUJ2gYQbk] }
expect:
  - file: /etc/windlass/registry/server/registry.yml
    contains: ['addr: "10.8.0.3:5000"', "htpasswd:", "tls:"]
  - file: /etc/windlass/registry/tls/names
    contains: ["IP:10.8.0.3"]
    not_contains: [DNS]
  - { file: /etc/windlass/registry/mirror.yml, absent: true }
