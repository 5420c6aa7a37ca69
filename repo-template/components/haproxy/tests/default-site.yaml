name: the default site's certificate comes first, whatever its name
given:
  node: vps1
  definitions:
    nodes/vps1.yaml:
      roles: [edge]
      addresses: { public: 10.0.0.1 }
      vars: { haproxy: { default_site: www } }
      ssh:
        network: public
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
    certificates/api.yaml: { names: [api.example.org] }
    certificates/www.yaml: { names: [www.example.org] }
    sites/api.yaml: { hosts: [api.example.org], on: { role: edge }, port: 8081, tls: { certificate: api } }
    sites/www.yaml: { hosts: [www.example.org], on: { role: edge }, port: 8082, tls: { certificate: www } }
expect:
  - file: /etc/haproxy/crt-list.txt
    contains:
      - |
        names no server
        /etc/haproxy/certs/www.pem www.example.org
        /etc/haproxy/certs/api.pem api.example.org
