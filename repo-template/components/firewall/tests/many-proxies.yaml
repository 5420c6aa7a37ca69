name: many proxies are listed once, in a chain
given:
  node: vps1
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24 }
      order: [vps1, vps2, vps4, vps5, vps6, homelab]
      edge: { role: edge, network: public }
    nodes/vps4.yaml:
      roles: [edge]
      addresses: { public: 10.0.0.4 }
      ssh: &ssh { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
    nodes/vps5.yaml: { roles: [edge], addresses: { public: 10.0.0.5 }, ssh: *ssh }
    nodes/vps6.yaml: { roles: [edge], addresses: { public: 10.0.0.6 }, ssh: *ssh }
    sites/blog.yaml: { hosts: [blog.example.org], on: { role: edge }, port: 8081 }
expect:
  - file: /etc/windlass/firewall.v4
    contains:
      - |
        -A WINDLASS-PROXIES -s 10.0.0.6 -m comment --comment "sites from vps6" -j ACCEPT
        -A WINDLASS-PROXIES -j DROP
      - |
        -A WINDLASS-IN -p tcp -m multiport --dports 8081 -m conntrack --ctstate NEW -g WINDLASS-PROXIES
        # Everything else
