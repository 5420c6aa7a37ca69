name: an election among a living majority is no outage
given:
  definitions:
    cluster.yaml:
      name: test
      domain: example.org
      networks: { public: 10.0.0.0/24 }
      order: [homelab, vps1, vps2]
      edge: { role: edge, network: public }
      components: { consul: { on: all, vars: { network: public, url: "https://example.org/consul.zip", sha256: ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff } } }
  programs:
    systemctl: echo active
    consul: |
      if [ "$1" = members ]; then printf 'node 10.0.0.%s:8301 alive\n' 1 2; exit; fi
      printf 'last_contact = 7.5s\nleader_addr = \nlatest_configuration = '
      printf '{Suffrage:Voter ID:x Address:10.0.0.%s:8300} ' 1 2 3
expect: [{ state: "in members=10.0.0.1,10.0.0.2,10.0.0.3" }]
