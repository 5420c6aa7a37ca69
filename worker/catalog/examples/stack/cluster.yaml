# Three VPSs and a home lab behind NAT. `windlass help whole-stack` describes the setup.
name: example
domain: example.org

networks:
  public: [192.0.2.0/24]
  mesh: 10.83.0.0/24                      # tinc, between the VPSs
  home: [10.84.0.0/16, 192.168.50.0/24]   # the VPSs' OpenVPN addresses, and the LAN
internal: [mesh, home]

# The gateway comes first, because it connects the others. The shim comes last, because it proxies them.
order: [gateway, homelab, vps1, vps2, vps3, control]

# Sites are aliases of names from which Consul removes a failed VPS.
edge: { role: edge, network: public, aliases: site.cluster.example.org }

policy:
  min_healthy_time: 10s
  soak_turns: canary
  on_regression: refuse
  quorum: { edge: 2 }

# By listing a certificate authority you agree to its terms.
acme:
  authorities: [{ name: letsencrypt, directory: "https://acme-v02.api.letsencrypt.org/directory" }]

components:
  tinc: { vars: { port: 40655 } }
  openvpn: { vars: { port: 41194 } }
  firewall: { vars: { closed: [2377, 3306, 9001, 9002] } }
  haproxy:
    on: { roles: [edge, shim] }
    vars: { acme_server: ["192.168.50.30:8402"] }   # the worker
  consul:
    vars:
      # The tested release, for amd64. It is no longer maintained; `windlass help consul` shows how to choose another.
      url: https://archive.debian.org/debian/pool/main/c/consul/consul_1.8.7+dfsg1-2+b3_amd64.deb
      sha256: e4e888bba104daba1d9161f49bfc52649a7e4efd45b1a7ead5bc54f2cb9c89d9
      inside: usr/bin/consul
  consul-dns: { vars: { private: home } }
  registry: { vars: { network: home } }
  hello: { on: { nodes: [homelab] }, vars: { port: 8090 } }
  icinga2:
    vars:
      # This only logs. `windlass help icinga2` has a command that reaches your phone.
      notify: logger -t icinga-alert "$NODE $CHECK is $STATE"
