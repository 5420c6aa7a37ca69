# What surrounds a sample or a default.
#
#   extends  the repository that it starts from.
#   copies   its folders, with their sources.
#   without  a folder that is deleted.
#   files    what is merged into each file. A map or list with the tag `!replace` replaces the old value.

starter:
  copies: { .: repo-template }
  files:
    cluster.yaml:
      networks: { home: 192.168.50.0/27, lan: 192.168.50.32/27 }
      acme: { authorities: [{ name: example, directory: "https://ca.example.org/directory" }] }
      components:
        base: { vars: { users: [{ name: mia }] } }
        haproxy: { vars: { acme_server: "203.0.113.50:8402" } }

stack:
  copies: { .: worker/catalog/examples/stack, components: repo-template/components }
  files:
    cluster.yaml: { components: { backup-offsite: { vars: { repository: /mnt/offsite } } } }
    nodes/vps1.yaml: { roles: [postgresql] }
    nodes/vps2.yaml: { roles: [postgresql] }
    nodes/vps3.yaml: { roles: [postgresql] }
    components/sample/component.yaml: { name: sample, on: { nodes: [vps2] } }

club:
  extends: starter
  files:
    nodes/vps1.yaml: { roles: [club] }
    nodes/vps2.yaml: { roles: [club] }
    nodes/vps3.yaml: { roles: [club] }

worker:
  files:
    worker.yaml:
      listen: 127.0.0.1:8320
      clusters: [{ name: example, repository: { url: "https://git.example.org/ops/cluster.git" } }]

# A default is written into each map here that lacks its key. So list a component only where a node runs it.
defaults:
  extends: stack
  files:
    cluster.yaml:
      networks: { wireguard: 10.99.0.0/24 }
      policy: !replace { limits: {}, freeze: [{ weekly: fri 16:00 - mon 08:00, reason: weekend }] }
      components: !replace
        backup-offsite: { vars: { repository: /mnt/offsite } }
        consul:
          vars: { url: "https://example.org/consul.zip", sha256: e4e888bba104daba1d9161f49bfc52649a7e4efd45b1a7ead5bc54f2cb9c89d9 }
        haproxy: { on: { roles: [edge, shim] }, vars: {} }
        hello: { on: { nodes: [homelab] }, vars: {} }
        registry: { vars: { network: home } }
        wireguard: { vars: { network: wireguard } }
        backup-store: { vars: {} }
        backups: { vars: {} }
        base: { vars: {} }
        bind-primary: { vars: {} }
        bind-secondary: { vars: {} }
        consul-dns: { vars: {} }
        container-firewall: { vars: {} }
        databases: { vars: {} }
        db-proxy: { vars: {} }
        dnssec: { vars: {} }
        etcd: { vars: {} }
        fail2ban: { vars: {} }
        firewall: { vars: {} }
        galera: { vars: {} }
        gluster: { vars: {} }
        gre: { vars: {} }
        home-dns: { vars: {} }
        icinga2: { vars: {} }
        icinga2-agent: { vars: {} }
        netfilter: { vars: {} }
        openvpn: { vars: {} }
        postgresql: { vars: {} }
        postgresql-databases: { vars: {} }
        rabbitmq: { vars: {} }
        sshd: { vars: {} }
        stacks: { vars: {} }
        swarm: { vars: {} }
        tinc: { vars: {} }
        upgrades: { vars: {} }
        xinetd: { vars: {} }
    nodes/vps1.yaml: { roles: [rabbitmq, wireguard], addresses: { wireguard: 10.99.0.1 } }
    nodes/vps2.yaml: { roles: [rabbitmq] }
    nodes/vps3.yaml: { roles: [rabbitmq] }
    databases/notes.yaml: { engine: postgresql, password: notes_db }
    certificates/provided.yaml: { names: ["*.example.org"] }
    sites/blog.yaml: { tls: { certificate: provided } }
    sites/shop.yaml: { tls: { certificate: provided } }
    sites/wiki.yaml: { tls: { certificate: provided }, port: 8081, health: {}, dns: {}, traffic: {} }
    sites/plain.yaml: { hosts: [plain.example.org], on: { nodes: [homelab] }, port: 8081 }

# The keys within variables, and what `defaults` must set or cannot have.
nested-defaults:
  copies: { .: repo-template }
  without: zones
  files:
    cluster.yaml:
      networks: { mesh: 10.83.0.0/24 }
      components:
        backup-offsite: { vars: { repository: /mnt/offsite, keep: {} } }
        backup-store: { vars: { keep: {} } }
        base: { vars: { users: [{ name: mia }] } }
        dns-failover: { vars: {} }
        firewall: { vars: { allow: [{ from: 198.51.100.0/24, port: 5432 }] } }
        registry: { vars: { mirror: {} } }
        wireguard: { vars: {} }
    nodes/homelab.yaml: { roles: !replace [dns-failover, backup-store, registry, wireguard], addresses: { mesh: 10.83.0.1 } }
    nodes/vps1.yaml: { roles: !replace [edge, web, dns-failover] }
    nodes/vps2.yaml: { roles: !replace [edge, web, dns-failover] }
    nodes/vps3.yaml: { roles: !replace [edge, web, dns-failover] }

worker-defaults:
  extends: worker
  files:
    worker.yaml:
      log: {}
      notify:
        heartbeat: { url_file: heartbeat }
        targets:
          - email: { host: mail.example.org, from: windlass@example.org, to: [me@example.org] }
          - webhook: { url: "https://alerts.example.org" }
      clusters:
        - name: example
          forge: { kind: github, project: ops/cluster, token_file: token, previews: {} }
