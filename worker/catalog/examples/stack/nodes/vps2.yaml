roles: [edge, tinc, vpn-server, dns-secondary, consul, consul-dns, swarm, galera, gluster, gre, xinetd, fail2ban, monitored]
addresses: { public: 192.0.2.12, mesh: 10.83.0.2, home: 10.84.2.1 }
ssh:
  network: public
  host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIMv3k0U2zdF9OH06/fETlX6eMMYYzT1QmgyljpPQE0em]
