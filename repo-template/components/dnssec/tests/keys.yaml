name: signatures last a week longer than the secondaries' copy
given:
  node: homelab
  definitions:
    zones/example.org.yaml:
      contact: hostmaster@example.org
      primary: { role: dns-primary }
      secondaries: { role: dns-secondary }
      nameservers: [vps1.example.org]
      expire: 10 days
      vars: { dnssec: { keys: [old, new] } }
    zones/example.net.yaml:
      contact: hostmaster@example.org
      primary: { role: dns-primary }
      secondaries: { role: dns-secondary }
      nameservers: [vps1.example.org]
expect:
  - { file: /etc/bind/dnssec.zones, contains: [example.org 1468800 old new], not_contains: [example.net] }
  - { file: /etc/bind/dnssec/new, contains: ["="] }
