# In the LAN, the same URL leads to the shim instead of over the internet.
listen: 2222
on: { role: shim }
to: { node: homelab, port: 22 }
by: xinetd
vars: { home-dns: { hosts: [git.example.org] } }
