name: private networks reach a site only from the edge, and other machines only by `to`
given:
  node: homelab
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24, lan: 192.168.1.0/24 }
      order: [homelab, vps1, vps2]
      edge: { role: edge, network: public }
    nodes/homelab.yaml:
      roles: []
      addresses: { public: 10.0.0.3, lan: 192.168.1.3 }
      vars:
        firewall:
          allow: [{ port: 445, from: 192.168.1.0/24 }, { port: 2049, from: 10.0.0.1, to: 192.168.1.9 }]
      ssh:
        network: public
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
    sites/wiki.yaml: { hosts: [wiki.example.org], on: { nodes: [homelab] }, port: 8090 }
expect:
  - file: /etc/windlass/firewall.v4
    contains:
      - -A WINDLASS-PRIVATE -p tcp --dport 22 -j ACCEPT
      - -A WINDLASS-PRIVATE -s 192.168.1.0/24 -p tcp --dport 445 -j ACCEPT
      - -A WINDLASS-PRIVATE -s 10.0.0.1 -p tcp -m multiport --dports 8090
      - -A WINDLASS-PRIVATE -j DROP
      - |
        -A WINDLASS-PUBLIC -i incusbr+ -j RETURN
        -A WINDLASS-PUBLIC -g WINDLASS-PRIVATE
    not_contains: [-s 10.0.0.1 -p tcp --dport 2049, "*nat"]
