name: consul-dns
description: DNS failover. BIND resolves each site and forward to the nodes that Consul reports as up. `windlass help consul` describes the setup.
on: { role: consul-dns }
# Not after consul: while that knows nothing, the names have all nodes.
after: [bind-secondary]

vars:
  domain: ""
  ttl: 1
  private: ""

var_types:
  domain: { description: "The zone of these names. Empty: `cluster.` before the cluster's domain.", type: hostname, empty: true }
  ttl: { description: 'How long resolvers keep an answer, and so a node that is down.', type: duration, unit: s, max: 7d }
  private:
    description: 'The network of the names that begin with `private.`, which everybody can look up. Empty: no such names.'
    type: network_name
    empty: true

offers:
  live_zones: [{ name: '{{ vars.domain if vars.domain else "cluster." ~ cluster.domain }}' }]

packages: [python3]
units: [windlass-consul-dns]

files:
  - path: /etc/windlass/consul-dns/names.json
    template: names.json.tera
  - path: /usr/local/sbin/windlass-consul-dns
    source: windlass-consul-dns
    mode: "0755"
  - path: /etc/systemd/system/windlass-consul-dns.service
    source: windlass-consul-dns.service

checks:
  - label: named-checkzone, with all nodes
    run: /usr/local/sbin/windlass-consul-dns --check
    on: node

apply:
  - restart: windlass-consul-dns

gates:
  - label: named serves the names of this release
    command: /usr/local/sbin/windlass-consul-dns --served

watch:
  - label: the names follow Consul
    impact: DNS failover is broken, so visitors may get the address of a node that is down.
    command: systemctl is-active windlass-consul-dns && /usr/local/sbin/windlass-consul-dns --served

remove:
  - stop: windlass-consul-dns
  - label: remove the zone from named
    run: rndc delzone -clean {{ (vars.domain if vars.domain else "cluster." ~ cluster.domain) | shell_quote }} || true
