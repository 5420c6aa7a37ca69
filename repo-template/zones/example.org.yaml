# The zone. Addresses of sites and of name servers called <node>.<zone> are derived; the rest stands here.
ttl: 1h
contact: hostmaster@example.org
primary: { role: dns-primary }
secondaries: { role: dns-secondary }
nameservers: [vps1.example.org, vps2.example.org, vps3.example.org]
records:
  # - { name: "@", type: MX, values: ["10 mail.example.net."] }
  # - { name: "@", type: TXT, value: '"v=spf1 mx -all"' }
  - { name: "@", type: CAA, value: '0 issue "letsencrypt.org"' }
