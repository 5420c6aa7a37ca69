name: without a UDP forward a node does not route
given:
  definitions:
    forwards/dns.yaml: { listen: 5353/udp, on: { nodes: [vps2] }, to: { address: 192.0.2.53, port: 53 } }
expect:
  - { file: /etc/sysctl.d/61-windlass-nat.conf, absent: true }
  - { file: /etc/windlass/nat/ports/udp-5353, absent: true }
