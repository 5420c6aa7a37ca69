roles: [edge, tinc, vpn-server, dns-secondary, consul, consul-dns, swarm, galera, gluster, gre, xinetd, fail2ban, monitored]
addresses: { public: 192.0.2.11, mesh: 10.83.0.1, home: 10.84.1.1 }
ssh:
  network: public
  host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIC7Dr8C+Ez2iE8gkB+GpelYUL2rkgO9mahApQruwnMA/]
