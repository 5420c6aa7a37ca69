# The primary is hidden at home. The records of sites and name servers are derived.
contact: hostmaster@example.org
primary: { role: dns-primary }
secondaries: { role: dns-secondary }
nameservers: [vps1.example.org, vps2.example.org, vps3.example.org]
records:
  - { name: cluster, type: NS, values: [vps1.example.org., vps2.example.org., vps3.example.org.] }
  - { name: git, type: CNAME, value: git.forward.cluster.example.org. }
