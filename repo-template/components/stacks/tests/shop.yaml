name: an instance is probed as its site says, and a scheduled job gets a timer
given:
  definitions:
    nodes/vps1.yaml:
      roles: [edge, swarm]
      addresses: { public: 10.0.0.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    stacks/shop/compose.yaml:
      x-secrets: [mail_key]
      services:
        web: { image: "shop:1", ports: ["9001:8000"] }
        report: { image: "shop:1", x-schedule: "30 3 * * *", environment: { KEY: "${mail_key}" } }
    sites/shop.yaml: { hosts: [shop.example.org], on: { stack: shop }, health: { path: /ready } }
expect:
  - file: /etc/windlass/stacks/sites.json
    contains: ['"port": 9001', '"host": "shop.example.org"', '"path": "/ready"']
  - file: /etc/systemd/system/windlass-job-shop_report.timer
    contains: ["03:30:00 UTC"]
  - file: /etc/systemd/system/windlass-job-shop_web.timer
    absent: true
  - file: /etc/windlass/stacks/shop/secrets/report.json
    contains: [mail_key]
  - file: /etc/windlass/stacks/shop/secrets/web.json
    not_contains: [mail_key]
  - file: /etc/windlass/stacks/shop/stack.json
    contains: ['"replacement": {"web":"beside"}']
