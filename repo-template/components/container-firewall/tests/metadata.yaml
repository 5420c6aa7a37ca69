name: a wide `allow` leaves the metadata service closed, except for DNS
given:
  definitions:
    nodes/vps1.yaml:
      roles: [edge, swarm]
      addresses: { public: 10.0.0.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
      vars: { container-firewall: { allow: [{ to: [0.0.0.0/0, "::/0"] }, { to: 169.254.169.123, port: 123/udp }] } }
expect:
  - file: /etc/windlass/container-firewall.rules
    contains:
      - |
        -A WINDLASS-EGRESS -p tcp --dport 53 -j RETURN
        # The metadata service, unless `allow` names it. A wider network does not.
        -A WINDLASS-EGRESS -d 169.254.169.123 -p udp --dport 123 -j RETURN
        -A WINDLASS-EGRESS -d 169.254.0.0/16 -j DROP
      - |
        -A WINDLASS-EGRESS -d 192.0.0.192 -j DROP
        # `allow`, the sites, and the forwards that are open to everyone.
        -A WINDLASS-EGRESS -d 0.0.0.0/0 -j RETURN
  - file: /etc/windlass/container-firewall.rules
    contains: ["-A WINDLASS-EGRESS -d fd00:ec2::254 -j DROP"]
