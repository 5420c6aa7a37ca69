# A site at home. The component `hello` answers until you run an application there.
hosts: [wiki.example.org]
on: { nodes: [homelab] }
port: 8090
tls: true
