roles: [edge, tinc, vpn-server, dns-secondary, consul, consul-dns, swarm, galera, gluster, gre, xinetd, fail2ban, monitored]
addresses: { public: 192.0.2.13, mesh: 10.83.0.3, home: 10.84.3.1 }
ssh:
  network: public
  host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOp7pJNAj5IFJrS/aeMaHKapoYNbCvQo352jRAs6w7/7]
