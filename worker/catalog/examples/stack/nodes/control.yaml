# Deploys pushes, orders certificates, and is the LAN's proxy and resolver.
roles: [windlass-worker, shim, home-dns, xinetd, monitored]
addresses: { home: 192.168.50.30 }
ssh:
  network: home
  host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBAQd+kLfa1OTZxbenmL/mfvFfu4qGRwlb2HsvBq/J1Q]
