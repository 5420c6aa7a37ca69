name: a UDP forward turns IP forwarding on
given:
  definitions:
    forwards/dns.yaml: { listen: 5353/udp, on: { role: edge }, to: { address: 192.0.2.53, port: 53 } }
expect:
  - file: /etc/windlass/nat/ports/udp-5353
    contains: [to 192.0.2.53 port 53 from everyone]
  - file: /etc/sysctl.d/61-windlass-nat.conf
    contains: [net.ipv4.ip_forward = 1]
