name: behind a router named listens on the machine's own address, too
given:
  node: homelab
  definitions:
    nodes/homelab.yaml:
      roles: [dns-primary]
      addresses: { public: 10.0.0.9 }
      vars: { bind-primary: { listen: [192.168.1.50, "fd00::50"] } }
      ssh:
        network: public
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
expect:
  - file: /etc/bind/named.conf
    contains:
      - |
        listen-on { 127.0.0.1; 10.0.0.9; 192.168.1.50; };
            listen-on-v6 { ::1; fd00::50; };
      - "rate-limit { responses-per-second 100; };"
