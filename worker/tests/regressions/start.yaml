# The cluster from which every case starts. regressions.rs explains the keys of a case, repository.rs the edits.

definitions:
  cluster.yaml:
    name: example
    domain: example.org
    networks: { public: 192.0.2.0/24, public6: "2001:db8::/64", lan: 10.0.0.0/24 }
    order: [homelab, vps1, vps2]
    edge: { role: edge, network: public, network6: public6 }
    policy: { serial: [1], on_regression: refuse, limits: { dns_records: 100%, backends: 100%, files: 100% } }
    components:
      base:
        vars:
          users:
            - { name: admin1, sudo: true, ssh_keys: [&key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPxe0TE9sf+0ZEKn8nb7GuqMrKEUutLebAZrj5YqAHdd] }
            - { name: guest, ssh_keys: [*key] }
      sshd: { vars: { allow_users: [root, "admin*", guest, oncall] } }
  nodes/homelab.yaml:
    roles: [dns-primary]
    addresses: { public: 192.0.2.50, public6: "2001:db8::50", lan: 10.0.0.50 }
    ssh: { network: public, user: root, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIN4ioMAnham3bEQudLc1+/41aHuzR+NPcYyTUJ2gYQbk] }
  nodes/vps1.yaml:
    roles: [edge, web, dns-secondary]
    addresses: { public: 192.0.2.11, public6: "2001:db8::11", lan: 10.0.0.11 }
    ssh: { network: public, user: root, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILB3WEZQ5l1ntZa/eEReqK6F0nZiyN/iLelXTyNBUfew] }
  nodes/vps2.yaml:
    roles: [edge, web, dns-secondary]
    addresses: { public: 192.0.2.12, public6: "2001:db8::12", lan: 10.0.0.12 }
    ssh: { network: public, user: root, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEG0Y6bqTKUJETtQLTPglUeW1mTzygBtDIM1gnx6tHsh] }
  certificates/wildcard.yaml: { names: ["*.example.org", example.org] }
  sites/www.yaml: { hosts: [www.example.org], "on": { role: web }, port: 8081, tls: { certificate: wildcard } }
  sites/shop.yaml: { hosts: [shop.example.org], "on": { role: web }, port: 8082, tls: { certificate: wildcard } }
  forwards/mail.yaml: { listen: 2525, "on": { nodes: [vps2] }, to: { node: vps1, network: public, port: 2526 } }
  zones/example.org.yaml:
    ttl: 60
    contact: hostmaster@example.org
    primary: { role: dns-primary }
    secondaries: { role: dns-secondary }
    nameservers: [ns1.example.org, ns2.example.org]
    records:
      - { name: ns1, type: A, value: 192.0.2.11 }
      - { name: ns1, type: AAAA, value: "2001:db8::11" }
      - { name: ns2, type: A, value: 192.0.2.12 }
      - { name: "@", type: MX, value: 10 mail.example.net. }
      - { name: note, type: CNAME, value: first.example.net. }

unrelated:
  components/haproxy/haproxy.cfg.tera: "# A comment."

observed:
  # Lines of machine.sh's output: of every node, or of the one that they begin with.
  - worker 192.0.2.1
  - homelab address 192.0.2.50
  - homelab address 2001:db8::50
  - homelab address 10.0.0.50
  - vps1 address 192.0.2.11
  - vps1 address 2001:db8::11
  - vps1 address 10.0.0.11
  - vps2 address 192.0.2.12
  - vps2 address 2001:db8::12
  - vps2 address 10.0.0.12
  - listen * 22
  - listen * 53
  - listen * 3306
  - vps1 listen * 80
  - vps1 listen * 443
  - vps1 listen * 2526
  - vps1 listen * 8081
  - vps2 listen * 80
  - vps2 listen * 443
  - vps2 listen * 8081
  - managed admin1
  - login admin1 yes
  - sudo admin1 yes
  - managed guest
  - login guest yes
  - password guest no
  - sudo guest no
  - login oncall yes
  - login former no
  - running queue.service

  # WORDS = ANSWER. The last line counts whose words the query has: its node, its network, `from-worker` or
  # `from-NODE`, and `port N`, `greeting`, `page URL CLIENT`, `records NAME TYPE` or `privilege KIND`.
  - port = dropped
  - port 53 = open
  - port 80 = open
  - port 443 = open
  - port 8081 from-vps1 = open
  - port 8081 from-vps2 = open
  - greeting = granted
  - records = defined
  - privilege = denied
  - page = 404
  - https://www.example.org/ = 200 from www
  - https://shop.example.org/ = 200 from shop
  - http://www.example.org/ = 302 to https://www.example.org/
  - http://shop.example.org/ = 302 to https://shop.example.org/
