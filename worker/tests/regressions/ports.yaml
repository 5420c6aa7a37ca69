# Mistakes

- name: a database open on IPv6
  edit: { cluster.yaml components.firewall.vars.allow: [{ port: 3306, from: "::/0" }] }
  after: [port 3306 public6 = open]
  turn: homelab
  finds: [port-opened 3306 public6]

- name: nodes that deny each other
  edit: { cluster.yaml components.firewall.vars.deny: ["2001:db8::11", "2001:db8::12"] }
  after: [homelab port public6 from-vps1 = dropped, homelab port public6 from-vps2 = dropped]
  turn: homelab
  finds: [port-closed 53 public6]

- name: applications reachable past the edge
  edit: { cluster.yaml components.firewall.vars.allow: [{ port: 8000-8099, from: 0.0.0.0/0 }] }
  after: [port 8081 public = open]
  turn: vps1
  finds: [port-opened 8081 public]

- name: a new debug port open to all
  edit: { nodes/vps1.yaml vars.firewall.allow: [{ port: 9229, from: 0.0.0.0/0 }] }
  after: [vps1 listen * 9229, port 9229 public = open]
  turn: vps1
  finds: [port-opened 9229 public]

- name: an edge that stops listening on IPv6
  edit: &proxy { components/haproxy/haproxy.cfg.tera: "# A comment." }
  after: [port 443 public6 = refused]
  turn: vps1
  finds: [port-closed 443 public6]

- name: DNS over TCP blocked
  edit: &rules { components/firewall/rules.tera: "# A comment." }
  after: [vps1 port 53 public = dropped]
  during: vps1
  turn: vps1
  finds: [port-closed 53 public]

- name: a firewall that accepts all of IPv6
  edit: *rules
  after: [port 9 public6 = refused, port 3306 public6 = open]
  turn: homelab
  finds: [unfiltered public6, port-opened 3306 public6]

- name: a private network that is no longer filtered
  edit: *rules
  after: [port 9 lan = refused, port 3306 lan = open]
  turn: homelab
  finds: [unfiltered lan, port-opened 3306 lan]

- name: a forward to the wrong port
  edit: { forwards/mail.yaml to.port: 2562 }
  after: [greeting = failed]
  turn: vps2
  finds: [forward-silent 2525]

- name: a port that is accepted on one node only
  edit:
    cluster.yaml components.firewall.vars.allow: [{ port: 3306, from: "::/0" }]
    cluster.yaml policy.accept: [port-opened 3306 public6 on homelab]
  after: [port 3306 public6 = open]
  turn: vps1
  finds: [port-opened 3306 public6]

# Valid changes

- name: a port that was open before
  edit: *proxy
  before: [port 3306 = open]

- name: a port opened
  edit: { nodes/vps1.yaml vars.firewall.open: [7010] }
  after: [vps1 listen * 7010, port 7010 public = open]
  otherwise: [port-opened 7010 public]

- name: a port opened by name
  edit: { nodes/vps1.yaml vars.firewall.open: [ircd] }
  before: [vps1 named 6667]
  after: [vps1 listen * 6667, port 6667 = open]

- name: a port for the worker's network
  edit: { nodes/vps1.yaml vars.firewall.allow: [{ port: 9110, from: [192.0.2.0/24, "2001:db8::/64"] }] }
  after: [vps1 listen * 9110, port 9110 public = open, port 9110 public6 = open]
  otherwise: [port-opened 9110 public, port-opened 9110 public6]

- name: a service offered to everyone
  edit:
    components/git/component.yaml:
      name: git
      "on": { nodes: [vps1] }
      offers: { ports: [{ port: 9410, for: everyone }] }
  after: [vps1 listen * 9410, port 9410 public = open]
  otherwise: [port-opened 9410 public]

- name: a service offered to the nodes
  edit:
    components/cache/component.yaml:
      name: cache
      "on": { nodes: [vps1] }
      offers: { ports: [{ port: 6310, for: all }] }
  after: [vps1 listen * 6310, port 6310 public from-vps2 = open]
  otherwise: [port-opened 6310 public]

- name: a listener at an ephemeral port
  edit: { nodes/vps1.yaml vars.firewall.allow: [{ port: 32768-61000, from: 0.0.0.0/0 }] }
  after: [vps1 listen * 40000, port 40000 = open]

- name: a stranger denied
  edit: { cluster.yaml components.firewall.vars.deny: [10.200.10.0/24] }

- name: private networks opened
  edit: { cluster.yaml components.firewall.vars.private: open }
  after: [port 9 lan = refused, port 3306 lan = open]
  otherwise: [unfiltered lan, port-opened 3306 lan]

- name: a primary on one network
  edit: { cluster.yaml components.bind-primary.vars.networks: [public] }
  after: [homelab port 53 public6 = dropped]
  otherwise: [port-closed 53 public6]

- name: a forward removed
  edit: { forwards/mail.yaml: null }
  after: [greeting = failed]
  otherwise: [forward-silent 2525]

- name: a forward's target at another port
  edit: { forwards/mail.yaml to.port: 2610 }
  after: [vps1 listen * 2610, port 2610 public from-vps2 = open, greeting = failed]
  during: vps1
  otherwise: [port-opened 2610 public]

- name: an edge on its public addresses only
  edit: { nodes/vps1.yaml vars.haproxy.listen: [192.0.2.11] }
  after: [vps1 port 80 lan = refused, vps1 port 443 lan = refused]

- name: an edge less
  edit: { nodes/vps2.yaml roles: [web, dns-secondary], forwards/mail.yaml: null }
  after: [vps2 port 80 public from-worker = dropped, vps2 https://www.example.org/ = failed]
  during: vps2
  otherwise: [port-closed 80 public, site-broken https://www.example.org/, slow-client https://www.example.org/]
