# Published addresses that stop answering. `finds` has the codes of the warnings that hold the commit.

# Mistakes

- name: an edge loses its role
  edit: { nodes/vps1.yaml roles: [web, dns-secondary] }
  finds: [WL435]

- name: an edge loses its role and leaves DNS at once
  edit: { nodes/vps1.yaml roles: [web, dns-secondary], nodes/vps1.yaml retired: soon }
  finds: [WL435]

- name: the edge gets another role
  edit: { cluster.yaml edge.role: front, nodes/vps2.yaml roles: [edge, front, web, dns-secondary] }
  finds: [WL435]

- name: a node is retired at once
  given: { zones/example.org.yaml nameservers: [ns1.example.org], zones/example.org.yaml records: [{ name: ns1, type: A, value: 192.0.2.11 }], forwards/mail.yaml: null }
  edit: { nodes/vps2.yaml retired: true }
  finds: [WL435]

- name: an edge loses its IPv6 address
  edit: { nodes/vps2.yaml addresses.public6: null }
  finds: [WL435]

- name: the cluster stops publishing IPv6
  edit: { cluster.yaml edge.network6: null }
  finds: [WL435]

- name: IPv6 ends under a provider's records
  given: { zones/example.org.yaml: null, nodes/homelab.yaml roles: [], nodes/vps1.yaml roles: [edge, web], nodes/vps2.yaml roles: [edge, web] }
  edit: { nodes/vps2.yaml addresses.public6: null }
  finds: [WL435]

- name: the proxy listens only in a private network
  edit: { nodes/vps2.yaml vars.haproxy.listen=: 10.0.0.12 }
  finds: [WL435]

- name: the proxy's own placement leaves an edge out
  edit: { components/haproxy/component.yaml on: { nodes: [vps2] } }
  finds: [WL435]

- name: a name server leaves the zone and stops at once
  edit: { zones/example.org.yaml nameservers: [ns1.example.org], nodes/vps2.yaml roles: [edge, web] }
  finds: [WL435]

- name: a name server is placed elsewhere
  edit: { cluster.yaml components.bind-secondary.on: { nodes: [vps1] } }
  finds: [WL435]

- name: a name server listens in fewer networks
  edit: { cluster.yaml components.bind-secondary.vars.networks: [public] }
  finds: [WL435]

- name: a name server changes its address
  edit: { nodes/vps2.yaml addresses.public: 192.0.2.99, zones/example.org.yaml records: [{ name: ns1, type: A, value: 192.0.2.11 }, { name: ns2, type: A, value: 192.0.2.99 }] }
  finds: [WL435]

- name: a forward moves
  edit: { forwards/mail.yaml on.nodes: [vps1] }
  finds: [WL435]

- name: a forward leaves one of the edges
  given: { forwards/mail.yaml on: { role: edge } }
  edit: { forwards/mail.yaml on: { nodes: [vps1] } }
  finds: [WL435]

- name: DNS failover ends together with its aliases
  given: { cluster.yaml edge.aliases: site.example.net, nodes/vps2.yaml roles: [edge, web, dns-secondary, consul-dns] }
  edit: { cluster.yaml edge.aliases: null, cluster.yaml components.haproxy.vars.maxconn: 900, nodes/vps2.yaml roles: [edge, web, dns-secondary] }
  finds: [WL435]

- name: a node is retired at once under a provider's records
  given: &provider { zones/example.org.yaml: null, nodes/homelab.yaml roles: [], nodes/vps1.yaml roles: [edge, web], nodes/vps2.yaml roles: [edge, web] }
  edit: { nodes/vps2.yaml retired: true, forwards/mail.yaml: null }
  finds: [WL435]

- name: both steps at once under a provider's records
  given: *provider
  edit: { nodes/vps1.yaml retired: soon, nodes/vps1.yaml roles: [web] }
  finds: [WL435]

- name: a forward moves under a provider's records
  given: *provider
  edit: { forwards/mail.yaml on.nodes: [vps1] }
  finds: [WL435]

# Valid changes

- name: two machines swap their addresses
  given: { forwards/mail.yaml: null }
  edit: { nodes/vps1.yaml addresses.public: 192.0.2.12, nodes/vps2.yaml addresses.public: 192.0.2.11 }

- name: an edge leaves DNS
  edit: { nodes/vps1.yaml retired: soon }

- name: and then loses its role
  given: { nodes/vps1.yaml retired: soon }
  edit: { nodes/vps1.yaml roles: [web, dns-secondary], nodes/vps1.yaml retired: null }

- name: an IPv6 address leaves DNS
  edit: { nodes/vps2.yaml addresses.public6: null, nodes/vps2.yaml vars.haproxy.listen+: ["2001:db8::12"] }

- name: and then the proxy
  given: { nodes/vps2.yaml addresses.public6: null, nodes/vps2.yaml vars.haproxy.listen+: ["2001:db8::12"] }
  edit: { nodes/vps2.yaml vars: null }

- name: a name server leaves the zone
  edit: { zones/example.org.yaml nameservers: [ns1.example.org] }

- name: and then stops
  given: { zones/example.org.yaml nameservers: [ns1.example.org] }
  edit: { nodes/vps2.yaml roles: [edge, web] }

- name: a name server keeps its old address
  edit: { nodes/vps2.yaml addresses.public: 192.0.2.99, zones/example.org.yaml records: [{ name: ns1, type: A, value: 192.0.2.11 }, { name: ns2, type: A, value: 192.0.2.99 }], nodes/vps2.yaml vars.bind-secondary.listen+: [192.0.2.12] }

- name: a lost machine is replaced
  edit: { nodes/vps2.yaml addresses.public: 192.0.2.99, zones/example.org.yaml records: [{ name: ns1, type: A, value: 192.0.2.11 }, { name: ns2, type: A, value: 192.0.2.99 }], nodes/vps2.yaml ssh.host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPxe0TE9sf+0ZEKn8nb7GuqMrKEUutLebAZrj5YqAHdd] }

- name: the second step of a retirement under a provider's records
  given: { nodes/vps2.yaml retired: soon, zones/example.org.yaml: null, nodes/homelab.yaml roles: [], nodes/vps1.yaml roles: [edge, web], nodes/vps2.yaml roles: [edge, web], forwards/mail.yaml: null }
  edit: { nodes/vps2.yaml retired: true }

- name: an edge loses its instances
  edit: { nodes/vps2.yaml roles: [edge, dns-secondary] }

- name: a private address goes
  edit: { nodes/vps2.yaml addresses.lan: null }

- name: a hidden primary loses IPv6
  edit: { nodes/homelab.yaml addresses.public6: null }

- name: a site and a forward are removed
  edit: { sites/shop.yaml: null, forwards/mail.yaml: null }

- name: a new edge
  edit: { nodes/homelab.yaml roles: [dns-primary, edge] }
