name: a swarm node gets no private key
given:
  node: vps1
  definitions:
    nodes/vps1.yaml:
      roles: [edge, dns-secondary, swarm]
      addresses: { public: 10.0.0.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPxe0TE9sf+0ZEKn8nb7GuqMrKEUutLebAZrj5YqAHdd] }
expect:
  - file: /etc/windlass/registry-trust/certificate.pem
    not_contains: [PRIVATE KEY]
