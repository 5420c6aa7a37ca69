name: single addresses of `allow` are written as xinetd needs them, and IPv6 is served where it is published
given:
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, public6: "2001:db8::/64" }
      order: [homelab, vps1, vps2]
      edge: { role: edge, network: public, network6: public6 }
    nodes/vps1.yaml:
      roles: [edge, xinetd]
      addresses: { public: 10.0.0.1, public6: "2001:db8::1" }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIN4ioMAnham3bEQudLc1+/41aHuzR+NPcYyTUJ2gYQbk] }
    forwards/git.yaml:
      listen: 2222
      on: { nodes: [vps1] }
      to: { node: homelab, network: public, port: 22 }
      by: xinetd
      allow: [198.51.100.0, 192.0.2.0/24, "2001:db8::7", "2001:db8::/32"]
      vars: { xinetd: { lines: ["access_times = 6:00-22:00"] } }
expect:
  - file: /etc/windlass/xinetd/2222.conf
    contains:
      - flags = IPv6
      - redirect = 10.0.0.3 22
      - "only_from = 198.51.100.{0}\n"
      - "only_from += 192.0.2.0/24\n"
      - "only_from += 2001:db8::7\n"
      - "only_from += 2001:db8::/32\n"
      - access_times = 6:00-22:00
